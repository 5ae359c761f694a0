import {
  ByteReader,
  ByteWriter,
  bytesFromLatin1,
  latin1FromBytes,
  type NodeId,
  QuorateError,
} from '../../base/util/index.ts'
import type { Timestamp } from '../../redis/clocks/index.ts'
import { readUpdate, type Update, writeUpdate } from '../../redis/crdt/index.ts'
import type { SlotRanges } from './digests.ts'
import type { Progress } from './watermark.ts'

/** The header that begins every request and response. */
export interface Header extends Progress {
  readonly from: NodeId
  /** The random id of the sender's process. */
  readonly run: number
  /** The sender's hybrid logical clock. */
  readonly clock: Timestamp
  readonly watermark: Timestamp
}

/** A Pub/Sub message. */
export interface Published {
  readonly channel: string
  readonly text: string
  /** True if the message is for a shard channel, which is distinct from the plain channel of that name. */
  readonly isSharded?: boolean
}

export type Request =
  /**
   * `receiver` is the id of the process (run) that the sender addresses. `number` increases with each such request of the
   * sender's run. Messages of shard channels have a kind of their own.
   */
  | {
      readonly kind: 'changes' | 'sharded'
      readonly receiver: number
      readonly number: number
      readonly published: readonly Published[]
      readonly updates: readonly Update[]
    }
  | ({ readonly kind: 'digests' } & SlotRanges)
  /** Asks for the digests of all registers in these slots. */
  | { readonly kind: 'registers'; readonly slots: readonly number[] }
  /** Asks for the registers of the keys whose digests differ. */
  | { readonly kind: 'keys'; readonly keys: readonly KeyDigest[] }

export interface KeyDigest {
  readonly key: string
  readonly digest: number
}

export const refusals = ['none', 'watermark', 'clock', 'run', 'stranger', 'epoch'] as const
/**
 * Why a request was refused: the sender must first learn the GC watermark or the run from the header, its clock is too far ahead,
 * it is no member, or the two nodes have different epochs.
 */
export type Refusal = (typeof refusals)[number]

const version = 1
const rpcKind = 5
/** The kinds of requests, numbered from 1. The number 6 is taken by `clock-bound`. */
const kinds = ['changes', 'digests', 'registers', 'keys', 'sharded'] as const

/**
 * Shape: `u8 version | u8 5 | u8 kind | header | body`.
 * - header: `u64 from | u53 run | u53 epoch | u53 stable | u53 clock | u53 watermark`
 * - changes (1), sharded (5): `u53 receiver | varint number | varint count | (sized channel | sized message)* | update*`
 * - digests (2): `varint first slot | varint count of ranges | varint slots in each`
 * - registers (3): `varint count | varint slot*`
 * - keys (4): `varint count | (sized key | u53 digest)*`
 */
export class RequestWriter {
  readonly #writer = new ByteWriter(4_096)

  constructor(header: Header, request: Request) {
    const writer = this.#writer
    writer.u8(version)
    writer.u8(rpcKind)
    writer.u8(kinds.indexOf(request.kind) + 1)
    writeHeader(writer, header)
    if (request.kind === 'digests') {
      writer.varint(request.firstSlot)
      writer.varint(request.count)
      writer.varint(request.size)
    } else if (request.kind === 'registers') {
      writer.varint(request.slots.length)
      for (const slot of request.slots) writer.varint(slot)
    } else if (request.kind === 'keys') {
      writer.varint(request.keys.length)
      for (const { key, digest } of request.keys) {
        writer.sized(bytesFromLatin1(key))
        writer.u53(digest)
      }
    } else {
      writer.u53(request.receiver)
      writer.varint(request.number)
      writer.varint(request.published.length)
      for (const { channel, text } of request.published) {
        writer.sized(bytesFromLatin1(channel))
        writer.sized(bytesFromLatin1(text))
      }
      for (const update of request.updates) this.add(update)
    }
  }

  get size(): number {
    return this.#writer.size
  }

  /** Appends an update. Only a `changes` or `sharded` request can have updates. */
  add(update: Update): void {
    writeUpdate(this.#writer, update)
  }

  bytes(): Uint8Array {
    return this.#writer.copy()
  }
}

/** Errors: `frame-malformed`, `format-unsupported`. */
export function readRequest(bytes: Uint8Array): { readonly header: Header; readonly request: Request } {
  const reader = new ByteReader(bytes)
  if (reader.u8() !== version || reader.u8() !== rpcKind) {
    throw new QuorateError('format-unsupported', 'this is no anti-entropy request of version 1')
  }
  const kind = kinds[reader.u8() - 1]
  if (kind === undefined) throw new QuorateError('format-unsupported', 'a later build knows this request')
  return { header: readHeader(reader), request: readBody(reader, kind) }
}

function readBody(reader: ByteReader, kind: Request['kind']): Request {
  if (kind === 'digests') {
    return { kind, firstSlot: reader.varint(), count: reader.varint(), size: reader.varint() }
  }
  if (kind === 'registers') {
    const slots: number[] = []
    for (let left = reader.varint(); left > 0; left--) slots.push(reader.varint())
    return { kind, slots }
  }
  if (kind === 'keys') {
    const keys: KeyDigest[] = []
    for (let left = reader.varint(); left > 0; left--) {
      keys.push({ key: latin1FromBytes(reader.sized()), digest: reader.u53() })
    }
    return { kind, keys }
  }
  const [receiver, number] = [reader.u53(), reader.varint()]
  const published: Published[] = []
  for (let left = reader.varint(); left > 0; left--) {
    const message = { channel: latin1FromBytes(reader.sized()), text: latin1FromBytes(reader.sized()) }
    published.push(kind === 'sharded' ? { ...message, isSharded: true } : message)
  }
  const updates: Update[] = []
  while (reader.remaining > 0) updates.push(readUpdate(reader))
  return { kind, receiver, number, published, updates }
}

export interface Response {
  readonly header: Header
  readonly refusal: Refusal
  readonly numbers: readonly number[]
  readonly updates: readonly Update[]
}

/** Shape: `u8 refusal | header | varint count | u53 number* | update*`. */
export function writeResponse(
  header: Header,
  { refusal = 'none', numbers = [], updates = [] }: Partial<Omit<Response, 'header'>> = {},
): Uint8Array {
  const writer = new ByteWriter(64 + 8 * numbers.length)
  writer.u8(refusals.indexOf(refusal))
  writeHeader(writer, header)
  writer.varint(numbers.length)
  for (const number of numbers) writer.u53(number)
  for (const update of updates) writeUpdate(writer, update)
  return writer.view()
}

/** Errors: `frame-malformed`, `format-unsupported`. */
export function readResponse(bytes: Uint8Array): Response {
  const reader = new ByteReader(bytes)
  const refusal = refusals[reader.u8()]
  if (refusal === undefined) throw new QuorateError('format-unsupported', 'a later build knows this refusal')
  const header = readHeader(reader)
  const numbers: number[] = []
  for (let left = reader.varint(); left > 0; left--) numbers.push(reader.u53())
  const updates: Update[] = []
  while (reader.remaining > 0) updates.push(readUpdate(reader))
  return { header, refusal, numbers, updates }
}

function writeHeader(writer: ByteWriter, { from, run, epoch, stable, clock, watermark }: Header): void {
  writer.u64(from)
  for (const number of [run, epoch, stable, clock, watermark]) writer.u53(number)
}

function readHeader(reader: ByteReader): Header {
  return {
    from: reader.u64(),
    run: reader.u53(),
    epoch: reader.u53(),
    stable: reader.u53(),
    clock: reader.u53(),
    watermark: reader.u53(),
  }
}
