import type { Time, Timer } from '../../base/io/index.ts'
import { isQuorateError, type NodeId } from '../../base/util/index.ts'
import type { MemberIds, QuorateNode } from '../../replication/groups/index.ts'
import { binaryCodec, callNode, emptyCodec, type Method, type NodeRpc, rpcKinds } from '../rpc/index.ts'
import { type DirectReport, fetchDirectReport, type HttpGet } from './direct-report.ts'
import { repeatProbe } from './repeat.ts'
import { type VoterCalls, VoterLiveness } from './voters.ts'

interface KnownNode {
  readonly id: NodeId
  readonly role: 'voter' | 'learner' | 'data'
  /** The main process of a role process. */
  readonly partOf?: NodeId | undefined
  readonly clientUrls: readonly string[]
}

export interface LivenessOptions {
  readonly time: Time
  readonly rpc: Pick<NodeRpc, 'call'>
  readonly node: Pick<QuorateNode<unknown>, 'lastingVoters' | 'unreachableMs' | 'fail'> & {
    readonly group: { readonly nodeId: NodeId; readonly clusterId: bigint }
    readonly peers: { isInContact(id: NodeId): boolean }
  }
  readonly nodes: {
    list(): MemberIds
    all(): readonly KnownNode[]
    /** The voters of the core, if this node has data nodes among its peers. */
    readonly votersBesideDataNodes?: readonly NodeId[] | undefined
  }
  readonly gossip?: { readonly goesOn: boolean }
  /** Only on a data node with roles, and on a role process. */
  readonly coreCalls?: VoterCalls | undefined
  readonly httpGet?: HttpGet | undefined
}

/** A node counts as offline after this long without a connection, so that a quick restart does not count. */
const offlineMsMin = 3_000
/** A node that has not responded for this long is probed. */
const quietMsMax = 300
const probeTimeoutMs = 1_500
const contactsTimeoutMs = 1_000

/** The `status` request of Redis placement. A node responds to it once it can serve forwarded requests. */
const probeNode: Method<'node', void, void> = {
  kind: rpcKinds.placement,
  tag: 1,
  target: 'node',
  idempotency: 'safe',
  request: emptyCodec,
  response: emptyCodec,
}

/** Asks a node with which nodes it is in contact. */
export const listContacts: Method<'node', void, readonly NodeId[]> = {
  kind: rpcKinds.contacts,
  target: 'node',
  idempotency: 'safe',
  request: emptyCodec,
  response: binaryCodec(
    (writer, ids) => {
      for (const id of ids) writer.u64(id)
    },
    (reader) => {
      const ids: NodeId[] = []
      while (reader.remaining > 0) ids.push(reader.u64())
      return ids
    },
  ),
}

/** Failure detection for routing, placement and readiness. The evidence of each method fits the cost of a wrong verdict. */
export class Liveness {
  /** Only on a data node with roles, and on a role process. */
  readonly voters: VoterLiveness | undefined
  readonly #options: LivenessOptions
  readonly #respondedMs = new Map<NodeId, number>()
  /** The nodes that count as unreachable, each with the timer of its next probe. */
  readonly #suspects = new Map<NodeId, Timer>()
  readonly #probes = new Map<NodeId, Promise<boolean>>()
  /** The nodes that the witness reaches. Undefined until it has been asked about the current loss of contact. */
  #witnessed: ReadonlySet<NodeId> | undefined
  #isAskingWitness = false
  #isStopped = false

  constructor(options: LivenessOptions) {
    this.#options = options
    this.voters = options.coreCalls && new VoterLiveness(options.coreCalls, options.time)
  }

  /** Whether gossip puts this node on the side of a network partition that the split rule stops. */
  get isCutOff(): boolean {
    return this.#options.gossip?.goesOn === false
  }

  /**
   * Returns the core nodes and data nodes among `ids` to which this node has had no connection for some seconds. Without a
   * connection to a majority it returns none: this node is probably the isolated one, and its clients would drop the nodes that
   * work. Data nodes serve without the core, so with them a majority of `ids` is enough too.
   */
  offline(ids: readonly NodeId[]): ReadonlySet<NodeId> {
    const { node, nodes } = this.#options
    const voters = nodes.votersBesideDataNodes
    const reachesMost = (some: readonly NodeId[]): boolean =>
      2 * some.filter((id) => node.unreachableMs(id) === 0).length > some.length
    if (!(voters === undefined ? [node.lastingVoters ?? ids] : [voters, ids]).some(reachesMost))
      return new Set()
    return new Set(ids.filter((id) => node.unreachableMs(id) >= offlineMsMin))
  }

