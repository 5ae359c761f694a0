import type { NodeId } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import type { Presence, Waiter } from '../../redis/server/index.ts'

/**
 * One attempt of a call that may block, or of a forwarded query, at the leader. The attempt can end while its client stays
 * connected and is retried.
 */
export class BlockedCall implements Waiter {
  /** The node to which the client is connected. */
  readonly node: NodeId
  readonly isCutOff: () => boolean
  presence = (): Presence => 'here'
  served: (reply: Reply) => void = () => undefined
  hasLeft = false
  /** Created on first use, because a call that finds an element at once needs no signal. */
  #gone: AbortController | undefined

  constructor(node: NodeId, isCutOff: () => boolean) {
    this.node = node
    this.isCutOff = isCutOff
  }

  get gone(): AbortSignal {
    this.#gone ??= new AbortController()
    if (this.hasLeft) this.#gone.abort()
    return this.#gone.signal
  }

  /** Withdraws the attempt, so that it takes no element from now on. */
  leave(): void {
    this.hasLeft = true
    this.#gone?.abort()
  }
}
