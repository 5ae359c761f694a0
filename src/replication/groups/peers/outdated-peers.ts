import type { Time } from '../../../base/io/index.ts'
import type { NodeId } from '../../../base/util/index.ts'

/**
 * How long a peer stays in the list: longer than the pause between two attempts to connect, but short, because the peer may
 * return with a newer release.
 */
const rememberedMs = 5_000
const peersMax = 256

/**
 * The peers that have just proved to run a release before 0.3.0.
 * Such a peer sends the same hello as a supported one. It is recognized by its first message, which has no send time, and by then
 * it reads nothing but pongs. So the listener closes that connection, and refuses the peer's next hellos with a reason that the
 * peer logs.
 */
export class OutdatedPeers {
  readonly #time: Time
  /** When each peer was seen, oldest first. */
  readonly #seenMs = new Map<NodeId, number>()

  constructor(time: Time) {
    this.#time = time
  }

  add(peer: NodeId): void {
    this.#seenMs.delete(peer)
    this.#seenMs.set(peer, this.#time.monotonicMs())
    const [oldest = peer] = this.#seenMs.keys()
    if (this.#seenMs.size > peersMax) this.#seenMs.delete(oldest)
  }

  has(peer: NodeId): boolean {
    const seenMs = this.#seenMs.get(peer)
    return seenMs !== undefined && this.#time.monotonicMs() - seenMs < rememberedMs
  }
}
