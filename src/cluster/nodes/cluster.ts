import {
  type Disk,
  type Entropy,
  type Logger,
  randomU32,
  randomU64,
  type Time,
  withoutRepeats,
} from '../../base/io/index.ts'
import { formatId, QuorateError } from '../../base/util/index.ts'
import { normalizeUrl, type QuorateNode } from '../../replication/groups/index.ts'
import type { Catalog } from '../catalog/index.ts'
import { idsOf } from '../catalog/index.ts'
import { GossipMember, Liveness } from '../liveness/index.ts'
import { openPlacement, type PlacementServices } from '../placement/index.ts'
import { NodeRpc, PiecedRpc, requestOf, rpcHeaderBytes, rpcKinds } from '../rpc/index.ts'
import type { SplitRule } from '../swim/index.ts'
import { CatalogFollower, type CopyOptions, serveCatalogCopies } from './catalog-copy.ts'
import { NodeTable } from './node-table.ts'

/** Gossip also remembers the nodes that have left or failed. */
const gossipMembersMax = 1_000

export interface ClusterOptions extends Pick<CopyOptions, 'applied' | 'copiedEntries'> {
  readonly disk: Disk
  readonly time: Time
  readonly entropy: Entropy
  readonly logger: Logger
  readonly node: QuorateNode<unknown>
  readonly catalog: Catalog
  readonly dataDirectory: string
  readonly name: string
  readonly peerUrls: readonly string[]
  /** Empty: none. */
  readonly zone: string
  /** The release of this build. */
  readonly version: string
  /** Which side of a network partition is not `Liveness.isCutOff`. */
  readonly splitRule: SplitRule
  readonly isDataMember: boolean
}

/** The cluster, as one node sees and reaches it. */
export interface Cluster extends PlacementServices {
  readonly rpc: NodeRpc
  readonly nodes: NodeTable
  readonly liveness: Liveness
  /** The caller starts it when the node serves its clients. */
  readonly gossip: GossipMember
  /**
   * A core node begins to serve copies of the catalog. A data member waits for its copy, and must serve no client before: it may
   * have been removed. Call it once. Errors: `no-leader`, `stopped`.
   */
  ready(): Promise<void>
  stop(): Promise<void>
}

export function openCluster(options: ClusterOptions): Cluster {
  const { node, time, logger, entropy, name, peerUrls, isDataMember } = options
  const pieced = new PiecedRpc(node.rpc, time, () => randomU64(entropy))
  const rpc = new NodeRpc(pieced)
  const gossip = gossipOver(rpc, options, () => nodes.listed)
  const nodes: NodeTable = new NodeTable({ ...options, gossip })
  const liveness = new Liveness({ time, rpc, node, nodes, gossip })
  const placement = openPlacement({ ...options, rpc, nodes })
  let follower: CatalogFollower | undefined
  return {
    ...placement,
    rpc,
    nodes,
    liveness,
    gossip,
    async ready() {
      if (isDataMember) {
        const self = { id: node.group.nodeId, name, peerUrls: peerUrls.map(normalizeUrl) }
        follower = new CatalogFollower({ ...options, rpc, self })
        return follower.ready()
      }
      // A data member with the address of another one would cause the same warning every second.
      const quiet = withoutRepeats(logger, time)
      serveCatalogCopies({ ...options, rpc, nodes, logger: quiet, run: randomU32(entropy) })
    },
    async stop() {
      follower?.stop()
      await placement.stop()
      liveness.stop()
      await gossip.stop()
      nodes.stop()
      pieced.stop()
    },
  }
}

/**
 * Gossip messages travel as RPCs, so they are as secure as the peer connections, and the address of a node is its id.
 * Format: docs/internals/formats/peers.md.
 */
function gossipOver(rpc: NodeRpc, options: ClusterOptions, listed: () => readonly bigint[]): GossipMember {
  const { node, splitRule, version, zone } = options
  const gossip = new GossipMember({
    ...options,
    cluster: node.group.clusterId,
    id: node.group.nodeId,
    address: formatId(node.group.nodeId),
    // Only one side names a coordinator, even if all sides serve clients.
    splitRule: splitRule === 'keep-all' ? 'keep-majority' : splitRule,
    membersMax: gossipMembersMax,
    seeds: () => listed().map(formatId),
    listed,
    call: async (address, message, timeoutMs) => {
      const [to] = idsOf([address])
      if (to === undefined) throw new QuorateError('address-invalid', 'this is not the id of a member')
      // A retry would hide a lost ping.
      return await rpc.call(to, requestOf(rpcKinds.gossip, message), { timeoutMs, isSentOnce: true })
    },
  })
  rpc.handle(rpcKinds.gossip, (request) => gossip.respond(request.subarray(rpcHeaderBytes)))
  gossip.tell('version', version)
  if (zone !== '') gossip.tell('zone', zone)
  return gossip
}
