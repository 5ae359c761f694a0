import { assert, crc32c } from '../../base/util/index.ts'
import { type Entry, type EntryKind, entryKind } from '../raft/index.ts'

const recordVersion = 1
export const recordHeaderBytes = 48

/**
 * The kinds of records. The first three equal `entryKind`; the others change the log of a group. The numbers are part of the
 * format.
 */
export const recordKind = {
  noop: 0,
  command: 1,
  configuration: 2,
  /** Removes the entries after (index, term, chain). */
  truncate: 16,
  /** Releases the entries up to (index, term, chain): no group needs them any more. */
  release: 17,
  /** Empties the log. The next entry follows (index, term, chain). */
  reset: 18,
} as const
export type RecordKind = (typeof recordKind)[keyof typeof recordKind]

export function isEntryKind(kind: number): kind is EntryKind {
  return kind <= entryKind.configuration
}

/** The header fields that describe the record itself. */
export interface RecordFields {
  readonly kind: RecordKind
  readonly group: number
  readonly index: number
  readonly term: number
  readonly payloadBytes: number
  readonly payloadChecksum: number
  readonly chain: number
}

/**
 * The batch of a record: [syncedThrough, batchEnd) in the segment. Everything before `syncedThrough` was durable when the batch
 * was written. Recovery compares this position with damaged bytes to tell corruption from a torn tail.
 */
export interface BatchPlace {
  readonly syncedThrough: number
  readonly batchEnd: number
}

/**
 * Writes a record header at `at`.
 * Shape: u8 version | u8 kind | u16 zero | u32 group | u53 index | u53 term | u32 synced through | u32 batch end |
 *        u32 payload bytes | u32 payload checksum | u32 chain | u32 header checksum
 * The header checksum starts from `seed`, see `recordSeed`.
 */
function encodeRecordHeader(
  target: { readonly bytes: Uint8Array; readonly view: DataView; readonly at: number },
  fields: RecordFields,
  batch: BatchPlace,
  seed: number,
): void {
  const { bytes, view, at } = target
  view.setUint8(at, recordVersion)
  view.setUint8(at + 1, fields.kind)
  view.setUint16(at + 2, 0, true)
  view.setUint32(at + 4, fields.group, true)
  setU53(view, at + 8, fields.index)
  setU53(view, at + 16, fields.term)
  view.setUint32(at + 24, batch.syncedThrough, true)
  view.setUint32(at + 28, batch.batchEnd, true)
  view.setUint32(at + 32, fields.payloadBytes, true)
  view.setUint32(at + 36, fields.payloadChecksum, true)
  view.setUint32(at + 40, fields.chain, true)
  view.setUint32(at + 44, crc32c(bytes, seed, at, at + 44), true)
}

/**
 * The seed of a header checksum. It makes a record valid only at its own position in its own segment. So recovery cannot mistake
 * copied bytes, such as a record inside the payload of an entry, for a record.
 */
export function recordSeed(segmentChecksum: number, position: number): number {
  return (segmentChecksum ^ position) >>> 0
}

/** A decoded header. Readers reuse one object for all records. */
export class RecordHeader implements RecordFields, BatchPlace {
  kind: RecordKind = recordKind.noop
  group = 0
  index = 0
  term = 0
  syncedThrough = 0
  batchEnd = 0
  payloadBytes = 0
  payloadChecksum = 0
  chain = 0

  /** Decodes the header at `at`. Returns false if its checksum is wrong or a field is out of range. */
  decode(bytes: Uint8Array, view: DataView, at: number, seed: number): boolean {
    if (bytes[at] !== recordVersion || !isRecordKind(bytes[at + 1] as number)) return false
    if (crc32c(bytes, seed, at, at + 44) !== view.getUint32(at + 44, true)) return false
    const indexHigh = view.getUint32(at + 12, true)
    const termHigh = view.getUint32(at + 20, true)
    if (view.getUint16(at + 2, true) !== 0 || indexHigh >= 0x20_0000 || termHigh >= 0x20_0000) return false
    this.kind = bytes[at + 1] as RecordKind
    this.group = view.getUint32(at + 4, true)
    this.index = indexHigh * 0x1_0000_0000 + view.getUint32(at + 8, true)
    this.term = termHigh * 0x1_0000_0000 + view.getUint32(at + 16, true)
    this.syncedThrough = view.getUint32(at + 24, true)
    this.batchEnd = view.getUint32(at + 28, true)
    this.payloadBytes = view.getUint32(at + 32, true)
    this.payloadChecksum = view.getUint32(at + 36, true)
    this.chain = view.getUint32(at + 40, true)
    return true
  }
}

