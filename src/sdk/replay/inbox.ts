import { RingQueue } from '../../base/util/index.ts'
import type { Range } from './datagram.ts'

const unreadMax = 10_000

export type Received =
  | {
      readonly kind: 'message'
      readonly publisher: string
      readonly sequence: number
      readonly payload: Uint8Array
    }
  | ({ readonly kind: 'gap'; readonly publisher: string } & Range)

/** What a subscriber has not read yet. When it is full, the oldest messages become a gap: the newest matter most. */
export class Inbox {
  readonly #unread = new RingQueue<Received>(unreadMax)
  /** The range of dropped messages of each publisher. They are older than all unread events, so `take` returns them first. */
  readonly #dropped = new Map<string, Range>()

  add(received: Received): void {
    const oldest = this.#unread.isFull ? this.#unread.shift() : undefined
    this.#unread.push(received)
    if (oldest === undefined) return
    const { from, to } = oldest.kind === 'gap' ? oldest : { from: oldest.sequence, to: oldest.sequence + 1 }
    this.#dropped.set(oldest.publisher, { from: this.#dropped.get(oldest.publisher)?.from ?? from, to })
  }

  take(): Received | undefined {
    for (const [publisher, range] of this.#dropped) {
      this.#dropped.delete(publisher)
      return { kind: 'gap', publisher, ...range }
    }
    return this.#unread.shift()
  }
}
