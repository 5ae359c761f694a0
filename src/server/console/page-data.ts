/** The responses that the console gets as JSON. The server and the program in the browser share these types. */

/** The response of /page/status. Ids are text with 16 hexadecimal digits. */
export interface ClusterReport {
  readonly clusterId: string
  /** The member that responds. */
  readonly memberId: string
  readonly members: readonly ReportedMember[]
  /** The builds of all nodes, including data nodes. With access control, absent until the visitor has logged in. */
  readonly builds?: readonly ReportedBuild[]
  /** Absent unless the replicas are placed on subsets of the nodes. */
  readonly groups?: { readonly leaderless: number; readonly underReplicated: number }
  /** Whether this address takes changes from users who have logged in. `no-users`: access control is off. */
  readonly changes?: 'allowed' | 'no-users' | 'never'
}

/** The version and commit that a node has last told by gossip. Each is undefined if it is unknown. */
export interface ReportedBuild {
  /** The name of the node, or its id if it has never started. */
  readonly name: string
  readonly role: 'voter' | 'learner' | 'data'
  readonly isUp: boolean
  readonly version: string | undefined
  readonly commit: string | undefined
}

export interface ReportedMember {
  readonly id: string
  /** Empty until the member has started for the first time. */
  readonly name: string
  readonly peerUrls: readonly string[]
  readonly clientUrls: readonly string[]
  readonly isLearner: boolean
  /** Absent if the member did not respond. */
  readonly report?: MemberReport
  /** Why there is no report. */
  readonly silence?: 'unreachable' | 'starting'
}

/** A member's report about itself. Sizes are in bytes. Later versions may add fields, so one may be missing in a response. */
export interface MemberReport {
  readonly role: 'follower' | 'pre-candidate' | 'candidate' | 'leader'
  readonly term: number
  /** The leader that the member knows; 16 zeros: none. */
  readonly leader: string
  /** Last entries of its log: stored in any way, durable, committed, applied. */
  readonly lastIndex: number
  readonly durableIndex: number
  readonly commitIndex: number
  readonly appliedIndex: number
  readonly revision: number
  /** Live keys. Absent while a snapshot replaces the state. */
  readonly keys?: number
  readonly leases: number
  readonly watchers: number
  /** `quota` 0: no quota. */
  readonly store: { readonly used: number; readonly total: number; readonly quota: number }
  /** The space of the file system with the data directory. Absent for a member in memory. */
  readonly disk?: { readonly free: number; readonly total: number }
  /** Durable writes of the log since the start, and the time that they took together. */
  readonly logWrites: { readonly count: number; readonly sumMs: number }
  /** Longest delay of the event loop in the last 30 to 60 seconds. */
  readonly loopLagMs: number
  readonly memoryBytes: number
  readonly uptimeSeconds: number
  /** For the operator, as in `group.problems` of /status. */
  readonly problems: readonly string[]
  readonly alarms: readonly ('noSpace' | 'corrupt')[]
  /** Only with a continuous backup. `ageSeconds` is absent before the first base. */
  readonly backup?: { readonly ageSeconds?: number; readonly isOverdue: boolean; readonly isFailing: boolean }
}

/** The response of /page/replicas. Groups and moves name their nodes. */
export interface ReplicasReport {
  /** False: every member holds every group. */
  readonly isActive: boolean
  /** If this is false while the planner is active, sizes, progress and waiting moves are unknown. */
  readonly isMeasured: boolean
  readonly settings: { readonly isPaused: boolean }
  readonly nodes: readonly ReportedNode[]
  readonly groups: readonly ReportedReplicaGroup[]
  readonly moves: readonly ReportedMove[]
}

export interface ReportedNode {
  readonly id: string
  readonly name: string
  readonly isVoter: boolean
  readonly roles: readonly string[]
  readonly zone: string
  readonly host: string
  readonly isDraining: boolean
  /** It still has always-writable Redis data. */
  readonly hasRedisSlots: boolean
  /** 0 while it responds. */
  readonly silentSeconds: number
  readonly replicas: number
  readonly leaders: number
  readonly bytes: number
}

export interface ReportedReplicaGroup {
  readonly number: number
  readonly role: string
  readonly voters: readonly string[]
  /** Empty: none. */
  readonly leader: string
  /** How many replicas the group should have, and how many run. */
  readonly copies: number
  readonly liveCopies: number
  readonly bytes: number
}

export interface ReportedMove {
  readonly group: number
  readonly from: readonly string[]
  readonly to: readonly string[]
  readonly reason: string
  readonly isRunning: boolean
  readonly bytes: number
  readonly copiedBytes: number
  /** Why the move waits. Empty if it does not. */
  readonly obstacle: string
}

/** One line of a level. Keys are base64. */
export type LevelEntry =
  | { readonly folder: string; readonly count: number }
  | { readonly key: string; readonly modRevision: number; readonly hasLease: boolean }

/** The response of /page/keys: one page of what is directly in a folder. */
export interface Level {
  readonly entries: readonly LevelEntry[]
  /** Where the next page begins. Absent on the last one. */
  readonly next?: string
}

/** The response of /page/keys/search: one step of a search. Keys are base64. */
export interface KeyMatches {
  readonly keys: readonly string[]
  /** How many keys this step has looked at. */
  readonly scanned: number
  /** Where the next step begins. Absent after the last one. */
  readonly next?: string
  /** The user may read only some keys. */
  readonly isRestricted?: true
}

/** The response of /page/locks: locks and elections by name. */
export interface LocksReport {
  readonly locks: readonly ReportedLock[]
  /** False: there may be more locks than these. */
  readonly isComplete: boolean
}

/** All keys that begin with the name and "/" are contenders. The one that was created first is the owner. */
export interface ReportedLock {
  /** base64 */
  readonly name: string
  readonly count: number
  /** The first contenders, in the order of their creation. */
  readonly contenders: readonly ReportedContender[]
}

export interface ReportedContender {
  /** `key` and `value` are base64. A long value is cut. */
  readonly key: string
  readonly value: string
  /** The lease id as text, because it has 64 bits and a sign. "0": none. */
  readonly lease: string
  /** This is also the contender's fencing token. */
  readonly createRevision: number
  /** The time left on the lease. Absent while no leader knows it. */
  readonly secondsLeft?: number
}
