import { isQuorateError } from '../../../base/util/index.ts'
import type { Reply } from '../../../redis/codec/index.ts'
import type { AtomicCall, AtomicCommand, AtomicOutcome, AtomicValue } from '../checkers/index.ts'
import type { ClientTime } from '../environment/index.ts'
import { errorOf, releaseScript } from './redis-client.ts'
import type { RedisConnection } from './redis-connection.ts'

/** How commands are sent. */
export type Form = 'command' | 'transaction' | 'script'
export type CallPlan = Omit<AtomicCall, 'origin' | 'calledAt' | 'outcome'>

export interface SessionSetup {
  /** The client and its server. */
  readonly name: string
  readonly host: string
  readonly scheduler: ClientTime
  readonly connection: RedisConnection
  /** How long the client waits for a reply. */
  readonly patienceMs: number
  readonly calls: AtomicCall[]
}

/** Values of these keys are padded on their way, so that a write of several of them fills several parts of the log. */
const largeKey = /:large\d+$/
const largeBytes = 700
/**
 * Runs the commands in its arguments. Each follows its length. After each, it works `ARGV[1]` times for 7.5 ms, which costs no
 * real time. With `ARGV[2]`, it then exceeds the limit of a reply, and so must be undone.
 */
const script = `local replies, at = {}, 3
while at <= #ARGV do
  local last = at + tonumber(ARGV[at])
  replies[#replies + 1] = redis.call(unpack(ARGV, at + 1, last))
  for i = 1, ARGV[1] do local s = ('x'):rep(3e7) end
  at = last + 1
end
if ARGV[2] == 'abort' then return {('x'):rep(2e7), ('x'):rep(2e7)} end
return replies`

/** The first two arguments of the script. Calls use these in turn. */
const scriptKinds = ['0 end', '1 end', '0 end', '1 abort', '0 end', '4 end', '0 end', '1 end']
const tooLargeReply = 'ERR The script was ended because its reply has more than 32 MiB'

/** A connection to a consistent database, which records its calls in the terms of `consistent-model.ts`. */
export class ConsistentSession {
  readonly host: string
  readonly connection: RedisConnection
  /** The id of the entry that XREADGROUP returned last. */
  deliveredId = ''
  readonly #setup: SessionSetup

  constructor(setup: SessionSetup) {
    this.#setup = setup
    this.host = setup.host
    this.connection = setup.connection
  }

