import { ByteReader, ByteWriter, latin1FromBytes, type NodeId, QuorateError } from '../../base/util/index.ts'
import { rpcKinds } from '../../cluster/rpc/index.ts'
import { packReply, type Reply, readList, unpackReply, writeList } from '../../redis/codec/index.ts'
import { slotCount } from '../../redis/crdt/index.ts'
import { type ForwardedRequests, Request } from '../../redis/server/index.ts'

/** A key that a client watches, with the digest that it had then. */
export interface WatchedKey {
  readonly key: string
  readonly digest: number
}

/** Work that one node does for the client of another. */
export type ForwardedBatch =
  /** Runs requests, unless a watched key has changed. */
  | ({ readonly kind: 'run'; readonly watched: readonly WatchedKey[] } & ForwardedRequests)
  /** Asks for a list with the digest of each key. */
  | { readonly kind: 'digests'; readonly keys: readonly string[] }
  /** Asks for a list with the number of keys in each slot. */
  | { readonly kind: 'counts' }
  /** Makes the node pass its writes to `receiver`. The reply is 1 when `receiver` has them, or 0 if that takes too long. */
  | { readonly kind: 'handoff'; readonly receiver: NodeId }
  /** Runs requests of one slot each. The reply lists the replies to the first requests, and the other requests have not run. */
  | { readonly kind: 'pipeline'; readonly user: string | undefined; readonly requests: readonly Request[] }
  /** Waits for an element. The reply is 1 as soon as one of the sorted sets has one, or 0 after `waitMs`. */
  | { readonly kind: 'wait'; readonly keys: readonly string[]; readonly waitMs: number }

/** The precondition that the receiver checks: it serves the slot, or has the epoch of the sender. */
export type Condition = { readonly slot: number } | { readonly epoch: number } | 'none'

const version = 1
const kinds = ['run', 'digests', 'counts', 'handoff', 'pipeline', 'wait'] as const

/** A single request outside a transaction. */
export function forwardedRequest(request: Request, user: string | undefined): ForwardedBatch {
  return { kind: 'run', requests: [request], isTransaction: false, user, watched: [] }
}

/**
 * Shape: `u8 version | u8 10 | condition | u8 kind | content`. A list begins with its length, a varint.
 * - condition: `u8 0`, `u8 1 | u53 slot`, or `u8 2 | u53 epoch`
 * - run (1): `u8 isTransaction | user | list of (sized key | u53 digest) | list of lists of sized arguments`
 * - user: a list of code units of UTF-16, each a varint; empty for none
 * - digests (2): `list of sized keys`
 * - handoff (4): `u64 receiver`
 * - pipeline (5): `user | list of lists of sized arguments`
 * - wait (6): `list of sized keys | varint waitMs`
 */
export function writeForwardedBatch(condition: Condition, forwarded: ForwardedBatch): Uint8Array {
  const writer = new ByteWriter(256)
  writer.u8(version)
  writer.u8(rpcKinds.forwardedBatch)
  writer.u8(condition === 'none' ? 0 : 'slot' in condition ? 1 : 2)
  if (condition !== 'none') writer.u53('slot' in condition ? condition.slot : condition.epoch)
  writer.u8(kinds.indexOf(forwarded.kind) + 1)
  const writeStrings = (strings: readonly string[]): void =>
    writeList(writer, strings, (text) => writer.sizedLatin1(text))
  const writeUser = (user = ''): void =>
    writeList(writer, user.split(''), (unit) => writer.varint(unit.charCodeAt(0)))
  if ('keys' in forwarded) writeStrings(forwarded.keys)
  if (forwarded.kind === 'wait') writer.varint(forwarded.waitMs)
  if (forwarded.kind === 'handoff') writer.u64(forwarded.receiver)
  if (forwarded.kind === 'pipeline') writeUser(forwarded.user)
  if (forwarded.kind === 'run') {
    writer.u8(Number(forwarded.isTransaction))
    writeUser(forwarded.user)
    writeList(writer, forwarded.watched, ({ key, digest }) => {
      writer.sizedLatin1(key)
      writer.u53(digest)
    })
  }
  if ('requests' in forwarded) writeList(writer, forwarded.requests, ({ args }) => writeStrings(args))
  return writer.view()
}

/** Errors: `frame-malformed`, `format-unsupported`. */
export function readForwardedBatch(bytes: Uint8Array): {
  readonly condition: Condition
  readonly forwarded: ForwardedBatch
} {
  const reader = new ByteReader(bytes.subarray(2))
  const type = reader.u8()
  const condition =
    type === 0 ? 'none' : type === 1 ? { slot: reader.u53() % slotCount } : { epoch: reader.u53() }
  const kind = kinds[reader.u8() - 1]
  if (kind === undefined || type > 2)
    throw new QuorateError('format-unsupported', 'a later build knows this forwarded request')
  return { condition, forwarded: readContent(reader, kind) }
}

function readContent(reader: ByteReader, kind: ForwardedBatch['kind']): ForwardedBatch {
  const readString = (): string => latin1FromBytes(reader.sized())
  const readUser = (): string | undefined =>
    readList(reader, () => String.fromCharCode(reader.varint())).join('') || undefined
  const readRequests = (): readonly Request[] =>
    readList(reader, () => new Request(readList(reader, readString)))
  switch (kind) {
    case 'counts':
      return { kind }
    case 'handoff':
      return { kind, receiver: reader.u64() }
    case 'digests':
      return { kind, keys: readList(reader, readString) }
    case 'wait':
      return { kind, keys: readList(reader, readString), waitMs: reader.varint() }
    case 'pipeline':
      return { kind, user: readUser(), requests: readRequests() }
    case 'run': {
      const [isTransaction, user] = [reader.u8() === 1, readUser()]
      const watched = readList(reader, () => ({ key: readString(), digest: reader.u53() }))
      return { kind, isTransaction, user, watched, requests: readRequests() }
    }
  }
}

/** Shape: nothing if the condition does not hold, otherwise a packed reply. */
export function writeResponse(reply: Reply | undefined): Uint8Array {
  const writer = new ByteWriter(64)
  if (reply !== undefined) packReply(writer, reply)
  return writer.view()
}

/** Errors: `frame-malformed`. */
export function readResponse(bytes: Uint8Array): Reply | undefined {
  return bytes.length === 0 ? undefined : unpackReply(new ByteReader(bytes))
}
