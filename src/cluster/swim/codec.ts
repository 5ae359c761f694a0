/**
 * The messages between members as bytes (docs/internals/formats/peers.md). Numbers are little-endian; `varint` is in
 * base 128; `text` and `bytes` begin with their length as varint.
 *
 *   message     = u8 version | u8 kind | u64 cluster | record from | u64 to | body | varint count | piggyback*
 *   record      = u64 id | varint generation | varint incarnation | u8 status | text address
 *                 | suspected: u8 count | u64 accuser*
 *                 | failed, left, removed: varint endedSeconds
 *   piggyback   = u8 0 | record
 *               | u8 1 | u64 owner | varint generation | entry
 *   entry       = text key | varint version | bytes value
 *   ping, ack, nack = u32 sequence
 *   pingRequest = u32 sequence | u64 target
 *   compare     = u64 first | u64 end | u32 checksum | varint count | digest*
 *   update      = u64 next | varint count | state* | varint count | digest*
 *   digest      = u64 id | varint generation | varint incarnation | u8 status | varint version
 *   state       = record | varint since | varint version | varint count | entry*
 *
 * A decoded message keeps every rule of `contract.ts` that can be checked without a view of the cluster.
 */
import {
  assert,
  ByteReader,
  ByteWriter,
  copyBytes,
  type NodeId,
  noNode,
  QuorateError,
  unreachable,
  utf8Decode,
  utf8Encode,
} from '../../base/util/index.ts'
import {
  type Digest,
  type Entry,
  type MemberRecord,
  type MemberState,
  type Message,
  memberStatuses,
  type Piggyback,
} from './contract.ts'

const formatVersion = 1
/** Fits into one packet of a usual network. */
export const messageBytesMax = 1400
export const addressBytesMax = 200
export const keyBytesMax = 32
export const valueBytesMax = 512
export const accusersMax = 3
const generationEnd: number = 2 ** 52

const kinds = ['ping', 'ack', 'pingRequest', 'nack', 'compare', 'update'] as const

/** The message as bytes, at most `messageBytesMax`. */
export function encodeMessage(message: Message): Uint8Array {
  const writer = new ByteWriter(messageBytesMax)
  writeMessage(writer, message)
  assert(writer.size <= messageBytesMax, 'a message keeps its limit')
  return writer.copy()
}

/**
 * The message. Errors: `frame-too-large`; `format-unsupported` for a version that is not known here; `frame-malformed`
 * with the reason for anything else.
 */
export function decodeMessage(bytes: Uint8Array): Message {
  if (bytes.length > messageBytesMax) {
    throw new QuorateError(
      'frame-too-large',
      `a gossip message has ${bytes.length} bytes, the limit is ${messageBytesMax}`,
    )
  }
  const reader = new ByteReader(bytes)
  const version = reader.u8()
  if (version !== formatVersion) {
    throw new QuorateError('format-unsupported', `gossip messages of version ${version} are not known here`)
  }
  const kind = kinds[reader.u8()] ?? refuse('a gossip message has an unknown kind')
  const cluster = reader.u64()
  const from = readRecord(reader)
  if (from.status !== 'alive' && from.status !== 'left') refuse('the sender of a message is alive or leaves')
  const to = reader.u64()
  const body = readBody(reader, kind)
  const piggybacks = readList(reader, readPiggyback)
  reader.finish('a gossip message')
  return { cluster, from, to, piggybacks, ...body }
}

// ---- sizes, for packing ------------------------------------------------------------------------------------

const scratch = new ByteWriter(messageBytesMax)

function sizeOf<Value>(write: (writer: ByteWriter, value: Value) => void, value: Value): number {
  scratch.reset()
  write(scratch, value)
  return scratch.size
}

export const sizeOfMessage = (message: Message): number => sizeOf(writeMessage, message)
export const sizeOfPiggyback = (piggyback: Piggyback): number => sizeOf(writePiggyback, piggyback)
export const sizeOfDigest = (digest: Digest): number => sizeOf(writeDigest, digest)
export const sizeOfState = (state: MemberState): number => sizeOf(writeState, state)
export const sizeOfEntry = (entry: Entry): number => sizeOf(writeEntry, entry)

