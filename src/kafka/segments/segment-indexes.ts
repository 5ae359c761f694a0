import type { Disk, DiskFile, Logger } from '../../base/io/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import { indexPath } from './partition-paths.ts'
import { readFully, type StoredBatch, scanBatches } from './segment-batches.ts'
import { SegmentIndex } from './segment-index.ts'

/** Limit for all indexes in memory, at 24 bytes for each block. Enough for 30 GB of segments. */
const blocksMax = 500_000
/** The memory of an index besides its blocks, as a number of blocks. */
const overheadBlocks = 20
/** The index of a growing segment is saved after this many new blocks. After a crash only the bytes since then are scanned. */
const saveEveryBlocks = 512

interface CachedIndex {
  index: SegmentIndex
  /** Set while a reader loads or extends the index. */
  completing: Promise<void> | undefined
  savedBlocks: number
}

/**
 * The indexes of the segments, by path of the segment. The most recently used ones are in memory. Only `save` writes files, so
 * the caller can be sure that none appears in a directory that it removes.
 */
export class SegmentIndexes {
  readonly #disk: Disk
  readonly #logger: Logger
  readonly #share: () => number
  /** The least recently used comes first. */
  readonly #cached = new Map<string, CachedIndex>()
  /** Indexes that are worth a file. */
  readonly #unsaved = new Set<string>()

  /** `share` returns the fraction of `blocksMax` that these indexes may use. */
  constructor(disk: Disk, logger: Logger, share: () => number) {
    this.#share = share
    this.#disk = disk
    this.#logger = logger
  }

  /** Adds batches that were written at `position`. If the index does not reach there, the next reader completes it. */
  add(path: string, position: number, batches: readonly StoredBatch[]): void {
    if (position === 0) this.#keep(path, newIndex())
    const cached = this.#cached.get(path)
    if (cached === undefined || cached.index.end !== position) return
    this.#keep(path, cached)
    for (const batch of batches) cached.index.add(batch)
    if (cached.index.blockCount >= cached.savedBlocks + saveEveryBlocks) this.#unsaved.add(path)
  }

  /** Returns the index of the segment `file`, which covers its first `end` bytes. Error: `data-damaged`. */
  async find(file: DiskFile, end: number): Promise<SegmentIndex> {
    const cached = this.#cached.get(file.path) ?? newIndex()
    this.#keep(file.path, cached)
    while (cached.index.end < end) {
      cached.completing ??= this.#complete(cached, file, end)
      await cached.completing
    }
    return cached.index
  }

  /** Notes that the segment gets no more batches, so its index is worth saving if it has several blocks. */
  sealed(path: string): void {
    const cached = this.#cached.get(path)
    if (cached !== undefined && cached.index.blockCount > 1) this.#unsaved.add(path)
  }

  /** Replaces the index of the file `before` by the complete index of the segment's new file, `path`. */
  replace(before: string, path: string, index: SegmentIndex): void {
    this.#drop(before)
    this.#keep(path, { index, completing: undefined, savedBlocks: 0 })
    this.sealed(path)
  }

  /** Forgets the indexes of all paths that begin with `start`. */
  forget(start: string): void {
    for (const path of this.#cached.keys()) if (path.startsWith(start)) this.#drop(path)
  }

  /** Writes the indexes that are worth a file. If that fails, they will be built again from their segments. */
  async save(): Promise<void> {
    this.#trim()
    for (const path of [...this.#unsaved]) {
      const cached = this.#cached.get(path)
      this.#unsaved.delete(path)
      if (cached === undefined) continue
      const target = indexPath(path)
      cached.savedBlocks = cached.index.blockCount
      try {
        await this.#disk.remove(target)
        const file = await this.#disk.open(target, { create: true })
        try {
          await file.write(0, [cached.index.encode()])
        } finally {
          await file.close()
        }
      } catch (error) {
        this.#warn('segment-index-unsaved', target, error)
      }
    }
  }

  async #complete(cached: CachedIndex, file: DiskFile, end: number): Promise<void> {
    try {
      if (cached.index.end === 0) {
        cached.index = (await this.#load(file.path, end)) ?? cached.index
        cached.savedBlocks = cached.index.blockCount
      }
      const { index } = cached
      await scanBatches(file, { first: index.end, end }, (batch, position) => {
        if (position === index.end) index.add(batch)
        return true
      })
    } finally {
      cached.completing = undefined
    }
    if (this.#cached.get(file.path) !== cached) return
    if (cached.index.blockCount >= cached.savedBlocks + saveEveryBlocks) this.#unsaved.add(file.path)
    this.#trim()
  }

  async #load(segment: string, end: number): Promise<SegmentIndex | undefined> {
    const path = indexPath(segment)
    try {
      const file = await this.#disk.open(path, { create: false })
      try {
        const bytes = new Uint8Array(await file.size())
        await readFully(file, 0, bytes)
        const index = SegmentIndex.decode(bytes)
        return index !== undefined && index.end <= end ? index : undefined
      } finally {
        await file.close()
      }
    } catch (error) {
      if (!isQuorateError(error, 'file-not-found')) this.#warn('segment-index-unread', path, error)
      return undefined
    }
  }

  #keep(path: string, cached: CachedIndex): void {
    this.#cached.delete(path)
    this.#cached.set(path, cached)
  }

  #drop(path: string): void {
    this.#cached.delete(path)
    this.#unsaved.delete(path)
  }

  #trim(): void {
    let blocks = 0
    for (const { index } of this.#cached.values()) blocks += index.blockCount + overheadBlocks
    for (const [path, { index }] of this.#cached) {
      if (blocks <= blocksMax * this.#share()) return
      blocks -= index.blockCount + overheadBlocks
      this.#drop(path)
    }
  }

  #warn(event: string, path: string, error: unknown): void {
    if (!isQuorateError(error)) throw error
    this.#logger.log('warn', event, { path, reason: error.message })
  }
}

function newIndex(): CachedIndex {
  return { index: new SegmentIndex(), completing: undefined, savedBlocks: 0 }
}
