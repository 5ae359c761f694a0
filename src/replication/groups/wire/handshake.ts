import {
  ByteReader,
  ByteWriter,
  type ClusterId,
  formatId,
  type NodeId,
  QuorateError,
} from '../../../base/util/index.ts'
import { readString, readStrings, writeString, writeStrings } from './wire-fields.ts'

/**
 * The first message in each direction of a peer connection. A hello names the cluster, both members, the data directory and
 * the protocol version. So a foreign node, a removed member, or a member that lost its disk is refused before it can vote,
 * and it learns the reason.
 *
 * Format: docs/internals/formats/peers.md.
 */

export const peerProtocolVersion = 2

/** Sent by the node that dialled. */
export interface Hello {
  readonly clusterId: ClusterId
  readonly from: NodeId
  readonly to: NodeId
  /** Data directory of the sender. */
  readonly directoryId: bigint
  /** Addresses of the sender, for a receiver that is far behind and does not have the sender in its member list yet. */
  readonly peerUrls: readonly string[]
}

/** Version of the messages that this build understands. */
export const peerMessagesVersion = 3
/** The version of release 0.3.0. A peer with a lower one is refused. */
export const peerMessagesVersionMin = 3

/** Why a peer below `peerMessagesVersionMin` is refused. Both nodes log it. */
export function outdatedPeerText(peer: NodeId): string {
  return (
    `member ${formatId(peer)} has connected with a release before 0.3.0, which cannot run beside this one. ` +
    'Stop all nodes, upgrade them, and start them again'
  )
}

export type HelloResponse =
  | { readonly kind: 'welcome'; readonly directoryId: bigint; readonly messagesVersion: number }
  | ({ readonly kind: 'refused' } & Refusal)

/** `wiped`: the member had another data directory before. `removed`: the member was removed from the cluster. */
export const refusalReasons = ['version', 'cluster', 'identity', 'wiped', 'removed'] as const
export type RefusalReason = (typeof refusalReasons)[number]

export interface Refusal {
  readonly reason: RefusalReason
  readonly text: string
}

/** Sent instead of a hello by a new member without data. Any member can look up its id by its peer URLs. */
export interface WhoAmI {
  readonly peerUrls: readonly string[]
  /** Set if the node wants to join as a data member, which chooses its own id. */
  readonly joining?: Joining
}
export interface Joining {
  readonly id: NodeId
  readonly name: string
  /** Every member on the way of this request has checked the certificate of its sender. */
  readonly isChecked: boolean
  /** A secret that permits the join instead of a certificate. */
  readonly token?: string
  /** How a data node describes itself. Other nodes send none. Only the members that admit it interpret these bytes. */
  readonly description?: Uint8Array
}
export interface YouAre {
  readonly clusterId: ClusterId
  readonly nodeId: NodeId
  /** The member list, encoded as in the context of a configuration. */
  readonly members: Uint8Array
}
/** The response to `WhoAmI` from a node that has never seen an election, so that it knows of no running cluster. */
export interface NotFounded {
  /** The cluster that it would found. */
  readonly plannedClusterId: ClusterId
}

const typeHello = 40
const typeWelcome = 41
const typeRefused = 42
const typeWhoAmI = 43
const typeYouAre = 44
const typeNotFounded = 45

export function encodeHello(hello: Hello): Uint8Array {
  const writer = new ByteWriter(64)
  writer.u8(typeHello)
  writer.u16(peerProtocolVersion)
  writer.u64(hello.clusterId)
  writer.u64(hello.from)
  writer.u64(hello.to)
  writer.u64(hello.directoryId)
  writeStrings(writer, hello.peerUrls)
  return writer.copy()
}

/** Error `handshake-refused`: the message is not a hello, or has another protocol version. */
export function decodeHello(payload: Uint8Array): Hello {
  const reader = new ByteReader(payload)
  if (reader.u8() !== typeHello)
    throw new QuorateError('handshake-refused', 'the first message of a connection is not a hello')
  const version = reader.u16()
  if (version !== peerProtocolVersion) {
    throw new QuorateError(
      'handshake-refused',
      `the peer has protocol version ${version}, but this node has version ${peerProtocolVersion}`,
    )
  }
  // A later release may append fields.
  return {
    clusterId: reader.u64(),
    from: reader.u64(),
    to: reader.u64(),
    directoryId: reader.u64(),
    peerUrls: readStrings(reader),
  }
}

