import { isQuorateError, present, type SeededRandom } from '../../../base/util/index.ts'
import type { FinalData, SharedHistory, Violation } from '../checkers/index.ts'
import {
  type Contents,
  convergence,
  dataOf,
  differenceOf,
  errorOf,
  OwnWriter,
  RedisClient,
  RedisConnection,
  type RedisMember,
  type RedisRecords,
  type RedisServers,
  readContents,
  redisPort,
} from '../clients/index.ts'
import { type ClusterNode, isCalm, rootPassword, type SimulatedCluster } from '../cluster/index.ts'
import { SimulatedProcess } from '../environment/index.ts'

/** The host on which all clients run. No fault cuts it off, but its connections break. */
const clientHost = 'redis clients'
const login = ['AUTH', 'root', rootPassword]
const retryAfterMs = 200
const replyMsMax = 6_000
/** The shortest pause of a client. Shorter ones would cost time and find few more bugs. */
const thinkMsMin = 80

const converted = 'Redis data: a healed cluster completes the conversion of database 0'
/** The servers of a new cluster have reached each other after this time. */
const startMsMax = 1_500
const ownStepCount = 10

/** The Redis clients of a run, and what they saw. */
export class RedisLoad {
  readonly violations: Violation[] = []
  readonly #cluster: SimulatedCluster
  readonly #servers: RedisServers
  readonly #random: SeededRandom
  readonly #network: ReturnType<SimulatedCluster['network']['attach']>
  readonly #clients: readonly RedisClient[]
  readonly #records: RedisRecords = { texts: [], amounts: [], items: [], sessions: [], agreed: [] }
  /** The names of the data directories. */
  readonly #copies = new Map<object, string>()
  /** With sharded data: for each request the replicas on which it may have run. */
  readonly #traces = new Map<string, Set<string>>()
  #running: Promise<unknown> = Promise.resolve()
  #final: FinalData | undefined
  #ownWriterCount = 0
  #isStopped = false

