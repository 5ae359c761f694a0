import {
  ByteReader,
  ByteWriter,
  copyBytes,
  QuorateError,
  utf8Decode,
  utf8Encode,
} from '../../base/util/index.ts'
import type { CatalogChange } from '../catalog/index.ts'

/**
 * The messages of the feed.
 *
 * request := u8 1 (poll) | stamp | u32 checksum of the members
 *          | u8 2 (confirm) | varint timeout
 *          | u8 3 (commit) | varint timeout | optional access version | count (text name | value | optional expected version)
 *          | u8 4 (ahead) | varint term of the update that the data node has refused | text what it lacks
 * update  := stamp | u8 is whole | count commits, each: count (text name | varint version | value)
 * receipt := stamp | varint version
 * stamp   := varint term | varint index | u64 digest
 * value   := u8 0 | u8 1, sized bytes;  optional := varint, 0 for none, else the number + 1
 */

/** The members of group 0 are not in the catalog. A copy has them as an entry with this name and version 0. */
export const membersEntryName = 'core-members'
/**
 * The prefix of the entries that the feed leaves out: records on their way from group 0 to a topic. They are many, and only the
 * core handles them.
 */
export const unfedPrefix = 'outbox/'

/** A position in the log of group 0. Even after a forced new cluster, a later position has a higher term or index. */
export interface LogPosition {
  readonly term: number
  readonly index: number
}

/** Identifies the catalog as of one position. */
export interface Stamp extends LogPosition {
  readonly digest: bigint
}

export interface FedChange {
  readonly name: string
  readonly version: number
  /** Undefined: the entry was deleted. */
  readonly value: Uint8Array | undefined
}

/** The response to a poll, and a record in the file of a copy. */
export interface Update {
  /** The state of the catalog after the update. */
  readonly stamp: Stamp
  /** Whether the update is a full copy, which replaces all entries. */
  readonly isWhole: boolean
  readonly commits: readonly (readonly FedChange[])[]
}

/** The response to `confirm` and `commit`. The call ends when the copy has reached `stamp`. */
export interface Receipt {
  readonly stamp: Stamp
  readonly version: number
}

export type FeedRequest =
  | { readonly kind: 'poll'; readonly stamp: Stamp; readonly membersChecksum: number }
  | { readonly kind: 'confirm'; readonly timeoutMs: number }
  | { readonly kind: 'ahead'; readonly term: number; readonly cause: string }
  | {
      readonly kind: 'commit'
      readonly timeoutMs: number
      readonly accessVersion: number | undefined
      readonly changes: readonly CatalogChange[]
    }

/** A core node holds a poll for at most this long. */
export const pollWaitMs = 1_000
const requestTags = { poll: 1, confirm: 2, commit: 3, ahead: 4 } as const

export function isBefore(one: LogPosition, other: LogPosition): boolean {
  return one.term < other.term || (one.term === other.term && one.index < other.index)
}

/** Whether a copy has everything up to `wanted`. Most log entries leave the catalog as it is, so an equal digest is enough. */
export function hasReached(copy: Stamp, wanted: Stamp): boolean {
  return copy.index > 0 && (copy.digest === wanted.digest || !isBefore(copy, wanted))
}

export function encodeRequest(request: FeedRequest): Uint8Array {
  const writer = new ByteWriter()
  writer.u8(requestTags[request.kind])
  if (request.kind === 'poll') {
    writeStamp(writer, request.stamp)
    writer.u32(request.membersChecksum)
    return writer.view()
  }
  if (request.kind === 'ahead') {
    writer.varint(request.term)
    writer.sized(utf8Encode(request.cause))
    return writer.view()
  }
  writer.varint(Math.ceil(request.timeoutMs))
  if (request.kind === 'confirm') return writer.view()
  writeOptional(writer, request.accessVersion)
  writer.varint(request.changes.length)
  for (const { name, value, expected } of request.changes) {
    writer.sized(utf8Encode(name))
    writeValue(writer, value)
    writeOptional(writer, expected)
  }
  return writer.view()
}

/** Decodes a request. Like the other decoders in this file, it throws a QuorateError for a malformed message. */
export function decodeRequest(bytes: Uint8Array): FeedRequest {
  const reader = new ByteReader(bytes)
  const tag = reader.u8()
  if (tag === requestTags.poll)
    return { kind: 'poll', stamp: readStamp(reader), membersChecksum: reader.u32() }
  if (tag === requestTags.confirm) return { kind: 'confirm', timeoutMs: reader.varint() }
  if (tag === requestTags.ahead) return { kind: 'ahead', term: reader.varint(), cause: readName(reader) }
  if (tag !== requestTags.commit)
    throw new QuorateError('unimplemented', `a request of the feed with tag ${tag}`)
  return {
    kind: 'commit',
    timeoutMs: reader.varint(),
    accessVersion: readOptional(reader),
    changes: readList(reader, () => ({
      name: readName(reader),
      value: readValue(reader),
      expected: readOptional(reader),
    })),
  }
}

export function encodeUpdate({ stamp, isWhole, commits }: Update): Uint8Array {
  const writer = new ByteWriter()
  writeStamp(writer, stamp)
  writer.u8(isWhole ? 1 : 0)
  writer.varint(commits.length)
  for (const changes of commits) {
    writer.varint(changes.length)
    for (const { name, version, value } of changes) {
      writer.sized(utf8Encode(name))
      writer.varint(version)
      writeValue(writer, value)
    }
  }
  return writer.view()
}

/** Decodes an update. The result shares no memory with `bytes`. */
export function decodeUpdate(bytes: Uint8Array): Update {
  const reader = new ByteReader(bytes)
  const change = (): FedChange => ({
    name: readName(reader),
    version: reader.varint(),
    value: readValue(reader),
  })
  return {
    stamp: readStamp(reader),
    isWhole: reader.u8() === 1,
    commits: readList(reader, () => readList(reader, change)),
  }
}

export function encodeReceipt({ stamp, version }: Receipt): Uint8Array {
  const writer = new ByteWriter(32)
  writeStamp(writer, stamp)
  writer.varint(version)
  return writer.view()
}

export function decodeReceipt(bytes: Uint8Array): Receipt {
  const reader = new ByteReader(bytes)
  return { stamp: readStamp(reader), version: reader.varint() }
}

function writeStamp(writer: ByteWriter, { term, index, digest }: Stamp): void {
  writer.varint(term)
  writer.varint(index)
  writer.u64(digest)
}

function readStamp(reader: ByteReader): Stamp {
  return { term: reader.varint(), index: reader.varint(), digest: reader.u64() }
}

function writeValue(writer: ByteWriter, value: Uint8Array | undefined): void {
  writer.u8(value === undefined ? 0 : 1)
  if (value !== undefined) writer.sized(value)
}

function readValue(reader: ByteReader): Uint8Array | undefined {
  return reader.u8() === 0 ? undefined : copyBytes(reader.sized())
}

function writeOptional(writer: ByteWriter, number: number | undefined): void {
  writer.varint(number === undefined ? 0 : number + 1)
}

function readOptional(reader: ByteReader): number | undefined {
  const number = reader.varint()
  return number === 0 ? undefined : number - 1
}

function readName(reader: ByteReader): string {
  const name = utf8Decode(reader.sized())
  if (name === undefined) throw new QuorateError('frame-malformed', 'the name of an entry is not UTF-8')
  return name
}

function readList<Item>(reader: ByteReader, readItem: () => Item): Item[] {
  const items: Item[] = []
  for (let count = reader.varint(); count > 0; count--) items.push(readItem())
  return items
}
