/**
 * controller: carries out the decisions of `planner`, and serves the operator's requests about placement.
 *
 * Once a second, the leader of group 0 asks each node for a report, which is not logged: its free space, the size of its
 * replicas, and the configuration and writes of the groups that it leads. Asking, rather than being told, spares a data node the
 * search for the leader. The controller then ends the moves that have committed, adopts groups without a placement, plans,
 * and writes the result to the entries `replicas/N`. Until the planner is active there is no timer and no message.
 *
 * Invariants
 * 1. Every write is a compare-and-swap, so a deposed controller can do only what was right for the entry as it still is.
 * 2. `former` is cleared only after a leader has reported a committed configuration with the entry's epoch and exactly its
 *    voters.
 * 3. A move that is cancelled or cannot end goes back to the voters that the group has committed, so it copies nothing.
 * 4. A new controller plans only when every node has reported or has had five seconds for it, and counts silence from its start.
 *
 * Files in reading order: `placement-control` (on every node), `controller`, `reports`, `observations`, `situation`, `entries`,
 * `invariants`, `operations` with `silent-removal`, `settings`, `view` with `all-voters-view`.
 * Formats: docs/internals/formats/catalog.md and peers.md.
 */
export { cancelledReason } from './entries.ts'
export { PlacementControl } from './placement-control.ts'
export type { SpareSpace } from './reports.ts'
export { type SettingChanges, settingProblem } from './settings.ts'
export type { MoveView, NodeView, PlacementView } from './view.ts'
