import { type Logger, sleep, type Time } from '../../base/io/index.ts'
import { isQuorateError, noNode } from '../../base/util/index.ts'
import { clusterVersionMin, type QuorateNode } from '../../replication/groups/index.ts'
import { booleanCodec, callNode, type Method, type NodeRpc, rpcKinds, serve } from '../rpc/index.ts'
import type { ClusterNode, NodeTable } from './node-table.ts'

interface ClusterVersionOptions {
  readonly time: Time
  readonly logger: Logger
  readonly node: Pick<QuorateNode<unknown>, 'group' | 'raiseClusterVersion'>
  readonly nodes: Pick<NodeTable, 'all' | 'clusterVersion'>
  readonly rpc: Pick<NodeRpc, 'call' | 'handle'>
  /** The newest cluster version that this build knows. */
  readonly versionMax: number
}

const retryMs = 1_000
/** A node that does not respond in this time is judged by its record. */
const probeMsMax = 1_000
const raiseMsMax = 5_000

/** Asks whether the build of a node knows a cluster version. */
const knowsVersion: Method<'node', number, boolean> = {
  kind: rpcKinds.clusterVersion,
  target: 'node',
  idempotency: 'once',
  request: { encode: (version) => Uint8Array.of(0, version), decode: ([, version = 0]) => version },
  response: booleanCodec,
}

/**
 * The cluster version, which says what the logs may contain. The core raises it to the newest one of its build as soon as
 * every node knows that. So the upgrade of the last node finishes an upgrade, and ends the way back.
 *
 * The other nodes are asked. Group 0 also checks the records of its own members.
 */
export class ClusterVersion {
  readonly #options: ClusterVersionOptions
  #isStopped = false

  constructor(options: ClusterVersionOptions) {
    this.#options = options
    serve(options.rpc, knowsVersion, (version) => version <= options.versionMax)
  }

  /** Whether the cluster has reached this version, as far as this node has heard. */
  has(version: number): boolean {
    return version <= clusterVersionMin || version <= this.#options.nodes.clusterVersion
  }

  /**
   * On a core node that is starting: makes one attempt, and goes on in the background. So a new cluster has the newest version
   * before its first client. `failed` gets unexpected errors.
   */
  async start(failed: (error: unknown) => void): Promise<void> {
    if (this.#options.node.group.leader !== noNode) await this.#attempt()
    this.#keepRaising().catch(failed)
  }

  stop(): void {
    this.#isStopped = true
  }

  async #keepRaising(): Promise<void> {
    const { time, node, versionMax } = this.#options
    while (!this.has(versionMax)) {
      await sleep(time, retryMs)
      if (this.#isStopped) return
      if (node.group.isSettledLeader) await this.#attempt()
    }
  }

  /** Raises the version to the newest one of this build, if every node knows that. */
  async #attempt(): Promise<void> {
    const { logger, node, nodes, versionMax } = this.#options
    if (this.has(versionMax)) return
    try {
      // After the barrier, this node knows all nodes that have joined.
      await node.group.readBarrier({ timeoutMs: raiseMsMax })
      const others = nodes.all().filter(({ id }) => id !== node.group.nodeId)
      const answers = await Promise.all(others.map((other) => this.#knows(other, versionMax)))
      if (!answers.includes(false)) await node.raiseClusterVersion(versionMax, { timeoutMs: raiseMsMax })
    } catch (error) {
      if (!isQuorateError(error)) throw error
      logger.log('debug', 'version-not-raised', { cause: error.message })
    }
  }

  /**
   * Whether a node knows `version`. The node is asked, because its record is out of date at its first start and after a rollback.
   * Only a silent data node is judged by its record. Other silent nodes pass: group 0 checks its own members, and a data member
   * runs no group.
   */
  async #knows({ id, role, roles, versionMax = 0 }: ClusterNode, version: number): Promise<boolean> {
    try {
      return await callNode(this.#options.rpc, id, knowsVersion, version, probeMsMax)
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return role !== 'data' || roles.length === 0 || versionMax >= version
    }
  }
}
