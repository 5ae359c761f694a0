import {
  type ByteReader,
  type ByteWriter,
  latin1FromBytes,
  type NodeId,
  QuorateError,
} from '../../base/util/index.ts'
import { binaryCodec, booleanCodec, type Method, rpcKinds } from '../../cluster/rpc/index.ts'
import { type SubscriptionKind, subscriptionKinds } from '../../redis/server/index.ts'

/** The number of subscribers that a name has now. */
export interface NameCount {
  readonly kind: SubscriptionKind
  readonly name: string
  readonly count: number
}

/** A node tells the leader of `term` about its subscriptions. */
export interface Registration {
  readonly node: NodeId
  /** A random id of the node's process. */
  readonly run: number
  readonly term: number
  /** The sequence number, which rises by one with each registration of the process. */
  readonly number: number
  /** True if this registration replaces all earlier ones of the node. */
  readonly isFirst: boolean
  /** True once the leader has been sent every name that the node had at its `isFirst` registration. */
  readonly isComplete: boolean
  readonly counts: readonly NameCount[]
}

/** The response says whether the leader has accepted the registration. */
export const registerSubscriptions: Method<'node', Registration, boolean> = {
  kind: rpcKinds.subscriptions,
  target: 'node',
  idempotency: 'idempotent',
  request: binaryCodec(writeRegistration, readRegistration),
  response: booleanCodec,
}

/**
 * Shape: `u64 node | u53 run | u53 term | varint number | u8 isFirst | u8 isComplete | (u8 kind | sized name | varint count)*`.
 */
function writeRegistration(writer: ByteWriter, registration: Registration): void {
  writer.u64(registration.node)
  writer.u53(registration.run)
  writer.u53(registration.term)
  writer.varint(registration.number)
  writer.u8(Number(registration.isFirst))
  writer.u8(Number(registration.isComplete))
  for (const { kind, name, count } of registration.counts) {
    writer.u8(subscriptionKinds.indexOf(kind))
    writer.sizedLatin1(name)
    writer.varint(count)
  }
}

/** Errors: `frame-malformed`, `format-unsupported`. */
function readRegistration(reader: ByteReader): Registration {
  const [node, run, term, number] = [reader.u64(), reader.u53(), reader.u53(), reader.varint()]
  const [isFirst, isComplete] = [reader.u8() === 1, reader.u8() === 1]
  const counts: NameCount[] = []
  while (reader.remaining > 0) {
    const kind = subscriptionKinds[reader.u8()]
    if (kind === undefined)
      throw new QuorateError('format-unsupported', 'a later build knows this subscription')
    counts.push({ kind, name: latin1FromBytes(reader.sized()), count: reader.varint() })
  }
  return { node, run, term, number, isFirst, isComplete, counts }
}
