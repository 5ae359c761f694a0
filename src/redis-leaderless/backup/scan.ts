import { QuorateError } from '../../base/util/index.ts'
import { slotCount, slotOf, type Update } from '../../redis/crdt/index.ts'
import type { LocalStore } from '../store/index.ts'
import { type Piece, PieceQueue } from './pieces.ts'

export type ScannedStore = Pick<LocalStore, 'data' | 'followers' | 'isHeld'>

/** `follow` reads the data, and goes on with rounds of changes. `tail` has only the rounds of changes. */
export type ScanKind = 'follow' | 'tail'

/** One call of `next` reads this much, which takes about a millisecond. */
const stepBytes = 256 * 1024
const stepCountMax = 1_000
/** Bounds the changes that the reader has not taken yet. */
const waitingPiecesMax = 32

/**
 * Reads slots in small steps, and appends each change to a slot that it has passed. Otherwise an element that moves from a later
 * slot to an earlier one would be in neither. After a round's last piece, `next` begins the next round.
 */
export class Scan {
  readonly #store: ScannedStore
  readonly #unread: Generator<Update | undefined, void, void>
  /** The slots that are read or being read. */
  readonly #reached: Set<number>
  readonly #pieces = new PieceQueue()
  /** The number of unsent pieces of the round that has ended. They are the first of `#pieces`. */
  #unsentCount = 0
  #keyCount = 0
  #state: 'reading' | 'ended' | 'overrun' = 'reading'

  /** The caller must call `close`. */
  constructor(store: ScannedStore, slots: readonly number[], wallMs: () => number, kind: ScanKind) {
    this.#store = store
    this.#reached = new Set(kind === 'tail' ? slots : [])
    this.#unread = this.#updatesOf(kind === 'tail' ? [] : slots, wallMs)
    store.followers.add(this.#changed)
  }

  /** Returns the next piece. Error `overloaded`: clients write faster than the caller reads. */
  next(): Piece {
    if (this.#state === 'overrun') {
      const text =
        'Redis clients write faster than the backup is received: save it closer to the cluster, or later'
      throw new QuorateError('overloaded', text)
    }
    // The scan must not end in the middle of a transaction.
    if (this.#state === 'reading' && !this.#store.isHeld) this.#step()
    const updates = this.#pieces.take()
    const isLast = this.#state === 'ended' && --this.#unsentCount <= 0
    if (isLast) this.#state = 'reading'
    return { updates, keyCount: this.#keyCount, isLast }
  }

  close(): void {
    this.#store.followers.delete(this.#changed)
  }

  #step(): void {
    const pieces = this.#pieces
    const endBytes = pieces.addedBytes + stepBytes
    for (let count = 0; count < stepCountMax && pieces.addedBytes < endBytes; count++) {
      const { value: update, done: isDone } = this.#unread.next()
      if (update !== undefined) pieces.add(update)
      if (isDone !== true) continue
      pieces.endPiece()
      this.#unsentCount = pieces.endedCount
      this.#state = 'ended'
      return
    }
  }

  /**
   * Yields the updates of the slots, and undefined after each slot, so that empty slots count towards the limit of a step too.
   */
  *#updatesOf(slots: readonly number[], wallMs: () => number): Generator<Update | undefined, void, void> {
    const { data } = this.#store
    for (const slot of slots) {
      this.#reached.add(slot)
      this.#keyCount += data.liveCountOf(slot, wallMs())
      yield* data.updatesOf(slot)
      yield undefined
    }
  }

  readonly #changed = (update: Update): void => {
    if (this.#reached.size < slotCount && !this.#reached.has(slotOf(update.key))) return
    this.#pieces.add(update)
    if (this.#pieces.endedCount <= waitingPiecesMax) return
    this.close()
    this.#pieces.clear()
    this.#state = 'overrun'
  }
}
