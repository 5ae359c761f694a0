import {
  type AcknowledgementBatch,
  type CurrentLeader,
  errorCodes,
  type ShareAcknowledgeRequest,
  type ShareAcknowledgeResponse,
} from '../../codec/index.ts'
import { forbidden, permissionsAfterWait } from '../access/index.ts'
import { type Failure, failureOf, mapInTurns, none, parallelItemsMax, refusal } from '../requests/index.ts'
import {
  type HostedShare,
  isFailure,
  isLastOf,
  lockMsIn,
  type SessionPartition,
  type SharePlace,
  type ShareSession,
} from '../shares/index.ts'
import type { Call, Handler } from './call.ts'
import { currentLeader, endpointsOf, partitionProblem } from './partitions.ts'

interface AcknowledgedPartition extends SessionPartition {
  readonly acknowledgementBatches: readonly AcknowledgementBatch[]
}

export const shareAcknowledge: Handler<ShareAcknowledgeRequest, ShareAcknowledgeResponse> = {
  async handle(call, request) {
    const session = call.shares.sessions.enter(request, call, false)
    if (isFailure(session)) return responseWith(call, request, session, [])
    const results = await mapInTurns(
      call.time,
      partitionsOf(request),
      async ({ acknowledgementBatches, ...partition }) => {
        const share = await acknowledge(call, session, partition, acknowledgementBatches)
        return { ...partition, failure: 'errorCode' in share ? share : await saved(share) }
      },
      parallelItemsMax,
    )
    if (isLastOf(request)) call.shares.sessions.end(session)
    return responseWith(call, request, none, results)
  },
  fail: (request, failure, call) => responseWith(call, request, failure, []),
}

/** Returns the partitions of all topics of a request as one list. */
export function partitionsOf({
  topics,
}: Pick<ShareAcknowledgeRequest, 'topics'>): readonly AcknowledgedPartition[] {
  const all: AcknowledgedPartition[] = []
  for (const { topicId, partitions } of topics)
    for (const { partitionIndex, acknowledgementBatches } of partitions)
      all.push({ topicId, partition: partitionIndex, acknowledgementBatches })
  return all
}

/** The partition for the group of the session, or why the member cannot use it here. */
export async function openShare(
  call: Call,
  { group }: ShareSession,
  { topicId, partition }: SessionPartition,
): Promise<HostedShare | Failure> {
  const topic = call.broker.topicById(topicId)
  if (topic === undefined) return refusal('unknownTopicId', `no topic has the id ${topicId}`)
  const problem =
    readRefusal(call, { topic, partition, group }) ?? partitionProblem(call, topic, partition, -1)
  if (problem !== undefined) return problem
  try {
    return await call.shares.open({ topic, partition, group })
  } catch (error) {
    return failureOf(error, true)
  }
}

/**
 * Returns why the member may not read the partition. It uses the current permissions, because a member may have waited for long.
 */
export function readRefusal(call: Call, { topic, group }: SharePlace): Failure | undefined {
  const client = { permissions: permissionsAfterWait(call) }
  return forbidden(client, 'read', 'topic', topic.name) ?? forbidden(client, 'read', 'group', group)
}

/** Applies a member's acknowledgements in one partition. The caller saves the partition before it responds. */
export async function acknowledge(
  call: Call,
  session: ShareSession,
  partition: SessionPartition,
  batches: readonly AcknowledgementBatch[],
): Promise<HostedShare | Failure> {
  const share = await openShare(call, session, partition)
  if ('errorCode' in share) return share
  const errorCode = share.share.acknowledge(session.member, batches, call.time.monotonicMs())
  if (errorCode === errorCodes.invalidRecordState)
    return refusal('invalidRecordState', 'the member does not hold all of these records')
  if (errorCode !== errorCodes.none)
    return refusal('invalidRequest', 'the acknowledged records are not in order')
  // This wakes another member, which can get the records that were released.
  share.changed()
  return share
}

export async function saved(share: HostedShare): Promise<Failure> {
  try {
    await share.save()
    return none
  } catch (error) {
    return failureOf(error, true)
  }
}

/** Returns the leader of the partition if the client has asked the wrong node, and otherwise -1. */
export function leaderFor(
  call: Call,
  { topicId, partition }: SessionPartition,
  failure: Failure,
): CurrentLeader {
  const topic = call.broker.topicById(topicId)
  const isElsewhere = failure.errorCode === errorCodes.notLeaderOrFollower && topic !== undefined
  return isElsewhere ? currentLeader(call, topic, partition) : { leaderId: -1, leaderEpoch: -1 }
}

/** Puts the partitions of each topic together. */
export function byTopic<Outcome>(
  outcomes: readonly { readonly topicId: string; readonly response: Outcome }[],
): { readonly topicId: string; readonly partitions: Outcome[] }[] {
  const topics = new Map<string, Outcome[]>()
  for (const { topicId, response } of outcomes) {
    const partitions = topics.get(topicId)
    if (partitions === undefined) topics.set(topicId, [response])
    else partitions.push(response)
  }
  return Array.from(topics, ([topicId, partitions]) => ({ topicId, partitions }))
}

function responseWith(
  call: Call,
  { groupId = '' }: ShareAcknowledgeRequest,
  { errorCode, text }: Failure,
  results: readonly (SessionPartition & { readonly failure: Failure })[],
): ShareAcknowledgeResponse {
  const responses = byTopic(
    results.map((result) => ({
      topicId: result.topicId,
      response: {
        partitionIndex: result.partition,
        errorCode: result.failure.errorCode,
        errorMessage: result.failure.text,
        currentLeader: leaderFor(call, result, result.failure),
      },
    })),
  )
  const leaders = responses.flatMap(({ partitions }) => partitions.map((each) => each.currentLeader))
  return {
    throttleTimeMs: 0,
    errorCode,
    errorMessage: text,
    acquisitionLockTimeoutMs: lockMsIn(call.broker, groupId, results),
    responses,
    nodeEndpoints: endpointsOf(call, leaders),
  }
}
