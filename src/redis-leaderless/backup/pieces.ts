import { ByteWriter, emptyBytes } from '../../base/util/index.ts'
import { type Update, withoutLargeSiblings, writeUpdate } from '../../redis/crdt/index.ts'

export interface Piece {
  /** Encoded updates, each of them whole. There may be none. */
  readonly updates: Uint8Array
  /** The number of keys in the slots that the scan has reached, each slot counted when it was reached. */
  readonly keyCount: number
  readonly isLast: boolean
}

/**
 * The size at which a piece ends, with the update that fills it. A larger update gets a piece of its own, so that each piece fits
 * into a snapshot chunk.
 */
export const pieceBytes: number = 2 * 1024 * 1024

/** Encodes updates, and hands them out in pieces, in the same order. */
export class PieceQueue {
  /** The total size of all updates that were ever added. */
  addedBytes = 0
  readonly #open = new ByteWriter()
  #ended: Uint8Array[] = []

  /** The number of pieces that wait and take no more updates. */
  get endedCount(): number {
    return this.#ended.length
  }

  add(update: Update): void {
    for (const part of withoutLargeSiblings(update)) this.#write(part)
  }

  /** Ends the open piece, so that the next update begins a new one. */
  endPiece(): void {
    if (this.#open.size > 0) this.#ended.push(this.#open.copy())
    this.#open.reset()
  }

  /** Returns the updates of the oldest piece, even if it is not full. Empty if there are none. */
  take(): Uint8Array {
    if (this.#ended.length === 0) this.endPiece()
    return this.#ended.shift() ?? emptyBytes
  }

  clear(): void {
    this.#ended = []
    this.#open.reset()
  }

  #write(update: Update): void {
    const before = this.#open.size
    writeUpdate(this.#open, update)
    const { size } = this.#open
    this.addedBytes += size - before
    if (before > 0 && size - before >= pieceBytes) {
      const bytes = this.#open.copy()
      this.#ended.push(bytes.subarray(0, before), bytes.subarray(before))
      this.#open.reset()
    } else if (size >= pieceBytes) this.endPiece()
  }
}
