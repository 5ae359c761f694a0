/**
 * A part is `u8 version | u53 term | varint sequence | u8 flags | u53 time | u32 checksum | piece*`. The flags are 1 for the
 * first part of a commit unit and 2 for the last. A piece is `u8 kind | sized bytes`, and kind 0 means that the record goes on in
 * the next piece.
 *
 * - 1, effects: a chunk for `Dataset.apply`
 * - 2, result of a call: `u53 run | varint sequence | replies`
 * - 3, notice: `varint kind | list of sized strings`
 *
 * The log of a shard also has splits: `u8 128 | varint child | varint first slot`.
 */
import {
  allocateMemory,
  ByteReader,
  ByteWriter,
  concatBytes,
  copyBytes,
  freeMemory,
  latin1FromBytes,
  QuorateError,
  Slab,
} from '../../base/util/index.ts'
import { readList, writeList } from '../../redis/codec/index.ts'
import type { ShardStart } from '../../redis/slots/index.ts'

/** Something that every replica learns when a commit unit is applied, such as a published message. */
export interface Notice {
  readonly kind: number
  readonly strings: readonly string[]
}

/** Records that a forwarded call has had effects. The forwarding node learns this from the log if the leader fails to respond. */
export interface CallResult {
  /** The id of the process that has forwarded the call. */
  readonly run: number
  readonly sequence: number
  /** The encoded replies of the call. Empty if they were too large for the log. */
  readonly replies: Uint8Array
}

export type LogRecord =
  { readonly effects: Uint8Array } | { readonly result: CallResult } | { readonly notice: Notice }

export interface PartHead {
  readonly term: number
  /** Counts the parts of the term, from 1. */
  readonly sequence: number
  readonly isFirst: boolean
  readonly isLast: boolean
  /** The time of the databases and the checksum of the leader's data, at the end of the commit unit. */
  readonly timeMs: number
  readonly checksum: number
}

export interface PartsOptions extends Omit<PartHead, 'isFirst' | 'isLast'> {
  readonly partBytesMax: number
  /** The number of unused bytes before each part in its buffer. Default: 0. */
  readonly spaceBytes?: number
}

const version = 1
const splitMark = 128
const kinds = { continued: 0, effects: 1, result: 2, notice: 3 } as const
const headBytesMax = 30
/** A part of at least this size gets a buffer of its own, which can be freed. */
const ownBufferBytesMin = 2 * 1024
/** Holds encoded records until they are copied into their part. */
const slab = new Slab()
const smallParts = new Slab()
/** The pieces of the next part. All runs of `partsOf` can share this writer, because it is empty whenever one of them yields. */
const pieces = new ByteWriter()

/** Yields the parts of a commit unit, and encodes each on demand. The bytes of a record need not outlast the next yield. */
export function* partsOf(records: Iterable<LogRecord>, options: PartsOptions): Iterable<Uint8Array> {
  const { term, timeMs, checksum, partBytesMax, spaceBytes = 0 } = options
  let { sequence } = options
  let size = 0
  const addPiece = (kind: number, bytes: Uint8Array): void => {
    pieces.u8(kind)
    pieces.sized(bytes)
    size += bytes.length
  }
  const takePart = (isLast: boolean): Uint8Array => {
    const bytes = spaceBytes + headBytesMax + pieces.size
    const memory = bytes < ownBufferBytesMin ? smallParts.take(bytes) : allocateMemory(bytes)
    const part = new ByteWriter(memory.subarray(spaceBytes))
    part.u8(version)
    part.u53(term)
    part.varint(sequence)
    part.u8(Number(sequence++ === options.sequence) | (Number(isLast) << 1))
    part.u53(timeMs)
    part.u32(checksum)
    part.raw(pieces.view())
    pieces.reset()
    size = 0
    return part.view()
  }
  pieces.reset()
  for (const record of records) {
    const [kind, bytes] = encodeRecord(record)
    if (size + bytes.length <= partBytesMax) {
      addPiece(kind, bytes)
      continue
    }
    const kept = copyBytes(bytes)
    let rest = kept
    while (size + rest.length > partBytesMax) {
      const piece = rest.subarray(0, partBytesMax - size)
      rest = rest.subarray(piece.length)
      addPiece(kinds.continued, piece)
      yield takePart(false)
    }
    addPiece(kind, rest)
    freeMemory(kept)
  }
  yield takePart(true)
}

