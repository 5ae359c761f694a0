import { afterSteps, assert, finish, type Steps } from '../../../base/util/index.ts'
import { countError } from '../../admin-rules/index.ts'
import { isLong, type Reply } from '../../codec/index.ts'
import { whyLeftOut, withoutBlockOption } from '../../commands/index.ts'
import { slotOf } from '../../crdt/index.ts'
import { LimitError } from '../../lua/index.ts'
import type { Caller, SystemKeys } from '../../scripting/index.ts'
import { keyNeedsOf } from '../access/index.ts'
import { type Call, type Client, modeAt, rejected, runOnData } from '../clients/index.ts'
import { isError, isReady, type Replies, Request, refusalInScript, type Work } from '../requests/index.ts'
import { pausesOf } from './busy-script.ts'
import { migrateIsNotAtomic } from './migrate-request.ts'

/** Runs a command that is not about data in the same way as for a client. */
export type Start = (call: Call, request: Request, context: 'lua') => Work

const otherSlot: Reply = {
  error:
    'ERR Other members keep other keys, so a script can only use keys in the slot of those that it names',
}
const otherMode: Reply = {
  error:
    'ERR A script in a consistent database cannot empty the always-writable database 0: call FLUSHALL outside of it',
}
const wrongCount: Reply = { error: 'ERR Wrong number of args calling Redis command from script' }

/** The client of one script. It checks, runs and records the commands that the script calls. */
export class ScriptCaller implements Caller {
  readonly user: string | undefined
  readonly isAlone: boolean
  readonly system: SystemKeys | undefined
  readonly pause: Caller['pause']
  readonly #call: Call
  readonly #client: Client
  readonly #script: Request
  readonly #start: Start
  /** Whether this node has only some of the slots. */
  readonly #isSharded: boolean
  /** The slot of the script's first key. Undefined if it names none, or if the data is not sharded. */
  readonly #slot: number | undefined
  /** The count of changes of users when the script began. */
  readonly #accessCount: number
  #areKeysChecked = false
  /** The last error of a called command, which INFO has not counted yet. Earlier errors are counted. */
  #uncountedError: string | undefined

  constructor(call: Call, script: Request, start: Start) {
    const { client, engine } = call
    const { args } = script
    this.user = client.login.user
    this.isAlone = engine.peers.isAlone()
    this.system = engine.system
    this.pause = pausesOf(call, script)
    this.#call = call
    this.#client = client
    this.#script = script
    this.#start = start
    this.#accessCount = client.login.accessCount
    this.#isSharded = client.sharding !== undefined || engine.peers.isSharded()
    this.#slot = this.#isSharded && Number(args[2]) > 0 ? slotOf(args[3] ?? '') : undefined
  }

  call(args: readonly string[], version: 2 | 3 = 2): Reply | Steps<Reply> {
    const request = new Request(args)
    const { command } = request
    const refusal =
      this.#slotRefusalOf(request) ?? this.#denialOf(request) ?? problemOf(request, this.#client)
    if (refusal !== undefined) return this.#noted(refusal)
    this.#call.scriptVersion = version
    if (command.data === undefined || command.isSearch) return this.#runOnServer(request)
    if (request.blockMs !== undefined) return this.#runOnData(new Request(withoutBlockOption(args)))
    return command.name === 'FLUSHALL' ? this.#flushAll(request) : this.#runOnData(request)
  }

  /**
   * Call it with the reply of the script. It counts the last error, unless that has ended the script and so counts as the reply.
   */
  end(reply: Reply): Reply {
    const error = this.#uncountedError
    if (error !== undefined && !(isError(reply) && reply.error.startsWith(`${error} script: `)))
      this.#count(error)
    return reply
  }

  #noted(reply: Reply): Reply {
    if (!isError(reply)) return reply
    if (this.#uncountedError !== undefined) this.#count(this.#uncountedError)
    this.#uncountedError = reply.error
    return reply
  }

