/**
 * Groups whose partitions the server assigns: consumer groups of the newer protocol (KIP-848), and the members of share groups.
 * Their offsets are served by `group-offsets.ts`, and the list of groups by `group-admin.ts`.
 */
import { QuorateError } from '../../../base/util/index.ts'
import {
  type ConsumerGroupDescribeRequest,
  type ConsumerGroupDescribeResponse,
  type ConsumerGroupHeartbeatRequest,
  type ConsumerGroupHeartbeatResponse,
  type DescribedAssignment,
  errorCodes,
  type ShareGroupDescribeResponse,
  type ShareGroupHeartbeatRequest,
} from '../../codec/index.ts'
import type { EpochHeartbeatResult, TopicPartitions } from '../../consumer-groups/index.ts'
import { allowedOperations, forbidden, hostOf, operationsUnknown } from '../access/index.ts'
import { orRefused } from '../groups/index.ts'
import { type Failure, mapInTurns } from '../requests/index.ts'
import type { Call, Handler } from './call.ts'

// ---- heartbeats -----------------------------------------------------------------------------------------------

/**
 * A subscription may name this many topics more than exist. It is limited because the coordinator sorts and saves it in one step.
 */
const missingTopicsMax = 10_000

/** Both protocols have the same response. */
type HeartbeatHandler<Request> = Handler<Request, ConsumerGroupHeartbeatResponse>

export const consumerGroupHeartbeat: HeartbeatHandler<ConsumerGroupHeartbeatRequest> = heartbeatHandler(
  ({ groups, version }, request, response) =>
    groups.use(request.groupId, (coordinators, nowMs) =>
      coordinators.heartbeat({ ...request, version }, nowMs, response),
    ),
)

export const shareGroupHeartbeat: HeartbeatHandler<ShareGroupHeartbeatRequest> = heartbeatHandler(
  ({ groups }, request, response) =>
    groups.use(request.groupId, (coordinators, nowMs) =>
      coordinators.heartbeatShare(request, nowMs, response),
    ),
)

function heartbeatHandler<Request extends { readonly subscribedTopicNames: readonly string[] | undefined }>(
  beat: (
    call: Call,
    request: Request & { readonly clientId: string; readonly clientHost: string },
    response: (result: EpochHeartbeatResult) => void,
  ) => void,
): HeartbeatHandler<Request> {
  return {
    async handle(call, request) {
      const { clientId, remote, broker } = call
      const { length } = request.subscribedTopicNames ?? []
      if (length > missingTopicsMax && length > missingTopicsMax + broker.topics().length)
        throw new QuorateError(
          'invalid-argument',
          `a subscription can have ${missingTopicsMax} topics more than the cluster`,
        )
      const response = await new Promise<EpochHeartbeatResult>((resolve) => {
        beat(call, { ...request, clientId, clientHost: hostOf(remote) }, resolve)
      })
      return { throttleTimeMs: 0, ...response }
    },
    fail: (_, { errorCode, text }) => ({
      throttleTimeMs: 0,
      errorCode,
      errorMessage: text,
      memberId: undefined,
      memberEpoch: 0,
      heartbeatIntervalMs: 0,
      assignment: undefined,
    }),
  }
}

// ---- descriptions ---------------------------------------------------------------------------------------------

type DescribeHandler<Response> = Handler<ConsumerGroupDescribeRequest, Response>

/** Kafka's number for members of the newer protocol. */
const memberType = 1

export const consumerGroupDescribe: DescribeHandler<ConsumerGroupDescribeResponse> = describeHandler(
  'consumer group',
  (call, groupId) => {
    const group = call.groups.use(groupId, ({ epochs }) => epochs.describe(groupId))
    const members = group?.members.map((member) => ({
      ...member,
      assignment: withNames(call, member.assignment),
      targetAssignment: withNames(call, member.targetAssignment),
      memberType,
    }))
    return group && members && { ...group, members }
  },
)

export const shareGroupDescribe: DescribeHandler<ShareGroupDescribeResponse> = describeHandler(
  'share group',
  (call, groupId) => {
    const group = call.groups.use(groupId, ({ shares }) => shares.describe(groupId))
    const members = group?.members.map((member) => {
      return { ...member, assignment: withNames(call, member.assignment) }
    })
    return group && members && { ...group, members }
  },
)

interface Description<Member> {
  readonly groupId: string
  readonly groupState: string
  readonly groupEpoch: number
  readonly assignmentEpoch: number
  readonly assignorName: string
  readonly members: readonly Member[]
}

interface DescriptionResult<Member> extends Description<Member> {
  readonly errorCode: number
  readonly errorMessage: string | undefined
  readonly authorizedOperations: number
}

/** The fields of a member that need a permission. */
interface DescribedMember {
  readonly subscribedTopicNames: readonly string[]
  readonly assignment: DescribedAssignment
}

function describeHandler<Member extends DescribedMember>(
  kind: string,
  find: (call: Call, groupId: string) => Description<Member> | undefined,
): DescribeHandler<{
  readonly throttleTimeMs: number
  readonly groups: readonly DescriptionResult<Member>[]
}> {
  const refused = (
    groupId: string,
    errorCode: number,
    errorMessage: string | undefined,
  ): DescriptionResult<Member> => {
    const nothing = { groupState: '', groupEpoch: 0, assignmentEpoch: 0, assignorName: '', members: [] }
    return { errorCode, errorMessage, groupId, ...nothing, authorizedOperations: operationsUnknown }
  }
  return {
    async handle(call, { groupIds, includeAuthorizedOperations }) {
      const describeOne = (groupId: string): DescriptionResult<Member> => {
        const group = find(call, groupId)
        // After this error, tools ask for a group of the classic protocol.
        if (group === undefined)
          return refused(groupId, errorCodes.groupIdNotFound, `there is no ${kind} "${groupId}"`)
        const hidden = hiddenTopic(call, group.members)
        if (hidden !== undefined) return refused(groupId, hidden.errorCode, hidden.text)
        return {
          errorCode: errorCodes.none,
          errorMessage: undefined,
          ...group,
          authorizedOperations: allowedOperations(call, includeAuthorizedOperations, 'group', groupId),
        }
      }
      const groups = await mapInTurns(call.time, groupIds, (groupId) =>
        orRefused(
          () => describeOne(groupId),
          ({ errorCode, text }) => refused(groupId, errorCode, text),
        ),
      )
      return { throttleTimeMs: 0, groups }
    },
    fail: ({ groupIds }, { errorCode, text }) => ({
      throttleTimeMs: 0,
      groups: groupIds.map((groupId) => refused(groupId, errorCode, text)),
    }),
  }
}

/** Why the client may not see what these members read. */
function hiddenTopic(call: Call, members: readonly DescribedMember[]): Failure | undefined {
  const names = new Set<string>()
  for (const { subscribedTopicNames, assignment } of members) {
    for (const name of subscribedTopicNames) names.add(name)
    for (const { topicName } of assignment.topicPartitions) names.add(topicName)
  }
  for (const name of names) {
    const refused = forbidden(call, 'describe', 'topic', name)
    if (refused !== undefined) return refused
  }
  return undefined
}

/** Returns the assignment with the names of its topics, and without topics that were deleted meanwhile. */
function withNames({ broker }: Call, assignment: readonly TopicPartitions[]): DescribedAssignment {
  const topicPartitions = assignment.flatMap(({ topicId, partitions }) => {
    const topic = broker.topicById(topicId)
    return topic === undefined ? [] : [{ topicId, topicName: topic.name, partitions }]
  })
  return { topicPartitions }
}
