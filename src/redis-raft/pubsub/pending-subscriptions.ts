import { type Batch, type ConsistentStore, executeOn } from '../../redis/server/index.ts'

/**
 * The subscriptions of this node that the leader does not know yet. Many libraries do not wait for the confirmation, and on one
 * Redis they need not: it subscribes before it reads the next request. So later requests that can publish wait here.
 */
export class PendingSubscriptions {
  readonly #hasNotifications: () => boolean
  /** Resolves when all so far have ended. Undefined if there are none. */
  #all: Promise<unknown> | undefined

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

  /** A store whose messages do not overtake these subscriptions. */
  before(store: ConsistentStore): ConsistentStore {
    return {
      execute: (batches, done, form) => {
        if (this.#all === undefined || !batches.some(this.#needsSubscribers))
          store.execute(batches, done, form)
        else done(this.#all.then(() => executeOn(store, batches, form)))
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
