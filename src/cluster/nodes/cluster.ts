import {
  type Disk,
  type Entropy,
  type Logger,
  randomU64,
  type Time,
  withoutRepeats,
} from '../../base/io/index.ts'
import { formatId, noNode, QuorateError } from '../../base/util/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import type { Catalog, CatalogChange } from '../catalog/index.ts'
import { idsOf } from '../catalog/index.ts'
import { type CatalogCopy, type CoreCalls, FeedSource } from '../feed/index.ts'
import { GossipMember, type HttpGet, Liveness, listContacts } from '../liveness/index.ts'
import { openPlacement, type PlacementServices } from '../placement/index.ts'
import { bytesCodec, callNode, type Method, NodeRpc, PiecedRpc, rpcKinds, serve } from '../rpc/index.ts'
import type { SplitRule } from '../swim/index.ts'
import { ClusterVersion } from './cluster-version.ts'
import { encodeCoreMembers } from './core-members.ts'
import { DataNode } from './data-node.ts'
import { serveDescriptions } from './descriptions.ts'
import { processEntry } from './members-view.ts'
import { type NodeDescription, type NodeRole, recordChanges } from './node-records.ts'
import { NodeTable } from './node-table.ts'
import { OwnRecord } from './own-record.ts'
import { type ProcessOptions, processFields } from './role-processes.ts'

/** The most members that gossip tracks, including the nodes that have left or failed. */
const gossipMembersMax = 1_000
const publishTimeoutMs = 5_000

/** A gossip message is sent once, because a retry would hide a lost ping. */
const exchangeGossip: Method<'node', Uint8Array, Uint8Array> = {
  kind: rpcKinds.gossip,
  target: 'node',
  idempotency: 'once',
  request: bytesCodec,
  response: bytesCodec,
}

export interface ClusterOptions extends ProcessOptions {
  /** The state machine of this node's group 0. */
  readonly applied: {
    readonly appliedTerm: number
    readonly appliedIndex: number
    readonly commandVersion: number
  }
  readonly disk: Disk
  readonly time: Time
  readonly entropy: Entropy
  readonly logger: Logger
  readonly node: QuorateNode<unknown>
  /** The catalog of this node's own group 0. */
  readonly catalog: Catalog
  /** The copy of the core's catalog. Every node that has joined has one, and no other. */
  readonly copy?: CatalogCopy | undefined
  readonly dataDirectory: string
  readonly name: string
  readonly peerUrls: readonly string[]
  /** The zone of this node. Empty if it has none. */
  readonly zone: string
  readonly host?: string
  readonly roles?: readonly NodeRole[] | undefined
  readonly advertisedClientUrls?: readonly string[]
  readonly joinToken?: string | undefined
  /** The release of this build. */
  readonly version: string
  /** The commit of this build, if it is known. */
  readonly commit?: string | undefined
  /** Decides which side of a network partition goes on. The other side has `Liveness.isCutOff`. */
  readonly splitRule: SplitRule
  /** Reaches the client URLs of other members. Without it, no member gives a direct report. */
  readonly httpGet?: HttpGet | undefined
}

/** The cluster, as one node sees and reaches it. */
export interface Cluster extends PlacementServices {
  readonly rpc: NodeRpc
  /** The cluster's catalog. Outside the core, the copy that the feed keeps up to date. */
  readonly catalog: Catalog
  /** The calls to the core, on a data node with roles. One without forwards no etcd calls, and is healthy without the core. */
  readonly coreCalls: CoreCalls | undefined
  readonly nodes: NodeTable
  readonly clusterVersion: ClusterVersion
  readonly liveness: Liveness
  /** The gossip of this node. The caller starts it when the node serves its clients. */
  readonly gossip: GossipMember
  /**
   * A core node begins to serve copies of the catalog. Any other node waits for its copy, and must serve no client before: it may
   * have been removed. Call it once. Errors: `no-leader`, `stopped`, `data-wrong-cluster`, `handshake-refused`.
   */
  ready(): Promise<void>
  /** Publishes other client URLs than those in the options. */
  advertise(clientUrls: readonly string[]): void
  stop(): Promise<void>
}