export function encodeHelloResponse(response: HelloResponse): Uint8Array {
  const writer = new ByteWriter(64)
  if (response.kind === 'welcome') {
    writer.u8(typeWelcome)
    writer.u64(response.directoryId)
    writer.u8(response.messagesVersion)
  } else {
    writer.u8(typeRefused)
    writer.u8(refusalReasons.indexOf(response.reason))
    writeString(writer, response.text)
  }
  return writer.copy()
}

export function decodeHelloResponse(payload: Uint8Array): HelloResponse {
  const reader = new ByteReader(payload)
  const type = reader.u8()
  if (type === typeWelcome) {
    const directoryId = reader.u64()
    // The first release sends no version.
    return { kind: 'welcome', directoryId, messagesVersion: reader.remaining === 0 ? 0 : reader.u8() }
  }
  if (type !== typeRefused)
    throw new QuorateError('frame-malformed', 'the answer to a hello is neither a welcome nor a refusal')
  const reason = refusalReasons[reader.u8()] ?? 'identity'
  return { kind: 'refused', reason, text: readString(reader) }
}

export function encodeWhoAmI(request: WhoAmI): Uint8Array {
  const writer = new ByteWriter(64)
  writer.u8(typeWhoAmI)
  writer.u16(peerProtocolVersion)
  const { peerUrls, joining } = request
  // A data node sends an empty list here, and its URLs after its description.
  writeStrings(writer, joining?.description === undefined ? peerUrls : [])
  if (joining === undefined) return writer.copy()
  const { id, name, isChecked, token, description } = joining
  writer.u64(id)
  writer.u8(isChecked ? 1 : 0)
  writeString(writer, name)
  if (token !== undefined || description !== undefined) writeString(writer, token ?? '')
  if (description !== undefined) {
    writer.sized(description)
    writeStrings(writer, peerUrls)
  }
  return writer.copy()
}

/** Undefined: the payload is another first message. */
export function decodeWhoAmI(payload: Uint8Array): WhoAmI | undefined {
  const reader = new ByteReader(payload)
  if (reader.u8() !== typeWhoAmI) return undefined
  reader.u16()
  const peerUrls = readStrings(reader)
  if (reader.remaining === 0) return { peerUrls }
  const [id, isChecked] = [reader.u64(), reader.u8() === 1]
  const name = readString(reader)
  const token = reader.remaining === 0 ? '' : readString(reader)
  const joining = { id, isChecked, name, ...(token !== '' && { token }) }
  if (reader.remaining === 0) return { peerUrls, joining }
  const description = reader.sized().slice()
  return { peerUrls: readStrings(reader), joining: { ...joining, description } }
}

export function encodeYouAre(response: YouAre): Uint8Array {
  const writer = new ByteWriter(64 + response.members.length)
  writer.u8(typeYouAre)
  writer.u64(response.clusterId)
  writer.u64(response.nodeId)
  writer.sized(response.members)
  return writer.copy()
}

export function encodeNotFounded({ plannedClusterId }: NotFounded): Uint8Array {
  const writer = new ByteWriter(16)
  writer.u8(typeNotFounded)
  writer.u64(plannedClusterId)
  return writer.copy()
}

/** Undefined: the payload is another response. */
export function decodeNotFounded(payload: Uint8Array): NotFounded | undefined {
  const reader = new ByteReader(payload)
  return reader.u8() === typeNotFounded ? { plannedClusterId: reader.u64() } : undefined
}

/** Error `handshake-refused`: the member refused, and the message has its reason. */
export function decodeYouAre(payload: Uint8Array): YouAre {
  const reader = new ByteReader(payload)
  if (reader.u8() !== typeYouAre) {
    const response = decodeHelloResponse(payload)
    throw new QuorateError(
      'handshake-refused',
      response.kind === 'refused' ? `a member refused: ${response.text}` : 'an unexpected answer',
    )
  }
  return { clusterId: reader.u64(), nodeId: reader.u64(), members: reader.sized() }
}
