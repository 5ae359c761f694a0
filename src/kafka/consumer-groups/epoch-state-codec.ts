/** The saved state of an epoch group: docs/internals/formats/consumer-group.md. */
import {
  ByteReader,
  ByteWriter,
  bytesFromHex,
  hexFromBytes,
  QuorateError,
  utf8Encode,
} from '../../base/util/index.ts'
import type { EpochMember } from './epoch-member.ts'
import { type Partitions, partitionsOf, topicPartitionsOf } from './partition-sets.ts'
import { readText } from './state-codec.ts'

export interface SavedEpochGroup {
  readonly epoch: number
  readonly members: readonly { readonly member: EpochMember; readonly target: Partitions }[]
}

/** First byte of the state. */
export const epochGroupVersion = 2

const flags = { instanceId: 1, rackId: 2, assignor: 4, waiting: 8, away: 16, topicPattern: 32 } as const

/** A cache of encoded members. A change of a member replaces its object. */
export type EncodedMembers = WeakMap<EpochMember, { readonly target: Partitions; readonly bytes: Uint8Array }>

/** A large group is saved often while it changes, so `encoded` keeps the bytes of members that stay the same. */
export function encodeEpochGroup(
  { epoch, members }: SavedEpochGroup,
  encoded: EncodedMembers = new WeakMap(),
): Uint8Array {
  const writer = new ByteWriter()
  writer.u8(epochGroupVersion)
  writer.varint(epoch)
  writer.varint(members.length)
  for (const { member, target } of members) {
    const before = encoded.get(member)
    const bytes = before?.target === target ? before.bytes : encodeMember(member, target)
    if (bytes !== before?.bytes) encoded.set(member, { target, bytes })
    writer.raw(bytes)
  }
  return writer.copy()
}

function encodeMember(member: EpochMember, target: Partitions): Uint8Array {
  const writer = new ByteWriter()
  const text = (value: string): void => writer.sized(utf8Encode(value))
  const { instanceId, rackId, assignor, topicPattern } = member
  const isAway = member.epoch < 0
  writer.u8(
    (instanceId === undefined ? 0 : flags.instanceId) |
      (rackId === undefined ? 0 : flags.rackId) |
      (assignor === undefined ? 0 : flags.assignor) |
      (member.isWaiting ? flags.waiting : 0) |
      (isAway ? flags.away : 0) |
      (topicPattern === '' ? 0 : flags.topicPattern),
  )
  text(member.id)
  for (const value of [instanceId, rackId, assignor]) if (value !== undefined) text(value)
  text(member.clientId)
  text(member.clientHost)
  writer.varint(member.rebalanceTimeoutMs)
  writer.varint(member.topics.length)
  for (const topic of member.topics) text(topic)
  if (topicPattern !== '') text(topicPattern)
  writer.varint(isAway ? 0 : member.epoch)
  writer.varint(Math.max(0, member.previousEpoch))
  for (const partitions of [member.assigned, member.revoking, target]) writePartitions(writer, partitions)
  return writer.copy()
}

/** Decodes the result of `encodeEpochGroup`. Error: `frame-malformed`. */
export function decodeEpochGroup(bytes: Uint8Array): SavedEpochGroup {
  const reader = new ByteReader(bytes, 1)
  const epoch = reader.varint()
  const members: { member: EpochMember; target: Partitions }[] = []
  for (let left = reader.varint(); left > 0; left--) members.push(readMember(reader))
  reader.finish('a saved consumer group')
  return { epoch, members }
}

function readMember(reader: ByteReader): { member: EpochMember; target: Partitions } {
  const found = reader.u8()
  if (found >= 2 * flags.topicPattern)
    throw new QuorateError('frame-malformed', `a saved member has unknown flags ${found}`)
  const has = (flag: number): boolean => (found & flag) !== 0
  const id = readText(reader)
  const instanceId = has(flags.instanceId) ? readText(reader) : undefined
  const rackId = has(flags.rackId) ? readText(reader) : undefined
  const assignor = has(flags.assignor) ? readText(reader) : undefined
  const clientId = readText(reader)
  const clientHost = readText(reader)
  const rebalanceTimeoutMs = reader.varint()
  const topics: string[] = []
  for (let left = reader.varint(); left > 0; left--) topics.push(readText(reader))
  const topicPattern = has(flags.topicPattern) ? readText(reader) : ''
  const epoch = reader.varint()
  const member = {
    id,
    instanceId,
    rackId,
    assignor,
    clientId,
    clientHost,
    rebalanceTimeoutMs,
    topics,
    topicPattern,
    epoch: has(flags.away) ? -2 : epoch,
    previousEpoch: reader.varint(),
    assigned: readPartitions(reader),
    revoking: readPartitions(reader),
    isWaiting: has(flags.waiting),
  }
  return { member, target: readPartitions(reader) }
}

/** `varint count | topic...`, where a topic is `16 bytes id | varint count | varint distance to the one before...` */
function writePartitions(writer: ByteWriter, partitions: Partitions): void {
  const topics = topicPartitionsOf(partitions)
  writer.varint(topics.length)
  for (const { topicId, partitions: numbers } of topics) {
    writer.raw(bytesFromHex(topicId))
    writer.varint(numbers.length)
    let before = 0
    for (const number of numbers) {
      writer.varint(number - before)
      before = number
    }
  }
}

function readPartitions(reader: ByteReader): Partitions {
  const topics: { topicId: string; partitions: number[] }[] = []
  for (let left = reader.varint(); left > 0; left--) {
    const topicId = hexFromBytes(reader.raw(16))
    const partitions: number[] = []
    let number = 0
    for (let rest = reader.varint(); rest > 0; rest--) {
      number += reader.varint()
      partitions.push(number)
    }
    topics.push({ topicId, partitions })
  }
  return partitionsOf(topics)
}