function isRecordKind(kind: number): kind is RecordKind {
  return isEntryKind(kind) || (kind >= recordKind.truncate && kind <= recordKind.reset)
}

function setU53(view: DataView, at: number, value: number): void {
  assert(Number.isSafeInteger(value) && value >= 0, 'a counter is a safe, non-negative whole number')
  view.setUint32(at, value >>> 0, true)
  view.setUint32(at + 4, Math.floor(value / 0x1_0000_0000), true)
}

// ---- batches ----------------------------------------------------------------------------------------------

/** Smaller payloads are copied behind their header. Larger ones are written from where they are. */
const copiedPayloadBytesMax = 4096
const scratchBytesMax = 1024 * 1024

/** Encodes the records of one batch into the parts of one write. The next batch reuses the memory. */
export class BatchEncoder {
  #bytes: Uint8Array = new Uint8Array(64 * 1024)
  #view: DataView = new DataView(this.#bytes.buffer)
  #size = 0
  /** The start of the current part in `#bytes`. */
  #partStart = 0
  #parts: Uint8Array[] = []
  #position = 0
  #segmentChecksum = 0
  #batch: BatchPlace = { syncedThrough: 0, batchEnd: 0 }

  begin(segmentChecksum: number, batch: BatchPlace): void {
    this.#size = 0
    this.#partStart = 0
    this.#parts = []
    this.#position = batch.syncedThrough
    this.#segmentChecksum = segmentChecksum
    this.#batch = batch
  }

  entry(group: number, entry: Entry): void {
    const { kind, index, term, payload, payloadChecksum, chain } = entry
    const payloadBytes = payload.length
    this.#header({ kind, group, index, term, payloadBytes, payloadChecksum, chain })
    this.#position += payloadBytes
    if (payloadBytes > copiedPayloadBytesMax) {
      this.#endPart()
      this.#parts.push(payload)
      return
    }
    this.#reserve(payloadBytes)
    this.#bytes.set(payload, this.#size)
    this.#size += payloadBytes
  }

  /** Adds a record without a payload: a truncation, a release or a reset. */
  control(fields: Pick<RecordFields, 'kind' | 'group' | 'index' | 'term' | 'chain'>): void {
    this.#header({ ...fields, payloadBytes: 0, payloadChecksum: 0 })
  }

  /** The start of the next record in the segment. */
  get position(): number {
    return this.#position
  }

  /** Returns the parts of the write. They are valid until the next `begin`. */
  finish(): readonly Uint8Array[] {
    this.#endPart()
    return this.#parts
  }

  #header(fields: RecordFields): void {
    this.#reserve(recordHeaderBytes)
    const target = { bytes: this.#bytes, view: this.#view, at: this.#size }
    encodeRecordHeader(target, fields, this.#batch, recordSeed(this.#segmentChecksum, this.#position))
    this.#size += recordHeaderBytes
    this.#position += recordHeaderBytes
  }

  /** Makes space for `count` bytes. Finished parts keep the buffer that they were encoded into. */
  #reserve(count: number): void {
    if (this.#size + count <= this.#bytes.length) return
    this.#endPart()
    this.#bytes = new Uint8Array(Math.max(count, Math.min(2 * this.#bytes.length, scratchBytesMax)))
    this.#view = new DataView(this.#bytes.buffer)
    this.#size = 0
    this.#partStart = 0
  }

  #endPart(): void {
    if (this.#size > this.#partStart) this.#parts.push(this.#bytes.subarray(this.#partStart, this.#size))
    this.#partStart = this.#size
  }
}

/** Size of the records of `entries` in a segment. */
export function encodedBytes(entries: readonly Entry[]): number {
  let size = entries.length * recordHeaderBytes
  for (const entry of entries) size += entry.payload.length
  return size
}
