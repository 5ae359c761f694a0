import { afterSteps, isSteps, present, type Steps } from '../../base/util/index.ts'
import { isList, isLong, type Reply } from '../codec/index.ts'
import { findCommand, isWriteRequest } from '../commands/index.ts'
import { aborted, costs, type Meter } from '../lua/index.ts'
import { assertRepeated, History } from './history.ts'
import type { JsonSettings } from './json-library.ts'
import type { ScriptLimit } from './script-limit.ts'
import type { SystemKeys } from './system-keys.ts'

/** The client that has sent a script, with access to the data. */
export interface Caller {
  /** Undefined without a login. */
  readonly user: string | undefined
  /** Whether the cluster has no other node. */
  readonly isAlone: boolean
  /** The system database, where scripts are cached. Undefined in the always-writable database, which uses its node's cache. */
  readonly system?: SystemKeys | undefined
  /** Runs a command with the permissions that the client has now. `version` is that of `redis.setresp`. */
  call(args: readonly string[], version?: 2 | 3): Reply | Steps<Reply>
  /** Called for a command that the script may not call now. */
  refused?(args: readonly string[], refusal: Reply): void
  /** Whether the client's permissions allow a command. Undefined if there is no such command. */
  mayCall(args: readonly string[]): boolean | undefined
  /** The error for a request that can add data, if the node is short of memory or disk space. */
  shortageFor(args: readonly string[]): Reply | undefined
  /** If `run` or the steps that it returns throw, none of its commands has any effect. */
  atOnce<Work>(run: () => Work): Work
  /**
   * Lets the node do other work, but run no other request. `workMs` estimates the work since the last pause. Errors:
   * `LimitError`, if the script was killed. Undefined where a script cannot pause.
   */
  readonly pause?: ((workMs: number) => Steps<void>) | undefined
}

interface RunOptions {
  readonly caller: Caller
  readonly meter: Meter
  readonly limit: ScriptLimit
  readonly isReadOnly: boolean
  /** If true, the script may write while memory is short, because its shebang was checked for that before it began. */
  readonly ignoresShortage: boolean
  /** A number in [0, 1). */
  readonly random: () => number
  /** Returns the `cjson` settings of the caller's user. */
  readonly jsonSettings: () => JsonSettings
}

/** A command with steps that has begun. */
interface LongCommand {
  readonly args: readonly string[]
  readonly isWrite: boolean
  readonly steps: Steps<Reply>
}

/** The cost of a command: to start it, for each argument, and for each of its own steps. */
const commandSteps = 600
const argumentSteps = 60
const writtenArgumentSteps = 400
const stepsPerYield = 3_000
/** These costs are only estimates, so the limit is also checked after this many commands. Each check reads the clock. */
const commandsPerCheck = 16

/** The most bytes of a command's arguments, as for a client's request. V8 may have to build all these strings without a check. */
const commandBytesMax = 96 * 1024 * 1024

const sources = { random: ['math.random'], clock: ['os.clock'] } as const

const writeRefused: Reply = { error: 'ERR Write commands are not allowed from read-only scripts.' }

/** Everything that one script does outside of Lua. After `rewind`, it returns the same results without doing anything again. */
export class ScriptRun {
  readonly caller: Caller
  readonly limit: ScriptLimit
  /** The RESP version in which the script sees replies. */
  version: 2 | 3 = 2
  readonly #options: RunOptions
  /** The record of the first run. Undefined unless the script may have to run again. */
  #history: History | undefined
  #command: LongCommand | undefined
  #commandCount = 0
  #hasWritten = false
  /** The state of `drand48`, once the script has seeded it. */
  #randomState: bigint | undefined
  #firstJsonSettings: JsonSettings | undefined

  constructor(options: RunOptions) {
    this.caller = options.caller
    this.limit = options.limit
    this.#options = options
  }

  /** Call it before the script begins, to allow a `rewind`. */
  record(): void {
    this.#history = new History()
  }

