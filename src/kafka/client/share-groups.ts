import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { errorCodes } from '../codec/index.ts'
import { calls } from './calls.ts'
import type { KafkaClient, TopicPartition } from './client.ts'
import type { Position } from './record-reader.ts'
import { check } from './refusals.ts'
import { byTopic } from './topics.ts'

export interface ShareGroup {
  readonly name: string
  /** Kafka's word for it: "Stable" or "Empty". */
  readonly state: string
  readonly members: readonly ShareMember[]
  readonly partitions: readonly SharedPartition[]
}

export interface ShareMember {
  readonly id: string
  readonly clientId: string
  readonly host: string
}

/** Records that a member has got. Those that are not done have a holder, or wait for their redelivery. */
export interface DeliveredRange {
  readonly firstOffset: number
  readonly endOffset: number
  readonly isDone: boolean
}

export interface SharedPartition extends TopicPartition {
  readonly topicId: string
  /** All records before it are done. */
  readonly start: number
  /** Records that are not done. Undefined if the server does not know it. */
  readonly records: number | undefined
  /** The delivered ranges after `start`, in their order. They come only on request, and never from Kafka. */
  readonly delivered?: readonly DeliveredRange[]
}

/** Returns the members and the progress of a share group, or undefined if there is no such group. */
export async function describeShareGroup(
  client: KafkaClient,
  name: string,
  { includeDelivered = false }: { readonly includeDelivered?: boolean } = {},
): Promise<ShareGroup | undefined> {
  return await client.atCoordinator(name, async (broker) => {
    try {
      const wanted = { groupIds: [name], includeAuthorizedOperations: false }
      const [group] = (await client.callBroker(broker, calls.shareGroupDescribe, wanted)).groups
      if (group === undefined || group.errorCode === errorCodes.groupIdNotFound) return undefined
      check(group.errorCode, `share group ${name}`, group.errorMessage)
      const members = group.members.map(({ memberId: id, clientId, clientHost: host }) => ({
        id,
        clientId,
        host,
      }))
      const places = { groups: [{ groupId: name, topics: undefined }], includeDelivered }
      const response = await client.callBroker(broker, calls.describeShareGroupOffsets, places)
      const [offsets] = response.groups
      check(offsets?.errorCode ?? 0, `share group ${name}`, offsets?.errorMessage)
      const partitions = (offsets?.topics ?? []).flatMap((topic) =>
        topic.partitions.map(({ partitionIndex: partition, startOffset: start, lag, delivered }) => ({
          topic: topic.topicName,
          topicId: topic.topicId,
          partition,
          start,
          records: lag < 0 ? undefined : lag,
          ...(response.includesDelivered && { delivered }),
        })),
      )
      return { name, state: group.groupState, members, partitions }
    } catch (error) {
      // A server that does not know the requests has no share groups.
      if (isQuorateError(error, 'unimplemented')) return undefined
      throw error
    }
  })
}

/** Sets the start offsets of a share group without members. Error: `invalid-argument` if it has members. */
export async function moveShareGroup(
  client: KafkaClient,
  name: string,
  positions: readonly Position[],
): Promise<void> {
  const topics = byTopic(positions).map(([topicName, theirs]) => ({
    topicName,
    partitions: theirs.map(({ partition, offset }) => ({ partitionIndex: partition, startOffset: offset })),
  }))
  await client.atCoordinator(name, async (broker) => {
    const response = await client.callBroker(broker, calls.alterShareGroupOffsets, { groupId: name, topics })
    if (response.errorCode === errorCodes.nonEmptyGroup)
      throw new QuorateError('invalid-argument', `group ${name} has members; stop them first`)
    check(response.errorCode, `share group ${name}`, response.errorMessage)
    for (const { topicName, partitions } of response.responses)
      for (const { partitionIndex, errorCode, errorMessage } of partitions)
        check(errorCode, `partition ${partitionIndex} of ${topicName}`, errorMessage)
  })
}
