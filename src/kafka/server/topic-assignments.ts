/**
 * Replica assignments in CreateTopics and CreatePartitions. They are checked as in Kafka, and every valid one is fulfilled
 * without being stored: each broker has a replica of each partition. The cluster chooses the leaders.
 */
import type { Broker } from '../broker/index.ts'
import type { CreateTopicsRequestTopic } from '../codec/index.ts'
import { type Failure, refusal } from './error-map.ts'

/** For a new topic that has assignments. */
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

/** For `count` new partitions. */
export function assignmentProblem(
  broker: Broker,
  assignments: readonly { readonly brokerIds: readonly number[] }[],
  count: number,
): Failure | undefined {
  const wrong = (text: string): Failure => refusal('invalidReplicaAssignment', text)
  if (assignments.length !== count)
    return wrong(`${count} new partitions have ${assignments.length} assignments`)
  const known = new Set(broker.brokers().map(({ id }) => id))
  for (const { brokerIds } of assignments) {
    const unknown = brokerIds.find((id) => !known.has(id))
    if (unknown !== undefined) return wrong(`there is no broker ${unknown}`)
    if (brokerIds.length === 0 || new Set(brokerIds).size < brokerIds.length)
      return wrong('an assignment names at least one broker, and none twice')
    if (brokerIds.length !== assignments[0]?.brokerIds.length)
      return wrong('all partitions must have the same number of replicas')
  }
  return undefined
}
