import type { Address, Disk, Entropy, Logger, Maybe, Network, NodeBudget, Time } from '../../base/io/index.ts'
import type { AccessControl, Authenticator, Credentials } from '../../cluster/auth/index.ts'
import type { SettingChanges } from '../../cluster/controller/index.ts'
import type { ClusterOptions, NodeRole, ProcessOptions } from '../../cluster/nodes/index.ts'
import type { ConsistentCore } from '../../etcd/mvcc/index.ts'
import type { BrokerOptions } from '../../kafka/broker/index.ts'
import type { BrokerSettings, KafkaServerOptions } from '../../kafka/server/index.ts'
import type { Hmac, IpNetwork } from '../../kafka/webhook-rules/index.ts'
import type { EndpointClient } from '../../kafka/webhooks/index.ts'
import type { SettingTexts } from '../../redis/admin-rules/index.ts'
import type { RedisCopies } from '../../redis-leaderless/service/index.ts'
import type { GroupLimits, InitialMember, QuorateNode } from '../../replication/groups/index.ts'
import type { StoreBackend } from '../../replication/tables/index.ts'
import type { AdvertisedPort, RedisEnvironment, SentinelConfig } from '../redis/index.ts'
import type { RedisMode } from '../redis-mode/index.ts'
import type { Build } from './version.ts'

/** The settings of group 0 and the peer connections. Optional ones have the defaults of `openNode`. */
export interface GroupZeroConfig {
  readonly name: string
  readonly dataDirectory: string
  readonly advertisedClientUrls: readonly string[]
  readonly peerAddresses: readonly Address[]
  readonly peerUrls: readonly string[]
  readonly isReachableFromOtherHosts?: boolean | undefined
  readonly initialCluster: readonly InitialMember[]
  readonly initialToken: string
  readonly initialState: 'new' | 'existing' | 'auto'
  readonly forceNewCluster?: boolean
  /** Members of the cluster that this node joins as a data member. Empty: it has a replica of group 0. */
  readonly joinAddresses?: readonly Address[]
  /** The encoded roles and place of a joining node. With it, the node is a data node. */
  readonly joinDescription?: Uint8Array | undefined
  readonly dialAddresses: ReadonlyMap<string, Address>
  readonly snapshotCount: number
  readonly snapshotLogBytesMin: number
  readonly heartbeatMs: number
  readonly electionMs: number
  readonly learnersMax?: number
  readonly segmentBytesMax: number
}

/** The settings of a node that do not depend on its platform. */
export interface NodeConfig
  extends Required<Omit<GroupZeroConfig, 'joinDescription' | 'isReachableFromOtherHosts'>>,
    ProcessOptions {
  /** A peer URL is not on loopback. A new cluster of one member then waits for members of an earlier one. Default: false. */
  readonly isReachableFromOtherHosts?: boolean
  /** A failure domain, such as a data center. '' if unknown. */
  readonly zone: string
  /** The machine, a smaller failure domain. Default: the host of the first peer URL. */
  readonly host?: string
  /** With `joinAddresses`, they make this node a data node. Default: all for a voter, none for a node that joins. */
  readonly roles?: readonly NodeRole[] | undefined
  /** Lets a node join without a certificate. */
  readonly joinToken?: string | undefined
  /** Names or ids of the data nodes for which a forced new cluster does not wait. Default: none. */
  readonly lostNodes?: readonly string[]
  /** The settings of placement that this node's flags give. Default: none. */
  readonly placement?: SettingChanges
  readonly compaction: CompactionPolicy
  /** Default: no scrub. */
  readonly scrub?: { readonly bytesPerSecond: number; readonly intervalMs: number }
  /** 0: no quota. */
  readonly quotaBytes: number
  /** Default: 2 GiB. */
  readonly jobsQuotaBytes?: number
  readonly requestBytesMax: number
  readonly transactionOperationsMax: number
  readonly progressNotifyMs: number
  /** The cost of a password hash. */
  readonly authentication: { readonly iterations: number }
  /** Gives a cluster without a user root its first one. Default: access control stays as it is. Error `flag-invalid`. */
  readonly readInitialRootPassword?: () => string
  readonly kafkaAddresses: readonly KafkaAddress[]
  /** The start fails if one of these addresses is in use. */
  readonly isKafkaRequired: boolean
  /** The address that Kafka clients get for this node. Default: the first that it listens on. */
  readonly advertisedKafka: Address | undefined
  /** A role process is the broker of this member. This one listens only while it still has partitions. Default: false. */
  readonly isKafkaTemporary?: boolean
  /** The listener of that role process. */
  readonly siblingKafka?: { readonly listening: Address; readonly advertised: Address | undefined }
  /** Default: those of Kafka. */
  readonly kafkaSettings?: BrokerSettings
  /** Networks that webhooks may reach besides public addresses. */
  readonly webhookNetworks: readonly IpNetwork[]
  readonly redisAddresses: readonly Address[]
  /** The start fails if one of these addresses is in use. */
  readonly isRedisRequired: boolean
  /** The address that clients are told for this node. Default: the first that it listens on. */
  readonly advertisedRedis?: Address | undefined
  /** Default: this node has no port for the sharded database. */
  readonly redisCluster?: AdvertisedPort | undefined
  /** Default: this node has no Sentinel port, and calls itself a master. */
  readonly redisSentinel?: SentinelConfig | undefined
  /** The mode of Redis database 0. Default: the one that the cluster has recorded, else consistent. */
  readonly redisMode?: RedisMode | undefined
  /** The Redis settings from flags. They hold until CONFIG SET changes them. */
  readonly redisSettings?: SettingTexts
  readonly redisCopies: RedisCopies
  /** How far two clocks may differ. Default: 0, for no clock-bound wait. */
  readonly clockErrorMs?: number
  readonly redisSplitRule: ClusterOptions['splitRule']
}

