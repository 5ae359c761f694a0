/**
 * kafka/consumer-groups: the rules of Kafka's group protocols. Consumers, or the workers of Kafka Connect, share work in a group.
 * They join it, one of them decides who does what, and the coordinator tells everyone. The module is pure: requests and the time
 * are its inputs, and responses, states to save and log events are its outputs.
 *
 * Terms (here, a _group_ is a consumer group, not a Raft group)
 * - generation: one composition of the group, with a number. A member outside the current one is refused.
 * - leader: the member that assigns the partitions. No relation to the leader of a Raft group.
 * - protocol: a way to assign that the leader knows, such as `range`. Members vote for it.
 * - rebalance: the way from one generation to the next. Members join again, and then ask for their assignments.
 * - static member: has an instance id of its own, and keeps its place when its process starts again.
 *
 * Invariants
 * 1. A member gets an assignment only when the whole generation is durable. So a new coordinator knows it, and continues
 *    without a rebalance.
 * 2. All members of a generation have the assignments that its leader sent.
 * 3. A member that left, timed out or was replaced can no longer commit offsets.
 * 4. Every request gets exactly one response. One that waits gets it after the longest rebalance timeout of the members, and the
 *    time to save, at the latest.
 * 5. A rebalance has one log event, which says why it happened. Consumers only learn that there is one.
 * 6. Groups, members, and the memory for their names and values are bounded.
 *
 * Clients get the same responses as from Kafka 4.2, except:
 * - The first rebalance waits 100 ms for more members, and not 3 s (`initialDelayMs`).
 * - A member whose connection ended while it waited does not become the leader, and cannot remain as a duplicate.
 * - A member that is removed while it waits for its assignment gets a response.
 * - A static member that is away during a rebalance stays until its session ends.
 * - After a pause of the coordinator's process, members get as much more time.
 * - If the leader leaves, the member that has been there for longest follows. In Kafka, that is any member.
 *
 * No rule depends on metadata and assignments: only the log names topics. Cooperative rebalancing is an agreement about these
 * bytes between clients.
 *
 * `EpochGroupCoordinator` has the rules of the newer protocol (KIP-848), in which the server assigns the partitions. Members
 * revoke single partitions and get others while they keep working, so there is no moment at which all wait. Its responses, too,
 * are those of Kafka 4.2. `ShareGroupCoordinator` has the members of share groups (KIP-932), who all get all partitions; which of
 * them gets a record is decided in `share-groups`. `GroupCoordinators` has all coordinators. A group cannot change its protocol
 * while it has members.
 *
 * Files, in reading order: `coordinators` finds the protocol of a group, `save-queue` saves all groups, and `group-table` has
 * their bookkeeping. `contract` has requests, responses and limits. `coordinator` finds the group, and `group` has the rules.
 * `members`, `member`, `rebalance` and `subscription` are its parts. For the newer protocol, these are `epoch-contract`,
 * `epoch-coordinator`, `epoch-group`, `epoch-member`, `epoch-subscriptions`, `epoch-assignor` and `topic-pattern`;
 * for share groups, `share-coordinator` and `share-group`. `state-codec`
 * and `epoch-state-codec` are the saved forms (docs/internals/formats/consumer-group.md).
 *
 * Sources: Kafka's message definitions and its documentation; KIP-62 (rebalance timeout), KIP-134 (initial delay), KIP-345
 * (static members), KIP-394 (member ids), KIP-800 (reasons), KIP-814 (`skipAssignment`), KIP-848 (assignment by the server).
 */
export {
  type DescribedGroup,
  defaultGroupLimits,
  type JoinRequest,
  type JoinResult,
  type MemberRequest,
  type RebalanceEvent,
  type SyncResult,
} from './contract.ts'
export { GroupCoordinators } from './coordinators.ts'
export {
  defaultEpochGroupLimits,
  type EpochHeartbeatResult,
  type TopicPartitions,
  type TopicTable,
} from './epoch-contract.ts'
export { compilePattern } from './topic-pattern.ts'
