import { type BackoffPolicy, backoffMs } from '../../base/io/index.ts'
import { present } from '../../base/util/index.ts'
import { type Message, type Poll, replayCountMax, type Status, type Window } from './datagram.ts'

/** While the subscriber is behind. The interval doubles with each poll that gets no answer. */
const polls: BackoffPolicy = { firstMs: 10, maxMs: 1_000 }
/** After so many, it gets only polls. */
const unansweredMax = 10
/** For one status. More would overflow the socket of the subscriber. */
const repeatsMax = 128
/** And one for each message that the subscriber acknowledges. So repeats that are lost too cannot keep a link congested. */
const repeatsPerMs = 0.5

/** The latest messages of a publisher. */
export class ReplayBuffer {
  readonly #payloads: Uint8Array[] = []
  /** The next sequence number. */
  end = 0

  /** Returns its sequence number. */
  add(payload: Uint8Array): number {
    this.#payloads[this.end % replayCountMax] = payload
    return this.end++
  }

  at(sequence: number): Uint8Array {
    return present(this.#payloads[sequence % replayCountMax], 'the message is in the buffer')
  }
}

/** What a publisher sends to one subscriber. It begins with the next message. */
export class Sender {
  readonly #buffer: ReplayBuffer
  readonly #start: number
  #acknowledged = -1
  #unansweredCount = 0
  /** A token bucket: the repeats that were left after the last status. */
  #credit = repeatsMax
  #statusMs = 0
  /** When `poll` has to be called. */
  dueMs = 0

  constructor(buffer: ReplayBuffer) {
    this.#buffer = buffer
    this.#start = buffer.end
  }

  /** The subscriber needs no message that was published. */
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

  /** Returns the messages to repeat. */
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
