import { sleep } from '../../../base/io/index.ts'
import { isQuorateError, type NodeId, QuorateError, type SeededRandom } from '../../../base/util/index.ts'
import { rpcKinds } from '../../../cluster/rpc/index.ts'
import type { WiredNode } from '../../../server/wiring/index.ts'
import type { PlacedServers, SimulatedCluster } from '../cluster/index.ts'

const pollMs = 50
const delayEveryMs = 2_000
const delayMsMax = 4_000
const timeoutMs = 1_000

/** The part of a group through which it receives messages from other nodes. */
interface Receiver {
  readonly nodeId: NodeId
  receive(from: NodeId, message: { readonly kind: string }): void
}

/**
 * Holds back catalog updates for each node for which `isHeld` is true: at a data node the responses of the feed, at a voter
 * the entries of group 0, and the Redis settings that others send it. All other traffic goes on. A poll of the feed that is
 * under way at this call still gets through.
 */
function holdCatalog(
  { node, cluster: { rpc }, platform: { time } }: WiredNode,
  isHeld: (id: NodeId) => boolean,
): void {
  const group = node.group as unknown as Receiver
  const [call, receive] = [rpc.call.bind(rpc), group.receive.bind(group)]
  rpc.call = async (to, request, options) => {
    const endMs = time.monotonicMs() + options.timeoutMs
    if (request[1] === rpcKinds.redisAdmin && isHeld(to)) throw heldBack()
    const response = await call(to, request, options)
    while (request[1] === rpcKinds.feed && isHeld(group.nodeId)) {
      if (time.monotonicMs() >= endMs) throw heldBack()
      await sleep(time, pollMs)
    }
    return response
  }
  group.receive = (from, message) => {
    const hasEntries = message.kind === 'appendRequest' || message.kind === 'installSnapshot'
    if (!hasEntries || !isHeld(group.nodeId)) receive(from, message)
  }
}

function heldBack(): QuorateError {
  return new QuorateError('timeout', 'the catalog is held back')
}

/** A fault: nodes get the catalog late, and meanwhile take over the other groups in which they vote. */
export class CatalogDelays {
  readonly #cluster: SimulatedCluster
  readonly #servers: PlacedServers
  readonly #random: SeededRandom
  readonly #heldUntil = new Map<NodeId, number>()
  readonly #prepared = new WeakSet<WiredNode>()

  constructor(cluster: SimulatedCluster, servers: PlacedServers, random: SeededRandom) {
    this.#cluster = cluster
    this.#servers = servers
    this.#random = random
  }

  /** Resolves when the faults end. */
  async run(): Promise<void> {
    const { scheduler, options } = this.#cluster
    while (scheduler.now < options.chaosMs) {
      await scheduler.wait(2 * delayEveryMs * this.#random.unit())
      const running = this.#cluster.nodes.flatMap((node) => this.#servers.at(node) ?? [])
      for (const wired of running) this.#prepare(wired)
      const candidates = running.filter(
        ({ isOutsideCore, node }) => isOutsideCore || !node.group.isSettledLeader,
      )
      if (candidates.length === 0) continue
      const { isOutsideCore, node } = this.#random.pick(candidates)
      const { nodeId } = node.group
      const delayMs = delayMsMax * this.#random.unit()
      this.#heldUntil.set(nodeId, Math.min(scheduler.now + delayMs, options.chaosMs))
      this.#cluster.mark(isOutsideCore ? 'catalog delayed' : 'catalog delayed at a voter')
      scheduler.after(delayMs * this.#random.unit(), () => this.#handOverTo(nodeId))
    }
  }

  #handOverTo(id: NodeId): void {
    const { scheduler, options, nodes } = this.#cluster
    if (scheduler.now >= options.chaosMs) return
    for (const node of nodes) {
      const wired = this.#servers.at(node)
      if (wired !== undefined) node.machine.process.deliver(() => handOver(wired, id))
    }
  }

  #prepare(wired: WiredNode): void {
    if (this.#prepared.has(wired)) return
    this.#prepared.add(wired)
    holdCatalog(wired, (id) => this.#cluster.scheduler.now < (this.#heldUntil.get(id) ?? 0))
  }
}

function handOver({ node, broker, cluster, redis }: WiredNode, to: NodeId): void {
  const ofTopics = [...broker.partitionGroups].flatMap(
    ({ number, isReady }) => (isReady && cluster.replicas.get(number)?.group) || [],
  )
  const ofRedis = redis?.consistent.group?.isSettledLeader === true ? [redis.consistent.group] : []
  for (const group of [...ofTopics, ...ofRedis])
    group
      .transferLeadership(to, { timeoutMs })
      .catch((error: unknown) => isQuorateError(error) || node.fail(error))
}
