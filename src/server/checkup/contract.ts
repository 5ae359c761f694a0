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
  /** The name of the node, or its id until it has started. */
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
  /** The Sentinel address, which is not among `advertised`. */
  readonly sentinel?: Advertised | undefined
  /** `silent`: the node does not answer. `old`: it answers without facts, because it is still starting. */
  readonly facts: NodeFacts | 'silent' | 'old'
  /** Undefined if this node, or the responding voter, does not report them. */
  readonly replicas?: readonly CheckedReplica[] | undefined
  /** How far its clock is ahead of that of the responding voter. The time of the call limits the precision. */
  readonly clock?: { readonly aheadMsMin: number; readonly aheadMsMax: number }
}

/** A replica of a Raft group, as it sees itself. */
export interface CheckedReplica {
  readonly group: number
  /** The id of the process that holds the replica. */
  readonly id: string
  /** The voters of the group: each a process id with the name of its node. */
  readonly voters: readonly { readonly id: string; readonly node: string }[]
  /** No change of the voters is under way. */
  readonly isSettled: boolean
  /** The replica has just applied all that was committed, its disk and log allow it to vote, and its process serves clients. */
  readonly isCurrent: boolean
  /** Why the node gives up its leaderships, or why one of its role processes cannot serve. Absent: it is healthy. */
  readonly sickness?: string | undefined
}

export interface Advertised {
  readonly protocol: 'etcd' | 'Kafka' | 'Redis' | 'Redis Cluster' | 'Redis Sentinel' | 'Schema registry'
  readonly host: string
  readonly port: number
  readonly isSecure: boolean
  /** With `--processes`, the name of the process that serves this address. */
  readonly process?: string | undefined
}

/** What a node tells about itself. */
export interface NodeFacts {
  readonly wallMs: number
  /** Without Unix sockets and the listeners for metrics. */
  readonly listeners: readonly Listener[]
  /** When the certificates of this node expire, by their flags. */
  readonly certificates: readonly { readonly flag: string; readonly endMs: number }[]
  readonly heartbeatMs: number
  readonly electionMs: number
  /** 0: replies do not wait for the clocks. */
  readonly clockErrorMs: number
  /** The warnings about its flags that the node has logged. */
  readonly notes: readonly string[]
  readonly problems: readonly string[]
  readonly alarms: readonly string[]
  readonly fileSystem: 'memory' | 'overlay' | 'other'
  readonly volume?: { readonly freeBytes: number; readonly totalBytes: number }
  /** The disk space within `--disk-budget`. Producers are refused when the free space falls to the reserve. */
  readonly budget?: { readonly freeBytes: number; readonly reserveBytes: number }
  /** `quotaBytes` 0: no quota. */
  readonly store: { readonly usedBytes: number; readonly quotaBytes: number }
  readonly schemas?: NodeFacts['store']
  /** The size and quota of the job queues. Only members of the core report them. */
  readonly jobs?: NodeFacts['store'] | undefined
  /** Only with --backup-url. Without a backup, `ageMs` counts from the first attempt. `problem`: why the last save failed. */
  readonly backup?: {
    readonly ageMs: number
    readonly hasBackup: boolean
    /** How many offline groups the backup leaves out. */
    readonly offlineGroups?: number
    readonly problem?: string | undefined
  }
  /** A histogram of log syncs since the start. Bucket n counts those that took up to 2^n ms, and the last has no limit. */
  readonly syncCounts: readonly number[]
  /** The same for the last 30 to 60 seconds, or for as much longer as a hundred writes took. */
  readonly recentSyncCounts?: readonly number[]
  /** Only while the node has keys in an always-writable database. */
  readonly alwaysWritable?: { readonly isAcknowledgedAlone: boolean }
  /** Which inexact Redis commands its clients have used, and the risk. */
  readonly inexactUses: readonly string[]
  /** The lines of /readyz that fail, except that for learners. */
  readonly failedChecks?: readonly string[]
  /** The running nodes and role processes to which this node cannot connect. */
  readonly unreached?: readonly {
    readonly name: string
    readonly urls: readonly string[]
    readonly cause: string
  }[]
  /** Why it gives up its leaderships: causes of `server/degradation`. */
  readonly sickness?: readonly string[]
  readonly restarts?: readonly ProcessRestarts[]
  /** Only while it refuses writes for lack of memory: the part of the budget that is in use. */
  readonly refusingMemoryShare?: number | undefined
  /** How many damaged files the node has reported since its start. */
  readonly damagedFiles?: number
  /** Why renewed TLS files are not in use. */
  readonly tlsProblem?: string | undefined
  /** The hosts that it advertises, and that its certificates lack. */
  readonly uncertifiedHosts?: readonly string[] | undefined
  /** Why the last fetch of the identity provider's keys has failed. */
  readonly providerProblem?: string | undefined
  readonly failingWebhooks?: readonly { readonly name: string; readonly problem: string }[]
  /** The oldest open Kafka transactions that the node coordinates. */
  readonly transactions?: readonly OpenTransaction[]
  /** The topics whose `restore-part` has begun but not ended. Only the leader of the core reports them. */
  readonly unfinishedRestores?: readonly string[]
  /** The time since the last request for /metrics, or since the start. Only with --listen-metrics-urls. */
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
