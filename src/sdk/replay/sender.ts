import { type BackoffPolicy, backoffMs } from '../../base/io/index.ts'
import { present } from '../../base/util/index.ts'
import { type Message, type Poll, replayCountMax, type Status, type Window } from './datagram.ts'

/** The interval of polls while the subscriber is behind. It doubles with each poll that gets no answer. */
const polls: BackoffPolicy = { firstMs: 10, maxMs: 1_000 }
/** After this many unanswered polls, a subscriber gets only polls and no messages. */
const unansweredMax = 10
/** The limit of retransmissions for one status. More would overflow the socket of the subscriber. */
const repeatsMax = 128
/** Credit for retransmissions grows at this rate, and by one per acknowledged message, so they cannot keep a link congested. */
const repeatsPerMs = 0.5

/** The latest messages of a publisher. */
export class ReplayBuffer {
  readonly #payloads: Uint8Array[] = []
  /** The next sequence number. */
  end = 0

  /** Stores a message and returns its sequence number. */
  add(payload: Uint8Array): number {
    this.#payloads[this.end % replayCountMax] = payload
    return this.end++
  }

  at(sequence: number): Uint8Array {
    return present(this.#payloads[sequence % replayCountMax], 'the message is in the buffer')
  }
}

/** The state of a publisher for one subscriber, who gets the messages that are published after this was created. */
export class Sender {
  readonly #buffer: ReplayBuffer
  readonly #start: number
  #acknowledged = -1
  #unansweredCount = 0
  /** A token bucket: the retransmissions that were still allowed after the last status. */
  #credit = repeatsMax
  #statusMs = 0
  /** When `poll` has to be called. */
  dueMs = 0

  constructor(buffer: ReplayBuffer) {
    this.#buffer = buffer
    this.#start = buffer.end
  }

  /** True if the subscriber has acknowledged all messages that were published for it. */
  get isSettled(): boolean {
    return Math.max(this.#acknowledged, this.#start) >= this.#buffer.end
  }

  /** Returns the message that was just added to the buffer, unless the subscriber is silent. */
  onAdded(nowMs: number): Message | undefined {
    this.dueMs = Math.min(this.dueMs, nowMs + this.#intervalMs())
    return this.#unansweredCount < unansweredMax ? this.#message(this.#buffer.end - 1) : undefined
  }

  poll(nowMs: number): Poll {
    this.#unansweredCount++
    this.dueMs = nowMs + this.#intervalMs()
    return { kind: 'poll', ...this.#window() }
  }

  /** Takes the subscriber's status, and returns the messages to retransmit. */
  onStatus({ next, missing }: Status, nowMs: number): Message[] {
    const progress = Math.max(0, next - Math.max(this.#acknowledged, this.#start))
    const earned = progress + repeatsPerMs * (nowMs - this.#statusMs)
    this.#credit = Math.min(repeatsMax, this.#credit + earned)
    this.#statusMs = nowMs
    this.#acknowledged = next
    this.#unansweredCount = 0
    const dueMs = nowMs + this.#intervalMs()
    this.dueMs = next < this.#buffer.end ? Math.min(this.dueMs, dueMs) : dueMs
    const { oldest, end } = this.#window()
    const repeats: Message[] = []
    for (const { from, to } of missing)
      for (let at = Math.max(from, oldest); at < Math.min(to, end) && this.#credit >= 1; at++) {
        this.#credit--
        repeats.push(this.#message(at))
      }
    return repeats
  }

  #intervalMs(): number {
    if (this.#acknowledged >= this.#buffer.end) return polls.maxMs
    return backoffMs(polls, this.#unansweredCount)
  }

  #window(): Window {
    const { end } = this.#buffer
    return { start: this.#start, oldest: Math.max(this.#start, end - replayCountMax), end }
  }

  #message(sequence: number): Message {
    return { kind: 'message', ...this.#window(), sequence, payload: this.#buffer.at(sequence) }
  }
}
