import { ByteWriter, emptyBytes, QuorateError } from '../../base/util/index.ts'
import { slotCount, slotOf, type Update, withoutLargeSiblings, writeUpdate } from '../../redis/crdt/index.ts'
import type { LocalStore } from '../store/index.ts'

export type ScannedStore = Pick<LocalStore, 'data' | 'followers' | 'isHeld'>

export interface Piece {
  /** Whole updates. Can be empty. */
  readonly updates: Uint8Array
  /** Keys in the slots that were reached so far, each slot as of then. */
  readonly keyCount: number
  readonly isLast: boolean
}

/** `open` reads the data once. `follow` goes on with rounds of changes, and `tail` has only these. */
export type ScanKind = 'open' | 'follow' | 'tail'

/** One call of `next` reads this much, which takes about a millisecond. */
const stepBytes = 256 * 1024
const stepCountMax = 1_000
/** A piece must fit into a snapshot chunk. So it ends with the update that fills it, and a larger update gets its own. */
export const pieceBytes: number = 2 * 1024 * 1024
/** Bounds the changes that the reader has not taken yet. */
const waitingPiecesMax = 32

/**
 * Reads slots in small steps, and appends each change to a slot that it has passed. Otherwise an element that moves from a later
 * slot to an earlier one would be in neither. If it has rounds, the call after a last piece begins the next.
 */
export class Scan {
  readonly #store: ScannedStore
  readonly #hasRounds: boolean
  readonly #unread: Generator<Update | undefined, void, void>
  /** The slots that are read or being read. */
  readonly #reached: Set<number>
  readonly #open = new ByteWriter()
  #full: Uint8Array[] = []
  /** Of the round that has ended. They are the first of `#full`. */
  #unsentCount = 0
  #keyCount = 0
  #state: 'reading' | 'ended' | 'overrun' = 'reading'

  /** The caller must call `close`. */
  constructor(store: ScannedStore, slots: readonly number[], wallMs: () => number, kind: ScanKind = 'open') {
    this.#store = store
    this.#hasRounds = kind !== 'open'
    this.#reached = new Set(kind === 'tail' ? slots : [])
    this.#unread = this.#updatesOf(kind === 'tail' ? [] : slots, wallMs)
    store.followers.add(this.#changed)
  }

  /** Error `overloaded`: clients write faster than the caller reads. */
  next(): Piece {
    if (this.#state === 'overrun') {
      const text =
        'Redis clients write faster than the backup is received: save it closer to the cluster, or later'
      throw new QuorateError('overloaded', text)
    }
    // The scan must not end in the middle of a transaction.
    if (this.#state === 'reading' && !this.#store.isHeld) this.#step()
    if (this.#full.length === 0) this.#endPiece()
    const updates = this.#full.shift() ?? emptyBytes
    const isLast = this.#state === 'ended' && --this.#unsentCount <= 0
    if (isLast && this.#hasRounds) this.#state = 'reading'
    return { updates, keyCount: this.#keyCount, isLast }
  }

  close(): void {
    this.#store.followers.delete(this.#changed)
  }

  #step(): void {
    let bytes = 0
    for (let count = 0; count < stepCountMax && bytes < stepBytes; count++) {
      const { value: update, done: isDone } = this.#unread.next()
      if (update !== undefined) bytes += this.#add(update)
      if (isDone !== true) continue
      if (!this.#hasRounds) this.close()
      this.#endPiece()
      this.#unsentCount = this.#full.length
      this.#state = 'ended'
      return
    }
  }

  /** Yields undefined for each slot, because empty ones take time, too. */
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
    this.#add(update)
    if (this.#full.length <= waitingPiecesMax) return
    this.close()
    this.#full = []
    this.#state = 'overrun'
  }

  /** Returns the size of the update. */
  #add(update: Update): number {
    return withoutLargeSiblings(update).reduce((bytes, part) => bytes + this.#write(part), 0)
  }

  #write(update: Update): number {
    const before = this.#open.size
    writeUpdate(this.#open, update)
    const { size } = this.#open
    if (before > 0 && size - before >= pieceBytes) {
      const bytes = this.#open.copy()
      this.#full.push(bytes.subarray(0, before), bytes.subarray(before))
      this.#open.reset()
    } else if (size >= pieceBytes) this.#endPiece()
    return size - before
  }

  #endPiece(): void {
    if (this.#open.size > 0) this.#full.push(this.#open.copy())
    this.#open.reset()
  }
}