// ---- writing -----------------------------------------------------------------------------------------------

function writeMessage(writer: ByteWriter, message: Message): void {
  writer.u8(formatVersion)
  writer.u8(kinds.indexOf(message.kind))
  writer.u64(message.cluster)
  writeRecord(writer, message.from)
  writer.u64(message.to)
  writeBody(writer, message)
  writeList(writer, message.piggybacks, writePiggyback)
}

function writeBody(writer: ByteWriter, message: Message): void {
  switch (message.kind) {
    case 'ping':
    case 'ack':
    case 'nack':
      writer.u32(message.sequence)
      break
    case 'pingRequest':
      writer.u32(message.sequence)
      writer.u64(message.target)
      break
    case 'compare':
      writer.u64(message.first)
      writer.u64(message.end)
      writer.u32(message.checksum)
      writeList(writer, message.digests, writeDigest)
      break
    case 'update':
      writer.u64(message.next)
      writeList(writer, message.states, writeState)
      writeList(writer, message.wanted, writeDigest)
      break
    default:
      unreachable(message, 'a gossip message has a known kind')
  }
}

function writeRecord(writer: ByteWriter, record: MemberRecord): void {
  writer.u64(record.id)
  writer.varint(record.generation)
  writer.varint(record.incarnation)
  writer.u8(memberStatuses.indexOf(record.status))
  writeString(writer, record.address)
  if (record.status === 'alive') return
  if (record.status !== 'suspected') writer.varint(record.endedSeconds)
  else {
    writer.u8(record.accusers.length)
    for (const accuser of record.accusers) writer.u64(accuser)
  }
}

function writePiggyback(writer: ByteWriter, piggyback: Piggyback): void {
  if (piggyback.kind === 'record') {
    writer.u8(0)
    writeRecord(writer, piggyback.record)
  } else {
    writer.u8(1)
    writer.u64(piggyback.owner)
    writer.varint(piggyback.generation)
    writeEntry(writer, piggyback.entry)
  }
}

function writeEntry(writer: ByteWriter, entry: Entry): void {
  writeString(writer, entry.key)
  writer.varint(entry.version)
  writer.sized(entry.value)
}

function writeDigest(writer: ByteWriter, digest: Digest): void {
  writer.u64(digest.id)
  writer.varint(digest.generation)
  writer.varint(digest.incarnation)
  writer.u8(memberStatuses.indexOf(digest.status))
  writer.varint(digest.version)
}

function writeState(writer: ByteWriter, state: MemberState): void {
  writeRecord(writer, state.record)
  writer.varint(state.since)
  writer.varint(state.version)
  writeList(writer, state.entries, writeEntry)
}

/** Addresses and keys are nearly always ASCII. For such short strings a loop takes a fraction of the time of the encoder. */
function writeString(writer: ByteWriter, text: string): void {
  for (let i = 0; i < text.length; i++) {
    if (text.charCodeAt(i) >= 0x80) {
      writer.sized(utf8Encode(text))
      return
    }
  }
  writer.varint(text.length)
  for (let i = 0; i < text.length; i++) writer.u8(text.charCodeAt(i))
}

function writeList<Value>(
  writer: ByteWriter,
  values: readonly Value[],
  write: (writer: ByteWriter, value: Value) => void,
): void {
  writer.varint(values.length)
  for (const value of values) write(writer, value)
}

// ---- reading -----------------------------------------------------------------------------------------------

type BodyOf<M> = M extends Message ? Omit<M, 'cluster' | 'from' | 'to' | 'piggybacks'> : never

function readBody(reader: ByteReader, kind: (typeof kinds)[number]): BodyOf<Message> {
  switch (kind) {
    case 'ping':
    case 'ack':
    case 'nack':
      return { kind, sequence: reader.u32() }
    case 'pingRequest':
      return { kind, sequence: reader.u32(), target: readId(reader) }
    case 'compare': {
      const [first, end] = [reader.u64(), reader.u64()]
      if (end !== noNode && end <= first) refuse('a comparison ends before it begins')
      return { kind, first, end, checksum: reader.u32(), digests: readList(reader, readDigest) }
    }
    case 'update':
      return {
        kind,
        next: reader.u64(),
        states: readList(reader, readState),
        wanted: readList(reader, readDigest),
      }
    default:
      return unreachable(kind, 'a gossip message has a known kind')
  }
}

