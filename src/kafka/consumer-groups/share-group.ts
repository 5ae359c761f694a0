/** The members of one share group. */
import { ByteReader, ByteWriter, utf8Encode } from '../../base/util/index.ts'
import { errorCodes } from '../codec/index.ts'
import type {
  DescribedShareGroup,
  EpochHeartbeatResult,
  ShareHeartbeatRequest,
  TopicPartitions,
  TopicTable,
} from './epoch-contract.ts'
import {
  type EpochGroupEnvironment,
  type RespondToHeartbeat,
  refuse,
  respondWhenSaved,
} from './epoch-group.ts'
import type { Saved } from './save-queue.ts'
import { readText } from './state-codec.ts'

/** First byte of the saved state. */
export const shareGroupVersion = 3

interface ShareMember {
  readonly id: string
  readonly rackId: string | undefined
  readonly clientId: string
  readonly clientHost: string
  /** The subscribed topics, sorted by name. */
  readonly topics: readonly string[]
  /** The group's epoch when the member got its last assignment. */
  readonly epoch: number
  readonly previousEpoch: number
}

/**
 * The state of a member that is not saved. A new coordinator gives everyone the full time, and tells everyone the assignment
 * again.
 */
interface Contact {
  sessionEndMs: number
  /** The assignment that the member knows, as `textOf` has it. */
  assigned: string | undefined
}

/** The memory of a member's objects, without its names. */
const memberBytes = 500

/**
 * Every member may take records from all partitions of its topics. So a member that joins or leaves changes nothing for the
 * others, and a consumer is never without work while there are records. Kafka gives each partition only to some members of a
 * large group.
 */
export class ShareGroup {
  readonly id: string
  readonly #environment: EpochGroupEnvironment
  readonly #members = new Map<string, ShareMember>()
  readonly #contacts = new Map<string, Contact>()
  #epoch = 0
  #bytes = 0
  /** The time at which `tick` must be called at the latest. It may be earlier than necessary. */
  wakeMs: number = Infinity

  constructor(id: string, environment: EpochGroupEnvironment) {
    this.id = id
    this.#environment = environment
  }

  /** Continues a group from its saved state. Error: `frame-malformed`. */
  static restore(
    id: string,
    saved: Uint8Array,
    environment: EpochGroupEnvironment,
    nowMs: number,
  ): ShareGroup {
    const group = new ShareGroup(id, environment)
    const reader = new ByteReader(saved, 1)
    group.#epoch = reader.varint()
    for (let left = reader.varint(); left > 0; left--) {
      const member = readMember(reader)
      group.#put(member)
      group.#renew(member, undefined, nowMs)
    }
    reader.finish('a saved share group')
    return group
  }

  get isEmpty(): boolean {
    return this.#members.size === 0
  }

  /** Whether the group has never had a member, and was not created by an administrator. */
  get isUnused(): boolean {
    return this.#epoch === 0
  }

  heartbeat(
    request: ShareHeartbeatRequest,
    topics: TopicTable,
    nowMs: number,
    respond: RespondToHeartbeat,
  ): void {
    const before = this.#members.get(request.memberId)
    const refusal = request.memberEpoch === 0 ? this.#joinRefusal(before) : epochRefusal(request, before)
    if (refusal !== undefined) {
      respond(refusal)
      return
    }
    if (request.memberEpoch < 0 && before !== undefined) {
      this.#remove(before)
      this.#save(respondWhenSaved(respond, this.#responseTo({ ...before, epoch: -1 }, undefined)))
      return
    }
    const wanted = subscribe(request, before)
    const assigned = textOf(wanted.topics, topics)
    const known = this.#contacts.get(wanted.id)?.assigned
    const isNew = before === undefined || wanted.topics.join() !== before.topics.join()
    const isChanged = isNew || (known !== undefined && known !== assigned)
    const member = isChanged ? { ...wanted, epoch: ++this.#epoch, previousEpoch: before?.epoch ?? 0 } : wanted
    if (this.#isTooLarge(member, before)) {
      respond(refuse(errorCodes.policyViolation, 'the subscriptions need too much memory'))
      return
    }
    this.#put(member)
    this.#renew(member, assigned, nowMs)
    // A client with another epoch has lost a response, and gets its assignment again.
    const isRetry = request.memberEpoch !== member.epoch
    const result = this.#responseTo(
      member,
      isChanged || isRetry || known === undefined ? assignmentOf(member.topics, topics) : undefined,
    )
    if (isChanged) this.#save(respondWhenSaved(respond, result))
    else this.#environment.saves.confirm(this.id, nowMs, respondWhenSaved(respond, result))
  }

