import type { AbortedTransaction, PartitionName, Segment } from './contract.ts'
import type { PendingChanges } from './file-changes.ts'
import type { Partition } from './partition.ts'

/** What was deleted from a partition since it was pinned. */
export interface Pin {
  readonly startOffset: number
  /** Without gaps from `startOffset` on. Those of the partition follow, unless the pin is full. */
  readonly segments: Segment[]
  readonly aborted: AbortedTransaction[]
}

/** Of the segments and aborted transactions of one pin. */
export const pinnedCountMax = 10_000

/**
 * Keeps deleted records readable for a backup. A program that moves a record writes a copy and deletes the original. The copy can
 * be too late for the backup, which therefore needs the original.
 *
 * A pin is not replicated: it only postpones the removal of files on this replica. A restart ends it, and removes them.
 */
export class PinnedRecords {
  readonly #pins = new Map<PartitionName, Pin>()

  get(name: PartitionName): Pin | undefined {
    return this.#pins.get(name)
  }

  names(): Iterable<PartitionName> {
    return this.#pins.keys()
  }

  get bytes(): number {
    let bytes = 0
    for (const { segments } of this.#pins.values()) for (const segment of segments) bytes += segment.bytes
    return bytes
  }

  /** Backups that overlap share a pin. A full one is replaced, or it could fail every later backup. */
  pin(name: PartitionName, startOffset: number, changes: PendingChanges): void {
    const old = this.#pins.get(name)
    if (old !== undefined && !isFull(old)) return
    this.unpin(changes, [name])
    this.#pins.set(name, { startOffset, segments: [], aborted: [] })
  }

  unpin(changes: PendingChanges, names: Iterable<PartitionName>): void {
    for (const name of names) {
      const { segments = [] } = this.#pins.get(name) ?? {}
      if (segments.length > 0) changes.removeSegments(name, segments)
      this.#pins.delete(name)
    }
  }

  /** Moves the start of a partition. Returns the segments whose files can be removed. */
  trim(partition: Partition, startOffset: number): readonly Segment[] {
    const pin = this.#pins.get(partition.name)
    if (pin === undefined || isFull(pin)) return partition.trim(startOffset)
    for (const aborted of partition.transactions?.aborted() ?? []) {
      if (aborted.lastOffset >= startOffset) break
      pin.aborted.push(aborted)
    }
    for (const segment of partition.trim(startOffset)) pin.segments.push(segment)
    return []
  }
}

function isFull({ segments, aborted }: Pin): boolean {
  return segments.length + aborted.length >= pinnedCountMax
}
