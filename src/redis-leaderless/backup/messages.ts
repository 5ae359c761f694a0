import { ByteReader, ByteWriter, type NodeId, QuorateError } from '../../base/util/index.ts'
import { rpcKinds } from '../../cluster/rpc/index.ts'
import type { Timestamp } from '../../redis/clocks/index.ts'
import { slotCount } from '../../redis/crdt/index.ts'
import type { Piece } from './pieces.ts'
import type { ScanKind } from './scan.ts'

/** All requests but `record` are idempotent. `scan` is a random id that the caller chooses. */
export type Request =
  /** Asks for the slots that the node serves. The response is `slots`. */
  | { readonly kind: 'slots' }
  /** Makes the node replicate its writes so far to `members`. The response is `u8 areDelivered`. */
  | { readonly kind: 'deliver'; readonly members: readonly NodeId[] }
  | { readonly kind: ScanKind; readonly scan: number; readonly slots: readonly number[] }
  /** The response is the piece with this index. */
  | { readonly kind: 'read'; readonly scan: number; readonly index: number }
  | { readonly kind: 'close'; readonly scan: number }
  /** Opens a `Recording`, which is read and closed like a scan. */
  | { readonly kind: 'record'; readonly scan: number }
  /** The response is a `u53` timestamp after all writes that the node has. */
  | { readonly kind: 'clock' }
  | { readonly kind: 'cut'; readonly scan: number; readonly timestamp: Timestamp }

const version = 1
/** The kinds of requests, numbered from 1. Number 3 is retired. */
const kinds = [
  'slots',
  'deliver',
  undefined,
  'read',
  'close',
  'follow',
  'tail',
  'record',
  'clock',
  'cut',
] as const
const slotsBytes = slotCount / 8

/**
 * Shape: `u8 version | u8 11 | u8 kind | body`.
 * - slots (1), clock (9): nothing
 * - deliver (2): `u64 member*`
 * - follow (6), tail (7): `u53 scan | slots`
 * - read (4): `u53 scan | varint index`
 * - close (5), record (8): `u53 scan`
 * - cut (10): `u53 scan | u53 timestamp`
 */
export function writeRequest(request: Request): Uint8Array {
  const writer = new ByteWriter()
  writer.raw(Uint8Array.of(version, rpcKinds.redisBackup, kinds.indexOf(request.kind) + 1))
  if ('scan' in request) writer.u53(request.scan)
  if (request.kind === 'deliver') for (const id of request.members) writer.u64(id)
  if ('slots' in request) writer.raw(writeSlots(request.slots))
  if (request.kind === 'read') writer.varint(request.index)
  if (request.kind === 'cut') writer.u53(request.timestamp)
  return writer.view()
}

/** Errors: `frame-malformed`, `format-unsupported`. */
export function readRequest(bytes: Uint8Array): Request {
  const reader = new ByteReader(bytes)
  const [, , number = 0] = reader.raw(3)
  const kind = kinds[number - 1]
  switch (kind) {
    case 'slots':
    case 'clock':
      return { kind }
    case 'deliver': {
      const members: NodeId[] = []
      while (reader.remaining > 0) members.push(reader.u64())
      return { kind, members }
    }
    case 'follow':
    case 'tail':
      return { kind, scan: reader.u53(), slots: readSlots(reader.raw(slotsBytes)) }
    case 'read':
      return { kind, scan: reader.u53(), index: reader.varint() }
    case 'cut':
      return { kind, scan: reader.u53(), timestamp: reader.u53() }
    case 'record':
    case 'close':
      return { kind, scan: reader.u53() }
    default:
      throw new QuorateError('format-unsupported', 'a later build knows this request')
  }
}

/** Shape: a bit for each slot, the lowest bit of a byte first. */
export function writeSlots(slots: readonly number[]): Uint8Array {
  const bits = new Uint8Array(slotsBytes)
  for (const slot of slots) bits[slot >> 3] = (bits[slot >> 3] ?? 0) | (1 << (slot & 7))
  return bits
}

export function readSlots(bits: Uint8Array): readonly number[] {
  return slotsWhere((slot) => ((bits[slot >> 3] ?? 0) & (1 << (slot & 7))) !== 0)
}

export function slotsWhere(isWanted: (slot: number) => boolean): readonly number[] {
  const slots: number[] = []
  for (let slot = 0; slot < slotCount; slot++) if (isWanted(slot)) slots.push(slot)
  return slots
}

/** Shape: `u8 isLast | varint keyCount | update*`. */
export function writePiece({ isLast, keyCount, updates }: Piece): Uint8Array {
  const writer = new ByteWriter(16 + updates.length)
  writer.u8(Number(isLast))
  writer.varint(keyCount)
  writer.raw(updates)
  return writer.view()
}

/** Error: `frame-malformed`. */
export function readPiece(bytes: Uint8Array): Piece {
  const reader = new ByteReader(bytes)
  return { isLast: reader.u8() === 1, keyCount: reader.varint(), updates: reader.raw(reader.remaining) }
}
