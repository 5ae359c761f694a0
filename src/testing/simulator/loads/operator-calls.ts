import type { Network } from '../../../base/io/index.ts'
import { isQuorateError, present, type SeededRandom } from '../../../base/util/index.ts'
import type { WiredNode } from '../../../server/wiring/index.ts'
import { type KafkaCall, KafkaConnection, kafkaPort, RedisConnection, redisPort } from '../clients/index.ts'
import {
  type ClusterNode,
  type PlacedServers,
  rootPassword,
  type SimulatedCluster,
} from '../cluster/index.ts'
import { SimulatedProcess } from '../environment/index.ts'

export const retryMs = 50
/** The timeout of calls. It is longer than a server lets a request wait, so that a call seldom outlives its caller. */
export const patienceMs = 35_000

/** How an operator and its clients reach the nodes of a run with data nodes. A result is undefined if the call has failed. */
export class OperatorCalls {
  readonly cluster: SimulatedCluster
  readonly random: SeededRandom
  readonly #servers: PlacedServers
  readonly #name: string
  readonly #network: Network

  constructor(cluster: SimulatedCluster, name: string, random: SeededRandom) {
    this.cluster = cluster
    this.random = random
    this.#servers = present(cluster.placed, 'the run has data nodes')
    this.#name = name
    this.#network = cluster.network.attach(name, new SimulatedProcess(cluster.scheduler), true)
  }

  /** The nodes that serve, and of which `holds` is true. */
  serving(holds: (wired: WiredNode) => boolean = () => true): ClusterNode[] {
    return this.cluster.nodes.filter((node) => {
      const wired = this.#servers.at(node)
      return wired?.served !== undefined && holds(wired)
    })
  }

  pick(holds?: (wired: WiredNode) => boolean): ClusterNode | undefined {
    const nodes = this.serving(holds)
    return nodes.length === 0 ? undefined : this.random.pick(nodes)
  }

  /** Repeats `attempt` until it has a result. */
  async retry<Result>(
    attempt: () => Promise<Result | undefined>,
    endMs: number,
  ): Promise<Result | undefined> {
    const { scheduler } = this.cluster
    while (scheduler.now < endMs) {
      const result = await attempt()
      if (result !== undefined) return result
      await scheduler.wait(retryMs / 5)
    }
    return undefined
  }

  /** Runs `work` inside a random node. Resolves when the work or the node has ended, so no work overlaps with the next. */
  atAnyNode<Result>(work: (wired: WiredNode) => Promise<Result>): Promise<Result | undefined> {
    const node = this.random.pick(this.cluster.nodes)
    const { life, machine } = node
    const wired = this.#servers.at(node)
    if (life === undefined || wired?.served === undefined) return Promise.resolve(undefined)
    return new Promise((resolve) => {
      const end = (result?: Result): void => {
        life.onOver.delete(end)
        resolve(result)
      }
      life.onOver.add(end)
      machine.process.after(0, () => {
        work(wired).then(end, (error: unknown) => (isQuorateError(error) ? end() : wired.node.fail(error)))
      })
    })
  }

  /** One request on a connection of its own. */
  async askBroker<Request, Response>(
    { name: host }: ClusterNode,
    call: KafkaCall<Request, Response>,
    request: Request,
    timeoutMs: number = patienceMs,
  ): Promise<Response | undefined> {
    const client = { scheduler: this.cluster.scheduler, network: this.#network, clientId: this.#name }
    const connection = await unlessLost(KafkaConnection.open(client, { host, port: kafkaPort }))
    if (connection === undefined) return undefined
    return unlessLost(connection.call(call, request, timeoutMs)).finally(() =>
      connection.close('the client ends'),
    )
  }

  connectToRedis({ name: host }: ClusterNode): Promise<RedisConnection | undefined> {
    return unlessLost(RedisConnection.open(this.cluster.scheduler, this.#network, { host, port: redisPort }))
  }

  /** Uses a connection of its own to any node, as root. */
  async withRedis<Result>(
    use: (connection: RedisConnection) => Promise<Result>,
  ): Promise<Result | undefined> {
    const node = this.pick()
    const connection = node && (await this.connectToRedis(node))
    if (connection === undefined) return undefined
    const logInAndUse = async (): Promise<Result> => {
      // AUTH fails until the user exists, so its reply is ignored.
      if (this.cluster.options.users) await connection.call(['AUTH', 'root', rootPassword], patienceMs)
      return use(connection)
    }
    return unlessLost(logInAndUse()).finally(() => connection.close('the client ends'))
  }
}

export function unlessLost<Result>(request: Promise<Result>): Promise<Result | undefined> {
  return request.catch((error: unknown) => {
    if (!isQuorateError(error)) throw error
    return undefined
  })
}
