/**
 * Formats of the encoded keys, of the live rows in the key index, and of the rows in `links`, `history` and `revisions`.
 * docs/internals/formats/keys.md describes each byte. Each put reads and writes several rows, so this code avoids temporary
 * objects.
 */
import {
  assert,
  ByteReader,
  concatBytes,
  copyBytes,
  emptyBytes,
  type LeaseId,
  QuorateError,
  Slab,
} from '../../base/util/index.ts'
import type { KeyValue } from './contract.ts'

/** Shared memory for new rows. They are released together, once the store has written them. */
const slab = new Slab()

// ---- keys: client key -> encoded key ----------------------------------------------------------------------

/**
 * Encodes a client key so that it can be followed by other fields in a row key. Each zero byte is followed by 0xff, and
 * two zero bytes end the key. No encoded key is a prefix of another one, and encoded keys sort as the client keys do,
 * also with something appended ("a" before "a\0" before "ab").
 */
export function encodeKey(key: Uint8Array): Uint8Array {
  const firstZero = key.indexOf(0)
  if (firstZero < 0) {
    const encodedKey = new Uint8Array(key.length + 2)
    encodedKey.set(key)
    return encodedKey
  }
  let zeros = 0
  for (let i = firstZero; i < key.length; i++) if (key[i] === 0) zeros++
  const encodedKey = new Uint8Array(key.length + zeros + 2)
  writeEncodedKey(encodedKey, 0, key)
  return encodedKey
}

/**
 * Encodes into `bytes` from `start` on and returns the end. It needs at most twice the size of the key, plus two bytes.
 */
export function writeEncodedKey(bytes: Uint8Array, start: number, key: Uint8Array): number {
  let at = start
  for (let i = 0; i < key.length; i++) {
    const byte = key[i] as number
    bytes[at++] = byte
    if (byte === 0) bytes[at++] = 0xff
  }
  bytes[at++] = 0
  bytes[at++] = 0
  return at
}

/** Returns the client key. */
export function decodeKey(encodedKey: Uint8Array): Uint8Array {
  const end = encodedKey.length - 2
  assert(
    end > 0 && encodedKey[end] === 0 && encodedKey[end + 1] === 0,
    'an encoded key ends with two zero bytes',
  )
  // A view of a short array costs more than a copy: V8 first moves its bytes off the heap.
  if (encodedKey.indexOf(0) === end) return encodedKey.slice(0, end)
  const key = new Uint8Array(end)
  let size = 0
  for (let at = 0; at < end; at++) {
    const byte = encodedKey[at] as number
    key[size++] = byte
    if (byte === 0) at++
  }
  return key.subarray(0, size)
}

/** Returns the lowest bound above an encoded key. No other key lies between the two. */
export function boundAfter(encodedKey: Uint8Array): Uint8Array {
  const next = copyBytes(encodedKey)
  next[next.length - 1] = 1
  return next
}

/** Half-open interval of encoded keys. An undefined `end` means no upper bound. */
export interface KeyBounds {
  readonly first: Uint8Array
  readonly end: Uint8Array | undefined
}

/** Encodes an interval in etcd's notation. Returns undefined for a single key. */
export function encodeBounds(key: Uint8Array, rangeEnd: Uint8Array): KeyBounds | undefined {
  if (rangeEnd.length === 0) return undefined
  const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0
  return { first: encodeKey(key), end: isOpen ? undefined : encodeKey(rangeEnd) }
}

export function joinParts(left: Uint8Array, right: Uint8Array): Uint8Array {
  return left.length === 0 ? right : concatBytes([left, right])
}

// ---- revisions: (revision, sub) -> record -----------------------------------------------------------------

/** u64 revision | u32 sub, both big-endian, so that rows sort by them. */
export const revisionKeySize = 12

export function revisionKey(revision: number, sub: number): Uint8Array {
  const key = new Uint8Array(revisionKeySize)
  writeRevision(key, 0, revision, sub)
  return key
}