  constructor(cluster: SimulatedCluster, servers: RedisServers, random: SeededRandom, clientCount: number) {
    const { scheduler, network, options } = cluster
    this.#cluster = cluster
    this.#servers = servers
    this.#network = network.attach(clientHost, new SimulatedProcess(scheduler), true)
    this.#clients = Array.from(
      { length: clientCount },
      (_, i) =>
        new RedisClient({
          name: `r${i + 1}`,
          scheduler,
          network: this.#network,
          random: random.fork(),
          members: () => this.#serving().map((node) => this.#memberOf(node)),
          traceCopy: (member) => this.#traceCopy(member),
          records: this.#records,
          thinkMs: Math.max(thinkMsMin, options.thinkMs),
          login: options.users ? login : undefined,
          asksMajority: i % 2 === 1,
        }),
    )
    this.#random = random.fork()
  }

  get history(): SharedHistory {
    return { ...this.#records, final: this.#final }
  }

  start(): void {
    const { scheduler, options } = this.#cluster
    const clients = this.#clients.map((client) => client.run())
    if (this.#isSharded && isCalm(options)) clients.push(this.#keepWritingOwnKeys())
    if (options.redisExtras?.includes('conversion'))
      scheduler.after(options.chaosMs * (0.2 + 0.6 * this.#random.unit()), () => void this.#convert())
    this.#running = Promise.all(clients)
  }

  /** Ends the load, and waits until all members of the healed cluster have the same data. */
  async finish(deadline: number): Promise<void> {
    const { scheduler } = this.#cluster
    this.#isStopped = true
    for (const client of this.#clients) client.stop()
    if (!this.#servers.areUsed) return
    await this.#running
    if (this.#servers.mode === 'consistent' && !(await this.#untilConverted(deadline))) return
    let facts = ''
    while (scheduler.now < deadline) {
      const nodes = this.#healable()
      const all = await Promise.all(nodes.map((node) => this.#read(node)))
      const missing = all.indexOf(undefined)
      const difference = missing < 0 ? differenceOf(all as Contents[], nodes) : undefined
      if (missing < 0 && difference === undefined) {
        this.#final = this.#finalOf(present(all[0], 'there is a member'), nodes)
        if (this.#isSharded) for (const node of nodes) await this.#writeOwnKeys(node, ownStepCount)
        return
      }
      facts =
        difference ?? `${nodes[missing]?.name} does not serve a Redis client, or serves one that must log in`
      await scheduler.wait(retryAfterMs)
    }
    this.violations.push({ promise: convergence, facts })
  }

  get #isSharded(): boolean {
    return this.#servers.replicationFactor !== 'all'
  }

  /** Restarts the members with `--redis-mode consistent`, one after the other. Those that are down get it at their start. */
  async #convert(): Promise<void> {
    const cluster = this.#cluster
    this.#servers.mode = 'consistent'
    for (const [node, life] of cluster.nodes.map((node) => [node, node.life] as const)) {
      if (life === undefined || node.life !== life) continue
      await cluster.stop(node)
      cluster.restart(node)
      await cluster.scheduler.wait(this.#random.between(0, startMsMax))
    }
  }

  /** Waits for the conversion of database 0. Resolves with false if it is not complete at the deadline. */
  async #untilConverted(deadline: number): Promise<boolean> {
    const { scheduler } = this.#cluster
    const behind = (): ClusterNode | undefined =>
      this.#healable().find(({ life }) => life?.server?.isConvertingRedis !== false)
    while (behind() !== undefined && scheduler.now < deadline) await scheduler.wait(retryAfterMs)
    const node = behind()
    if (node === undefined) this.#cluster.mark('redis converted')
    else this.violations.push({ promise: converted, facts: `${node.name} has not` })
    return node === undefined
  }

  async #keepWritingOwnKeys(): Promise<void> {
    const { scheduler } = this.#cluster
    await scheduler.wait(startMsMax)
    while (!this.#isStopped) {
      const nodes = this.#serving()
      if (nodes.length > 0) await this.#writeOwnKeys(this.#random.pick(nodes), 10 * ownStepCount)
      await scheduler.wait(retryAfterMs)
    }
  }

  async #writeOwnKeys({ name }: ClusterNode, stepCount: number): Promise<void> {
    const { scheduler, options } = this.#cluster
    let connection: RedisConnection | undefined
    try {
      connection = await RedisConnection.open(scheduler, this.#network, { host: name, port: redisPort })
      if (options.users) await connection.call(login, replyMsMax)
      const writer = new OwnWriter(`${name}.${++this.#ownWriterCount}`, connection, this.#random)
      for (let left = stepCount; left > 0 && (await writer.step()); left--)
        await scheduler.wait(20 * this.#random.unit())
      this.violations.push(
        ...writer.violations.map((one) => ({
          ...one,
          facts: `at ${scheduler.now.toFixed(1)}, ${one.facts}`,
        })),
      )
    } catch (error) {
      if (!isQuorateError(error)) throw error
    } finally {
      connection?.close('the client ends')
    }
  }

  #serving(): readonly ClusterNode[] {
    const { serving, dataMembers } = this.#cluster
    return [
      ...serving.map(({ node }) => node),
      ...dataMembers.filter(({ life }) => life?.server !== undefined),
    ]
  }

  #healable(): readonly ClusterNode[] {
    return [...this.#cluster.healableNodes, ...this.#cluster.dataMembers]
  }

  #memberOf({ name, membership }: ClusterNode): RedisMember {
    const { data } = present(membership, 'a server that runs is a member')
    const copy = this.#copies.get(data) ?? `${name}/${this.#copies.size + 1}`
    this.#copies.set(data, copy)
    return { host: name, copy }
  }

  /** With sharded data, a request can run at any node. So each request counts as a replica of its own. */
  #traceCopy(member: RedisMember): () => string {
    if (this.#servers.replicationFactor === 'all') return () => member.copy
    const [name, copies] = [`request ${this.#traces.size + 1} at ${member.copy}`, new Set<string>()]
    this.#traces.set(name, copies)
    return () => {
      for (const node of this.#serving()) copies.add(this.#memberOf(node).copy)
      return name
    }
  }

  /** Everything that this member has. Undefined if it does not reply. */
  async #read({ name }: ClusterNode): Promise<Contents | undefined> {
    const address = { host: name, port: redisPort }
    let connection: RedisConnection | undefined
    try {
      const opened = await RedisConnection.open(this.#cluster.scheduler, this.#network, address)
      connection = opened
      if (this.#cluster.marks.has('access control on')) {
        // Wait until the node requires a login: a data member learns of the users only from its copy of the catalog.
        if (!errorOf(await opened.call(['GET', 'set'], replyMsMax))?.startsWith('NOAUTH')) return undefined
        await opened.call(login, replyMsMax)
      }
      const { replicationFactor } = this.#servers
      if (replicationFactor !== 'all' && this.#servers.mode === 'always-writable') {
        // WAIT comes first: writes that a member has taken for other replicas are not visible until those have them.
        const others = Math.min(replicationFactor, this.#healable().length) - 1
        if ((await opened.call(['WAIT', `${others}`, '1000'], replyMsMax)) !== others) return undefined
      }
      return await readContents(opened)
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return undefined
    } finally {
      connection?.close('the client ends')
    }
  }

  #finalOf(contents: Contents, nodes: readonly ClusterNode[]): FinalData {
    const copies = new Set(nodes.map((node) => this.#memberOf(node).copy))
    for (const [name, traced] of this.#traces)
      if ([...traced].every((copy) => copies.has(copy))) copies.add(name)
    return { readAt: this.#cluster.scheduler.now, copies, ...dataOf(contents) }
  }
}
