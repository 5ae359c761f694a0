import type { NodeId } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import type { Presence, Waiter } from '../../redis/server/index.ts'

/** One attempt of a call that may block, at the leader. It can end while its client stays, and tries again. */
export class BlockedCall implements Waiter {
  /** The node of its client. */
  readonly node: NodeId
  readonly isCutOff: () => boolean
  presence = (): Presence => 'here'
  served: (reply: Reply) => void = () => undefined
  hasLeft = false
  /** Made on first use: a call that finds an element needs none. */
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

  /** It takes nothing from now on. */
  leave(): void {
    this.hasLeft = true
    this.#gone?.abort()
  }
}