/** As `revisionKey`, but in the slab, for a row that goes to the store. */
export function newRevisionKey(revision: number, sub: number): Uint8Array {
  const key = slab.take(revisionKeySize)
  writeRevision(key, 0, revision, sub)
  return key
}

/** As `revisionKey`, but writes into an existing array. */
export function setRevisionKey(key: Uint8Array, revision: number, sub: number): void {
  writeRevision(key, 0, revision, sub)
}

export function revisionOfKey(key: Uint8Array): number {
  return readU64BigEndian(key, key.length - revisionKeySize)
}

export function subOfKey(key: Uint8Array): number {
  return readU32BigEndian(key, key.length - 4)
}

/** The predecessor of a version is stored as the key of its row. */
const predecessorSize = revisionKeySize

const recordPut = 1
const recordTombstone = 2
const recordPutWithLease = 3

/** One change of a key. A tombstone has version 0 and no value. */
export interface Record {
  readonly isPut: boolean
  readonly key: Uint8Array
  readonly value: Uint8Array
  readonly createRevision: number
  readonly version: number
  readonly lease: LeaseId
}

/**
 * A row of `revisions` is a record and the position of the previous version. The record is equal on all replicas. The
 * position is not, because a replica that installed a snapshot never had the versions that were compacted before.
 *   record = u8 kind | varint create revision | varint version | [u64 lease] | varint key size | key | value
 *   row = record | u64 revision | u32 sub of the previous version, as in keys; zeros: none
 */
export function encodePut(record: Record, old: Uint8Array | undefined): Uint8Array {
  const { key, value, createRevision, version, lease } = record
  const leaseSize = lease === 0n ? 0 : 8
  const headSize = 1 + varintSize(createRevision) + varintSize(version) + leaseSize + varintSize(key.length)
  const bytes = slab.take(headSize + key.length + value.length + predecessorSize)
  bytes[0] = lease === 0n ? recordPut : recordPutWithLease
  let at = writeVarint(bytes, 1, createRevision)
  at = writeVarint(bytes, at, version)
  if (lease !== 0n) {
    writeU32(bytes, at, Number(lease & 0xffff_ffffn))
    writeU32(bytes, at + 4, Number(lease >> 32n))
    at += 8
  }
  at = writeVarint(bytes, at, key.length)
  bytes.set(key, at)
  bytes.set(value, at + key.length)
  writePredecessor(bytes, old)
  return bytes
}

export function encodeTombstone(key: Uint8Array, old: Uint8Array | undefined): Uint8Array {
  const bytes = slab.take(1 + key.length + predecessorSize)
  bytes[0] = recordTombstone
  bytes.set(key, 1)
  writePredecessor(bytes, old)
  return bytes
}

/** Encodes a record alone, without the position of the previous version that a row has. */
export function encodeRecord(record: Record): Uint8Array {
  const row = record.isPut ? encodePut(record, undefined) : encodeTombstone(record.key, undefined)
  return row.subarray(0, recordSize(row))
}

/** Makes a row from another replica's record. */
export function rowOfRecord(record: Uint8Array, old: Uint8Array | undefined): Uint8Array {
  const bytes = slab.take(record.length + predecessorSize)
  bytes.set(record)
  writePredecessor(bytes, old)
  return bytes
}

/** Size of the record at the start of a row. */
export function recordSize(row: Uint8Array): number {
  return row.length - predecessorSize
}

/** Decodes the record at the start of a row. */
export function decodeRow(row: Uint8Array): Record {
  return decodeRecord(row, recordSize(row))
}

/** Revision of the previous version; 0 when there is none. */
export function predecessorRevision(row: Uint8Array): number {
  return readU64BigEndian(row, recordSize(row))
}

export function predecessorSub(row: Uint8Array): number {
  return readU32BigEndian(row, row.length - 4)
}

