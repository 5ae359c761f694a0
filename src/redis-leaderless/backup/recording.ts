import { QuorateError } from '../../base/util/index.ts'
import type { Timestamp } from '../../redis/clocks/index.ts'
import type { Update } from '../../redis/crdt/index.ts'
import type { LocalStore } from '../store/index.ts'
import { type Piece, PieceQueue } from './pieces.ts'

export type RecordedStore = Pick<LocalStore, 'recorders' | 'accept' | 'isHeld' | 'released' | 'durable'>

const recordedBytesMax = 32 * 1024 * 1024

/** Records the transactions that this node runs from now on, up to a cut that is chosen later. */
export class Recording {
  readonly #store: RecordedStore
  readonly #pieces = new PieceQueue()
  /** For each update: its end offset in the recording, and the clock before its transaction. */
  readonly #updates: { readonly end: number; readonly before: Timestamp }[] = []
  /** The size of the updates before the cut that were not sent yet. */
  #unsentBytes = 0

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
    if (this.#pieces.addedBytes > recordedBytesMax)
      throw new QuorateError('cluster-unhealthy', 'clients write too fast')
    if (!store.accept(timestamp)) throw new QuorateError('cluster-unhealthy', 'the clocks differ too much')
    this.#unsentBytes = this.#updates.findLast(({ before }) => before < timestamp)?.end ?? 0
    // The recorded writes must be durable. If a crash left one only in the backup, no later delete in the cluster would cover it.
    await store.durable()
  }

  /** Returns the next piece. Call it after `cut`. */
  next(): Piece {
    const updates = this.#pieces.take().subarray(0, this.#unsentBytes)
    this.#unsentBytes -= updates.length
    return { updates, keyCount: 0, isLast: this.#unsentBytes === 0 }
  }

  close(): void {
    this.#store.recorders.delete(this.#record)
  }

  readonly #record = (update: Update, before: Timestamp): void => {
    this.#pieces.add(update)
    this.#updates.push({ end: this.#pieces.addedBytes, before })
    if (this.#pieces.addedBytes > recordedBytesMax) this.close()
  }
}
