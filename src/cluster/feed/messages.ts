import {
  ByteReader,
  ByteWriter,
  copyBytes,
  QuorateError,
  utf8Decode,
  utf8Encode,
} from '../../base/util/index.ts'
import type { CatalogChange } from '../catalog/index.ts'
import { binaryCodec, emptyCodec, type Method, rpcKinds } from '../rpc/index.ts'

/**
 * The methods of the feed, and their messages.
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

export interface Poll {
  readonly stamp: Stamp
  readonly membersChecksum: number
}

interface Commit {
  readonly accessVersion: number | undefined
  readonly changes: readonly CatalogChange[]
}

/** A core node holds a poll for at most this long. */
export const pollWaitMs = 1_000

const receiptCodec = binaryCodec<Receipt>(
  (writer, { stamp, version }) => {
    writeStamp(writer, stamp)
    writer.varint(version)
  },
  (reader) => ({ stamp: readStamp(reader), version: reader.varint() }),
)

/** Asks for the changes after a stamp, and waits a while if there are none. */
export const pollFeed: Method<'voter', Poll, Update> = {
  kind: rpcKinds.feed,
  tag: 1,
  target: 'voter',
  idempotency: 'safe',
  request: binaryCodec(
    (writer, { stamp, membersChecksum }) => {
      writeStamp(writer, stamp)
      writer.u32(membersChecksum)
    },
    (reader) => ({ stamp: readStamp(reader), membersChecksum: reader.u32() }),
  ),
  response: { encode: encodeUpdate, decode: decodeUpdate },
}

/** Asks for the stamp after a linearizable read. */
export const confirmCatalog: Method<'voter', void, Receipt> = {
  kind: rpcKinds.feed,
  tag: 2,
  hasTimeout: true,
  target: 'voter',
  idempotency: 'safe',
  request: emptyCodec,
  response: receiptCodec,
}

export const commitToCatalog: Method<'voter', Commit, Receipt> = {
  kind: rpcKinds.feed,
  tag: 3,
  hasTimeout: true,
  target: 'voter',
  idempotency: 'perishable',
  request: binaryCodec(writeCommit, readCommit),
  response: receiptCodec,
}

/** Tells a voter that the caller has refused its update of `term`, because the core has gone back in time. */
export const reportAhead: Method<'voter', { readonly term: number; readonly cause: string }, void> = {
  kind: rpcKinds.feed,
  tag: 4,
  target: 'voter',
  idempotency: 'once',
  request: binaryCodec(
    (writer, { term, cause }) => {
      writer.varint(term)
      writer.sized(utf8Encode(cause))
    },
    (reader) => ({ term: reader.varint(), cause: readName(reader) }),
  ),
  response: emptyCodec,
}

export function isBefore(one: LogPosition, other: LogPosition): boolean {
  return one.term < other.term || (one.term === other.term && one.index < other.index)
}

/** Whether a copy has everything up to `wanted`. Most log entries leave the catalog as it is, so an equal digest is enough. */
export function hasReached(copy: Stamp, wanted: Stamp): boolean {
  return copy.index > 0 && (copy.digest === wanted.digest || !isBefore(copy, wanted))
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

function writeCommit(writer: ByteWriter, { accessVersion, changes }: Commit): void {
  writeOptional(writer, accessVersion)
  writer.varint(changes.length)
  for (const { name, value, expected } of changes) {
    writer.sized(utf8Encode(name))
    writeValue(writer, value)
    writeOptional(writer, expected)
  }
}

function readCommit(reader: ByteReader): Commit {
  return {
    accessVersion: readOptional(reader),
    changes: readList(reader, () => ({
      name: readName(reader),
      value: readValue(reader),
      expected: readOptional(reader),
    })),
  }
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
