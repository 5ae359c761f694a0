import { isSteps, type Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { isWriteRequest } from '../commands/index.ts'
import { costs, type Meter } from '../lua/index.ts'
import type { ScriptLimit } from './script-limit.ts'
import type { SystemKeys } from './system-keys.ts'

/** The client that has sent a script, with access to the data. */
export interface Caller {
  /** Undefined without a login. */
  readonly user: string | undefined
  /** The cluster has no other node. */
  readonly isAlone: boolean
  /** Where scripts are cached. Undefined in the always-writable database, which has the cache of its node. */
  readonly system?: SystemKeys | undefined
  /** Runs a command with the permissions that the client has now. */
  call(args: readonly string[]): Reply | Steps<Reply>
  /** Hears of a command that the script may not call now. */
  refused?(args: readonly string[], refusal: Reply): void
  /** Whether those permissions allow a command. Undefined if there is no such command. */
  mayCall(args: readonly string[]): boolean | undefined
  /** The error for a request that can add data, if the node is short of memory or disk space. */
  shortageFor(args: readonly string[]): Reply | undefined
  /** If `run` throws, none of its commands has any effect. */
  atOnce<Result>(run: () => Result): Result
}

interface RunOptions {
  readonly caller: Caller
  readonly meter: Meter
  readonly limit: ScriptLimit
  readonly isReadOnly: boolean
  /** The shebang has already decided whether it may write while memory is short. */
  readonly ignoresShortage: boolean
  /** A number in [0, 1). */
  readonly random: () => number
}

/** The cost of a command: to start it, for each argument, and for each of its own steps. */
const commandSteps = 600
const argumentSteps = 60
const writtenArgumentSteps = 400
const stepsPerYield = 3_000

const writeRefused: Reply = { error: 'ERR Write commands are not allowed from read-only scripts.' }

/** One run of a script. */
export class ScriptRun {
  readonly caller: Caller
  /** The RESP version in which the script sees replies. */
  version: 2 | 3 = 2
  readonly #options: RunOptions
  #hasWritten = false
  /** The state of `drand48`, once the script has seeded it. */
  #randomState: bigint | undefined

  constructor(options: RunOptions) {
    this.caller = options.caller
    this.#options = options
  }

  /** Runs a command and counts its work. */
  call(args: readonly string[]): Reply {
    const { caller, meter, limit, isReadOnly, ignoresShortage } = this.#options
    const isWrite = isWriteRequest(args)
    const isForbidden = isReadOnly && (isWrite || /^s?publish$/i.test(args[0] ?? ''))
    // As in Redis: a script that has begun to write is not stopped halfway.
    const shortage = isWrite && !this.#hasWritten && !ignoresShortage ? caller.shortageFor(args) : undefined
    const refusal = isForbidden ? writeRefused : shortage
    if (refusal !== undefined) {
      caller.refused?.(args, refusal)
      return refusal
    }
    this.#hasWritten ||= isWrite
    const spend = (steps: number): void => {
      if (isWrite) limit.reserve(steps)
      meter.spend(steps)
    }
    let bytes = 0
    for (const arg of args) bytes += arg.length
    spend(
      commandSteps +
        args.length * (isWrite ? writtenArgumentSteps : argumentSteps) +
        Math.ceil(bytes * costs.copiedByte),
    )
    const reply = caller.call(args)
    if (!isSteps(reply)) return reply
    try {
      for (let step = reply.next(); ; step = reply.next()) {
        if (step.done === true) return step.value
        spend(stepsPerYield)
      }
    } catch (error) {
      // The script is aborted, and the command may have to clean up.
      reply.return(null)
      throw error
    }
  }

  /** A number in [0, 1). After `seed`, the numbers are those that Redis has for that seed. */
  random(): number {
    if (this.#randomState === undefined) return this.#options.random()
    this.#randomState = BigInt.asUintN(48, this.#randomState * 0x5_deec_e66dn + 11n)
    return (Number(this.#randomState >> 17n) % 0x7fff_ffff) / 0x7fff_ffff
  }

  seed(seed: number): void {
    this.#randomState = (BigInt(seed >>> 0) << 16n) | 0x330en
  }
}
