import type { Topic } from '../../broker/index.ts'
import type {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsRequestPartition,
  AlterPartitionReassignmentsRequestTopic,
  AlterPartitionReassignmentsResponse,
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
  ListPartitionReassignmentsResponsePartition,
} from '../../codec/index.ts'
import { type Failure, failureOf, mapInTurns, none, refusal } from '../requests/index.ts'
import { type Call, type Handler, timeoutOf } from './call.ts'
import { changeEach } from './changes.ts'
import { partitionProblem, unknownTopic } from './partitions.ts'
import { brokersProblem } from './topic-assignments.ts'

/** Responds when the cluster has stored the new assignments. The replicas move afterwards. */
export const alterPartitionReassignments: Handler<
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse
> = {
  async handle(call, request) {
    await call.broker.confirmCatalog(timeoutOf(request.timeoutMs))
    const actions = {
      change: (wanted: AlterPartitionReassignmentsRequestTopic) => reassignTopic(call, request, wanted),
      timedOut: (wanted: AlterPartitionReassignmentsRequestTopic, failure: Failure) =>
        results(wanted, () => failure),
    }
    // The topics are changed one at a time, because all of them count towards the limit of pinned groups.
    return { ...alterResponse(request, none), responses: await changeEach(call, request.topics, actions, 1) }
  },
  fail: alterResponse,
}

function alterResponse(
  { allowReplicationFactorChange }: AlterPartitionReassignmentsRequest,
  { errorCode, text }: Failure,
): AlterPartitionReassignmentsResponse {
  return { throttleTimeMs: 0, allowReplicationFactorChange, errorCode, errorMessage: text, responses: [] }
}

type TopicResults = AlterPartitionReassignmentsResponse['responses'][number]

async function reassignTopic(
  call: Call,
  request: AlterPartitionReassignmentsRequest,
  wanted: AlterPartitionReassignmentsRequestTopic,
): Promise<TopicResults> {
  const topic = call.broker.topic(wanted.name)
  if (topic === undefined) return results(wanted, () => unknownTopic(wanted.name))
  const able = call.broker.assignableBrokers()
  const problems = await mapInTurns(call.time, wanted.partitions, (each) =>
    reassignmentProblem(call, request, { topic, able }, each),
  )
  const valid = wanted.partitions.filter((_, i) => problems[i] === undefined)
  const targets = new Map(valid.map(({ partitionIndex, replicas }) => [partitionIndex, replicas]))
  let outcome = none
  try {
    if (targets.size > 0)
      await call.broker.reassignments.change(topic, targets, timeoutOf(request.timeoutMs), call.guard)
  } catch (error) {
    outcome = failureOf(error, true)
  }
  return results(wanted, (i) => problems[i] ?? outcome)
}

function reassignmentProblem(
  call: Call,
  { allowReplicationFactorChange }: AlterPartitionReassignmentsRequest,
  { topic, able }: { readonly topic: Topic; readonly able: ReadonlySet<number> },
  { partitionIndex, replicas }: AlterPartitionReassignmentsRequestPartition,
): Failure | undefined {
  const unknown = partitionProblem(call, topic, partitionIndex, -1)
  if (unknown !== undefined) return unknown
  if (replicas === undefined) {
    const isMoving = ongoing(call, topic, partitionIndex) !== undefined
    return isMoving ? undefined : refusal('noReassignmentInProgress', 'the partition is not being reassigned')
  }
  const problem = brokersProblem(call.broker, able, replicas)
  if (problem !== undefined || allowReplicationFactorChange) return problem
  const { length } =
    topic.assignments?.[partitionIndex] ?? call.broker.replicasOf(topic, partitionIndex).replicas
  if (length === replicas.length) return undefined
  return refusal(
    'invalidReplicationFactor',
    `the replication factor would change from ${length} to ${replicas.length}`,
  )
}

function results(
  { name, partitions }: AlterPartitionReassignmentsRequestTopic,
  outcomeAt: (i: number) => Failure,
): TopicResults {
  return {
    name,
    partitions: partitions.map(({ partitionIndex }, i) => {
      const { errorCode, text } = outcomeAt(i)
      return { partitionIndex, errorCode, errorMessage: text }
    }),
  }
}

/**
 * Lists only the reassignments that clients have asked for. Kafka's tool would refuse to begin while the cluster's own moves were
 * listed.
 */
export const listPartitionReassignments: Handler<
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse
> = {
  async handle(call, request) {
    const { broker, time } = call
    // The catalog must be current: a tool takes an unlisted partition for finished, and may have begun its move at another node.
    await broker.confirmCatalog(timeoutOf(request.timeoutMs))
    const wanted: readonly { readonly name: string; readonly partitionIndexes?: readonly number[] }[] =
      request.topics ?? broker.topics()
    const topics = await mapInTurns(time, wanted, ({ name, partitionIndexes }) => {
      const topic = broker.topic(name)
      if (topic?.reassigned === undefined) return []
      const indexes = new Set(partitionIndexes ?? Object.keys(topic.reassigned).map(Number))
      const partitions = [...indexes].flatMap((partition) => ongoing(call, topic, partition) ?? [])
      return partitions.length === 0 ? [] : [{ name, partitions }]
    })
    return { throttleTimeMs: 0, errorCode: none.errorCode, errorMessage: undefined, topics: topics.flat() }
  },
  fail: (_, { errorCode, text }) => ({ throttleTimeMs: 0, errorCode, errorMessage: text, topics: [] }),
}

/**
 * Returns the reassignment that is under way for a partition, with the replicas that it adds and removes. Undefined if there is
 * none, or if a cancelled one is being undone.
 */
function ongoing(
  { broker }: Call,
  topic: Topic,
  partitionIndex: number,
): ListPartitionReassignmentsResponsePartition | undefined {
  const [target, before] = [topic.assignments?.[partitionIndex], topic.reassigned?.[partitionIndex]]
  if (target === undefined || before === undefined || target.join() === before.join()) return undefined
  const { replicas } = broker.replicasOf(topic, partitionIndex)
  return {
    partitionIndex,
    replicas,
    addingReplicas: target.filter((id) => !before.includes(id)),
    removingReplicas: replicas.filter((id) => !target.includes(id)),
  }
}