  /** Removes silent members. */
  tick(nowMs: number): void {
    this.wakeMs = Infinity
    const { size } = this.#members
    for (const [id, { sessionEndMs }] of this.#contacts) {
      const member = this.#members.get(id)
      if (sessionEndMs > nowMs) this.wakeMs = Math.min(this.wakeMs, sessionEndMs)
      else if (member !== undefined) this.#remove(member)
    }
    if (this.#members.size < size) this.#save(() => undefined)
  }

  /** Extends all sessions after a pause of the process, which has not read the heartbeats that came meanwhile. */
  postpone(byMs: number): void {
    for (const contact of this.#contacts.values()) contact.sessionEndMs += byMs
    this.wakeMs += byMs
  }

  describe(topics: TopicTable): DescribedShareGroup {
    return {
      groupId: this.id,
      groupState: this.isEmpty ? 'Empty' : 'Stable',
      groupEpoch: this.#epoch,
      assignmentEpoch: this.#epoch,
      assignorName: 'simple',
      members: Array.from(this.#members.values(), (member) => ({
        memberId: member.id,
        rackId: member.rackId,
        memberEpoch: member.epoch,
        clientId: member.clientId,
        clientHost: member.clientHost,
        subscribedTopicNames: member.topics,
        assignment: assignmentOf(member.topics, topics),
      })),
    }
  }

  /** Makes a group without members, so that an administrator can set its offsets. */
  create(done: Saved): void {
    this.#epoch++
    this.#save(done)
  }

  close(): void {
    const { totals } = this.#environment
    totals.bytes -= this.#bytes
    totals.members -= this.#members.size
  }

  // ---- members ------------------------------------------------------------------------------------------------

  #joinRefusal(before: ShareMember | undefined): EpochHeartbeatResult | undefined {
    const { membersPerGroupMax } = this.#environment.limits
    if (before !== undefined || this.#members.size < membersPerGroupMax) return undefined
    return refuse(errorCodes.groupMaxSizeReached, `the group has ${membersPerGroupMax} members`)
  }

