/**
 * planner: decides where the replicas of each group should be, which node should lead it, and when it splits.
 *
 * A plan first works out the whole way to a good layout, in the order of priority: missing replicas, zones and hosts, drains,
 * full disks, balance. Then it begins those moves whose group and nodes are free, and says for each other one what it waits for.
 * The next plan starts anew from what the catalog has, so nothing is lost when the planner changes.
 *
 * Invariants
 * 1. A move changes one voter. A group loses a copy only if it has more than it should, or if a node leaves that none can
 *    replace.
 * 2. No move begins in a group without a live majority, and a pinned group moves only for a repair, a drain or its
 *    number of copies.
 * 3. Zones and hosts are separated as far as there are enough, and no move for space or balance worsens that. No move
 *    gives a member two replicas of a group, in whichever of its processes.
 * 4. A node begins to balance only outside a band around the mean, and then only takes or only gives. So a new node gets its
 *    share while nothing else moves.
 * 5. A node at rest is compared with the band again only when it has changed by more than noise does, so a cluster that rests at
 *    the edge of the band moves nothing.
 *
 * Files in reading order: `contract`, `plan`, `layout`, `needed-moves`, `scale`, `balance`, `splits`, `leaders`, `invariants`,
 * `new-groups`, `refusals`, `spread`, `siblings`.
 */
export type {
  Balancing,
  GroupRole,
  Plan,
  PlannedGroup,
  PlannedNode,
  PlannerSettings,
  WaitingMove,
} from './contract.ts'
export { quietMsMax } from './layout.ts'
export { placeLeaders } from './leaders.ts'
export { defaultCopies, type NewGroup, placeNewGroups, type WantedGroups } from './new-groups.ts'
export { plan } from './plan.ts'
export { refusalOfCopies, refusalOfDrain } from './refusals.ts'
export { memberCount } from './siblings.ts'
