import type { Time } from '../../../base/io/index.ts'
import type { GroupCoordinators } from '../../consumer-groups/index.ts'

interface GroupClient {
  readonly clientId: string
  readonly clientHost: string
}

/** While a group waits for a client, the client's fetches are ended at this interval. */
const intervalMs = 200

/**
 * Long polls that end early when a group waits for their client. kafkajs sends heartbeats only between two fetches, so it would
 * learn of a rebalance up to 5 s later. A client is known by its id and host, because nothing else connects a fetch and a member.
 */
export class WaitingFetches {
  readonly #time: Time
  /** The function that ends each fetch, with its client. */
  readonly #fetches = new Map<() => void, string>()
  readonly #watched = new Set<GroupCoordinators['classic']>()

  constructor(time: Time) {
    this.#time = time
  }

  /** Returns the function that unregisters the fetch. */
  add(client: GroupClient, end: () => void): () => void {
    this.#fetches.set(end, keyOf(client))
    return () => this.#fetches.delete(end)
  }

  /** Ends the fetches of awaited clients for as long as one of these groups waits. Call it when a rebalance may have begun. */
  watch(groups: GroupCoordinators['classic']): void {
    if (!groups.isAwaiting || this.#watched.has(groups)) return
    this.#watched.add(groups)
    this.#time.startTimer(intervalMs, () => {
      this.#watched.delete(groups)
      const awaited = new Set(Array.from(groups.awaited(), keyOf))
      for (const [end, key] of [...this.#fetches]) if (awaited.has(key)) end()
      this.watch(groups)
    })
  }
}

function keyOf({ clientId, clientHost }: GroupClient): string {
  return `${clientHost} ${clientId}`
}
