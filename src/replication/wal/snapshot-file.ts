import { type DiskFile, schedulerOf, type Time } from '../../base/io/index.ts'
import { ByteReader, ByteWriter, equalBytes } from '../../base/util/index.ts'
import {
  chunkPrefixSize,
  chunkSizeMax,
  decodeHeader,
  decodeTrailer,
  encodeChunk,
  encodeTrailer,
  headerFixedSize,
  headerSizeOf,
  isRefusal,
  isTrailerMark,
  type Refusal,
  refusal,
  runningAfter,
  runningStart,
  type SnapshotHeader,
  trailerSize,
} from './snapshot-format.ts'

/**
 * Returns a function to await between chunks. It yields only after a whole slice, because one chunk a turn would give a busy
 * leader only 6 MB/s.
 */
export function takingTurns(time: Time): () => Promise<void> {
  let turnMs = time.monotonicMs()
  return async () => {
    if (time.monotonicMs() - turnMs < schedulerOf(time).bulkSliceMs) return
    await time.yieldBulkTurn()
    turnMs = time.monotonicMs()
  }
}

/**
 * Writes header, chunks and trailer into an empty file, in parts of `partBytes` or slightly more. Calls `onWritten` with the size
 * of each part. An error that `onWritten` throws ends the work. A promise among the chunks is waited for.
 */
export async function writeChunks(
  file: DiskFile,
  header: Uint8Array,
  chunks: Iterable<Uint8Array | Promise<void>>,
  { time, partBytes }: { time: Time; partBytes: number },
  onWritten: (bytes: number) => void | Promise<void>,
): Promise<void> {
  // Starts small and grows: most states are small.
  const writer = new ByteWriter(64 * 1024)
  const takeTurns = takingTurns(time)
  writer.raw(header)
  let running = runningStart(header)
  let position = 0
  let count = 0
  let bytes = 0
  const flush = async (): Promise<void> => {
    const { size } = writer
    await file.write(position, [writer.view()])
    position += size
    writer.reset()
    await onWritten(size)
  }
  for (const chunk of chunks) {
    if (chunk instanceof Promise) {
      await chunk
      continue
    }
    running = encodeChunk(writer, chunk, running)
    count++
    bytes += chunk.length
    if (writer.size >= partBytes) await flush()
    await takeTurns()
  }
  writer.raw(encodeTrailer({ chunks: count, bytes, running }))
  await flush()
}

type ReadableFile = Pick<DiskFile, 'size' | 'read'>

/** The first damage in a file. It lies in the bytes [first, end). */
export interface Damage {
  readonly first: number
  readonly end: number
  readonly reason: string
}

export interface ScanResult {
  /** All bytes before this position are verified. It is the end of the header, of a chunk, or of the file. */
  readonly checkedBytes: number
  /** Undefined if the file is whole. */
  readonly damage: Damage | undefined
}

const defaultPartBytes = 1024 * 1024

/**
 * Reads a file that should start with `header`, and verifies every byte. Stops at the first damage, such as a missing end; the
 * chunks before it have been passed to `onChunk`. A chunk is valid until `onChunk` resolves, because its memory is reused. Reads
 * `partBytes` ahead, or one chunk if that is larger.
 */
