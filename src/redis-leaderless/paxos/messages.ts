import { type ByteReader, type ByteWriter, QuorateError } from '../../base/util/index.ts'
import { readUpdate, slotCount, type Update, writeUpdate } from '../../redis/crdt/index.ts'
import type { Acceptor, Proposal, Reply, Request } from './acceptor.ts'
import type { Ballot } from './ballot.ts'

/** The updates of one or more Redis requests. */
export type Updates = readonly Update[]

export type SlotRequest = Request<Updates> & { readonly slot: number }

const operations = ['prepare', 'accept', 'commit', 'adopt'] as const

/**
 * Shape: `u8 operation | varint slot | content`. The operation is 1 to prepare, 2 to accept, 3 to commit, 4 to adopt.
 * The content is a ballot or a proposal.
 */
export function writeRequest(writer: ByteWriter, request: SlotRequest): void {
  writer.u8(operations.indexOf(request.kind) + 1)
  writer.varint(request.slot)
  if (request.kind === 'prepare') writeBallot(writer, request.ballot)
  else writeProposal(writer, request.proposal)
}

/** Errors: `frame-malformed`. */
export function readRequest(reader: ByteReader): SlotRequest {
  const kind = operations[reader.u8() - 1]
  const slot = reader.varint()
  if (kind === undefined || slot >= slotCount) {
    throw new QuorateError('frame-malformed', 'a request for a slot has an unknown operation or slot')
  }
  if (kind === 'prepare') return { kind, slot, ballot: readBallot(reader) }
  return { kind, slot, proposal: readProposal(reader) }
}

/**
 * Shape: `u8 kind | content`. The kind is 1 for a promise, with `u8 has | proposal`, where `has` is 0 without a proposal, 1 with
 * one, 2 with a committed one; 2 for a refusal, with the promised ballot; 3 for accepted; 4 for committed.
 */
export function writeReply(writer: ByteWriter, reply: Reply<Updates>): void {
  if (reply.kind === 'promised') {
    writer.u8(1)
    writeKnown(writer, reply)
  } else if (reply.kind === 'refused') {
    writer.u8(2)
    writeBallot(writer, reply.promised)
  } else {
    writer.u8(reply.kind === 'accepted' ? 3 : 4)
  }
}

/** Errors: `frame-malformed`. */
export function readReply(reader: ByteReader): Reply<Updates> {
  const kind = reader.u8()
  if (kind === 1) return { kind: 'promised', ...readKnown(reader) }
  if (kind === 2) return { kind: 'refused', promised: readBallot(reader) }
  if (kind === 3 || kind === 4) return { kind: kind === 3 ? 'accepted' : 'committed' }
  throw new QuorateError('frame-malformed', 'an acceptor has sent an unknown reply')
}

/** Shape: a list of updates, which begins with its length, a varint. */
export function writeUpdates(writer: ByteWriter, updates: Updates): void {
  writer.varint(updates.length)
  for (const update of updates) writeUpdate(writer, update)
}

export function readUpdates(reader: ByteReader): Updates {
  const updates: Update[] = []
  for (let left = reader.varint(); left > 0; left--) updates.push(readUpdate(reader))
  return updates
}

function writeKnown(
  writer: ByteWriter,
  { last, isCommitted }: Pick<Acceptor<Updates>, 'last' | 'isCommitted'>,
): void {
  writer.u8(last === undefined ? 0 : isCommitted ? 2 : 1)
  if (last !== undefined) writeProposal(writer, last)
}

function readKnown(reader: ByteReader): Pick<Acceptor<Updates>, 'last' | 'isCommitted'> {
  const has = reader.u8()
  if (has > 2) throw new QuorateError('frame-malformed', 'a promise has an unknown proposal')
  return { last: has === 0 ? undefined : readProposal(reader), isCommitted: has === 2 }
}

/** Shape: `ballot | list of earlier ballots | list of updates`. */
function writeProposal(writer: ByteWriter, { ballot, earlier, value }: Proposal<Updates>): void {
  writeBallot(writer, ballot)
  writer.varint(earlier.length)
  for (const one of earlier) writeBallot(writer, one)
  writeUpdates(writer, value)
}

function readProposal(reader: ByteReader): Proposal<Updates> {
  const ballot = readBallot(reader)
  const earlier: Ballot[] = []
  for (let left = reader.varint(); left > 0; left--) earlier.push(readBallot(reader))
  return { ballot, earlier, value: readUpdates(reader) }
}

/** Shape: `varint counter | varint proposer`. */
function writeBallot(writer: ByteWriter, { counter, proposer }: Ballot): void {
  writer.varint(counter)
  writer.varint(proposer)
}

function readBallot(reader: ByteReader): Ballot {
  return { counter: reader.varint(), proposer: reader.varint() }
}
