/**
 * groups/replica: one group on this node. Calls, messages and finished writes queue something, and the turn passes it to Raft.
 * The objects that the group is made of do not know the group.
 *
 * Files in reading order:
 * - `group` queues calls and messages, and `group-turn` handles them. `group-context` is what the group shares with its objects.
 * - `group-state` connects the applier with the snapshots. `log-reader` reads the entries that Raft no longer has in memory.
 *   `group-status` reports.
 * - Leadership: `leader-tasks`, `leadership-transfer`.
 * - `replica-changes` changes the voters of a group beside group 0. `stranded` helps a replica that can get no leader by waiting.
 */

export { ReplicatedGroup } from './group.ts'
export { type GroupBasics, limitsOf } from './group-context.ts'
export { groupProblems } from './group-status.ts'
