import { latin1FromBytes, present } from '../../base/util/index.ts'
import type { Encoded } from './reply.ts'

/**
 * Encoded replies that are still in the buffer of the `ReplyWriter`. If they can be sent at once, that saves two copies.
 * Otherwise they become a string, at the latest when the writer needs its buffer again.
 */
export class LentReplies implements Encoded {
  #bytes: Uint8Array | undefined
  #text: string | undefined

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes
  }

  get encoded(): string {
    this.copyOut()
    return present(this.#text, 'replies are not read after they were taken')
  }

  /** Returns the bytes, which the caller must send or copy at once. Undefined if they have become a string. */
  take(): Uint8Array | undefined {
    const bytes = this.#bytes
    this.#bytes = undefined
    return bytes
  }

  /** Ends the use of the writer's buffer. */
  copyOut(): void {
    const bytes = this.take()
    if (bytes !== undefined) this.#text = latin1FromBytes(bytes)
  }
}
