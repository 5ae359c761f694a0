import type { Shortage } from '../../../base/io/index.ts'
import { groupOf, type Topic } from '../../broker/index.ts'
import { errorCodes, type ProduceRequest, type ProduceResponse } from '../../codec/index.ts'
import { type Failure, failureOf, refusal } from '../requests/index.ts'
import type { Call, Handler } from './call.ts'

/** The rate to which producers are slowed down: about 10 MB in a second for each connection. */
const throttledBytesPerMs = 10_000
/** A pause is limited, because some clients send their heartbeats on the same connection. */
const throttleMsMax = 1_000
/** The pause after a refusal. It slows down clients that retry without a backoff, too. */
const refusedPauseMs = 100

/** All clients retry after these codes, and know that nothing was stored. */
const refusals = {
  disk: refusal('kafkaStorageError', 'the disk of this node is nearly full; delete records or topics'),
  memory: refusal('notEnoughReplicas', 'the memory of this node is nearly full'),
} as const

export type FailureOfPartition = (topic: string, partition: number) => Failure

/** Slows producers down while memory or disk space is short, and refuses them at the limit. */
export function withinBudget(
  refuse: (call: Call, request: ProduceRequest, failureAt: FailureOfPartition) => ProduceResponse | undefined,
  handler: Pick<Handler<ProduceRequest, ProduceResponse>, 'handle'>,
): Handler<ProduceRequest, ProduceResponse> {
  const handleInShortage = async (
    call: Call,
    request: ProduceRequest,
    { resource, isRefused }: Shortage,
  ): Promise<ProduceResponse | undefined> => {
    const throttleTimeMs = isRefused ? refusedPauseMs : throttleMsOf(request)
    call.pause(throttleTimeMs)
    const response = isRefused
      ? refuse(call, request, refusalsAt(call, refusals[resource]))
      : await handler.handle(call, request)
    return response && { ...response, throttleTimeMs }
  }
  return {
    handle(call, request) {
      const shortage = call.budget.shortage('kafka')
      return shortage === undefined
        ? handler.handle(call, request)
        : handleInShortage(call, request, shortage)
    },
    fail: (request, failure, call) => refuse(call, request, () => failure),
  }
}

/**
 * Returns the error for each partition. A node that is short of resources hands its partitions over, and those that it no longer
 * leads get NOT_LEADER_OR_FOLLOWER: only that code makes every client look for the new leader.
 */
function refusalsAt({ broker }: Call, ofShortage: Failure): FailureOfPartition {
  const byGroup = new Map<number, Failure>()
  const find = (topic: Topic, partition: number): Failure => {
    try {
      broker.partition(topic, partition)
      return ofShortage
    } catch (error) {
      const failure = failureOf(error, true)
      return failure.errorCode === errorCodes.notLeaderOrFollower ? failure : ofShortage
    }
  }
  return (name, partition) => {
    const topic = broker.topic(name)
    if (topic?.partitions[partition] === undefined) return ofShortage
    const group = groupOf(topic, partition)
    const failure = byGroup.get(group) ?? find(topic, partition)
    byGroup.set(group, failure)
    return failure
  }
}

function throttleMsOf({ topicData }: ProduceRequest): number {
  let bytes = 0
  for (const { partitionData } of topicData)
    for (const { records } of partitionData) bytes += records?.[0]?.length ?? 0
  return Math.min(Math.ceil(bytes / throttledBytesPerMs), throttleMsMax)
}
