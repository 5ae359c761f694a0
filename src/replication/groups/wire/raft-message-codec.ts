import {
  type ByteReader,
  type ByteWriter,
  emptyBytes,
  type NodeId,
  QuorateError,
} from '../../../base/util/index.ts'
import {
  type Configuration,
  type Entry,
  type EntryKind,
  entryKind,
  type Message,
  type SnapshotMetadata,
} from '../../raft/index.ts'
import { readCount, readEntryId, writeEntryId } from './wire-fields.ts'

const entryKinds: readonly EntryKind[] = Object.values(entryKind)

/**
 * Writes the fields of a raft message that follow its type byte. `from` and `to` are left out: the connection implies them.
 * Format: docs/internals/formats/peers.md.
 */
export function writeRaftMessage(writer: ByteWriter, message: Message): void {
  switch (message.kind) {
    case 'voteRequest':
      writer.u53(message.term)
      writer.u8((message.pre ? 1 : 0) | (message.transfer ? 2 : 0))
      writeEntryId(writer, message.end)
      break
    case 'voteResponse':
      writer.u53(message.term)
      writer.u8((message.pre ? 1 : 0) | (message.granted ? 2 : 0))
      break
    case 'appendRequest':
      writer.u53(message.term)
      writeEntryId(writer, message.previous)
      writer.u53(message.commit)
      writer.varint(message.entries.length)
      for (const entry of message.entries) writeEntry(writer, entry)
      break
    case 'appendResponse':
      writer.u53(message.term)
      writer.u8((message.accepted ? 1 : 0) | (message.forget ? 2 : 0))
      writer.u53(message.index)
      writeEntryId(writer, message.hint)
      break
    case 'heartbeat':
      writer.u53(message.term)
      writer.u53(message.commit)
      writeRound(writer, message.round)
      break
    case 'heartbeatResponse':
      writer.u53(message.term)
      writeRound(writer, message.round)
      break
    case 'readIndexRequest':
      writer.u53(message.term)
      writer.u53(message.request)
      break
    case 'readIndexResponse':
      writer.u53(message.term)
      writer.u53(message.request)
      writer.u53(message.index)
      break
    case 'timeoutNow':
      writer.u53(message.term)
      break
    case 'installSnapshot':
      writer.u53(message.term)
      writeSnapshotMetadata(writer, message.snapshot)
      break
  }
}

export function readRaftMessage(
  reader: ByteReader,
  kind: Message['kind'],
  { from, to }: { from: NodeId; to: NodeId },
): Message {
  switch (kind) {
    case 'voteRequest': {
      const term = reader.u53()
      const flags = reader.u8()
      return {
        kind,
        from,
        to,
        term,
        pre: (flags & 1) !== 0,
        transfer: (flags & 2) !== 0,
        end: readEntryId(reader),
      }
    }
    case 'voteResponse': {
      const term = reader.u53()
      const flags = reader.u8()
      return { kind, from, to, term, pre: (flags & 1) !== 0, granted: (flags & 2) !== 0 }
    }
    case 'appendRequest': {
      const term = reader.u53()
      const previous = readEntryId(reader)
      const commit = reader.u53()
      return { kind, from, to, term, previous, commit, entries: readEntries(reader, previous.index) }
    }
    case 'appendResponse': {
      const term = reader.u53()
      const flags = reader.u8()
      const accepted = (flags & 1) !== 0
      const forget = (flags & 2) !== 0
      return { kind, from, to, term, accepted, forget, index: reader.u53(), hint: readEntryId(reader) }
    }
    case 'heartbeat':
      return { kind, from, to, term: reader.u53(), commit: reader.u53(), round: readRound(reader) }
    case 'heartbeatResponse':
      return { kind, from, to, term: reader.u53(), round: readRound(reader) }
    case 'readIndexRequest':
      return { kind, from, to, term: reader.u53(), request: reader.u53() }
    case 'readIndexResponse':
      return { kind, from, to, term: reader.u53(), request: reader.u53(), index: reader.u53() }
    case 'timeoutNow':
      return { kind, from, to, term: reader.u53() }
    case 'installSnapshot':
      return { kind, from, to, term: reader.u53(), snapshot: readSnapshotMetadata(reader) }
  }
}

/** Writes an entry without its index, because the entries of a request are consecutive. */
function writeEntry(writer: ByteWriter, entry: Entry): void {
  writer.u53(entry.term)
  writer.u8(entry.kind)
  writer.u32(entry.payloadChecksum)
  writer.u32(entry.chain)
  writer.sized(entry.payload)
}

function readEntries(reader: ByteReader, previousIndex: number): Entry[] {
  const entries: Entry[] = []
  let index = previousIndex
  for (let count = readCount(reader); count > 0; count--) {
    index++
    const term = reader.u53()
    const kind = readEntryKind(reader)
    const payloadChecksum = reader.u32()
    const chain = reader.u32()
    entries.push({ index, term, kind, payload: reader.sized(), payloadChecksum, chain })
  }
  return entries
}

function readEntryKind(reader: ByteReader): EntryKind {
  const kind = reader.u8()
  for (const known of entryKinds) if (known === kind) return known
  throw new QuorateError('format-unsupported', `a peer sent an entry of the unknown kind ${kind}`)
}

function writeSnapshotMetadata(writer: ByteWriter, snapshot: SnapshotMetadata): void {
  writeEntryId(writer, snapshot.end)
  writer.u53(snapshot.configurationIndex)
  for (const ids of [
    snapshot.configuration.voters,
    snapshot.configuration.outgoing,
    snapshot.configuration.learners,
  ]) {
    writer.varint(ids.length)
    for (const id of ids) writer.u64(id)
  }
  writer.sized(snapshot.configuration.context)
}

function readSnapshotMetadata(reader: ByteReader): SnapshotMetadata {
  const end = readEntryId(reader)
  const configurationIndex = reader.u53()
  const readIds = (): NodeId[] => {
    const ids: NodeId[] = []
    for (let count = readCount(reader); count > 0; count--) ids.push(reader.u64())
    return ids
  }
  const configuration: Configuration = {
    voters: readIds(),
    outgoing: readIds(),
    learners: readIds(),
    context: reader.sized(),
  }
  return { end, configuration, configurationIndex }
}

/** An unused field follows the round. It is always empty, but peers refuse a message without it. */
function writeRound(writer: ByteWriter, round: number): void {
  writer.u53(round)
  writer.sized(emptyBytes)
}

function readRound(reader: ByteReader): number {
  const round = reader.u53()
  reader.sized()
  return round
}
