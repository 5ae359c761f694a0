/** Replica assignments in requests. They are checked as in Kafka. */
import type { Broker } from '../../broker/index.ts'
import type { CreateTopicsRequestTopic } from '../../codec/index.ts'
import { type Failure, refusal } from '../requests/index.ts'

/** Returns why the assignments of a new topic are refused, or undefined. */
export function newAssignmentProblem(broker: Broker, wanted: CreateTopicsRequestTopic): Failure | undefined {
  const { numPartitions, replicationFactor, assignments } = wanted
  if (numPartitions !== -1 || replicationFactor !== -1)
    return refusal(
      'invalidRequest',
      'with assignments, the number of partitions and the replication factor are -1',
    )
  const indexes = new Set(assignments.map(({ partitionIndex }) => partitionIndex))
  if (!assignments.every((_, i) => indexes.has(i)))
    return refusal('invalidReplicaAssignment', 'the assignments must name each partition once, from 0 on')
  return assignmentProblem(broker, assignments, assignments.length)
}

/**
 * Returns why the assignments of `count` new partitions are refused, or undefined. `factor` is the number of replicas of the
 * partitions that the topic has.
 */
export function assignmentProblem(
  broker: Broker,
  assignments: readonly { readonly brokerIds: readonly number[] }[],
  count: number,
  factor: number | undefined = assignments[0]?.brokerIds.length,
): Failure | undefined {
  if (assignments.length !== count)
    return wrong(`${count} new partitions have ${assignments.length} assignments`)
  const able = broker.assignableBrokers()
  for (const { brokerIds } of assignments) {
    const problem = brokersProblem(broker, able, brokerIds)
    if (problem !== undefined) return problem
    if (brokerIds.length !== factor) return wrong('all partitions must have the same number of replicas')
  }
  return undefined
}

/** Returns why the brokers of one partition are refused, or undefined. `able` are the brokers that take replicas. */
export function brokersProblem(
  broker: Broker,
  able: ReadonlySet<number>,
  ids: readonly number[],
): Failure | undefined {
  const unable = ids.find((id) => !able.has(id))
  if (unable === undefined) {
    const isDistinct = ids.length > 0 && new Set(ids).size === ids.length
    if (!isDistinct) return wrong('an assignment names at least one broker, and none twice')
    return broker.copiesOn(ids) === ids.length
      ? undefined
      : wrong(`two of the brokers ${ids.join(', ')} are processes of one node, which holds one copy`)
  }
  if (!broker.brokers().some(({ id }) => id === unable)) return wrong(`there is no broker ${unable}`)
  return wrong(`broker ${unable} takes no replicas: it is draining, is a learner, or lacks the role kafka`)
}

function wrong(text: string): Failure {
  return refusal('invalidReplicaAssignment', text)
}
