import { type Batch, type ConsistentStore, executeOn } from '../../redis/server/index.ts'

/**
 * The subscriptions of this node that the leader does not know yet. Many libraries do not wait for the confirmation, and on one
 * Redis they need not: it subscribes before it reads the next request. So later requests that can publish wait here.
 */
export class PendingSubscriptions {
  readonly #hasNotifications: () => boolean
  /** Resolves when all so far have ended. Undefined if there are none. */
  #all: Promise<unknown> | undefined
  #passedCount = 0
  /** The subscriptions for which requests no longer wait. */
  #lateCount = 0

  /** With keyspace notifications, any write can publish. */
  constructor(hasNotifications: () => boolean) {
    this.#hasNotifications = hasNotifications
  }

  /** `ended` must resolve soon. */
  add(ended: Promise<void>): void {
    const all = Promise.all([this.#all, ended]).then(() => {
      if (this.#all === all) this.#all = undefined
    })
    this.#all = all
  }

  /** Requests no longer wait for a subscription until `ended`. The result tells whether one that can publish has passed it. */
  addLate(ended: Promise<unknown>): () => boolean {
    const before = this.#passedCount
    this.#lateCount++
    void ended.then(() => this.#lateCount--)
    return () => this.#passedCount > before
  }

  /** A store whose messages do not overtake these subscriptions. */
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
