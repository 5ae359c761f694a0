import { type Message, type Poll, type Range, replayCountMax, type Status } from './datagram.ts'
import type { Inbox } from './inbox.ts'

const rangesMax = 64

/** Puts the messages of one publisher in order. */
export class Receiver {
  readonly #publisher: string
  readonly #inbox: Pick<Inbox, 'add'>
  /** Payloads that have arrived out of order, by sequence number. They are within one replay buffer of `#next`. */
  readonly #early = new Map<number, Uint8Array>()
  /** The next sequence number to pass to the inbox. */
  #next = 0
  /** The first number that is not known to exist. Undefined before the first datagram. */
  #end: number | undefined

  constructor(publisher: string, inbox: Pick<Inbox, 'add'>) {
    this.#publisher = publisher
    this.#inbox = inbox
  }

  /** Takes a message or a poll. Returns the status to send back: for a poll, and for a message that reveals a new loss. */
  receive(body: Message | Poll): Status | undefined {
    if (this.#end === undefined) this.#next = body.start
    const knownEnd = this.#end ?? body.start
    this.#end = Math.max(knownEnd, body.end)
    if (body.kind === 'message' && body.sequence >= this.#next) this.#early.set(body.sequence, body.payload)
    this.#advance(body.oldest)
    const missing = this.#missing(
      body.kind === 'poll' ? this.#next : Math.max(knownEnd, this.#next),
      body.end,
    )
    return body.kind === 'poll' || missing.length > 0
      ? { kind: 'status', next: this.#next, missing }
      : undefined
  }

  /** Reports all missing messages as gaps. It is called when the publisher has gone silent. */
  giveUp(): void {
    this.#advance(this.#end ?? 0)
  }

  /** Passes on all that is in order. What is missing before `oldest` is a gap. */
  #advance(oldest: number): void {
    const publisher = this.#publisher
    for (let from = this.#next; ; from = this.#next) {
      const payload = this.#early.get(from)
      if (payload !== undefined) {
        this.#early.delete(this.#next++)
        this.#inbox.add({ kind: 'message', publisher, sequence: from, payload })
      } else if (from < oldest) {
        // The search is short: only the newest message can be further away than a replay buffer.
        const searchEnd = Math.min(oldest, from + replayCountMax)
        while (this.#next < searchEnd && !this.#early.has(this.#next)) this.#next++
        if (!this.#early.has(this.#next)) this.#next = oldest
        this.#inbox.add({ kind: 'gap', publisher, from, to: this.#next })
      } else return
    }
  }

  #missing(first: number, end: number): Range[] {
    const missing: { from: number; to: number }[] = []
    for (let at = first; at < end; at++) {
      if (this.#early.has(at)) continue
      const last = missing.at(-1)
      if (last?.to === at) last.to++
      else if (missing.length < rangesMax) missing.push({ from: at, to: at + 1 })
      else break
    }
    return missing
  }
}
