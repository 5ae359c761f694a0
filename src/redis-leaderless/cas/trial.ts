import { isSteps, type Steps } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { factOf, isMergeRefusal, type LockStep } from '../../redis/commands/index.ts'
import { type Database, isError, type Request } from '../../redis/server/index.ts'

/** A database that records what the commands of a script do on it. */
export class Trial implements Database {
  /** True if a command has written. */
  hasWritten = false
  /** True if a reply has depended on the data. */
  hasRead = false
  /** True if the script has set a string after it has tested a key, as a lock does. */
  hasClaimed = false
  /** True if the script has used a key that the request does not name. */
  hasUsedUnnamedKey = false
  /** The error with which a write to a list or stream was refused, if any. */
  mergeRefusal: Reply | undefined
  readonly #database: Database
  readonly #named: ReadonlySet<string>
  #hasTested = false
  #hasFoundFree = false

  constructor(database: Database, named: ReadonlySet<string>) {
    this.#database = database
    this.#named = named
  }

  start(request: Request): ReturnType<Database['start']> {
    const work = this.#database.start(request)
    // A probe is a read by the server itself, not by the script, so it is not recorded.
    if (request.isProbe) return work
    if (!isSteps(work)) return this.#record(request, work)
    return this.#recordAfter(request, work)
  }

  atOnce<Result>(run: () => Result): Result {
    return this.#database.atOnce(run)
  }

  *#recordAfter(request: Request, steps: Steps<Reply>): Steps<Reply> {
    return this.#record(request, yield* steps)
  }

  #record(request: Request, reply: Reply): Reply {
    if (isMergeRefusal(reply)) this.mergeRefusal = reply
    if (isError(reply)) return reply
    const { data, access } = request.command
    const step = factOf(data?.lockStep, request.args)
    const isStatus = typeof reply === 'object' && reply !== null && 'status' in reply
    this.hasWritten ||= access === 'write'
    this.hasRead ||= access !== 'write' || !isStatus || request.isConditional
    this.hasUsedUnnamedKey ||= request.keys?.every((key) => this.#named.has(key)) !== true
    this.hasClaimed ||= this.#isClaim(step)
    this.#hasTested ||= step === 'get' || step === 'exists'
    this.#hasFoundFree ||= step === 'exists' && reply === 0
    return reply
  }

  /**
   * Whether the step looks like taking a lock. GET and then SETEX does not: caches and token buckets work so, and they should go
   * on without a majority.
   */
  #isClaim(step: LockStep | undefined): boolean {
    if (step === 'set') return this.#hasTested
    if (step === 'setWithTtl') return this.#hasFoundFree && this.#named.size === 1 && !this.hasUsedUnnamedKey
    return step === 'conditional'
  }
}