  rewind(): void {
    present(this.#history, 'the first run was recorded').rewind()
    this.version = 2
    this.#randomState = undefined
    if (this.#firstJsonSettings !== undefined)
      Object.assign(this.#options.jsonSettings(), this.#firstJsonSettings)
  }

  /** Runs a command and counts its work. Returns undefined if a pause is due first; then call `continueCall` after the pause. */
  call(args: readonly string[]): Reply | undefined {
    if (this.#history?.isReplaying === true) return this.#history.take<Reply>(args)
    // If the first run has ended in the middle of this command, the second one continues it.
    if (this.#command !== undefined) assertRepeated(this.#command.args, args)
    else {
      const isWrite = isWriteRequest(args)
      const work = this.#refusalOf(args, isWrite) ?? this.#start(args, isWrite)
      if (!isSteps(work)) return this.#remember(args, work)
      this.#command = { args, isWrite, steps: work }
    }
    return this.continueCall()
  }

  continueCall(): Reply | undefined {
    const { args, isWrite, steps } = present(this.#command, 'a command has begun')
    do {
      const step = steps.next()
      if (step.done === true) {
        this.#command = undefined
        return this.#remember(args, step.value)
      }
      this.#spend(stepsPerYield, isWrite)
    } while (!this.#options.meter.isPauseDue)
    return undefined
  }

  /** Call it when the script has ended. It closes an unfinished command, which may have to clean up. */
  close(): void {
    this.#command?.steps.return(null)
    this.#command = undefined
  }

  mayCall(args: readonly string[]): boolean | undefined {
    return this.#once(args, () => this.caller.mayCall(args))
  }

  /** Returns a random number or a time. A second run gets the result of the first, and does not call `compute` again. */
  once<Result>(source: keyof typeof sources, compute: () => Result): Result {
    return this.#once(sources[source], compute)
  }

  jsonSettings(): JsonSettings {
    const settings = this.#options.jsonSettings()
    if (this.#history !== undefined) this.#firstJsonSettings ??= { ...settings }
    return settings
  }

  /** A number in [0, 1). After `seed`, the numbers are those that Redis has for that seed. */
  random(): number {
    if (this.#randomState === undefined) return this.once('random', this.#options.random)
    this.#randomState = BigInt.asUintN(48, this.#randomState * 0x5_deec_e66dn + 11n)
    return (Number(this.#randomState >> 17n) % 0x7fff_ffff) / 0x7fff_ffff
  }

  seed(seed: number): void {
    this.#randomState = (BigInt(seed >>> 0) << 16n) | 0x330en
  }

  #refusalOf(args: readonly string[], isWrite: boolean): Reply | undefined {
    const { caller, isReadOnly, ignoresShortage } = this.#options
    const isForbidden = isReadOnly && (isWrite || /^s?publish$/i.test(args[0] ?? ''))
    // As in Redis: a script that has begun to write is not stopped halfway.
    const shortage = isWrite && !this.#hasWritten && !ignoresShortage ? caller.shortageFor(args) : undefined
    const refusal = isForbidden ? writeRefused : shortage
    if (refusal !== undefined) caller.refused?.(args, refusal)
    return refusal
  }

  #start(args: readonly string[], isWrite: boolean): Reply | Steps<Reply> {
    let bytes = 0
    for (const arg of args) bytes += arg.length
    if (bytes > commandBytesMax) throw aborted('a command has more than 96 MiB')
    const steps = args.length * (isWrite ? writtenArgumentSteps : argumentSteps)
    this.#spend(commandSteps + steps + Math.ceil(bytes * costs.copiedByte), isWrite)
    if (++this.#commandCount % commandsPerCheck === 0) this.#options.meter.checkNow()
    this.#hasWritten ||= isWrite
    const work = this.caller.call(args, this.version)
    const mayDiffer = this.version === 2 && (isLong(work) || isList(work))
    const inResp2 = mayDiffer ? findCommand(args[0] ?? '')?.inResp2 : undefined
    return inResp2 === undefined
      ? work
      : afterSteps<Reply, Reply>(work, (reply) => (isList(reply) ? inResp2(reply, args) : reply))
  }

  #spend(steps: number, isWrite: boolean): void {
    this.limit.noteCommand(isWrite ? steps : 0)
    this.#options.meter.spend(steps)
  }

  #once<Result>(request: readonly string[], compute: () => Result): Result {
    return this.#history?.isReplaying === true
      ? this.#history.take(request)
      : this.#remember(request, compute())
  }

  #remember<Result>(request: readonly string[], result: Result): Result {
    this.#history?.add(request, result)
    return result
  }
}
