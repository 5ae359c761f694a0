import { ByteWriter, QuorateError } from '../../base/util/index.ts'
import type { Timestamp } from '../../redis/clocks/index.ts'
import { type Update, withoutLargeSiblings, writeUpdate } from '../../redis/crdt/index.ts'
import type { LocalStore } from '../store/index.ts'
import { type Piece, pieceBytes } from './scan.ts'

export type RecordedStore = Pick<LocalStore, 'recorders' | 'accept' | 'isHeld' | 'released' | 'durable'>

const recordedBytesMax = 32 * 1024 * 1024

/** The transactions that this node runs from now on, up to a cut that is chosen later. */
export class Recording {
  readonly #store: RecordedStore
  readonly #bytes = new ByteWriter()
  /** For each update: where it ends in `#bytes`, and the clock before its transaction. */
  #updates: { readonly end: number; readonly before: Timestamp }[] = []
  #sentCount = 0

  /** The caller must call `close`. */
  constructor(store: RecordedStore) {
    this.#store = store
    store.recorders.add(this.#record)
  }

  /** Keeps the transactions that began before `timestamp`, and lets no other begin before it. Error: `cluster-unhealthy`. */
  async cut(timestamp: Timestamp): Promise<void> {
    const store = this.#store
    while (store.isHeld) await store.released()
    this.close()
    if (this.#bytes.size > recordedBytesMax)
      throw new QuorateError('cluster-unhealthy', 'clients write too fast')
    if (!store.accept(timestamp)) throw new QuorateError('cluster-unhealthy', 'the clocks differ too much')
    this.#updates = this.#updates.filter(({ before }) => before < timestamp)
    // The cluster would never delete a write that only the backup has.
    await store.durable()
  }

  /** Call it after `cut`. An update that is larger than a piece gets its own. */
  next(): Piece {
    const endOf = (count: number): number => this.#updates[count - 1]?.end ?? 0
    const { length } = this.#updates
    const start = endOf(this.#sentCount)
    let count = Math.min(this.#sentCount + 1, length)
    while (count < length && endOf(count + 1) - start <= pieceBytes) count++
    this.#sentCount = count
    return {
      updates: this.#bytes.view().subarray(start, endOf(count)),
      keyCount: 0,
      isLast: count === length,
    }
  }

  close(): void {
    this.#store.recorders.delete(this.#record)
  }

  readonly #record = (update: Update, before: Timestamp): void => {
    for (const part of withoutLargeSiblings(update)) {
      writeUpdate(this.#bytes, part)
      this.#updates.push({ end: this.#bytes.size, before })
    }
    if (this.#bytes.size > recordedBytesMax) this.close()
  }
}
