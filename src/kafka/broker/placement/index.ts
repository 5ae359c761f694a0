/**
 * kafka/broker/placement: which partition group gets a new partition, and which brokers get a group.
 *
 * Files in reading order: `placement` has the rules that spread partitions over groups, and these over the members.
 * `group-planner` applies them, or `placed-groups` once placement is active. `reassignments` with `reassignment-rules` brings
 * partitions to the brokers that a client has chosen.
 */
export { GroupPlanner } from './group-planner.ts'
export { PlacedGroups, type PlacedGroupsOptions } from './placed-groups.ts'
export { Reassignments } from './reassignments.ts'
