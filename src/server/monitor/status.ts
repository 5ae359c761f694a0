import type { Alarm, MembersView } from '../../etcd/server/index.ts'
import type { GroupStatus } from '../../replication/groups/index.ts'
import type { ScrubStatus } from '../../replication/scrub/index.ts'
import type { LogGauges } from '../../replication/wal/index.ts'
import type { BudgetStatus } from '../budget/index.ts'
import type { DegradationCause } from '../degradation/index.ts'
import type { DatabasesStatus } from '../redis/index.ts'
import type { LoopLag } from './loop-lag.ts'
import type { TopicCounts } from './topic-measures.ts'

/** The content of `/status`. `/metrics` is derived from it, too. */
export interface ServerStatus {
  readonly name: string
  readonly clusterId: bigint
  readonly memberId: bigint
  /** The version of etcd's API. */
  readonly version: string
  /** The release of this node. `members` has the entries `version` and `commit` of every node. */
  readonly quorateVersion: string
  /** Undefined if the build does not know its commit. */
  readonly quorateCommit?: string | undefined
  readonly group: GroupStatus
  /** The alarms of all members that this member knows of. */
  readonly alarms: readonly Alarm[]
  /** Commands that this member proposed since its start and that were not confirmed. */
  readonly failedProposals: number
  readonly log: LogGauges
  /** `unrepaired` also has the log segments in which other reads have found damage. */
  readonly scrub?: ScrubStatus
  /** Groups whose log on this node may lack entries after damage. */
  readonly incompleteGroups?: readonly number[]
  /** Sizes in bytes. `used` counts against `quota`, and leaves out free pages and jobs. `quota` 0: no quota. */
  readonly store: { readonly total: number; readonly used: number; readonly quota: number }
  readonly core: {
    readonly revision: number
    readonly compactRevision: number
    readonly leases: number
    readonly sessions: number
    readonly watchers: number
    readonly watchStreams: number
    readonly rangeCacheBytes: number
  }
  readonly topics: TopicCounts
  /** Undefined if this member serves no Redis clients. */
  readonly redis?: { readonly connections: number; readonly keys: number }
  /** Undefined while the member starts. */
  readonly redisDatabases?: DatabasesStatus
  /** What clients do that may not give what they expect, with the remedy. It does not affect the health of the member. */
  readonly warnings: readonly string[]
  /** Event loop lag in milliseconds over the last 30 to 60 seconds. */
  readonly loopLagMs: LoopLag
  readonly memory: { readonly residentBytes: number; readonly heapUsedBytes: number }
  readonly budget: BudgetStatus
  /** Why this node is degraded, and gives up its leaderships if others are healthy. */
  readonly sickness: readonly DegradationCause[]
  readonly uptimeSeconds: number
  /** How this member sees all others. */
  readonly members: MembersView
}
