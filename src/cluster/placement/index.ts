/**
 * placement: which nodes hold the replicas of each group, and how the other nodes reach it. All protocols share it.
 *
 * Terms
 * - placement: the entry `replicas/N` of the catalog. `all-voters` writes it, or the controller once the planner is active.
 * - adoption: a group that the catalog names without a placement gets one. Until then it keeps its voters.
 * - move: a change of the voters of a group. It lasts while the entry has `former`.
 * - split: a _parent_ gives a part of its data to a new group on the same nodes, its _child_.
 *
 * Invariants
 * 1. `former` is cleared only after the group has committed a configuration with the `voters` and the `epoch` of the entry.
 * 2. A missing entry drops no replica, and neither does one that is older than the replica's configuration.
 * 3. An announcement never replaces one of a higher term. A local replica may report a higher term, but only while it runs.
 * 4. A group's voters do not change from the reservation of its child until the child is placed.
 * 5. A data node gets no replica between the check of its removal and the commit: both writers use `removalFence`.
 * 6. Until the planner is active, every member of group 0 has a replica of every group, and none is dropped.
 *
 * Files in reading order: `contract`, `placement-table` (the catalog entries), `all-voters` (the default placement), `adoption`,
 * `activation`, `replica-host` (this node's replicas), `directory` with `announcements` (the leaders of all groups),
 * `group-calls`, `splits`, and `services`, which starts them. `mixed-releases` serves a rolling upgrade from 0.3.0.
 * `unfinished-changes` takes a change of settings from the catalog into the logs of the groups.
 */
export { activatePlacement } from './activation.ts'
export { adoptions } from './adoption.ts'
export type { AllVoters } from './all-voters.ts'
export type {
  GroupKind,
  LocalReplica,
  PendingSplit,
  Placement,
  ReplicaShape,
  Splitter,
} from './contract.ts'
export type { GroupDirectory } from './directory.ts'
export type { GroupCalls } from './group-calls.ts'
export {
  movedTo,
  type PlacementTable,
  placementChange,
  removalFence,
  settingsName,
} from './placement-table.ts'
export type { ReplicaHost } from './replica-host.ts'
export { openPlacement, type PlacementServices } from './services.ts'
export { type ChangeKind, UnfinishedChanges, unfinishedPrefix } from './unfinished-changes.ts'
