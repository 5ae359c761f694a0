/**
 * groups/host: what all groups of a node share, so that many idle groups cost little.
 *
 * Files in reading order: `group-host` gives the groups ticks, turns and messages, and has the condition of their disk.
 * `apply-pauses` (patience with peers after a heavy entry), `contact-watch` (the outages of this node), `move-pace` (the throttle
 * of moves), `recent-writes` (writes since the disk was measured), `group-logger` (marks the log lines of a group).
 */
export type { ApplyPauses } from './apply-pauses.ts'
export { ContactWatch, type Quorum } from './contact-watch.ts'
export {
  type DegradedNodes,
  type DiskCondition,
  GroupHost,
  type HostedGroup,
  type MeasuredDisk,
} from './group-host.ts'
export { groupLogger } from './group-logger.ts'
export { MoveCopy, type Transfers } from './move-pace.ts'