  /** Sends a request that is not recorded. Closes the connection and returns false unless it succeeds. */
  async prepare(command: AtomicCommand): Promise<boolean> {
    const [reply] = (await this.#send([command])) ?? []
    if (reply !== undefined && errorOf(reply) === undefined) return true
    this.connection.close('the connection is not as the client needs it')
    return false
  }

  /** Returns the reply to a read that is not recorded, or undefined if the connection ends. */
  async read(command: AtomicCommand): Promise<AtomicValue | undefined> {
    const [reply] = (await this.#send([command])) ?? []
    return reply === undefined ? undefined : this.#valueOf(command, plainOf(reply))
  }

  /** Sends the call before it returns, so calls that are not awaited form a pipeline. */
  async perform(plan: CallPlan, form: Form): Promise<AtomicOutcome> {
    if (this.connection.isClosed) return { kind: 'failed', error: 'it was not sent' }
    const { name, scheduler, calls } = this.#setup
    const origin = `${name} ${plan.mayBeStale ? 'READONLY ' : ''}${form}`
    const call: AtomicCall = { ...plan, origin, calledAt: scheduler.now, outcome: { kind: 'unknown' } }
    calls.push(call)
    const kind = scriptKinds[calls.length % scriptKinds.length] as string
    const replies = await this.#send(requestsOf(plan.commands.map(wireCommandOf), form, kind))
    if (replies === undefined) return call.outcome
    const isAborted =
      form === 'script' && kind.endsWith('abort') && errorOf(replies[0] ?? null)?.startsWith(tooLargeReply)
    call.outcome = isAborted
      ? { kind: 'failed', error: 'ABORTED by its limit' }
      : this.#outcomeOf(plan.commands, form, replies)
    return call.outcome
  }

  #outcomeOf(commands: readonly AtomicCommand[], form: Form, all: readonly Reply[]): AtomicOutcome {
    const isRefusal = (reply: Reply): boolean => errorOf(reply)?.startsWith('NOAUTH') === true
    let last = all.at(-1) ?? null
    // Access control was switched on between MULTI and EXEC. A node that knows this and still lacks the roles says NOPERM.
    const isDenial = (reply: Reply): boolean => /^(NOAUTH|NOPERM)/.test(errorOf(reply) ?? '')
    if (Array.isArray(last) && last.length > 0 && last.every(isDenial)) last = last[0]
    const error = form === 'transaction' && last === null ? 'ABORTED by WATCH' : errorOf(last)
    if (error?.startsWith('OUTCOMEUNKNOWN')) return { kind: 'unknown' }
    if (all.some(isRefusal)) this.connection.close('it must log in')
    if (error !== undefined) return { kind: 'failed', error }
    const replies = form === 'command' ? [last] : (last as readonly Reply[])
    const values = commands.map((command, i) => this.#valueOf(command, plainOf(replies[i] ?? null)))
    return { kind: 'answered', returnedAt: this.#setup.scheduler.now, replies: values }
  }

  #valueOf([name, key = '']: AtomicCommand, reply: AtomicValue): AtomicValue {
    if (reply === null || (typeof reply === 'string' && reply.startsWith('-'))) return reply
    switch (name) {
      case 'GET':
        return String(reply).trimEnd()
      case 'BLPOP':
        return itemAt(reply, 1)
      case 'XADD':
        return key.endsWith(':clock') ? Number.parseInt(String(reply), 10) : 'OK'
      case 'PUBLISH':
        return 'OK'
      case 'XRANGE':
        return (reply as readonly AtomicValue[]).map((entry) => itemAt(entry, 1, 1))
      case 'XPENDING':
        return itemAt(reply, 0)
      case 'XREADGROUP':
        this.deliveredId = String(itemAt(reply, 0, 1, 0, 0))
        return itemAt(reply, 0, 1, 0, 1, 1)
      default:
        return reply
    }
  }

  /** Sends requests and returns their replies, or undefined if the connection ends before the last one. */
  async #send(requests: readonly AtomicCommand[]): Promise<Reply[] | undefined> {
    try {
      return await Promise.all(requests.map((args) => this.connection.call(args, this.#setup.patienceMs)))
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return undefined
    }
  }
}

function requestsOf(
  commands: readonly AtomicCommand[],
  form: Form,
  scriptKind: string,
): readonly AtomicCommand[] {
  if (form === 'command') return commands
  if (form === 'transaction') return [['MULTI'], ...commands, ['EXEC']]
  return [
    [
      'EVAL',
      script,
      '0',
      ...scriptKind.split(' '),
      ...commands.flatMap((args) => [`${args.length}`, ...args]),
    ],
  ]
}

function wireCommandOf(command: AtomicCommand): AtomicCommand {
  const [name, key = '', value = ''] = command
  if (name === 'RELEASE') return ['EVAL', releaseScript, '1', key, value]
  return name === 'SET' && largeKey.test(key) ? [name, key, value.padEnd(largeBytes)] : command
}

/** Converts a reply for the model. A nested error becomes its text after a minus sign, which no model expects. */
function plainOf(reply: Reply): AtomicValue {
  if (Array.isArray(reply)) return reply.map(plainOf)
  if (typeof reply === 'string' || typeof reply === 'number' || reply === null) return reply
  return typeof reply === 'object' && 'status' in reply ? reply.status : `-${errorOf(reply)}`
}

function itemAt(value: AtomicValue, ...path: readonly number[]): AtomicValue {
  return path.reduce((list, i) => (Array.isArray(list) ? (list[i] ?? null) : null), value)
}
