import { type Batch, type ConsistentStore, executeOn } from '../../redis/server/index.ts'

/**
 * The subscriptions of this node that the leader does not know yet. Many client libraries do not wait for the confirmation of
 * SUBSCRIBE. With a single Redis they need not, because it subscribes before it reads the next request. To give the same order,
 * later requests that can publish wait here.
 */
export class PendingSubscriptions {
  readonly #hasNotifications: () => boolean
  /** Resolves when all subscriptions added so far have stopped being pending. Undefined if none is pending. */
  #all: Promise<unknown> | undefined
  #passedCount = 0
  /** The number of subscriptions that are still pending, but have taken too long for requests to wait for them. */
  #lateCount = 0

  /** `hasNotifications` tells whether keyspace notifications are on. Any write can publish then. */
  constructor(hasNotifications: () => boolean) {
    this.#hasNotifications = hasNotifications
  }

  /** Makes requests that can publish wait for `ended`, which must resolve soon. */
  add(ended: Promise<void>): void {
    const all = Promise.all([this.#all, ended]).then(() => {
      if (this.#all === all) this.#all = undefined
    })
    this.#all = all
  }

  /**
   * Notes a subscription that is pending until `ended`, but for which requests do not wait. The returned function tells whether a
   * request that can publish has overtaken it.
   */
  addLate(ended: Promise<unknown>): () => boolean {
    const before = this.#passedCount
    this.#lateCount++
    void ended.then(() => this.#lateCount--)
    return () => this.#passedCount > before
  }

  /** Returns a wrapper of `store` whose messages do not overtake these subscriptions. */
  before(store: ConsistentStore): ConsistentStore {
    return {
      execute: (batches, done, form) => {
        const isAffected =
          (this.#all !== undefined || this.#lateCount > 0) && batches.some(this.#needsSubscribers)
        if (!isAffected) return store.execute(batches, done, form)
        const pass = (): ReturnType<typeof executeOn> => {
          this.#passedCount++
          return executeOn(store, batches, form)
        }
        done(this.#all === undefined ? pass() : this.#all.then(pass))
      },
      unwatch: () => store.unwatch(),
    }
  }

  readonly #needsSubscribers = ({ requests }: Batch): boolean =>
    requests.some(
      ({ command: { kind, access } }) =>
        kind === 'publish' ||
        kind === 'pubsub' ||
        (access !== 'read' && (kind === 'script' || this.#hasNotifications())),
    )
}
