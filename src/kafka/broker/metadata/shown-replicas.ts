/**
 * The replicas that clients see for a partition.
 *
 * A partition has the replicas of its group, which may be more than its topic has asked for. Tools such as Terraform read the
 * replication factor from the length of this list, so it names only as many as were asked for. Each of them has a copy, and the
 * leader is always among them. A move that no client has requested does not change the length either.
 */
import type { Topic } from '../contract/index.ts'

/** The brokers of a partition group, by their ids. */
export interface GroupBrokers {
  /** The brokers with a replica, in ascending order. */
  readonly holders: readonly number[]
  /** The number of replicas while no move is under way. */
  readonly copies: number
  readonly preferred: number | undefined
  readonly leader: number | undefined
}

/**
 * Returns the ids of the brokers to show, the preferred leader first. During a reassignment, the new replicas precede those that
 * leave, as in Kafka.
 */
export function shownReplicas(topic: Topic, partition: number, group: GroupBrokers): number[] {
  const { holders, leader, preferred = leader } = group
  const assigned = topic.assignments?.[partition]
  const before = topic.reassigned?.[partition]
  if (assigned !== undefined && before !== undefined) {
    const both = [...new Set([...assigned, ...before])]
    return leader === undefined || both.includes(leader) ? both : [...both, leader]
  }
  // The list continues with the ids after the preferred leader, so that each broker is the second replica equally often.
  const following = holders.filter((id) => id >= (preferred ?? 0))
  const ordered = new Set([preferred ?? -1, ...(assigned ?? []), ...following, ...holders])
  const count = assigned?.length ?? topic.replicationFactor ?? group.copies
  const shown = [...ordered].filter((id) => holders.includes(id)).slice(0, count)
  return leader === undefined || shown.includes(leader) ? shown : [...shown.slice(0, count - 1), leader]
}
