/**
 * An entry that is too large for the log goes there in parts, and counts only when the last one has followed.
 *
 * Shape of a part: `u8 2 | u53 run | varint index | u8 isLast | bytes`. The bytes of all parts together are the entry.
 */
import { ByteReader, ByteWriter, concatBytes } from '../../base/util/index.ts'
import { LoneValue } from '../../redis/clocks/index.ts'
import { type Update, writeUpdate } from '../../redis/crdt/index.ts'
import { commandBytesLimit } from '../../replication/groups/index.ts'

export const partVersion = 2
/** A part of this size is small enough that its checksum and copies do not hold up the event loop. */
const partBytes = 1024 * 1024
/** The largest overhead of a part, or of an update with one value. */
const overheadBytesMax = 64
/** In a large entry, an update with a longer string is encoded only when its part is due. Until then it takes no more memory. */
const deferredBytesMin = 16 * 1024

/** An entry while it is written. A large one consists of pieces, so that no turn has to copy all of it. */
export class LogEntry {
  #writer = new ByteWriter(4 * 1024)
  /** The pieces before the content of `#writer`. */
  #pieces: (Uint8Array | Update)[] = []
  #piecesBytes = 0

  /** An upper estimate of the entry's size in bytes. */
  get size(): number {
    return this.#piecesBytes + this.#writer.size
  }

  /** Empties the entry, and keeps its memory. */
  reset(): void {
    this.#writer.reset()
    this.#pieces = []
    this.#piecesBytes = 0
  }

  /** Appends an update, or whatever the function `content` writes. */
  add(content: Update | ((writer: ByteWriter) => void)): void {
    if (this.#writer.size >= partBytes) this.#cut()
    if (typeof content === 'function') content(this.#writer)
    else this.#addUpdate(content)
  }

  #addUpdate(update: Update): void {
    const { key, field, register } = update
    const size =
      register instanceof LoneValue && typeof register.value === 'string' ? register.value.length : 0
    if (size < deferredBytesMin || this.size < partBytes) {
      writeUpdate(this.#writer, update)
      return
    }
    this.#cut()
    this.#pieces.push(update)
    this.#piecesBytes += overheadBytesMax + key.length + field.length + size
  }

  #cut(): void {
    if (this.#writer.size === 0) return
    this.#pieces.push(this.#writer.copy())
    this.#piecesBytes += this.#writer.size
    this.#writer.reset()
  }

  /** Yields the commands for the log: the entry itself if it fits, and otherwise its parts. `run` is the id of this process. */
  *commands(run: number): Iterable<Uint8Array> {
    if (this.size <= commandBytesLimit) {
      yield this.#pieces.length === 0 ? this.#writer.view() : concatBytes([...this.#bytes()])
      return
    }
    let index = 0
    const content = new ByteWriter(partBytes)
    for (let rest of this.#bytes()) {
      while (content.size + rest.length > partBytes) {
        const room = partBytes - content.size
        content.raw(rest.subarray(0, room))
        rest = rest.subarray(room)
        yield partOf(content.view(), { run, index: index++, isLast: false })
        content.reset()
      }
      content.raw(rest)
    }
    yield partOf(content.view(), { run, index, isLast: true })
  }

  *#bytes(): Iterable<Uint8Array> {
    for (const piece of this.#pieces) {
      if (piece instanceof Uint8Array) yield piece
      else {
        const writer = new ByteWriter()
        writeUpdate(writer, piece)
        yield writer.view()
      }
    }
    yield this.#writer.view()
  }
}

function partOf(
  content: Uint8Array,
  { run, index, isLast }: { run: number; index: number; isLast: boolean },
): Uint8Array {
  const part = new ByteWriter(overheadBytesMax + content.length)
  part.u8(partVersion)
  part.u53(run)
  part.varint(index)
  part.u8(Number(isLast))
  part.raw(content)
  return part.view()
}

/** Joins the parts of one entry after the other. */
export class EntryParts {
  #parts: Uint8Array[] = []

  get isEmpty(): boolean {
    return this.#parts.length === 0
  }

  /**
   * Adds a part, and returns the entry if that completes it. Parts of `ownRun` are skipped: this process has their changes in
   * memory.
   */
  add(part: Uint8Array, ownRun: number): Uint8Array | undefined {
    const reader = new ByteReader(part.subarray(1))
    const [run, index, isLast] = [reader.u53(), reader.varint(), reader.u8() === 1]
    if (run === ownRun) return undefined
    if (index === 0) this.clear()
    // A retry has repeated the part, or a snapshot with the whole entry has replaced the parts before it.
    if (index !== this.#parts.length) return undefined
    this.#parts.push(new Uint8Array(reader.raw(reader.remaining)))
    return isLast ? concatBytes(this.#parts) : undefined
  }

  clear(): void {
    this.#parts = []
  }
}
