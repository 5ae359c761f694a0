import type { Disk, DiskFile } from '../../base/io/index.ts'
import { concatBytes, crc32c, QuorateError } from '../../base/util/index.ts'
import { batchHeaderBytes, batchSize, emptyBatch, readBatchHeader, splitBatches } from '../codec/index.ts'
import type { BatchFile, PartitionRow } from './rows.ts'

/** The content of a file, as its name gives it. */
export interface FileRange {
  readonly name: string
  readonly first: number
  readonly end: number
  /** Leader epoch of the last batch. */
  readonly epoch: number
  readonly checksum: string
}

export const unfinishedName = 'receiving'
const nameForm = /^(\d{20})-(\d+)-(\d+)-([0-9a-f]{8})\.batches$/
/** A file is completed at this size, so an interrupted save loses at most this much of its work. */
const fileBytesMax = 256 * 1024 * 1024
const readBytes = 4 * 1024 * 1024
/** The epoch in the name of a file that no later save may keep. No leader has this epoch. */
const unsharedEpoch = 2 ** 32 - 1

export function parseFileName(name: string): FileRange | undefined {
  const [, first, end, epoch, checksum = ''] = nameForm.exec(name) ?? []
  if (first === undefined) return undefined
  return { name, first: Number(first), end: Number(end), epoch: Number(epoch), checksum }
}

/**
 * The files of an earlier save that the next one can keep. A file is right if the cluster has the same leader epoch at its last
 * offset: a leader only appends, so everything before that is the same, too. A compacted partition is read anew. Otherwise a
 * value could come back whose tombstone was deleted between two saves.
 */
export function reusableFiles(present: readonly FileRange[], partition: PartitionRow): readonly FileRange[] {
  const { start, end, epochs, isCompacted } = partition
  if (isCompacted) return []
  const epochAt = (offset: number): number | undefined =>
    epochs.findLast(([, firstOffset]) => firstOffset <= offset)?.[0]
  const kept: FileRange[] = []
  for (const file of [...present].sort((left, right) => left.first - right.first || right.end - left.end)) {
    const isNext = kept.length === 0 ? file.first <= start : file.first === kept.at(-1)?.end
    if (isNext && file.end > start && file.end <= end && epochAt(file.end - 1) === file.epoch) kept.push(file)
  }
  return kept
}

/** The batch without its records, at the same offsets. */
export function blankOf(batch: Uint8Array): Uint8Array {
  const { baseOffset, lastOffset, leaderEpoch } = readBatchHeader(batch)
  return emptyBatch(baseOffset, lastOffset, leaderEpoch)
}

/** Writes batches into files that get their names when they are complete and durable. */
export class BatchWriter {
  readonly #disk: Disk
  readonly #directory: string
  readonly files: BatchFile[] = []
  #file: DiskFile | undefined
  #bytes = 0
  #checksum = 0
  #first = 0
  #end = 0
  #epoch = 0
  #isShared = true

  constructor(disk: Disk, directory: string) {
    this.#disk = disk
    this.#directory = directory
  }

