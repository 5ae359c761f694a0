import type { PartitionName } from '../state/index.ts'
import type { CompactedFile } from './compacted-writer.ts'

interface PartitionEntry {
  /** The compacted files, by the base offset of their segment. */
  readonly files: Map<number, CompactedFile>
  endOffset: number
}

/** The segments that have a compacted file. */
export class CompactedFiles {
  readonly #partitions = new Map<PartitionName, PartitionEntry>()

  get(partition: PartitionName, baseOffset: number): CompactedFile | undefined {
    return this.#partitions.get(partition)?.files.get(baseOffset)
  }

  /** Offset after the last compacted segment. 0: there is none. */
  endOffset(partition: PartitionName): number {
    return this.#partitions.get(partition)?.endOffset ?? 0
  }

  set(partition: PartitionName, file: CompactedFile): void {
    const entry = this.#partitions.get(partition) ?? { files: new Map(), endOffset: 0 }
    const { baseOffset, endOffset } = file.compaction
    entry.files.set(baseOffset, file)
    entry.endOffset = Math.max(entry.endOffset, endOffset)
    this.#partitions.set(partition, entry)
  }

  delete(partition: PartitionName, baseOffset: number): void {
    this.#partitions.get(partition)?.files.delete(baseOffset)
  }

  deletePartition(partition: PartitionName): void {
    this.#partitions.delete(partition)
  }
}
