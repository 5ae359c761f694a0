import type { AtomicCall, AtomicCommand, AtomicOutcome, AtomicValue } from '../checkers/index.ts'
import type { ConsistentSession } from '../clients/index.ts'
import { type ExtraSetup, keepActing } from './extra-load.ts'

const clientCount = 2
const thinkMs = 60
const roundLimits = { calls: 20, open: 4 }

/**
 * Clients that replace a library and call its functions. Each round has a library of its own, whose functions return the version
 * of its code. So for the model, a load is a SET of the version, and a call is a GET.
 */
export class FunctionUser {
  readonly calls: AtomicCall[] = []
  readonly #setup: ExtraSetup
  #roundCount = 1
  #versionCount = 0

  constructor(setup: ExtraSetup) {
    this.#setup = setup
  }

  async run(): Promise<void> {
    const client = (): Promise<void> => keepActing(this.#setup, thinkMs, (session) => this.#act(session))
    await Promise.all(Array.from({ length: clientCount }, client))
  }

  /** Calls every library once more. Resolves with a problem, or with nothing. */
  async callAll(session: ConsistentSession): Promise<string | undefined> {
    for (let number = 1; number <= this.#roundCount; number++) {
      const { kind } = await this.#callVersion(session, `library${number}`)
      if (kind !== 'answered') return `the last call of library${number} has no reply`
    }
    return undefined
  }

  async #act(session: ConsistentSession): Promise<void> {
    const { cluster, random } = this.#setup
    const round = this.#round()
    const action = random.pick(['load', 'load', 'read', 'write', 'write', 'read in database 0'])
    if (action === 'load') await this.#load(session, round)
    else if (action === 'write') await this.#callCount(session, round)
    else if (action === 'read' || cluster.options.redisMode === 'consistent')
      await this.#callVersion(session, round)
    // The always-writable database runs functions from a copy of the libraries on each node.
    else if (await session.prepare(['SELECT', '0'])) {
      await this.#callVersion(session, round)
      await session.prepare(['SELECT', '1'])
    }
  }

  #load(session: ConsistentSession, round: string): Promise<AtomicOutcome> {
    const version = `v${++this.#versionCount}`
    const code = `#!lua name=${round}
redis.register_function{function_name='${round}_version', callback=function() return '${version}' end, flags={'no-writes'}}
redis.register_function('${round}_count', function(keys) return {'${version}', redis.call('INCR', keys[1])} end)`
    const commands = [['SET', `${round}:version`, version]]
    return this.#perform(session, round, commands, ['FUNCTION', 'LOAD', 'REPLACE', code], () => ['OK'])
  }

  #callVersion(session: ConsistentSession, round: string): Promise<AtomicOutcome> {
    const commands = [['GET', `${round}:version`]]
    return this.#perform(session, round, commands, ['FCALL', `${round}_version`, '0'], (reply) => [reply])
  }

  #callCount(session: ConsistentSession, round: string): Promise<AtomicOutcome> {
    const commands = [
      ['GET', `${round}:version`],
      ['INCR', `${round}:count`],
    ]
    const request = ['FCALL', `${round}_count`, '1', `${round}:count`]
    return this.#perform(session, round, commands, request, (reply) => reply as readonly AtomicValue[])
  }

  async #perform(
    session: ConsistentSession,
    round: string,
    commands: readonly AtomicCommand[],
    request: AtomicCommand,
    repliesOf: (reply: AtomicValue) => readonly AtomicValue[],
  ): Promise<AtomicOutcome> {
    const { scheduler } = this.#setup.cluster
    const origin = `${request.slice(0, 2).join(' ')} at ${session.host}`
    const call: AtomicCall = {
      round,
      origin,
      commands,
      calledAt: scheduler.now,
      outcome: { kind: 'unknown' },
    }
    const at = this.calls.push(call) - 1
    const reply = await session.read(request)
    const error = typeof reply === 'string' && reply.startsWith('-') ? reply.slice(1) : undefined
    if (reply === undefined || error?.startsWith('OUTCOMEUNKNOWN')) return call.outcome
    const answer = { kind: 'answered', returnedAt: scheduler.now } as const
    if (error?.startsWith('ERR Function not found')) {
      // For the model, the call has only read that there is no version.
      call.outcome = { ...answer, replies: [null] }
      this.calls[at] = { ...call, commands: commands.slice(0, 1) }
    } else
      call.outcome =
        error === undefined ? { ...answer, replies: repliesOf(reply) } : { kind: 'failed', error }
    return call.outcome
  }

  /** Returns the current round. Rounds are short, because their search is exponential in the calls without a reply. */
  #round(): string {
    const calls = this.calls.filter(({ round }) => round === `library${this.#roundCount}`)
    const open = calls.filter(({ outcome }) => outcome.kind === 'unknown')
    if (calls.length >= roundLimits.calls || open.length >= roundLimits.open) this.#roundCount++
    return `library${this.#roundCount}`
  }
}
