import type { CommittedOffset, PartitionName } from './contract.ts'

/** The last transaction of one producer that had offsets of one consumer group. */
export interface StagedRow {
  readonly kind: 'staged'
  readonly group: string
  readonly transactionalId: string
  readonly transaction: number
  /** The staged offsets. Undefined once the transaction has ended: the row is then a tombstone. */
  readonly offsets: ReadonlyMap<PartitionName, CommittedOffset> | undefined
  /** Group clock at its last change. */
  readonly usedMs: number
  /** Number of the last snapshot that has this row. */
  snapshot: number
}

type Staging = Pick<StagedRow, 'group' | 'transactionalId' | 'transaction'>
type Stamp = Pick<StagedRow, 'usedMs' | 'snapshot'>

/** A tombstone is kept for this long. That suffices, because offsets are in flight for seconds, and only within one term. */
const endedKeptMs = 60 * 60 * 1_000

/**
 * Offsets that wait at the coordinator of their consumer group for the outcome of a transaction. The end of a transaction leaves
 * a tombstone, so offsets that arrive after it do not wait for ever. Rows never change: a write replaces the row.
 */
export class StagedOffsets {
  /** The rows by consumer group, then by transactional id. */
  readonly #rows = new Map<string, Map<string, StagedRow>>()
  readonly #beforeRemoval: (row: StagedRow) => void

  /** `beforeRemoval` is called before a row is deleted or replaced. */
  constructor(beforeRemoval: (row: StagedRow) => void) {
    this.#beforeRemoval = beforeRemoval
  }

  *rows(): Generator<StagedRow, void, void> {
    for (const ofGroup of this.#rows.values()) yield* ofGroup.values()
  }

  *partitionsOf(group: string): Generator<PartitionName, void, void> {
    for (const { offsets } of this.#rows.get(group)?.values() ?? []) yield* offsets?.keys() ?? []
  }

  /** Adds offsets to a transaction. Returns false if the transaction has already ended here. */
  stage(staging: Staging, added: Iterable<CommittedOffset>, stamp: Stamp): boolean {
    const { group, transactionalId, transaction } = staging
    if (this.#hasEnded(staging)) return false
    const offsets = new Map(this.#offsetsOf(staging))
    for (const offset of added) offsets.set(offset.partition, offset)
    this.put({ kind: 'staged', group, transactionalId, transaction, offsets, ...stamp })
    return true
  }

  /** Ends the transaction here, and returns its offsets. A retry returns none. */
  settle(staging: Staging, stamp: Stamp): Iterable<CommittedOffset> {
    const { group, transactionalId, transaction } = staging
    if (this.#hasEnded(staging)) return []
    const offsets = this.#offsetsOf(staging)
    this.put({ kind: 'staged', group, transactionalId, transaction, offsets: undefined, ...stamp })
    return offsets?.values() ?? []
  }

  put(row: StagedRow): void {
    const ofGroup = this.#rows.get(row.group) ?? new Map<string, StagedRow>()
    const before = ofGroup.get(row.transactionalId)
    if (before !== undefined) this.#beforeRemoval(before)
    this.#rows.set(row.group, ofGroup.set(row.transactionalId, row))
  }

  remove(row: StagedRow): void {
    this.#beforeRemoval(row)
    const ofGroup = this.#rows.get(row.group)
    ofGroup?.delete(row.transactionalId)
    if (ofGroup?.size === 0) this.#rows.delete(row.group)
  }

  /** Removes old tombstones. */
  expire(clockMs: number): void {
    for (const row of this.rows())
      if (row.offsets === undefined && clockMs - row.usedMs >= endedKeptMs) this.remove(row)
  }

  #hasEnded({ group, transactionalId, transaction }: Staging): boolean {
    const row = this.#rows.get(group)?.get(transactionalId)
    if (row === undefined) return false
    return transaction < row.transaction || (transaction === row.transaction && row.offsets === undefined)
  }

  #offsetsOf({ group, transactionalId, transaction }: Staging): StagedRow['offsets'] {
    const row = this.#rows.get(group)?.get(transactionalId)
    return row?.transaction === transaction ? row.offsets : undefined
  }
}