function readRecord(reader: ByteReader): MemberRecord {
  const id = readId(reader)
  const generation = readGeneration(reader)
  const incarnation = readCount(reader, 'an incarnation')
  const status = memberStatuses[reader.u8()] ?? refuse('a member has an unknown status')
  const address = readString(reader, 'an address', addressBytesMax)
  const record = { id, generation, incarnation, status, address, accusers: [], endedSeconds: 0 }
  if (status === 'alive') return record
  if (status !== 'suspected') return { ...record, endedSeconds: readCount(reader, 'the time since an end') }
  const count = reader.u8()
  if (count > accusersMax) refuse(`a suspected member has ${count} accusers`)
  return { ...record, accusers: Array.from({ length: count }, () => readId(reader)) }
}

function readPiggyback(reader: ByteReader): Piggyback {
  const kind = reader.u8()
  if (kind === 0) return { kind: 'record', record: readRecord(reader) }
  if (kind !== 1) refuse('a piggybacked update has an unknown kind')
  const owner = readId(reader)
  return { kind: 'entry', owner, generation: readGeneration(reader), entry: readEntry(reader) }
}

function readEntry(reader: ByteReader): Entry {
  const key = readString(reader, 'a key', keyBytesMax)
  const version = reader.varint()
  if (version === 0) refuse('an entry has version 0')
  const value = reader.sized()
  if (value.length > valueBytesMax) refuse(`a value has ${value.length} bytes, the limit is ${valueBytesMax}`)
  // A copy, because the entry outlives the message.
  return { key, version, value: copyBytes(value) }
}

function readDigest(reader: ByteReader): Digest {
  return {
    id: readId(reader),
    generation: readGeneration(reader),
    incarnation: readCount(reader, 'an incarnation'),
    status: memberStatuses[reader.u8()] ?? refuse('a member has an unknown status'),
    version: reader.varint(),
  }
}

function readState(reader: ByteReader): MemberState {
  const record = readRecord(reader)
  const since = reader.varint()
  const version = reader.varint()
  if (version < since) refuse('a member state ends before it begins')
  const entries = readList(reader, readEntry)
  if (entries.some((entry) => entry.version <= since || entry.version > version)) {
    refuse('an entry is outside of the versions of its member state')
  }
  return { record, since, version, entries }
}

function readId(reader: ByteReader): NodeId {
  const id = reader.u64()
  if (id === noNode) refuse('a member has the id 0')
  return id
}

/** Reads a generation, and refuses one so large that a later start could not raise it. */
function readGeneration(reader: ByteReader): number {
  const generation = reader.varint()
  return generation < generationEnd ? generation : refuse(`a generation is ${generation}`)
}

function readCount(reader: ByteReader, what: string): number {
  const count = reader.varint()
  return count <= 0xffff_ffff ? count : refuse(`${what} is ${count}`)
}

function readString(reader: ByteReader, what: string, bytesMax: number): string {
  const bytes = reader.sized()
  if (bytes.length === 0 || bytes.length > bytesMax) {
    refuse(`${what} has ${bytes.length} bytes, allowed are 1 to ${bytesMax}`)
  }
  return utf8Decode(bytes) ?? refuse(`${what} is not valid UTF-8`)
}

/** Reads a list. The count is checked before anything is allocated: each element takes at least a byte of the message. */
function readList<Value>(reader: ByteReader, read: (reader: ByteReader) => Value): Value[] {
  const count = reader.varint()
  if (count > reader.remaining) refuse(`a list of ${count} elements has ${reader.remaining} bytes`)
  return Array.from({ length: count }, () => read(reader))
}

function refuse(reason: string): never {
  throw new QuorateError('frame-malformed', reason)
}
