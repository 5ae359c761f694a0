import type { Address, Disk, Entropy, Logger, Maybe, Network, Time } from '../../../base/io/index.ts'
import type { QuorateError } from '../../../base/util/index.ts'
import type { StoreBackend } from '../../tables/index.ts'
import type { GroupLimits } from './options.ts'
import type { StoredStateMachine } from './state-machine.ts'

/** Groups from this number on are local: each member has its own, and changes of the members do not affect them. */
export const localGroupFirst = 0x7fff_fff0

/** A member in the initial configuration of the cluster. */
export interface InitialMember {
  readonly name: string
  readonly peerUrls: readonly string[]
}

/** The outcome of copying a store of an older format. */
export interface MigratedStore {
  /** The last entry that the old store has applied. Undefined if that is damaged too. */
  readonly applied: { readonly appliedIndex: number; readonly appliedTerm: number } | undefined
  /** The old store is damaged, so there is no copy. */
  readonly damage: QuorateError | undefined
}

export interface NodeOptions<Result> {
  readonly disk: Disk
  readonly network: Network
  readonly time: Time
  readonly entropy: Entropy
  readonly logger: Logger
  /** Default: never. */
  readonly maybe?: Maybe | undefined
  readonly dataDirectory: string
  readonly name: string
  /** Where the other members reach this one. */
  readonly peerUrls: readonly string[]
  readonly clientUrls: readonly string[]
  /** Empty for a single node that no other node joins. */
  readonly listenPeerAddresses: readonly Address[]
  /** If true, a new cluster of one member first listens for members of an earlier one: see `lone-start.ts`. Default: false. */
  readonly isReachableFromOtherHosts?: boolean | undefined
  readonly initialCluster: readonly InitialMember[]
  readonly initialToken: string
  /**
   * What a start without data does. `new`: it founds a cluster. `existing`: this node was added to a running cluster, and asks
   * that for its identity. `auto`: it asks the initial members which of the two applies; `initialCluster` then need not have this
   * node.
   */
  readonly initialState: 'new' | 'existing' | 'auto'
  /** This member continues as the only one. For a cluster that has lost its majority for good. Default: false. */
  readonly forceNewCluster?: boolean
  /**
   * Members of a running cluster, which this node joins as a data member: without a vote and without the log. Then its group 0 is
   * local. Default: none.
   */
  readonly joinAddresses?: readonly Address[]
  /** Sent with the request to join. Default: none. */
  readonly joinToken?: string | undefined
  /** Sent with the request to join as `JoinRequest.description`, which makes this node a data node. */
  readonly joinDescription?: Uint8Array | undefined
  /** Called before a new data member asks to join. If it rejects, the start ends and the cluster learns nothing of this node. */
  beforeJoining?(): Promise<void>
  /** Only nodes with a certificate from known authorities can connect to the peer addresses. Default: false. */
  readonly arePeersChecked?: boolean
  /** Addresses to dial instead of the peer URLs, by member name, for example those of a proxy. */
  readonly dialAddresses: ReadonlyMap<string, Address>
  readonly limits: GroupLimits
  readonly segmentBytesMax: number
  /** `wasClosedCleanly`: the store was not opened since a clean close. Otherwise its content must be checked. */
  openBackend(directory: string, wasClosedCleanly: boolean): Promise<StoreBackend>
  createMachine(backend: StoreBackend): StoredStateMachine<Result>
  /**
   * Copies a store of an older format to `copyPath` in the current format. The node then uses the copy. Resolves with undefined
   * if there is nothing to copy. Default: no store is copied.
   */
  migrateStore?(
    options: NodeOptions<Result>,
    store: StoreBackend,
    copyPath: string,
  ): Promise<MigratedStore | undefined>
  /**
   * The node has failed and does nothing any more. Its store stays open for running reads. The caller ends these reads, and then
   * calls `stop`.
   */
  failed(error: unknown): void
}