export function openCluster(given: ClusterOptions): Cluster {
  const { node, time, logger, entropy, copy, roles, zone, host = '' } = given
  const isOutsideCore = copy !== undefined
  const hasRoles = roles !== undefined
  const self = node.group.nodeId
  const pieced = new PiecedRpc(node.rpc, time, () => randomU64(entropy))
  const rpc = new NodeRpc(pieced)
  const versionMax = given.applied.commandVersion
  let clientUrls = given.advertisedClientUrls ?? []
  const description = (): NodeDescription => ({
    roles,
    zone,
    host,
    clientUrls: isOutsideCore ? clientUrls : [],
    versionMax: isOutsideCore ? versionMax : undefined,
    ...processFields(given),
  })
  const seed = Number(self % 1_000n)
  const dataNode = copy && new DataNode({ ...given, rpc, copy, hasRoles, description, seed })
  const { catalog } = dataNode ?? given
  const options = { ...given, catalog, isOutsideCore }
  const gossip = gossipOver(rpc, options, () => nodes)
  const nodes: NodeTable = new NodeTable(options)
  const coreCalls = hasRoles ? dataNode?.core : undefined
  const liveness = new Liveness({ time, rpc, node, nodes, gossip, coreCalls, httpGet: given.httpGet })
  serve(rpc, listContacts, () => nodes.all().flatMap(({ id }) => (liveness.isInContact(id) ? [id] : [])))
  const placement = openPlacement({ ...options, rpc, nodes })
  const changes = (): CatalogChange[] => recordChanges(catalog, self, description())
  const record = new OwnRecord({
    time,
    logger: withoutRepeats(logger, time),
    isPublished: () => dataNode?.isPublished() ?? changes().length === 0,
    async publish() {
      if (dataNode !== undefined) return await dataNode.publish()
      await catalog.update(publishTimeoutMs, () => ({ changes: changes(), value: undefined }))
    },
  })
  const clusterVersion = new ClusterVersion({ time, logger, node, nodes, rpc, versionMax })
  let source: FeedSource | undefined
  return {
    ...placement,
    rpc,
    catalog,
    coreCalls,
    nodes,
    clusterVersion,
    liveness,
    gossip,
    async ready() {
      if (dataNode !== undefined) await dataNode.ready()
      else {
        source = serveJoinedNodes(options, rpc, nodes)
        await clusterVersion.start((error) => node.fail(error))
      }
      // The record is checked again with each change, because the catalog of this node may have been behind.
      nodes.onChange(() => record.check())
      record.check()
    },
    advertise(urls) {
      clientUrls = urls
      node.advertise(urls)
      record.check()
    },
    async stop() {
      record.stop()
      clusterVersion.stop()
      source?.wake()
      await dataNode?.stop()
      await placement.stop()
      liveness.stop()
      await gossip.stop()
      nodes.stop()
      pieced.stop()
    },
  }
}

function serveJoinedNodes(options: ClusterOptions, rpc: NodeRpc, nodes: NodeTable): FeedSource {
  const { node } = options
  serveDescriptions(rpc, nodes)
  const source = new FeedSource({
    ...options,
    rpc,
    failed: (error) => node.fail(error),
    hasLeader: () => node.group.leader !== noNode,
    members: () => encodeCoreMembers(nodes.core),
  })
  nodes.onChange(() => source.wake())
  return source
}

/**
 * Gossip messages travel as RPCs, so they are as secure as the peer connections, and the address of a node is its id.
 * Format: docs/internals/formats/peers.md.
 */
function gossipOver(rpc: NodeRpc, options: ClusterOptions, nodes: () => NodeTable): GossipMember {
  const { node, splitRule, version, commit, zone } = options
  const gossip = new GossipMember({
    ...options,
    cluster: node.group.clusterId,
    id: node.group.nodeId,
    address: formatId(node.group.nodeId),
    // Only one side names a coordinator, even if all sides serve clients.
    splitRule: splitRule === 'keep-all' ? 'keep-majority' : splitRule,
    isCounted: (id) => nodes().memberOf(id) === id,
    membersMax: gossipMembersMax,
    seeds: () => nodes().listed.map(formatId),
    listed: () => nodes().listed,
    removed: () => nodes().list().removed,
    call: async (address, message, timeoutMs) => {
      const [to] = idsOf([address])
      if (to === undefined) throw new QuorateError('address-invalid', 'this is not the id of a member')
      return await callNode(rpc, to, exchangeGossip, message, timeoutMs)
    },
  })
  serve(rpc, exchangeGossip, (message) => gossip.respond(message))
  gossip.tell('version', version)
  if (commit !== undefined) gossip.tell('commit', commit)
  if (zone !== '') gossip.tell('zone', zone)
  if (options.roleProcess !== undefined) gossip.tell(processEntry, options.roleProcess.name)
  return gossip
}
