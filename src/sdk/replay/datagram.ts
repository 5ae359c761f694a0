/**
 * A datagram in clear text. sdk/channels encrypts what follows the header.
 *
 * datagram = header | u8 kind | body
 * header   = u8 version | 8 bytes sender | u64 counter
 * message  = varint start | varint oldest | varint end | varint sequence | payload
 * poll     = varint start | varint oldest | varint end
 * status   = varint next | (varint from | varint to)...
 */
import { ByteReader, ByteWriter, bytesFromHex, hexFromBytes, isQuorateError } from '../../base/util/index.ts'

/** The largest payload. With all headers, its datagram fits into an Ethernet packet, also in a tunnel. */
export const messageBytesMax = 1_200
export const replayCountMax = 4_096

export const datagramVersion = 2
export const headerBytes = 17

const kinds = { message: 1, poll: 2, status: 3 } as const
const senderAt = { first: 1, end: 9 } as const

/** Sequence numbers from `from` up to `to`, which is not included. */
export interface Range {
  readonly from: number
  readonly to: number
}

/** The messages of a publisher for one subscriber: from `start` up to `end`. It can resend those from `oldest` on. */
export interface Window {
  readonly start: number
  readonly oldest: number
  readonly end: number
}

export interface Message extends Window {
  readonly kind: 'message'
  readonly sequence: number
  readonly payload: Uint8Array
}

export interface Poll extends Window {
  readonly kind: 'poll'
}

export interface Status {
  readonly kind: 'status'
  /** The cumulative acknowledgement: the subscriber needs no message before this number. */
  readonly next: number
  readonly missing: readonly Range[]
}

export type Body = Message | Poll | Status

export interface Datagram {
  /** The id of the sender, as 16 hex digits. */
  readonly sender: string
  /** It grows with each datagram of the sender, so a replay is recognised. */
  readonly counter: number
  readonly body: Body
}

export function writeDatagram({ sender, counter, body }: Datagram): Uint8Array {
  const writer = new ByteWriter(64 + (body.kind === 'message' ? body.payload.length : 0))
  writer.u8(datagramVersion)
  writer.raw(bytesFromHex(sender))
  writer.u53(counter)
  writer.u8(kinds[body.kind])
  const numbers =
    body.kind === 'status'
      ? [body.next, ...body.missing.flatMap(({ from, to }) => [from, to])]
      : [body.start, body.oldest, body.end]
  for (const number of numbers) writer.varint(number)
  if (body.kind === 'message') {
    writer.varint(body.sequence)
    writer.raw(body.payload)
  }
  return writer.view()
}

/** Returns the id of the program whose key decrypts the rest. */
export function senderOf(bytes: Uint8Array): string {
  return hexFromBytes(bytes.subarray(senderAt.first, senderAt.end))
}

/** Returns undefined if the datagram is malformed or has another version. */
export function readDatagram(bytes: Uint8Array): Datagram | undefined {
  if (bytes[0] !== datagramVersion || bytes.length < headerBytes) return undefined
  try {
    const reader = new ByteReader(bytes, senderAt.end)
    const counter = reader.u53()
    const body = readBody(reader.u8(), reader)
    return body && { sender: senderOf(bytes), counter, body }
  } catch (error) {
    if (isQuorateError(error)) return undefined
    throw error
  }
}

function readBody(kind: number, reader: ByteReader): Body | undefined {
  if (kind === kinds.status) {
    const next = reader.varint()
    const missing: Range[] = []
    while (reader.remaining > 0) missing.push({ from: reader.varint(), to: reader.varint() })
    return { kind: 'status', next, missing }
  }
  const [start, oldest, end] = [reader.varint(), reader.varint(), reader.varint()]
  if (start > oldest || oldest > end || end - oldest > replayCountMax) return undefined
  if (kind === kinds.poll) return { kind: 'poll', start, oldest, end }
  const sequence = reader.varint()
  if (kind !== kinds.message || sequence >= end || reader.remaining > messageBytesMax) return undefined
  return { kind: 'message', start, oldest, end, sequence, payload: reader.raw(reader.remaining) }
}
