import type { Disk, DiskFile } from '../../base/io/index.ts'
import { assert, isQuorateError } from '../../base/util/index.ts'
import { parseCompactedName } from './partition-paths.ts'

interface OpenFile {
  readonly opening: Promise<DiskFile>
  users: number
}

/**
 * Keeps the most recently used files open. A file in use is never closed, so `countMax` can be exceeded by the number of
 * concurrent users.
 *
 * A compacted file is open only while it is in use. The number of such files grows with the age of a partition, and each
 * compaction and each backup reads all of them once.
 */
export class PartitionOpenFiles {
  readonly #disk: Disk
  readonly #countMax: () => number
  /** The open files by path. The least recently used comes first. */
  readonly #files = new Map<string, OpenFile>()

  constructor(disk: Disk, countMax: () => number) {
    this.#disk = disk
    this.#countMax = countMax
  }

  /** Runs `action` with the open file. With `create`, the file may exist or not. */
  async use<T>(path: string, create: boolean, action: (file: DiskFile) => Promise<T>): Promise<T> {
    const entry = this.#files.get(path) ?? { opening: this.#open(path, create), users: 0 }
    this.#files.delete(path)
    this.#files.set(path, entry)
    entry.users++
    let file: DiskFile
    try {
      file = await entry.opening
    } catch (error) {
      if (this.#files.get(path) === entry) this.#files.delete(path)
      throw error
    }
    try {
      return await action(file)
    } finally {
      entry.users--
      if (entry.users === 0 && this.#files.get(path) === entry && isCompacted(path)) this.#files.delete(path)
      if (this.#files.get(path) !== entry) await closeUnused(entry)
      else await this.#closeOldest()
    }
  }

  /** Closes the files whose path begins with `start` as soon as nobody uses them. Later users open them again. */
  async release(start: string): Promise<void> {
    for (const [path, entry] of [...this.#files]) {
      if (!path.startsWith(start)) continue
      this.#files.delete(path)
      await closeUnused(entry)
    }
  }

  async #open(path: string, create: boolean): Promise<DiskFile> {
    // A durable write takes one operation instead of a write and a sync.
    const options = { durableWrites: true }
    if (create) {
      try {
        return await this.#disk.open(path, { ...options, create: true })
      } catch (error) {
        if (!isQuorateError(error, 'file-exists')) throw error
      }
    }
    return await this.#disk.open(path, { ...options, create: false })
  }

  async #closeOldest(): Promise<void> {
    if (this.#files.size <= this.#countMax()) return
    for (const [path, entry] of this.#files) {
      if (entry.users > 0) continue
      this.#files.delete(path)
      await closeUnused(entry)
      return
    }
  }
}

function isCompacted(path: string): boolean {
  return parseCompactedName(path.slice(path.lastIndexOf('/') + 1)) !== undefined
}

async function closeUnused(entry: OpenFile): Promise<void> {
  if (entry.users > 0) return
  const file = await entry.opening
  assert(entry.users === 0, 'a file without a path gets no new user')
  await file.close()
}