export async function scan(
  file: ReadableFile,
  header: Uint8Array,
  onChunk: (chunk: Uint8Array) => void | Promise<void>,
  partBytes: number = defaultPartBytes,
): Promise<ScanResult> {
  const size = await file.size()
  const source = new SequentialReader(file, size, partBytes)
  const stop = (first: number, end: number, reason: string): ScanResult => ({
    checkedBytes: first,
    damage: { first, end: Math.min(end, size), reason },
  })

  const found = await source.take(header.length)
  if (found === undefined) return stop(0, size, 'the header is cut short')
  if (!equalBytes(found, header)) return stop(0, header.length, 'the header belongs to another file')

  let running = runningStart(header)
  let checked = header.length
  let chunks = 0
  let bytes = 0
  for (;;) {
    const prefix = await source.take(chunkPrefixSize)
    if (prefix === undefined) return stop(checked, size, 'it is cut short')
    const fields = new ByteReader(prefix)
    const chunkSize = fields.u32()
    if (isTrailerMark(chunkSize)) break
    const stored = fields.u32()
    if (chunkSize > chunkSizeMax) return stop(checked, size, `a chunk of ${chunkSize} bytes is too large`)
    const chunk = await source.take(chunkSize)
    const end = checked + chunkPrefixSize + chunkSize
    if (chunk === undefined) return stop(checked, size, 'a chunk is cut short')
    running = runningAfter(running, chunk)
    if (running !== stored) return stop(checked, end, 'the checksum of a chunk is wrong')
    checked = end
    chunks++
    bytes += chunkSize
    await onChunk(chunk)
  }

  const last = new Uint8Array(trailerSize)
  const lastSize = await file.read(checked, last)
  if (lastSize < trailerSize) return stop(checked, size, 'the trailer is cut short')
  const trailer = decodeTrailer(last)
  const end = checked + trailerSize
  if (isRefusal(trailer)) return stop(checked, end, 'the trailer is damaged')
  if (trailer.chunks !== chunks || trailer.bytes !== bytes || trailer.running !== running) {
    return stop(checked, end, 'the trailer does not match the chunks')
  }
  if (end !== size) return stop(end, size, 'there are bytes after the end')
  return { checkedBytes: end, damage: undefined }
}

/** Returns the header if header, trailer and file size match; otherwise the reason. Does not read the chunks. */
export async function readHeader(file: DiskFile): Promise<SnapshotHeader | Refusal> {
  const size = await file.size()
  const fixed = new Uint8Array(headerFixedSize)
  if ((await file.read(0, fixed)) < headerFixedSize) return refusal('it is shorter than a header')
  const headerSize = headerSizeOf(fixed)
  if (typeof headerSize !== 'number') return headerSize
  if (headerSize + trailerSize > size) return refusal('it is shorter than header and trailer')
  // If the file shrinks meanwhile, zeros remain here and in the trailer, and their checksums are wrong.
  const header = new Uint8Array(headerSize)
  await file.read(0, header)
  const decoded = decodeHeader(header)
  if (isRefusal(decoded)) return decoded
  const last = new Uint8Array(trailerSize)
  await file.read(size - trailerSize, last)
  const trailer = decodeTrailer(last)
  if (isRefusal(trailer)) return trailer
  const stated = headerSize + trailer.chunks * chunkPrefixSize + trailer.bytes + trailerSize
  return stated === size ? decoded : refusal(`its trailer states ${stated} bytes, it has ${size}`)
}

/**
 * Reads a file from its start, in parts, into one buffer. A buffer for each chunk would cause a full garbage collection every 30
 * MB. Returned bytes are valid until the next call.
 */
class SequentialReader {
  readonly #file: ReadableFile
  readonly #size: number
  #buffer: Uint8Array
  #first = 0
  #end = 0
  /** File position of the first byte after the buffer. */
  #position = 0

  constructor(file: ReadableFile, size: number, partBytes: number) {
    this.#buffer = new Uint8Array(Math.min(size, partBytes))
    this.#file = file
    this.#size = size
  }

  /** Returns the next `count` bytes, or undefined if the file has fewer. */
  async take(count: number): Promise<Uint8Array | undefined> {
    // Check before allocating: `count` may come from damaged bytes.
    if (count > this.#end - this.#first + this.#size - this.#position) return undefined
    if (count > this.#end - this.#first) this.#makeRoom(count)
    while (count > this.#end - this.#first) if (!(await this.#fill())) return undefined
    const taken = this.#buffer.subarray(this.#first, this.#first + count)
    this.#first += count
    return taken
  }

  /** Moves the unread bytes to the start of the buffer, and enlarges it if `count` bytes do not fit. */
  #makeRoom(count: number): void {
    const rest = this.#buffer.subarray(this.#first, this.#end)
    if (count > this.#buffer.length) this.#buffer = new Uint8Array(count)
    this.#buffer.set(rest)
    this.#first = 0
    this.#end = rest.length
  }

  async #fill(): Promise<boolean> {
    const count = await this.#file.read(this.#position, this.#buffer.subarray(this.#end))
    this.#end += count
    this.#position += count
    return count > 0
  }
}