/** Writes the position of the previous version to the end of `row`. `old` is the live row before the change. */
function writePredecessor(row: Uint8Array, old: Uint8Array | undefined): void {
  if (old !== undefined) writeRevision(row, recordSize(row), rowModRevision(old), rowSub(old))
}

/** Decodes the record in bytes [0, end). Key and value share the memory of `bytes`. */
export function decodeRecord(bytes: Uint8Array, end: number = bytes.length): Record {
  const kind = bytes[0]
  if (kind === recordTombstone) {
    const key = bytes.subarray(1, end)
    return { isPut: false, key, value: emptyBytes, createRevision: 0, version: 0, lease: 0n }
  }
  if (kind !== recordPut && kind !== recordPutWithLease) {
    throw new QuorateError('data-damaged', `a revision record has the unknown kind ${kind}`)
  }
  const reader = new ByteReader(bytes, 1, end)
  const createRevision = reader.varint()
  const version = reader.varint()
  const lease = kind === recordPutWithLease ? reader.u64() : 0n
  const key = reader.sized()
  return { isPut: true, key, value: bytes.subarray(reader.position, end), createRevision, version, lease }
}

export function pairOfRecord(record: Record, modRevision: number): KeyValue {
  const { key, value, createRevision, version, lease } = record
  return { key, value, createRevision, modRevision, version, lease }
}

// ---- key index: encoded key -> position of the newest version ---------------------------------------------

export const liveRowSize = 36
const liveRow = new Uint8Array(liveRowSize)

/**
 * Value of a live key in the index: u64 mod revision | u32 sub | u64 create revision | u64 version | u64 lease,
 * little-endian. It says where the newest version is. The store never has it.
 */
export interface LiveRow {
  readonly modRevision: number
  readonly sub: number
  readonly createRevision: number
  readonly version: number
  readonly lease: LeaseId
}

/** Encodes into one shared array, which the next call overwrites. The index copies it. */
export function encodeLiveRow(row: LiveRow): Uint8Array {
  const bytes = liveRow
  writeU64(bytes, 0, row.modRevision)
  writeU32(bytes, 8, row.sub)
  writeU64(bytes, 12, row.createRevision)
  writeU64(bytes, 20, row.version)
  const hasLease = row.lease !== 0n
  writeU32(bytes, 28, hasLease ? Number(row.lease & 0xffff_ffffn) : 0)
  writeU32(bytes, 32, hasLease ? Number(row.lease >> 32n) : 0)
  return bytes
}

export function rowModRevision(row: Uint8Array): number {
  return readU64(row, 0)
}
export function rowSub(row: Uint8Array): number {
  return readU32(row, 8)
}
export function rowCreateRevision(row: Uint8Array): number {
  return readU64(row, 12)
}
/** Returns the version in the live row that begins at byte `at`. */
export function rowVersion(row: Uint8Array, at = 0): number {
  return readU64(row, at + 20)
}
export function rowLease(row: Uint8Array): LeaseId {
  const low = readU32(row, 28)
  const high = readU32(row, 32)
  return low === 0 && high === 0 ? 0n : (BigInt(high) << 32n) | BigInt(low)
}

// ---- links: common start of row keys -> layer -------------------------------------------------------------

/** Encodes a link row: the u32 number of the layer that holds the rest of all keys with this prefix (key-layers.ts). */
export function encodeLink(child: number): Uint8Array {
  const bytes = new Uint8Array(4)
  writeU32(bytes, 0, child)
  return bytes
}

export function linkChild(row: Uint8Array): number {
  assert(row.length === 4, 'a link row has four bytes')
  return readU32(row, 0)
}

// ---- history: row key | revision key -> put or tombstone --------------------------------------------------

/**
 * `history` stores every eighth superseded version and all tombstones. A lookup starts at one of these rows and follows
 * the links to older versions.
 */