/** Returns the log entry by which a shard gives its slots from `first` on to the new shard `group`. */
export function encodeSplit({ group, first }: ShardStart): Uint8Array {
  const writer = new ByteWriter(16)
  writer.u8(splitMark)
  writer.varint(group)
  writer.varint(first)
  return writer.view()
}

/** Returns the new shard if the entry is a split, and undefined if it is a part. Errors: `frame-malformed`. */
export function splitIn(entry: Uint8Array): ShardStart | undefined {
  if (entry[0] !== splitMark) return undefined
  const reader = new ByteReader(entry, 1)
  return { group: reader.varint(), first: reader.varint() }
}

/** Errors: `frame-malformed`, `format-unsupported`. */
export function headOf(part: Uint8Array): PartHead {
  return readHead(new ByteReader(part))
}

/**
 * Whether a part takes effect, given the `term` of its entry and the `sequence` of the last part that did. A part that was
 * proposed twice does not. Nor does a part in an entry of a later term, which old logs can contain.
 */
export function isNextPart(head: PartHead, term: number, sequence: number): boolean {
  return head.term === term && head.sequence === sequence + 1
}

/** The chunks of effects in these commit units. */
export function* effectsOf(units: Iterable<readonly Uint8Array[]>): Iterable<Uint8Array> {
  for (const parts of units)
    for (const record of recordsOf(parts)) if ('effects' in record) yield record.effects
}

/** The records in the parts of one commit unit. Errors: `frame-malformed`. */
export function* recordsOf(parts: readonly Uint8Array[]): Iterable<LogRecord> {
  let begun: Uint8Array[] = []
  for (const part of parts) {
    const reader = new ByteReader(part)
    readHead(reader)
    while (reader.remaining > 0) {
      const [kind, bytes] = [reader.u8(), reader.sized()]
      if (kind === kinds.continued) begun.push(bytes)
      else if (begun.length === 0) yield decodeRecord(kind, bytes)
      else {
        yield decodeRecord(kind, concatBytes([...begun, bytes]))
        begun = []
      }
    }
  }
}

function readHead(reader: ByteReader): PartHead {
  const found = reader.u8()
  if (found !== version)
    throw new QuorateError('format-unsupported', `a Redis log entry of version ${found} needs a newer build`)
  const [term, sequence, flags] = [reader.u53(), reader.varint(), reader.u8()]
  const [timeMs, checksum] = [reader.u53(), reader.u32()]
  return { term, sequence, isFirst: (flags & 1) !== 0, isLast: (flags & 2) !== 0, timeMs, checksum }
}

function encodeRecord(record: LogRecord): [kind: number, bytes: Uint8Array] {
  if ('effects' in record) return [kinds.effects, record.effects]
  if ('result' in record) {
    const writer = new ByteWriter(slab.take(16 + record.result.replies.length))
    writer.u53(record.result.run)
    writer.varint(record.result.sequence)
    writer.raw(record.result.replies)
    return [kinds.result, writer.view()]
  }
  const writer = new ByteWriter(slab.take(64))
  writer.varint(record.notice.kind)
  writeList(writer, record.notice.strings, (text) => writer.sizedLatin1(text))
  return [kinds.notice, writer.view()]
}

function decodeRecord(kind: number, bytes: Uint8Array): LogRecord {
  if (kind === kinds.effects) return { effects: bytes }
  const reader = new ByteReader(bytes)
  if (kind === kinds.result)
    return { result: { run: reader.u53(), sequence: reader.varint(), replies: reader.raw(reader.remaining) } }
  if (kind !== kinds.notice)
    throw new QuorateError('frame-malformed', 'a Redis log entry has an unknown record')
  return {
    notice: { kind: reader.varint(), strings: readList(reader, () => latin1FromBytes(reader.sized())) },
  }
}
