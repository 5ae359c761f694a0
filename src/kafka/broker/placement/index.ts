/**
 * kafka/broker/placement: which partition group gets a new partition, and which brokers get a group.
 *
 * Files in reading order: `placement` has the rule that spreads partitions over groups. `placed-groups` applies it, and adds
 * groups. `reassignments` with `reassignment-rules` brings partitions to the brokers that a client has chosen.
 */
export { PlacedGroups, type PlacedGroupsOptions } from './placed-groups.ts'
export { Reassignments } from './reassignments.ts'
