import type { PlacementView } from '../../cluster/controller/index.ts'

/** The response of quorate.Members/Check, as JSON. A later release may add fields, and changes none. */
export interface Checkup {
  /** The responding voter knows a leader of group 0. */
  readonly hasLeader: boolean
  /** Access control is on. */
  readonly hasUsers: boolean
  readonly nodes: readonly CheckedNode[]
  readonly placement: Pick<PlacementView, 'isActive' | 'groups'>
}

export interface CheckedNode {
  /** Its id, until it has started. */
  readonly name: string
  readonly role: 'voter' | 'learner' | 'data'
  readonly host: string
  /** Empty: none. */
  readonly zone: string
  /** The release of Quorate. Empty: unknown. */
  readonly version: string
  /** Undefined: unknown. */
  readonly commit?: string | undefined
  readonly peerUrls?: readonly string[]
  readonly advertised: readonly Advertised[]
  /** It is not among `advertised`. */
  readonly sentinel?: Advertised | undefined
  /** `old`: it is still starting. */
  readonly facts: NodeFacts | 'silent' | 'old'
  /** Undefined if it, or the responding voter, does not tell them. */
  readonly replicas?: readonly CheckedReplica[] | undefined
  /** How far its clock is ahead of that of the responding voter. The time of the call limits the precision. */
  readonly clock?: { readonly aheadMsMin: number; readonly aheadMsMax: number }
}

/** A replica of a Raft group, as it sees itself. */
export interface CheckedReplica {
  readonly group: number
  /** Of its process. */
  readonly id: string
  /** Each process with the name of its node. */
  readonly voters: readonly { readonly id: string; readonly node: string }[]
  /** No change of the voters is under way. */
  readonly isSettled: boolean
  /** It has just applied all that was committed, its disk and log allow it to vote, and its process serves clients. */
  readonly isCurrent: boolean
  /** Why its node hands over, or why a role process of that node cannot serve. Absent: it is well. */
  readonly sickness?: string | undefined
}

export interface Advertised {
  readonly protocol: 'etcd' | 'Kafka' | 'Redis' | 'Redis Cluster' | 'Redis Sentinel' | 'Schema registry'
  readonly host: string
  readonly port: number
  readonly isSecure: boolean
  /** With `--processes`: the one that serves it. */
  readonly process?: string | undefined
}

/** What a node tells about itself. */
export interface NodeFacts {
  readonly wallMs: number
  /** Without Unix sockets and the listeners for metrics. */
  readonly listeners: readonly Listener[]
  /** The files of this node, by their flags. */
  readonly certificates: readonly { readonly flag: string; readonly endMs: number }[]
  readonly heartbeatMs: number
  readonly electionMs: number
  /** 0: replies do not wait for the clocks. */
  readonly clockErrorMs: number
  /** What it has logged about its flags. */
  readonly notes: readonly string[]
  readonly problems: readonly string[]
  readonly alarms: readonly string[]
  readonly fileSystem: 'memory' | 'overlay' | 'other'
  readonly volume?: { readonly freeBytes: number; readonly totalBytes: number }
  /** Within `--disk-budget`. Producers are refused when the free space falls to the reserve. */
  readonly budget?: { readonly freeBytes: number; readonly reserveBytes: number }
  /** `quotaBytes` 0: no quota. */
  readonly store: { readonly usedBytes: number; readonly quotaBytes: number }
  readonly schemas?: NodeFacts['store']
  /** Only members of the core tell. */
  readonly jobs?: NodeFacts['store'] | undefined
  /** Only with a schedule. Without a backup, `ageMs` is that of the schedule. `problem`: why the last save has failed. */
  readonly backup?: {
    readonly ageMs: number
    readonly hasBackup: boolean
    /** The groups without which it goes on. */
    readonly offlineGroups?: number
    readonly problem?: string | undefined
  }
  /** The durable writes to the log since the start. Those at place n took up to 2^n ms, and the last ones any time. */
  readonly syncCounts: readonly number[]
  /** The same for the last 30 to 60 seconds, or for as much longer as a hundred writes took. */
  readonly recentSyncCounts?: readonly number[]
  /** Only while it has keys in an always-writable database. */
  readonly alwaysWritable?: { readonly isAcknowledgedAlone: boolean }
  /** Which inexact Redis commands its clients have used, and the risk. */
  readonly inexactUses: readonly string[]
  /** The lines of /readyz that fail, except that for learners. */
  readonly failedChecks?: readonly string[]
  /** The nodes and role processes that run, and to which it cannot connect. */
  readonly unreached?: readonly {
    readonly name: string
    readonly urls: readonly string[]
    readonly cause: string
  }[]
  /** Why it gives up its leaderships: causes of `server/sickness`. */
  readonly sickness?: readonly string[]
  readonly restarts?: readonly ProcessRestarts[]
  /** Only while it refuses writes for lack of memory: the part of the budget that is in use. */
  readonly refusingMemoryShare?: number | undefined
  /** How often it has reported one since its start. */
  readonly damagedFiles?: number
  /** Why renewed TLS files are not in use. */
  readonly tlsProblem?: string | undefined
  /** The hosts that it advertises, and that its certificates lack. */
  readonly uncertifiedHosts?: readonly string[] | undefined
  /** Why the last fetch of the identity provider's keys has failed. */
  readonly providerProblem?: string | undefined
  readonly failingWebhooks?: readonly { readonly name: string; readonly problem: string }[]
  /** The oldest Kafka transactions that it coordinates. */
  readonly transactions?: readonly OpenTransaction[]
  /** The topics that `restore-part` has begun. Only the leader of the core tells. */
  readonly unfinishedRestores?: readonly string[]
  /** Since the last request for /metrics, or its start. Only with --listen-metrics-urls. */
  readonly unscrapedMs?: number | undefined
}

/** How often the supervisor of `--processes` has started a process again. `lastMs` and `cause` are about its last end. */
export interface ProcessRestarts {
  readonly process: string
  readonly count: number
  readonly lastMs: number
  readonly cause: string
}

export interface OpenTransaction {
  readonly transactionalId: string
  readonly topics: readonly string[]
  readonly ageMs: number
}

export interface Listener {
  readonly flag: string
  readonly host: string
  readonly port: number
  /** It accepts no connection without TLS. */
  readonly isSecure: boolean
  /** It demands a certificate or a login, also without access control. */
  readonly checksCallers: boolean
}

export interface Finding {
  /** `error`: something fails or is open to anybody now. `warning`: a risk. `note`: may be intended. */
  readonly level: 'error' | 'warning' | 'note'
  /** The name of the rule, for scripts. */
  readonly check: string
  /** Empty: the whole cluster. */
  readonly nodes: readonly string[]
  readonly problem: string
  readonly remedy: string
}
