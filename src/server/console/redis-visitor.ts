import type { Time } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { isError, type Visit } from '../../redis/server/index.ts'

/** The Redis service of this node. */
export interface RedisSource {
  readonly time: Time
  /** Returns the user, or undefined while access control is off. Errors: a GrpcError without a valid token or certificate. */
  userOf(token: string | undefined, certificateName: string | undefined): string | undefined
  /** The first request to a consistent database would create its group, so the console sends none unless `isUsed`. */
  databases(): readonly KnownDatabase[]
  /** Opens a Redis session for the user. Errors: those of opening the data. */
  visit(user: string | undefined, isSharded: boolean): Promise<Visit>
  /** The name of the node that has made an id of the slow log. */
  nodeOf(uniqueId: number): string
}

export interface KnownDatabase {
  readonly name: string
  readonly mode: 'consistent' | 'always-writable'
  readonly isUsed: boolean
}

/** The time limit for all commands of one request. The page gives up after twice as long. */
const responseMsMax = 5_000

/** The Redis sessions of one request of the console. */
export class RedisVisitor {
  readonly source: RedisSource
  readonly #user: string | undefined
  readonly #startedMs: number
  readonly #visits = new Set<Visit>()
  #hasEnded = false

  constructor(source: RedisSource, user: string | undefined) {
    this.source = source
    this.#user = user
    this.#startedMs = source.time.monotonicMs()
  }

  get elapsedMs(): number {
    return this.source.time.monotonicMs() - this.#startedMs
  }

  /**
   * Runs a pipeline in a session of its own. Errors: `permission-denied`, `timeout`, and `invalid-argument` with the text of any
   * other error reply.
   */
  async run(database: string, requests: readonly (readonly string[])[]): Promise<readonly Reply[]> {
    const late = Promise.withResolvers<never>()
    const timeout = new QuorateError('timeout', 'The Redis database does not answer. It may have no leader.')
    const leftMs = responseMsMax - this.elapsedMs
    if (leftMs <= 0) throw timeout
    const timer = this.source.time.startTimer(leftMs, () => late.reject(timeout))
    const replies = await Promise.race([this.#run(database, requests), late.promise]).finally(() =>
      timer.cancel(),
    )
    const { error } = replies.find(isError) ?? {}
    if (error === undefined) return replies
    if (/^NO(PERM|AUTH) /.test(error)) throw new QuorateError('permission-denied', error)
    throw new QuorateError('invalid-argument', error)
  }

  /** Ends all sessions. Pipelines that are under way send no further request. */
  end(): void {
    this.#hasEnded = true
    for (const visit of this.#visits) visit.end()
  }

  async #run(database: string, requests: readonly (readonly string[])[]): Promise<readonly Reply[]> {
    const isSharded = database === 'sharded'
    const visit = await this.source.visit(this.#user, isSharded)
    this.#visits.add(visit)
    try {
      return this.#hasEnded ? [] : await visit.run(isSharded ? 0 : Number(database), requests)
    } finally {
      this.#visits.delete(visit)
      visit.end()
    }
  }
}