  #isTooLarge(member: ShareMember, before: ShareMember | undefined): boolean {
    const { limits, totals } = this.#environment
    const bytes = sizeOf(member) - (before === undefined ? 0 : sizeOf(before))
    return this.#bytes + bytes > limits.bytesPerGroupMax || totals.bytes + bytes > limits.bytesMax
  }

  #put(member: ShareMember): void {
    const before = this.#members.get(member.id)
    if (before !== undefined) this.#count(-sizeOf(before), -1)
    this.#members.set(member.id, member)
    this.#count(sizeOf(member), 1)
  }

  #remove(member: ShareMember): void {
    this.#members.delete(member.id)
    this.#contacts.delete(member.id)
    this.#count(-sizeOf(member), -1)
    this.#epoch++
  }

  #count(bytes: number, members: number): void {
    this.#bytes += bytes
    this.#environment.totals.bytes += bytes
    this.#environment.totals.members += members
  }

  #renew({ id }: ShareMember, assigned: string | undefined, nowMs: number): void {
    const { limits, settingsOf } = this.#environment
    const sessionEndMs = nowMs + (settingsOf(this.id).sessionTimeoutMs ?? limits.sessionTimeoutMs)
    this.#contacts.set(id, { sessionEndMs, assigned })
    this.wakeMs = Math.min(this.wakeMs, sessionEndMs)
  }

  #responseTo(member: ShareMember, assigned: readonly TopicPartitions[] | undefined): EpochHeartbeatResult {
    const { limits, settingsOf } = this.#environment
    return {
      errorCode: errorCodes.none,
      errorMessage: undefined,
      memberId: member.id,
      memberEpoch: member.epoch,
      heartbeatIntervalMs: settingsOf(this.id).heartbeatIntervalMs ?? limits.heartbeatIntervalMsMax,
      assignment: assigned === undefined ? undefined : { topicPartitions: assigned },
    }
  }

  #save(done: Saved): void {
    this.#environment.saves.add(this.id, () => this.#encode(), done)
  }

  /** Returns the saved state. Format: docs/internals/formats/consumer-group.md. */
  #encode(): Uint8Array {
    const writer = new ByteWriter()
    writer.u8(shareGroupVersion)
    writer.varint(this.#epoch)
    writer.varint(this.#members.size)
    for (const member of this.#members.values()) writeMember(writer, member)
    return writer.copy()
  }
}

/** Returns the refusal for an unknown member or a wrong epoch; otherwise undefined. */
function epochRefusal(
  { memberId, memberEpoch }: ShareHeartbeatRequest,
  member: ShareMember | undefined,
): EpochHeartbeatResult | undefined {
  if (member === undefined)
    return refuse(errorCodes.unknownMemberId, `member ${memberId} is not in the group`)
  if (memberEpoch < 0 || memberEpoch === member.epoch || memberEpoch === member.previousEpoch)
    return undefined
  const text = `member ${memberId} is in epoch ${member.epoch} and not ${memberEpoch}: it has to join again`
  return refuse(errorCodes.fencedMemberEpoch, text)
}

function subscribe(request: ShareHeartbeatRequest, before: ShareMember | undefined): ShareMember {
  const { memberId, rackId, clientId, clientHost, subscribedTopicNames } = request
  return {
    id: memberId,
    rackId: rackId ?? before?.rackId,
    clientId,
    clientHost,
    topics:
      subscribedTopicNames === undefined ? (before?.topics ?? []) : [...new Set(subscribedTopicNames)].sort(),
    epoch: before?.epoch ?? 0,
    previousEpoch: before?.previousEpoch ?? 0,
  }
}

/** All partitions of the topics that exist. */
function assignmentOf(names: readonly string[], topics: TopicTable): readonly TopicPartitions[] {
  return names.flatMap((name) => {
    const topic = topics.get(name)
    if (topic === undefined) return []
    return [{ topicId: topic.id, partitions: Array.from({ length: topic.partitionCount }, (_, i) => i) }]
  })
}

/** Returns a text that differs whenever the assignment does, and is as short for many partitions as for one. */
function textOf(names: readonly string[], topics: TopicTable): string {
  const found = names.flatMap((name) => topics.get(name) ?? [])
  return found.map(({ id, partitionCount }) => `${id}:${partitionCount}`).join()
}

function sizeOf({ id, rackId = '', clientId, clientHost, topics }: ShareMember): number {
  return [id, rackId, clientId, clientHost, ...topics].reduce(
    (bytes, text) => bytes + text.length,
    memberBytes,
  )
}

function writeMember(writer: ByteWriter, member: ShareMember): void {
  const { id, rackId, clientId, clientHost, topics, epoch, previousEpoch } = member
  for (const text of [id, rackId ?? '', clientId, clientHost]) writer.sized(utf8Encode(text))
  writer.varint(topics.length)
  for (const topic of topics) writer.sized(utf8Encode(topic))
  writer.varint(epoch)
  writer.varint(previousEpoch)
}

function readMember(reader: ByteReader): ShareMember {
  const id = readText(reader)
  const rackId = readText(reader)
  const clientId = readText(reader)
  const clientHost = readText(reader)
  const topics: string[] = []
  for (let left = reader.varint(); left > 0; left--) topics.push(readText(reader))
  return {
    id,
    rackId: rackId === '' ? undefined : rackId,
    clientId,
    clientHost,
    topics,
    epoch: reader.varint(),
    previousEpoch: reader.varint(),
  }
}
