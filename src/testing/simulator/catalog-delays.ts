import { sleep } from '../../base/io/index.ts'
import { isQuorateError, type NodeId, QuorateError, type SeededRandom } from '../../base/util/index.ts'
import { rpcKinds } from '../../cluster/rpc/index.ts'
import type { WiredNode } from '../../server/wiring/index.ts'
import type { SimulatedCluster } from './cluster.ts'
import type { PlacedServers } from './placed-servers.ts'

const pollMs = 50
const delayEveryMs = 2_000
const delayMsMax = 4_000
const timeoutMs = 1_000

/**
 * Holds back the responses of the catalog's feed at a data node while `isHeld`. All its other traffic goes on. The poll that is
 * under way at this call still gets through.
 */
function holdCatalog({ cluster: { rpc }, platform: { time } }: WiredNode, isHeld: () => boolean): void {
  const call = rpc.call.bind(rpc)
  rpc.call = async (to, request, options) => {
    const endMs = time.monotonicMs() + options.timeoutMs
    const response = await call(to, request, options)
    while (request[1] === rpcKinds.feed && isHeld()) {
      if (time.monotonicMs() >= endMs) throw new QuorateError('timeout', 'the catalog is held back')
      await sleep(time, pollMs)
    }
    return response
  }
}

/** A fault: data nodes get the catalog late, and meanwhile take over the groups in which they vote. */
export class CatalogDelays {
  readonly #cluster: SimulatedCluster
  readonly #servers: PlacedServers
  readonly #random: SeededRandom
  readonly #heldUntil = new WeakMap<WiredNode, number>()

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
      const running = this.#cluster.nodes.flatMap((node) => {
        const wired = this.#servers.at(node)
        return wired?.isDataNode === true ? [wired] : []
      })
      for (const wired of running) this.#prepare(wired)
      if (running.length === 0) continue
      const wired = this.#random.pick(running)
      const delayMs = delayMsMax * this.#random.unit()
      this.#heldUntil.set(wired, Math.min(scheduler.now + delayMs, options.chaosMs))
      this.#cluster.mark('catalog delayed')
      scheduler.after(delayMs * this.#random.unit(), () => this.#handOverTo(wired.node.group.nodeId))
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
    if (this.#heldUntil.has(wired)) return
    this.#heldUntil.set(wired, 0)
    holdCatalog(wired, () => this.#cluster.scheduler.now < (this.#heldUntil.get(wired) ?? 0))
  }
}

function handOver({ node, broker, cluster }: WiredNode, to: NodeId): void {
  for (const { number, isReady } of broker.partitionGroups) {
    if (!isReady) continue
    cluster.replicas
      .get(number)
      ?.group.transferLeadership(to, { timeoutMs })
      .catch((error: unknown) => isQuorateError(error) || node.fail(error))
  }
}
