import type { NodeId } from '../../base/util/index.ts'

export type GroupRole = 'kafka' | 'redis'

/** A node, as the planner sees it. One that is missing from the input was removed from the cluster. */
export interface PlannedNode {
  readonly id: NodeId
  readonly name: string
  /** The kinds of groups that it may hold. */
  readonly roles: readonly GroupRole[]
  /** The zone of the node. Empty counts as a zone that it shares with no other node. */
  readonly zone: string
  readonly host: string
  /** For a role process, the member that it belongs to. Default: the node is a member of its own. */
  readonly partOf?: NodeId | undefined
  readonly isDraining: boolean
  /** Whether the node is being removed. It then loses its replicas even if no other node can take them. */
  readonly isLeaving: boolean
  /** Whether Kafka clients cannot reach the node. It then leads their groups only where no other voter can. */
  readonly lacksListener?: boolean | undefined
  /** The time since its last report. */
  readonly silentMs: number
  /** The disk space that its replicas use or could use. Undefined: unknown, which counts as enough. */
  readonly diskBytes?: number | undefined
  /** Like `diskBytes`, for memory, which only Redis groups need. */
  readonly memoryBytes?: number | undefined
}

export interface PlannedGroup {
  readonly number: number
  readonly role: GroupRole
  /** The voters. During a move, those that the group will have. */
  readonly voters: readonly NodeId[]
  /** Set during a move. */
  readonly move?: RunningMove | undefined
  /** The node that should lead. */
  readonly leader?: NodeId | undefined
  /** The group gets further replicas while it has fewer than `copies`, and loses some while it has more than `copiesMax`. */
  readonly copies: number
  readonly copiesMax: number
  readonly isPinned: boolean
  readonly isSplitting: boolean
  /** Whether an operator has cancelled the group's move a short time ago. */
  readonly isHeld: boolean
  /** Nodes that report, but whose replica has not run for the time after which a node is repaired. Default: none. */
  readonly broken?: readonly NodeId[]
  /** The size of one replica. */
  readonly bytes: number
  /** Operations a second. */
  readonly load: number
  /** The number of parts that a split can separate: partitions or slots. */
  readonly units: number
  /** Its share of work that only leaders do, and that a split halves. Default: 0. */
  readonly dutyPercent?: number
}

export interface RunningMove {
  readonly former: readonly NodeId[]
  /** The wanted voters that the group's committed configuration lacks. */
  readonly joining: readonly NodeId[]
  readonly isForBalance: boolean
}

export interface PlannerSettings {
  readonly repairAfterMs: number
  readonly splitBytes: number
  /** Operations a second. */
  readonly splitLoad: number
  /** If true, only repairs, drains, full disks and changes of the number of copies move replicas. */
  readonly isPaused: boolean
}

/**
 * What a node does for the balance. `filling`, `emptying`: it takes or gives replicas until it has its share. A list of numbers:
 * it is at rest, and these were its levels, as shares of the mean.
 */
export type Stance = 'filling' | 'emptying' | readonly number[]

/** What one plan passes on to the next. */
export interface Balancing extends Readonly<Record<GroupRole, ReadonlyMap<NodeId, Stance>>> {
  /** The load that each node led when the leaders were last checked for it, as a share of the mean. */
  readonly led: ReadonlyMap<NodeId, number>
}

export interface PlannerInput {
  readonly nodes: readonly PlannedNode[]
  readonly groups: readonly PlannedGroup[]
  readonly settings: PlannerSettings
  /** What the last plan has passed on. Undefined after a failover, when it is derived from the running moves. */
  readonly balancing: Balancing | undefined
  /** Some measures are missing or outdated, as after a split. Nothing that depends on them begins. */
  readonly isSettling: boolean
}

/** Why a replica moves, in the order of priority. `spread` separates replicas that share a zone or a host. */
export type MoveReason = 'repair' | 'copies' | 'spread' | 'drain' | 'disk' | 'balance'

/** Without `from` the group gains a replica, and without `to` it loses one. */
export interface Move {
  readonly group: number
  readonly from: NodeId | undefined
  readonly to: NodeId | undefined
  readonly reason: MoveReason
}

/** A move that cannot begin yet. It may lack `to` because no node is chosen yet. */
export interface WaitingMove extends Move {
  /** What the move waits for, as a sentence for the operator. */
  readonly obstacle: string
}

export interface Split {
  readonly group: number
  readonly reason: 'large' | 'busy' | 'few' | 'uneven'
}

export interface Plan {
  /** The moves to begin now, at most one for each group. `voters` are those after the move. */
  readonly moves: readonly (Move & { readonly voters: readonly NodeId[] })[]
  readonly waiting: readonly WaitingMove[]
  /** Running moves that cannot end, and must go back. A later plan finds them another target. */
  readonly reversals: readonly { readonly group: number; readonly cause: string }[]
  /** The groups that need another leader once `moves` have begun. */
  readonly leaders: ReadonlyMap<number, NodeId>
  readonly splits: readonly Split[]
  readonly balancing: Balancing | undefined
}
