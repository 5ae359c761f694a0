/** The saved state of a consumer group: docs/internals/formats/consumer-group.md. */
import { ByteReader, ByteWriter, QuorateError, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import type { Member } from './member.ts'

export interface SavedGroup {
  readonly generation: number
  readonly protocolType: string
  /** Like `leaderId`, it is empty if the group has no members. */
  readonly protocol: string
  readonly leaderId: string
  readonly members: readonly Member[]
}

/** The first byte of the state. It also tells the protocols apart, whose groups are saved in one place. */
const version = 1
const hasInstanceId = 1

/**
 * `u8 version | varint generation | text protocol type | text protocol | text leader | varint count | member...`
 * A text is its length as varint and UTF-8.
 */
export function encodeGroup(group: SavedGroup): Uint8Array {
  const writer = new ByteWriter()
  const text = (value: string): void => writer.sized(utf8Encode(value))
  writer.u8(version)
  writer.varint(group.generation)
  text(group.protocolType)
  text(group.protocol)
  text(group.leaderId)
  writer.varint(group.members.length)
  for (const member of group.members) {
    writer.u8(member.instanceId === undefined ? 0 : hasInstanceId)
    text(member.id)
    if (member.instanceId !== undefined) text(member.instanceId)
    text(member.clientId)
    text(member.clientHost)
    writer.varint(member.sessionTimeoutMs)
    writer.varint(member.rebalanceTimeoutMs)
    writer.varint(member.protocols.length)
    for (const { name, metadata } of member.protocols) {
      text(name)
      writer.sized(metadata)
    }
    writer.sized(member.assignment)
  }
  return writer.copy()
}

/** Errors: `format-unsupported` for another version, `frame-malformed`. */
export function decodeGroup(bytes: Uint8Array): SavedGroup {
  const reader = new ByteReader(bytes)
  const found = reader.u8()
  if (found !== version) {
    throw new QuorateError(
      'format-unsupported',
      `a consumer group was saved in version ${found}; this build reads 1`,
    )
  }
  const generation = reader.varint()
  const protocolType = readText(reader)
  const protocol = readText(reader)
  const leaderId = readText(reader)
  const members: Member[] = []
  for (let left = reader.varint(); left > 0; left--) members.push(readMember(reader))
  reader.finish('a saved consumer group')
  return { generation, protocolType, protocol, leaderId, members }
}

function readMember(reader: ByteReader): Member {
  const flags = reader.u8()
  if (flags > hasInstanceId)
    throw new QuorateError('frame-malformed', `a saved member has unknown flags ${flags}`)
  const id = readText(reader)
  const instanceId = flags === hasInstanceId ? readText(reader) : undefined
  const clientId = readText(reader)
  const clientHost = readText(reader)
  const sessionTimeoutMs = reader.varint()
  const rebalanceTimeoutMs = reader.varint()
  const protocols: { name: string; metadata: Uint8Array }[] = []
  for (let left = reader.varint(); left > 0; left--) {
    protocols.push({ name: readText(reader), metadata: reader.sized() })
  }
  return {
    id,
    instanceId,
    clientId,
    clientHost,
    sessionTimeoutMs,
    rebalanceTimeoutMs,
    protocols,
    assignment: reader.sized(),
    hasJoined: false,
    canReturn: true,
    owesSync: false,
    join: undefined,
    sync: undefined,
    deadlineMs: Infinity,
    bytes: 0,
  }
}

export function readText(reader: ByteReader): string {
  const text = utf8Decode(reader.sized())
  if (text === undefined)
    throw new QuorateError('frame-malformed', 'a text of a saved consumer group is not UTF-8')
  return text
}
