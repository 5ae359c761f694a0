import { isQuorateError, type NodeId, QuorateError } from '../../base/util/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import { type NodeRpc, requestOf, rpcHeaderBytes, rpcKinds } from '../rpc/index.ts'
import type { ClusterNode, NodeTable } from './node-table.ts'

interface ClusterVersionOptions {
  readonly node: Pick<QuorateNode<unknown>, 'raiseClusterVersion'>
  readonly nodes: Pick<NodeTable, 'all' | 'clusterVersion'>
  readonly rpc: NodeRpc
  /** This node has joined, with or without roles. */
  readonly isDataMember: boolean
  /** The newest cluster version that this build knows. */
  readonly versionMax: number
}

const questions = { knows: 0, raise: 1 } as const
/** A node that does not respond in this time is judged by its record. */
const probeMsMax = 1_000
const raiseMsMax = 5_000

/**
 * Raises the cluster version for a feature that the nodes outside the core must know too. Group 0 counts only its own members,
 * and a data node with an older build would stop.
 *
 * Shape of the RPC: `u8 question | u8 version`. Its response is `u8` 1 for yes.
 */
export class ClusterVersion {
  readonly #options: ClusterVersionOptions

  constructor(options: ClusterVersionOptions) {
    this.#options = options
    options.rpc.handle(rpcKinds.clusterVersion, async (request) => {
      const [question, version = 0] = request.subarray(rpcHeaderBytes)
      const isYes = question === questions.raise ? await this.#raise(version) : version <= options.versionMax
      return Uint8Array.of(Number(isYes))
    })
  }

  /** As far as this node has heard. */
  has(version: number): boolean {
    return this.#options.nodes.clusterVersion >= version
  }

  /**
   * Resolves with whether the cluster has this version now. False: a node runs an older build. Errors: those of an RPC, and of
   * a change of members.
   */
  async reach(version: number): Promise<boolean> {
    const { nodes, isDataMember } = this.#options
    if (this.has(version)) return true
    if (!isDataMember) return await this.#raise(version)
    let failure = new QuorateError('no-leader', 'no member with a vote can be reached')
    for (const { id } of nodes.all().filter(({ role }) => role === 'voter')) {
      try {
        return await this.#ask(id, questions.raise, version, raiseMsMax)
      } catch (error) {
        if (!isQuorateError(error)) throw error
        failure = error
      }
    }
    throw failure
  }

  async #raise(version: number): Promise<boolean> {
    const { node, nodes, isDataMember } = this.#options
    if (isDataMember) throw new QuorateError('not-leader', 'this node has no vote')
    const joined = nodes.all().filter(({ role }) => role === 'data')
    if ((await Promise.all(joined.map((other) => this.#knows(other, version)))).includes(false)) return false
    try {
      await node.raiseClusterVersion(version, { timeoutMs: raiseMsMax })
      return true
    } catch (error) {
      if (!isQuorateError(error, 'cluster-version-too-low')) throw error
      return false
    }
  }

  /** The node is asked, because its record stays when it is rolled back. A data member has no record, and runs no group. */
  async #knows({ id, roles, versionMax = 0 }: ClusterNode, version: number): Promise<boolean> {
    try {
      return await this.#ask(id, questions.knows, version, probeMsMax)
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return roles.length === 0 || versionMax >= version
    }
  }

  async #ask(id: NodeId, question: number, version: number, timeoutMs: number): Promise<boolean> {
    const request = requestOf(rpcKinds.clusterVersion, Uint8Array.of(question, version))
    try {
      const [answer] = await this.#options.rpc.call(id, request, { timeoutMs, isSentOnce: true })
      return answer === 1
    } catch (error) {
      // A node that is starting has the same code, but serves no RPC at all, and so names no kind.
      if (isQuorateError(error, 'unimplemented') && error.message.includes('kind')) return false
      throw error
    }
  }
}