const historyEvery = 8

export function isInHistory(version: number): boolean {
  return version % historyEvery === 0
}

export const historyPut: Uint8Array = Uint8Array.of(1)
export const historyTombstone: Uint8Array = Uint8Array.of(2)

export function historyKey(rowKey: Uint8Array, revision: number, sub: number): Uint8Array {
  return writeHistoryKey(new Uint8Array(rowKey.length + revisionKeySize), rowKey, revision, sub)
}

/** As `historyKey`, but in the slab, for a row that goes to the store. */
export function newHistoryKey(rowKey: Uint8Array, revision: number, sub: number): Uint8Array {
  return writeHistoryKey(slab.take(rowKey.length + revisionKeySize), rowKey, revision, sub)
}

function writeHistoryKey(key: Uint8Array, rowKey: Uint8Array, revision: number, sub: number): Uint8Array {
  key.set(rowKey)
  writeRevision(key, rowKey.length, revision, sub)
  return key
}

export function rowKeyOfHistory(key: Uint8Array): Uint8Array {
  return key.subarray(0, key.length - revisionKeySize)
}

export function isHistoryPut(value: Uint8Array): boolean {
  return value[0] === 1
}

// ---- numbers ----------------------------------------------------------------------------------------------

function writeRevision(bytes: Uint8Array, at: number, revision: number, sub: number): void {
  const high = Math.floor(revision / 0x1_0000_0000)
  writeU32BigEndian(bytes, at, high)
  writeU32BigEndian(bytes, at + 4, revision >>> 0)
  writeU32BigEndian(bytes, at + 8, sub)
}

export function writeU32BigEndian(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24
  bytes[at + 1] = value >>> 16
  bytes[at + 2] = value >>> 8
  bytes[at + 3] = value
}

function readU32BigEndian(bytes: Uint8Array, at: number): number {
  return (
    (((bytes[at] as number) << 24) |
      ((bytes[at + 1] as number) << 16) |
      ((bytes[at + 2] as number) << 8) |
      (bytes[at + 3] as number)) >>>
    0
  )
}

function readU64BigEndian(bytes: Uint8Array, at: number): number {
  return readU32BigEndian(bytes, at) * 0x1_0000_0000 + readU32BigEndian(bytes, at + 4)
}

function varintSize(value: number): number {
  let size = 1
  for (let rest = value; rest >= 0x80; rest = Math.floor(rest / 0x80)) size++
  return size
}

/** As `ByteWriter.varint`. Returns the position after it. */
function writeVarint(bytes: Uint8Array, start: number, value: number): number {
  let at = start
  let rest = value
  for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) bytes[at++] = (rest % 0x80) | 0x80
  bytes[at++] = rest
  return at
}

function writeU32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value
  bytes[at + 1] = value >>> 8
  bytes[at + 2] = value >>> 16
  bytes[at + 3] = value >>> 24
}

function readU32(bytes: Uint8Array, at: number): number {
  return (
    ((bytes[at] as number) |
      ((bytes[at + 1] as number) << 8) |
      ((bytes[at + 2] as number) << 16) |
      ((bytes[at + 3] as number) << 24)) >>>
    0
  )
}

function writeU64(bytes: Uint8Array, at: number, value: number): void {
  writeU32(bytes, at, value >>> 0)
  writeU32(bytes, at + 4, Math.floor(value / 0x1_0000_0000))
}

function readU64(bytes: Uint8Array, at: number): number {
  return readU32(bytes, at + 4) * 0x1_0000_0000 + readU32(bytes, at)
}

// ---- cost of reads ---------------------------------------------------------------------------------------

/**
 * Work between two pauses, in units of about a microsecond. A visited key counts 1. Reading its record adds
 * `fetchWork`, and large records add `workOfBytes`.
 */
export const sliceWork = 2048
export const fetchWork = 8
export const workOfBytes = (size: number): number => size >>> 11
