import type { FileChanges, PartitionName } from '../../../src/kafka/state/index.ts'

/** Partition files in memory: the shortest program that does what `FileChanges` says. */
export class MemoryFiles {
  /** Segments by base offset. */
  readonly partitions: Map<PartitionName, Map<number, Uint8Array>> = new Map()
  /** The files that splits have taken. */
  readonly children: Map<number, MemoryFiles> = new Map()

  commit({ restored, removed, appends, given = [] }: FileChanges): void {
    if (restored !== undefined) this.#restore(restored)
    for (const { partition, segments } of removed) {
      if (segments === undefined) this.partitions.delete(partition)
      else for (const segment of segments) this.#delete(partition, segment)
    }
    for (const { partition, segment, position, batches } of appends) {
      let end = position
      for (const batch of batches) {
        this.#resize(partition, segment, end + batch.length).set(batch, end)
        end += batch.length
      }
    }
    for (const { child, partitions } of given) {
      const files = new MemoryFiles()
      this.children.set(child, files)
      for (const name of partitions) {
        files.partitions.set(name, this.partitions.get(name) ?? new Map())
        this.partitions.delete(name)
      }
    }
  }

  copy(): MemoryFiles {
    const copy = new MemoryFiles()
    for (const [partition, segments] of this.partitions) {
      for (const [segment, bytes] of segments) copy.#resize(partition, segment, bytes.length).set(bytes)
    }
    return copy
  }

  #restore(restored: NonNullable<FileChanges['restored']>): void {
    for (const [partition, segments] of this.partitions) {
      const kept = new Set(restored.get(partition)?.map(({ baseOffset }) => baseOffset))
      for (const segment of segments.keys()) if (!kept.has(segment)) this.#delete(partition, segment)
    }
    for (const [partition, segments] of restored) {
      for (const { baseOffset, bytes } of segments) this.#resize(partition, baseOffset, bytes)
    }
  }

  #delete(partition: PartitionName, segment: number): void {
    const segments = this.partitions.get(partition)
    segments?.delete(segment)
    if (segments?.size === 0) this.partitions.delete(partition)
  }

  /** Cuts a file or fills it with zeros. Returns its bytes. */
  #resize(partition: PartitionName, segment: number, size: number): Uint8Array {
    const segments = this.partitions.get(partition) ?? new Map<number, Uint8Array>()
    this.partitions.set(partition, segments)
    const bytes = new Uint8Array(size)
    bytes.set(segments.get(segment)?.subarray(0, size) ?? [])
    segments.set(segment, bytes)
    return bytes
  }
}
