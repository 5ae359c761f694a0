import type { Time, Timer } from '../../../base/io/index.ts'
import type { PeerMessage } from '../wire/index.ts'

const holdMsMax = 2
/** A peer that has forwarded a write gets its notices at once for this long. */
const forwarderMs = 1_000

/**
 * Holds back the commit notices for one peer: the appends without entries that only tell it the new commit index.
 *
 * With a client that writes again as soon as it has its response, half of all messages are notices and their acknowledgements.
 * The next append has the commit index too. So if the last notice was soon followed by entries, the next one waits for them.
 * To raft, that is a message that arrives late or is lost.
 */
export class CommitNotices {
  readonly #time: Time
  readonly #send: (group: number, notice: PeerMessage) => void
  /** By group. */
  readonly #held = new Map<number, PeerMessage>()
  #timer: Timer | undefined
  #isBusy = false
  #noticeMs: number = Number.NEGATIVE_INFINITY
  #forwardMs: number = Number.NEGATIVE_INFINITY

  constructor(time: Time, send: (group: number, notice: PeerMessage) => void) {
    this.#time = time
    this.#send = send
  }

  /**
   * Call it for each message before sending it. Returns true if the message is held back. Any message other than an append first
   * sends the held notices.
   */
  holds(group: number, message: PeerMessage, nowMs: number): boolean {
    if (message.kind !== 'appendRequest') {
      this.flush()
      return false
    }
    const isNotice = message.entries.length === 0
    if (isNotice) this.#noticeMs = nowMs
    else this.#isBusy = nowMs - this.#noticeMs <= holdMsMax
    if (isNotice && this.#isBusy && nowMs - this.#forwardMs > forwarderMs) {
      this.#held.set(group, message)
      this.#timer ??= this.#time.startTimer(holdMsMax, () => this.flush())
      return true
    }
    if (this.#held.delete(group) && this.#held.size === 0) this.clear()
    return false
  }

  /** Records that the peer has forwarded a write. Its client waits until the write is applied there, so notices must not wait. */
  peerForwarded(): void {
    this.#forwardMs = this.#time.monotonicMs()
  }

  flush(): void {
    if (this.#timer === undefined) return
    const held = [...this.#held]
    this.clear()
    for (const [group, notice] of held) this.#send(group, notice)
  }

  clear(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#held.clear()
  }
}
