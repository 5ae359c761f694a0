import { assert } from '../../base/util/index.ts'
import type { FileChanges, GivenPartitions, PartitionName, Segment } from './contract.ts'

interface PartitionChanges {
  /** The whole partition was deleted before the other changes. */
  isRemoved: boolean
  readonly removedSegments: number[]
  /** The appends to each segment, by its base offset. */
  readonly appends: Map<number, { readonly position: number; readonly batches: Uint8Array[] }>
}

/**
 * Collects what the partition files still have to do. One batch of changes can be under way while the next one is collected.
 *
 * Invariant: a segment that was removed is not appended to again, because offsets only grow. So the files can first remove and
 * then append, whatever the order of the commands was. A partition that is deleted and appended to again begins with new files.
 */
export class PendingChanges {
  #restored: ReadonlyMap<PartitionName, readonly Segment[]> | undefined
  #partitions = new Map<PartitionName, PartitionChanges>()
  #given: GivenPartitions[] = []
  #operations = 0
  #bytes = 0
  /** Size of the changes that are under way. */
  #taken: { readonly operations: number; readonly bytes: number } | undefined

  /** At first the files must have exactly the segments `restored`. */
  constructor(restored: ReadonlyMap<PartitionName, readonly Segment[]>) {
    this.#restored = restored
    this.#operations = 1
  }

  get size(): { readonly operations: number; readonly bytes: number } {
    const { operations, bytes } = this.#taken ?? { operations: 0, bytes: 0 }
    return { operations: operations + this.#operations, bytes: bytes + this.#bytes }
  }

  /** Counts an applied command, also one that changes no file, so that the applied index of the files keeps up with the log. */
  command(): void {
    this.#operations++
  }

  append(partition: PartitionName, segment: Segment, batch: Uint8Array): void {
    const { appends } = this.#changesOf(partition)
    const append = appends.get(segment.baseOffset)
    if (append === undefined) {
      appends.set(segment.baseOffset, { position: segment.bytes - batch.length, batches: [batch] })
    } else append.batches.push(batch)
    this.#operations++
    this.#bytes += batch.length
  }

  removeSegments(partition: PartitionName, segments: readonly Segment[]): void {
    const changes = this.#changesOf(partition)
    for (const { baseOffset } of segments) {
      changes.appends.delete(baseOffset)
      if (!changes.isRemoved) changes.removedSegments.push(baseOffset)
    }
  }

  removePartition(partition: PartitionName): void {
    this.#partitions.delete(partition)
    this.#changesOf(partition).isRemoved = true
  }

  give(given: GivenPartitions): void {
    this.#given.push(given)
  }

  /** Undoes the last `give`: the files of those partitions are deleted instead of moved to the child. */
  discardGiven(): void {
    for (const partition of this.#given.pop()?.partitions ?? []) this.removePartition(partition)
  }

  /** Returns the collected changes and starts a new collection. Undefined while earlier changes are under way. */
  take(): FileChanges | undefined {
    if (this.#taken !== undefined) return undefined
    const removed: FileChanges['removed'][number][] = []
    const appends: FileChanges['appends'][number][] = []
    for (const [partition, changes] of this.#partitions) {
      if (changes.isRemoved) removed.push({ partition, segments: undefined })
      else if (changes.removedSegments.length > 0)
        removed.push({ partition, segments: changes.removedSegments })
      for (const [segment, append] of changes.appends) appends.push({ partition, segment, ...append })
    }
    const taken = {
      restored: this.#restored,
      removed,
      appends,
      ...(this.#given.length > 0 && { given: this.#given }),
    }
    this.#taken = { operations: this.#operations, bytes: this.#bytes }
    this.#restored = undefined
    this.#partitions = new Map()
    this.#given = []
    this.#operations = 0
    this.#bytes = 0
    return taken
  }

  /** The changes that were taken are durable. */
  flushed(): void {
    assert(this.#taken !== undefined, 'only changes that were taken become durable')
    this.#taken = undefined
  }

  #changesOf(partition: PartitionName): PartitionChanges {
    let changes = this.#partitions.get(partition)
    if (changes === undefined) {
      changes = { isRemoved: false, removedSegments: [], appends: new Map() }
      this.#partitions.set(partition, changes)
    }
    return changes
  }
}
