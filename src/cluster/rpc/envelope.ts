/**
 * The bytes of a request before its body. They name the method, which says which of the optional fields follow.
 *
 *   request := u8 version = 1 | u8 kind | [u8 tag] | [varint group] | [varint timeout in ms] | [sized name] | body
 */
import { ByteReader, ByteWriter, QuorateError, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import { groupCallTags, type RpcKind, rpcKinds } from './kinds.ts'

const version = 1
export const rpcHeaderBytes = 2

/** What identifies a method on the wire. */
export interface MethodId {
  readonly kind: RpcKind
  /** Tells apart the methods of one kind. It is from 1 to 255. */
  readonly tag?: number
  /** Tells apart the methods of partition groups, which share one tag. */
  readonly name?: string
  /** Whether the handler learns how long the caller waits. The kind `groupCall` always tells that, after the group. */
  readonly hasTimeout?: boolean
}

/** The fields that a caller sends beside the body. A field that the method does not send is 0 at the handler. */
export interface CallContext {
  readonly group: number
  readonly timeoutMs: number
}

/** The key of a method in a registry. */
export type MethodKey = number | string

export function encodeEnvelope(
  id: MethodId,
  { group, timeoutMs }: CallContext,
  body: Uint8Array,
): Uint8Array {
  const isForGroup = id.kind === rpcKinds.groupCall
  const writer = new ByteWriter(48 + body.length)
  writer.u8(version)
  writer.u8(id.kind)
  if (id.tag !== undefined) writer.u8(id.tag)
  if (isForGroup) writer.varint(group)
  if (isForGroup || id.hasTimeout === true) writer.varint(Math.ceil(timeoutMs))
  if (id.name !== undefined) writer.sized(utf8Encode(id.name))
  writer.raw(body)
  return writer.view()
}

/** Returns the parts of a request for the method `id`. Error `frame-malformed`. */
export function decodeEnvelope(
  id: MethodId,
  request: Uint8Array,
): CallContext & { readonly body: Uint8Array } {
  const isForGroup = id.kind === rpcKinds.groupCall
  const reader = new ByteReader(request, rpcHeaderBytes)
  if (id.tag !== undefined) reader.u8()
  const group = isForGroup ? reader.varint() : 0
  const timeoutMs = isForGroup || id.hasTimeout === true ? reader.varint() : 0
  if (id.name !== undefined) reader.sized()
  return { group, timeoutMs, body: request.subarray(request.length - reader.remaining) }
}

/** Returns a request that has nothing but its kind before the body. */
export function requestOf(kind: RpcKind, body: Uint8Array): Uint8Array {
  const request = new Uint8Array(rpcHeaderBytes + body.length)
  request.set([version, kind])
  request.set(body, rpcHeaderBytes)
  return request
}

/** Returns the key of a method. Without a tag and a name, that is its kind. */
export function keyOf(kind: number, tag = 0, name?: string): MethodKey {
  return name ?? kind + 256 * tag
}

/** Returns the key that a request has if its third byte is a tag. Errors: `format-unsupported`, `frame-malformed`. */
export function keyIn(request: Uint8Array): MethodKey {
  const { 0: given, 1: kind = 0, 2: tag = 0 } = request
  if (given !== version) throw new QuorateError('format-unsupported', `an RPC of version ${given}`)
  if (kind !== rpcKinds.groupCall || tag !== groupCallTags.partitionGroup) return keyOf(kind, tag)
  const { body } = decodeEnvelope({ kind, tag }, request)
  return keyOf(kind, tag, utf8Decode(new ByteReader(body).sized()))
}
