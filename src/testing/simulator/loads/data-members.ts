import type { SeededRandom } from '../../../base/util/index.ts'
import { encodeExpectMemberRequest } from '../../../etcd/codec/index.ts'
import type { Violation } from '../checkers/index.ts'
import {
  type ClientPaths,
  type ClusterNode,
  peerPort,
  rootToken,
  type SimulatedCluster,
  urlOf,
} from '../cluster/index.ts'

const dataMemberPromises = {
  joins: 'a data member joins a healed cluster',
  ends: 'a removed data member ends',
} as const

const retryAfterMs = 200

/**
 * Lets the spare machines join as data members, and removes some of them again, while load and faults continue. In between, Redis
 * clients use them like any server, and the nemesis hits them like any node.
 */
export class DataMemberOperator {
  readonly violations: Violation[] = []
  readonly #cluster: SimulatedCluster
  readonly #paths: ClientPaths
  readonly #random: SeededRandom
  #running: Promise<unknown> = Promise.resolve()
  #deadline = Number.POSITIVE_INFINITY

  constructor(cluster: SimulatedCluster, paths: ClientPaths, random: SeededRandom) {
    this.#cluster = cluster
    this.#paths = paths
    this.#random = random
  }

  start(): void {
    const { nodes, options } = this.#cluster
    this.#running = Promise.all(nodes.slice(options.nodes).map((node) => this.#run(node)))
  }

  async finish(deadline: number): Promise<void> {
    this.#deadline = deadline
    await this.#running
  }

  async #run(node: ClusterNode): Promise<void> {
    const cluster = this.#cluster
    const { scheduler, options } = cluster
    const peerOf = ({ name }: ClusterNode) => ({ name, host: name, port: peerPort })
    const { joins, ends } = dataMemberPromises
    await scheduler.wait((options.chaosMs / 2) * this.#random.unit())
    await this.#until(joins, `no server runs for ${node.name}`, () => cluster.serving.length > 0)
    if (cluster.serving[0]?.server?.unary === undefined) return
    const message = encodeExpectMemberRequest({ peerUrl: urlOf(peerOf(node)) })
    const expect = { path: '/quorate.Members/Expect', message, token: rootToken }
    await this.#until(
      joins,
      `${node.name} is not expected`,
      async () => (await this.#paths.unary(expect))?.kind === 'answered',
    )
    cluster.join(node, 0n, cluster.nodes.slice(0, options.nodes).map(peerOf), true)
    let id = 0n
    await this.#until(joins, `${node.name} does not start`, () => {
      id = node.life?.raft?.id ?? 0n
      return id !== 0n
    })
    cluster.mark('data member joined')
    if (node.membership === undefined || this.#random.chance(0.7)) return
    await scheduler.wait((options.chaosMs / 2) * this.#random.unit())
    node.membership.isRemoved = true
    let isNeeded = false
    await this.#until(ends, `${node.name} cannot be removed`, async () => {
      const life = this.#paths.pickServer()
      const result = life && (await this.#paths.call(life, { kind: 'memberRemove', id }))
      if (result?.kind === 'answered' || node.membership === undefined) return true
      isNeeded = result?.kind === 'failed' && cluster.placed?.isNeeded(id, cluster.leader) === true
      return isNeeded
    })
    if (isNeeded) return
    await this.#until(ends, `${node.name} still runs`, () => node.membership === undefined)
    cluster.mark('data member removed')
  }

  async #until(promise: string, facts: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
    const { scheduler } = this.#cluster
    while (scheduler.now < this.#deadline) {
      if (await isDone()) return
      await scheduler.wait(retryAfterMs)
    }
    this.violations.push({ promise, facts })
  }
}