  /** Whether each of the two nodes has a connection to the other. A firewall often blocks only one direction. */
  isInContact(id: NodeId): boolean {
    return this.#options.node.peers.isInContact(id)
  }

  /** Whether a member that this node does not reach may be running. False if the witness does not reach it either. */
  mayRun(member: NodeId): boolean {
    return this.#witnessed?.has(member) !== false
  }

  /** Updates `mayRun`: asks the witness again while it is needed, and otherwise forgets its last response. */
  updateWitnessed(isNeeded: boolean): void {
    if (!isNeeded) this.#witnessed = undefined
    else if (!this.#isAskingWitness) void this.#askWitness()
  }

  /** Asks a member at its client URLs, and resolves within a second. Undefined: the member is down or out of reach. */
  async directReport(id: NodeId): Promise<DirectReport | undefined> {
    const { httpGet, node, nodes } = this.#options
    const member = nodes.all().find((each) => each.id === id)
    return httpGet && member && (await fetchDirectReport(httpGet, node.group.clusterId, member))
  }

  /** Whether a request sent now is likely to arrive. A quiet node is probed first. */
  isReachable(id: NodeId): boolean | Promise<boolean> {
    const quietMs = this.#options.time.monotonicMs() - (this.#respondedMs.get(id) ?? Number.NEGATIVE_INFINITY)
    return !this.#suspects.has(id) && (quietMs < quietMsMax || this.#probe(id))
  }

  /** Waits for a response that may take long, and probes the node meanwhile. Undefined as soon as a probe fails. */
  whileReachable(id: NodeId, response: Promise<Uint8Array>): Promise<Uint8Array | undefined> {
    const { time } = this.#options
    return new Promise((resolve, reject) => {
      const probed = (isReachable: boolean): void => {
        if (isReachable) return
        stopProbing()
        resolve(undefined)
      }
      const stopProbing = repeatProbe(time, quietMsMax, () => this.#probe(id).then(probed, reject))
      const responded = (bytes: Uint8Array): void => {
        this.#responded(id)
        resolve(bytes)
      }
      response.then(responded, reject).finally(stopProbing)
    })
  }

  /** The node counts as unreachable, and is probed until it responds or has left the cluster. */
  suspect(id: NodeId): void {
    const { nodes, node, time } = this.#options
    this.#suspects.get(id)?.cancel()
    const probeAgain = (): void => {
      if (nodes.list().ids.includes(id)) this.#probe(id).catch((error: unknown) => node.fail(error))
      else this.#suspects.delete(id)
    }
    if (!this.#isStopped) this.#suspects.set(id, time.startTimer(quietMsMax, probeAgain))
  }

  stop(): void {
    this.#isStopped = true
    for (const timer of this.#suspects.values()) timer.cancel()
  }

  /** The witness of a role process is its main process, and otherwise a voter. A silent one vouches for nobody. */
  async #askWitness(): Promise<void> {
    const { rpc, node, nodes } = this.#options
    const witness =
      nodes.all().find(({ id }) => id === node.group.nodeId)?.partOf ??
      nodes.all().find(({ id, role }) => role === 'voter' && this.isInContact(id))?.id
    let contacts: readonly NodeId[] = []
    this.#isAskingWitness = true
    try {
      if (witness !== undefined)
        contacts = await callNode(rpc, witness, listContacts, undefined, contactsTimeoutMs)
    } catch (error) {
      if (!isQuorateError(error)) throw error
    }
    this.#witnessed = new Set(contacts)
    this.#isAskingWitness = false
  }

  /** Resolves with whether the node responds to a probe. Concurrent callers share one probe. */
  #probe(id: NodeId): Promise<boolean> {
    const probe = this.#probes.get(id) ?? this.#sendProbe(id).finally(() => this.#probes.delete(id))
    this.#probes.set(id, probe)
    return probe
  }

  async #sendProbe(id: NodeId): Promise<boolean> {
    try {
      await callNode(this.#options.rpc, id, probeNode, undefined, probeTimeoutMs)
      this.#responded(id)
      return true
    } catch (error) {
      if (!isQuorateError(error)) throw error
      this.suspect(id)
      return false
    }
  }

  #responded(id: NodeId): void {
    this.#suspects.get(id)?.cancel()
    this.#suspects.delete(id)
    this.#respondedMs.set(id, this.#options.time.monotonicMs())
  }
}
