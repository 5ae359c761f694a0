import {
  ByteReader,
  ByteWriter,
  bytesFromLatin1,
  latin1FromBytes,
  type NodeId,
  QuorateError,
} from '../../base/util/index.ts'
import { rpcKinds } from '../../cluster/rpc/index.ts'
import type { Actor } from '../../redis/clocks/index.ts'
import {
  type Reply,
  readReply,
  readRequest,
  readUpdates,
  type SlotRequest,
  type Updates,
  writeReply,
  writeRequest,
  writeUpdates,
} from '../paxos/index.ts'

const version = 1

/** An RPC to the acceptors of another node. */
export interface Rpc {
  /**
   * `read` changes nothing, and has the response of a prepare. `copy` fetches the accepted proposals from a slot on, and has a
   * response of its own.
   */
  readonly request:
    | SlotRequest
    | { readonly kind: 'read'; readonly slot: number }
    | { readonly kind: 'copy'; readonly slot: number; readonly from: NodeId }
    /** Asks for the last write of an actor that the node knows. It has a response of its own too. */
    | { readonly kind: 'known'; readonly actor: Actor }
  /** The keys whose registers the response must contain. */
  readonly keys: readonly string[]
  /** The clock of the sender. An old request is refused. */
  readonly wallMs: number
  /** The epoch of the sender. */
  readonly epoch: number
}

export interface RpcResponse {
  readonly reply: Reply<Updates>
  /** The clock of the responder. */
  readonly wallMs: number
  readonly found: Updates
}

/**
 * Shape: `u8 version = 1 | u8 kind = 6 | u53 wallMs | u53 epoch | u8 type | request | list of keys`. The list begins with its
 * length, a varint, and each key is sized. The request depends on the type:
 * - 0: a request of `paxos`
 * - 1, read: `varint slot`
 * - 2, copy: `varint slot | u64 from`
 * - 3, known: `varint actor`
 */
export function encodeRpc({ request, keys, wallMs, epoch }: Rpc): Uint8Array {
  const writer = new ByteWriter()
  writer.u8(version)
  writer.u8(rpcKinds.paxos)
  writer.u53(Math.max(0, Math.floor(wallMs)))
  writer.u53(epoch)
  writeOperation(writer, request)
  writer.varint(keys.length)
  for (const key of keys) writer.sized(bytesFromLatin1(key))
  return writer.copy()
}

/** Errors: `frame-malformed`, `format-unsupported`. */
export function decodeRpc(bytes: Uint8Array): Rpc {
  const reader = new ByteReader(bytes)
  if (reader.u8() !== version || reader.u8() !== rpcKinds.paxos) {
    throw new QuorateError('format-unsupported', 'a Paxos request needs a newer build')
  }
  const wallMs = reader.u53()
  const epoch = reader.u53()
  const request = readOperation(reader)
  const keys: string[] = []
  for (let left = reader.varint(); left > 0; left--) keys.push(latin1FromBytes(reader.sized()))
  reader.finish('a Paxos request')
  return { request, keys, wallMs, epoch }
}

function writeOperation(writer: ByteWriter, request: Rpc['request']): void {
  if (request.kind === 'read') {
    writer.u8(1)
    writer.varint(request.slot)
  } else if (request.kind === 'copy') {
    writer.u8(2)
    writer.varint(request.slot)
    writer.u64(request.from)
  } else if (request.kind === 'known') {
    writer.u8(3)
    writer.varint(request.actor)
  } else {
    writer.u8(0)
    writeRequest(writer, request)
  }
}

function readOperation(reader: ByteReader): Rpc['request'] {
  const type = reader.u8()
  if (type === 1) return { kind: 'read', slot: reader.varint() }
  if (type === 2) return { kind: 'copy', slot: reader.varint(), from: reader.u64() }
  if (type === 3) return { kind: 'known', actor: reader.varint() }
  return readRequest(reader)
}

/** Shape: `u53 wallMs | reply of paxos | list of updates`. */
export function encodeResponse({ reply, wallMs, found }: RpcResponse): Uint8Array {
  const writer = new ByteWriter()
  writer.u53(Math.max(0, Math.floor(wallMs)))
  writeReply(writer, reply)
  writeUpdates(writer, found)
  return writer.copy()
}

/** Errors: `frame-malformed`. */
export function decodeResponse(bytes: Uint8Array): RpcResponse {
  const reader = new ByteReader(bytes)
  const wallMs = reader.u53()
  const response = { wallMs, reply: readReply(reader), found: readUpdates(reader) }
  reader.finish('a Paxos response')
  return response
}
