import type { Time, Timer } from '../../../base/io/index.ts'
import { copyBytes, QuorateError } from '../../../base/util/index.ts'
import type { WriteStep } from '../../backup/index.ts'
import { storedBatchBytesMax } from '../partitions/index.ts'

interface Upload {
  readonly bytes: Uint8Array
  readonly timer: Timer
  filled: number
}

/** At most this many batches are assembled at a time: as many as one restore has writes under way. */
const uploadsMax = 4
/** An incomplete batch is dropped after this time, because its restore may have died. */
const keptMs = 60_000

/** Joins the pieces of a batch that is larger than a request may be. */
export class BatchPieces {
  readonly #time: Pick<Time, 'startTimer'>
  /** The incomplete batches, oldest first. */
  readonly #uploads = new Map<string, Upload>()

  constructor(time: Pick<Time, 'startTimer'>) {
    this.#time = time
  }

  /**
   * Adds a piece. Returns the whole bytes after the last piece, and undefined before. Errors: `invalid-argument`;
   * `leader-changed` if earlier pieces are not on this node.
   */
  add({ id, partition, after, position, size }: WriteStep, piece: Uint8Array): Uint8Array | undefined {
    if (!(position >= 0 && position + piece.length <= size && size <= storedBatchBytesMax))
      throw new QuorateError('invalid-argument', `a piece at ${position} does not fit into ${size} bytes`)
    if (piece.length === size) return copyBytes(piece)
    const name = `${id} ${partition} ${after} ${size}`
    if (position === 0) this.#begin(name, size)
    const upload = this.#uploads.get(name)
    if (upload?.filled !== position)
      throw new QuorateError('leader-changed', 'this node lacks a piece of the batch')
    upload.bytes.set(piece, position)
    upload.filled += piece.length
    if (upload.filled < size) return undefined
    this.#forget(name)
    return upload.bytes
  }

  stop(): void {
    for (const name of this.#uploads.keys()) this.#forget(name)
  }

  #begin(name: string, size: number): void {
    this.#forget(name)
    for (const oldest of this.#uploads.keys()) if (this.#uploads.size >= uploadsMax) this.#forget(oldest)
    const timer = this.#time.startTimer(keptMs, () => this.#forget(name))
    this.#uploads.set(name, { bytes: new Uint8Array(size), timer, filled: 0 })
  }

  #forget(name: string): void {
    this.#uploads.get(name)?.timer.cancel()
    this.#uploads.delete(name)
  }
}