  #count(error: string): void {
    const { counts, admin } = this.#client.server
    counts.errors++
    countError(admin.activity.errors, error)
  }

  /** Runs a command that is not about data. As in a transaction, a command that would block replies at once. */
  #runOnServer(request: Request): Reply | Steps<Reply> {
    const work = this.#start(this.#call, request, 'lua')
    return afterSteps(work, (replies: Replies) => this.#noted(replyIn(replies)))
  }

  refused(args: readonly string[], refusal: Reply): void {
    rejected(this.#client, new Request(args), this.#noted(refusal), 'lua')
  }

  mayCall(args: readonly string[]): boolean | undefined {
    const request = new Request(args)
    return request.command.kind === 'unknown'
      ? undefined
      : this.#client.login.refusalOf(request) === undefined
  }

  shortageFor(args: readonly string[]): Reply | undefined {
    return this.#client.shortageFor(args)
  }

  atOnce<Result>(run: () => Result): Result {
    return this.#call.atOnce(run)
  }

  #runOnData(request: Request): Reply | Steps<Reply> {
    const work = runOnData(this.#call, request, 'lua')
    return isLong(work) ? afterSteps(work, (reply: Reply) => this.#noted(reply)) : this.#noted(work)
  }

  /**
   * Runs FLUSHALL, which empties only the databases of the script's mode. After an always-writable script, `hasFlushedAll` makes
   * the client's node empty the consistent ones too. A consistent script cannot do the reverse, and is refused.
   */
  #flushAll(request: Request): Reply | Steps<Reply> {
    if (this.#client.mode !== modeAt(this.#client.server, 0)) return otherMode
    return afterSteps(this.#runOnData(request), (reply: Reply) => {
      this.#script.hasFlushedAll ||= !isError(reply)
      return reply
    })
  }

  #slotRefusalOf(request: Request): Reply | undefined {
    if (!this.#isSharded) return undefined
    if (this.#client.sharding !== undefined) return refusalInScript(request, this.#slot)
    return isOutside(request, this.#slot) ? otherSlot : undefined
  }

  /**
   * Returns the error if the user may not make the request. Redis checks a script's declared keys before it begins. Here they are
   * checked only at the first refusal, so a script that stays within its permissions runs, whatever it declares.
   */
  #denialOf(request: Request): Reply | undefined {
    const { login } = this.#client
    const refusal = login.refusalOf(request)
    if (refusal === undefined) return undefined
    rejected(this.#client, request, refusal, 'lua')
    // Permissions can change in a pause. The script is then undone, as if the change had come before it.
    if (login.isMissing || login.accessCount !== this.#accessCount) throw new LimitError(refusal.error)
    if (!this.#areKeysChecked) this.#abortIfKeyIsForbidden()
    this.#areKeysChecked = true
    return refusal
  }

  /** If the user may not use a key that the script declares, it throws. That undoes the script, as if it had not begun. */
  #abortIfKeyIsForbidden(): void {
    const script = this.#script
    const refusal =
      script.keys === undefined ? undefined : finish(this.#client.login.check(script, keyNeedsOf))
    if (refusal !== undefined) throw new LimitError(refusal.error)
  }
}

/** Whether a request can touch keys of other slots. */
function isOutside(request: Request, slot: number | undefined): boolean {
  if (request.command.data === undefined || request.problem !== undefined) return false
  return request.keys?.some((key) => slotOf(key) !== slot) ?? true
}

/** Returns the error if no script may make this request. */
function problemOf(request: Request, client: Client): Reply | undefined {
  const { command } = request
  if (command.kind === 'data') return request.hasRightArity ? undefined : wrongCount
  if (command.kind === 'unknown') return unknownCommand(command.name)
  if (command.name === 'MIGRATE') return migrateIsNotAtomic
  const mayWait = command.kind === 'blocking' || command.kind === 'wait'
  if (mayWait && client.mode.allowsWaitsInScripts) return request.hasRightArity ? undefined : wrongCount
  if (command.data === undefined && !command.flags.has('inScripts'))
    return { error: 'ERR This Redis command is not allowed from script' }
  if (!request.hasRightArity) return wrongCount
  if (command.kind === 'pubsub') return subcommandProblemOf(request)
  if (request.blockMs === undefined) return undefined
  return { error: `ERR ${command.lowerName} command is not allowed with BLOCK option from scripts` }
}

function subcommandProblemOf({ args, command, subcommand }: Request): Reply | undefined {
  if (subcommand === undefined) return unknownCommand(command.name)
  return subcommand.arity > 0 && args.length !== subcommand.arity ? wrongCount : undefined
}

function unknownCommand(name: string): Reply {
  const reason = whyLeftOut(name)
  const error = 'ERR Unknown Redis command called from script'
  return { error: reason === undefined ? error : `${error}: ${reason}` }
}

function replyIn(replies: Replies): Reply {
  assert(isReady(replies), 'the commands that scripts may call do not wait')
  return replies[0] as Reply
}