export interface KafkaAddress extends Address {
  /** Clients must authenticate there, even while there is no access control. */
  readonly isLoginRequired?: true
}

/** All kinds but `off` limit the size of the history. */
export type CompactionPolicy =
  | { readonly kind: 'off' }
  | { readonly kind: 'size' }
  | { readonly kind: 'periodic'; readonly retentionMs: number }
  | { readonly kind: 'revision'; readonly retention: number }

/** The I/O of group 0. */
export interface GroupZeroPlatform {
  readonly disk: Disk
  /** For connections between members. */
  readonly network: Network
  /** `network` accepts only peers with a certificate from known authorities. Default: false. */
  readonly arePeersChecked?: boolean
  readonly time: Time
  readonly entropy: Entropy
  readonly logger: Logger
  /** The simulator's hook for taking rare paths. Default: they are never taken. */
  readonly maybe?: Maybe | undefined
  /** Default: the limits and state machines of a server. */
  readonly overrides?: NodeOverrides
  openBackend(directory: string, wasClosedCleanly: boolean): Promise<StoreBackend>
  /** Called before a new data member asks to join. If it rejects, the cluster learns nothing of this node. */
  beforeJoining?(): Promise<void>
  /** The node has failed permanently. The caller must stop its parts. */
  failed(error: unknown): void
}

/** Everything that differs between a process and the simulator. */
export interface NodePlatform extends GroupZeroPlatform {
  readonly build: Build
  /** Default: no limits. */
  readonly budget?: NodeBudget | undefined
  /** For Kafka clients, and for this node as a client of the brokers. */
  readonly kafkaNetwork: Network
  readonly compression: NonNullable<BrokerOptions['compression']>
  readonly redis: RedisEnvironment
  /** Undefined: this node delivers no webhooks. */
  readonly webhooks?: { readonly hmac: Hmac; openEndpoints(): EndpointClient & { close(): void } }
  /** `keepVerifiers` stores SCRAM verifiers for a user who has only etcd's hash. */
  createAuthenticator(cluster: {
    readonly users: AccessControl
    keepVerifiers(user: string, credentials: Credentials): Promise<void>
  }): Authenticator
  /** When the certificates in use expire, by the flags of their files. Default: there are none. */
  certificateEnds?(): Promise<readonly { readonly flag: string; readonly endMs: number }[]>
  /** Why renewed certificates, keys or authorities are not in use. Default: they are. */
  tlsProblem?(): Promise<string | undefined>
  /** The hosts that the node advertises, and that its certificates lack. Default: there are none. */
  uncertifiedHosts?(): Promise<readonly string[]>
  /** `problem`: why the last fetch of its keys has failed. Default: there is no identity provider. */
  readonly provider?: { readonly problem: string | undefined } | undefined
  /** Resolves with the body of a short response with the status 200, and otherwise with undefined. Default: it always fails. */
  httpGet?(clientUrl: string, path: string, timeoutMs: number): Promise<string | undefined>
  /** Records the time in which the leader responded to an RPC. */
  roundTrip?(leader: bigint, seconds: number): void
}

/** Changes for simulations: small limits that a short run reaches, and state machines that a checker observes. */
export interface NodeOverrides {
  readonly groupLimits?: Partial<GroupLimits>
  /** The size of a log entry of the consistent Redis databases. */
  readonly redisPartBytesMax?: number
  readonly kafkaLimits?: KafkaServerOptions['limits']
  createCore?(backend: StoreBackend): ConsistentCore
  /** Group 0 runs from now on, although the start may take seconds more, or fail. */
  opened?(node: QuorateNode<unknown>): void
  broker?(node: QuorateNode<unknown>): Partial<BrokerOptions>
}