  /** `bytes` has whole batches. Error: `frame-malformed` if not. */
  async write(bytes: Uint8Array): Promise<void> {
    const batches = splitBatches(bytes)
    const [first, last] = requireWhole(batches, bytes)
    if (this.#file === undefined) {
      await this.#disk.remove(this.#path)
      this.#file = await this.#disk.open(this.#path, { create: true })
      this.#bytes = 0
      this.#checksum = 0
      this.#first = readBatchHeader(first).baseOffset
    }
    await this.#file.write(this.#bytes, [bytes])
    this.#bytes += bytes.length
    this.#checksum = crc32c(bytes, this.#checksum)
    const { lastOffset, leaderEpoch } = readBatchHeader(last)
    this.#end = lastOffset + 1
    this.#epoch = this.#isShared ? leaderEpoch : unsharedEpoch
    if (this.#bytes >= fileBytesMax) await this.finish()
  }

  /**
   * Like `write`, but the batches with a base offset in `late` lose their records. The next backup needs these records, so the
   * files from the first such batch on are marked as not reusable.
   */
  async writeWithout(bytes: Uint8Array, late: ReadonlySet<number>): Promise<void> {
    const isLate = (batch: Uint8Array): boolean => late.has(readBatchHeader(batch).baseOffset)
    const batches = late.size === 0 ? [] : splitBatches(bytes)
    const at = batches.findIndex(isLate)
    if (at === -1) return await this.write(bytes)
    requireWhole(batches, bytes)
    if (at > 0) await this.write(concatBytes(batches.slice(0, at)))
    if (this.#isShared) await this.finish()
    this.#isShared = false
    await this.write(concatBytes(batches.slice(at).map((batch) => (isLate(batch) ? blankOf(batch) : batch))))
  }

  /** Completes the last file. */
  async finish(): Promise<void> {
    const file = this.#file
    if (file === undefined) return
    this.#file = undefined
    await file.sync()
    await file.close()
    const checksum = this.#checksum.toString(16).padStart(8, '0')
    const name = `${String(this.#first).padStart(20, '0')}-${this.#end}-${this.#epoch}-${checksum}.batches`
    await this.#disk.rename(this.#path, `${this.#directory}/${name}`)
    await this.#disk.syncDirectory(this.#directory)
    this.files.push({ name, bytes: this.#bytes })
  }

  /** Closes an incomplete file and leaves it behind. The next save removes it. */
  async abandon(): Promise<void> {
    await this.#file?.close()
    this.#file = undefined
  }

  get #path(): string {
    return `${this.#directory}/${unfinishedName}`
  }
}

/** Returns the first batch and the last. Error `frame-malformed`: `bytes` has something besides `batches`, or nothing. */
function requireWhole(batches: readonly Uint8Array[], bytes: Uint8Array): readonly [Uint8Array, Uint8Array] {
  const [first, last] = [batches[0], batches.at(-1)]
  const isWhole = batches.reduce((sum, { length }) => sum + length, 0) === bytes.length
  if (first !== undefined && last !== undefined && isWhole) return [first, last]
  throw new QuorateError('frame-malformed', 'the server has sent a part of a record batch')
}

/** Reads a file in parts, and then checks its size and checksum. Errors: `data-damaged`, also if the file is missing. */
export async function* readParts(
  disk: Disk,
  directory: string,
  { name, bytes }: BatchFile,
): AsyncGenerator<Uint8Array, void, void> {
  const path = `${directory}/${name}`
  if (!(await disk.exists(path))) throw new QuorateError('data-damaged', `${path} is missing in the backup`)
  const file = await disk.open(path, { create: false })
  let checksum = 0
  try {
    if ((await file.size()) !== bytes)
      throw new QuorateError('data-damaged', `${path} has ${await file.size()} bytes instead of ${bytes}`)
    for (let position = 0; position < bytes;) {
      const part = new Uint8Array(Math.min(readBytes, bytes - position))
      const count = await file.read(position, part)
      if (count === 0) throw new QuorateError('data-damaged', `${path} became shorter while it was read`)
      const read = part.subarray(0, count)
      checksum = crc32c(read, checksum)
      position += count
      yield read
    }
  } finally {
    await file.close()
  }
  if (checksum.toString(16).padStart(8, '0') !== parseFileName(name)?.checksum)
    throw new QuorateError('data-damaged', `${path} does not match its checksum`)
}

/** The batches of a file, in lists of some megabytes. Errors: those of `readParts`. */
export async function* readBatches(
  disk: Disk,
  directory: string,
  file: BatchFile,
): AsyncGenerator<readonly Uint8Array[], void, void> {
  let parts: Uint8Array[] = []
  let size = 0
  let wanted = batchHeaderBytes
  for await (const part of readParts(disk, directory, file)) {
    parts.push(part)
    size += part.length
    if (size < wanted) continue
    const bytes = concatBytes(parts)
    const batches = splitBatches(bytes)
    const used = batches.reduce((sum, { length }) => sum + length, 0)
    if (batches.length > 0) yield batches
    const rest = bytes.subarray(used)
    parts = [rest]
    size = rest.length
    wanted = Math.max(batchHeaderBytes, batchSize(rest))
  }
  if (size > 0) throw new QuorateError('data-damaged', `${directory}/${file.name} ends within a batch`)
}
