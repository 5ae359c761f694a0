import { isQuorateError, present, type SeededRandom } from '../base/index.ts'
import type { Reply } from '../redis-codec/index.ts'
import type { SimulatedCluster } from './cluster.ts'
import type { ClusterNode } from './cluster-node.ts'
import type { Violation } from './history.ts'
import { SimulatedProcess } from './process.ts'
import { RedisConnection } from './redis-connection.ts'
import { SharedClient, type SharedMember, type SharedRecords } from './shared-client.ts'
import type { FinalData, SharedHistory } from './shared-history.ts'
import { redisPort, type SharedServers } from './shared-servers.ts'

/** The host on which all clients run. No fault cuts it off, but its connections break. */
const clientHost = 'redis clients'
const retryAfterMs = 200
const replyMsMax = 6_000
/** Shorter pauses would cost more time than they find. */
const thinkMsMin = 80

/** What one member has: the contents of each key as text. */
type Contents = ReadonlyMap<string, readonly string[]>

/** The Redis clients of a run, and what they saw. */
export class SharedLoad {
  readonly violations: Violation[] = []
  readonly #cluster: SimulatedCluster
  readonly #servers: SharedServers
  readonly #network: ReturnType<SimulatedCluster['network']['attach']>
  readonly #clients: readonly SharedClient[]
  readonly #records: SharedRecords = { texts: [], amounts: [], items: [], sessions: [], agreed: [] }
  /** The names of the data directories. */
  readonly #copies = new Map<object, string>()
  /** When servers keep parts of the data: for each request the copies on which it may have run. */
  readonly #traces = new Map<string, Set<string>>()
  #running: Promise<unknown> = Promise.resolve()
  #final: FinalData | undefined

  constructor(cluster: SimulatedCluster, servers: SharedServers, random: SeededRandom, clientCount: number) {
    const { scheduler, network, options } = cluster
    this.#cluster = cluster
    this.#servers = servers
    this.#network = network.attach(clientHost, new SimulatedProcess(scheduler), true)
    this.#clients = Array.from(
      { length: clientCount },
      (_, i) =>
        new SharedClient({
          name: `r${i + 1}`,
          scheduler,
          network: this.#network,
          random: random.fork(),
          members: () => cluster.serving.map(({ node }) => this.#memberOf(node)),
          traceCopy: (member) => this.#traceCopy(member),
          records: this.#records,
          thinkMs: Math.max(thinkMsMin, options.thinkMs),
          asksMajority: i % 2 === 1,
        }),
    )
  }

  get history(): SharedHistory {
    return { ...this.#records, final: this.#final }
  }

  start(): void {
    this.#running = Promise.all(this.#clients.map((client) => client.run()))
  }

  /** Ends the load, and waits until all members of the healed cluster have the same data. */
  async finish(deadline: number): Promise<void> {
    const { scheduler } = this.#cluster
    for (const client of this.#clients) client.stop()
    if (!this.#servers.areUsed) return
    await this.#running
    let facts = ''
    while (scheduler.now < deadline) {
      const nodes = this.#cluster.healableNodes
      const all = await Promise.all(nodes.map((node) => this.#read(node)))
      const missing = all.indexOf(undefined)
      const difference = missing < 0 ? differenceOf(all as Contents[], nodes) : undefined
      if (missing < 0 && difference === undefined) {
        this.#final = this.#finalOf(present(all[0], 'there is a member'), nodes)
        return
      }
      facts = difference ?? `${nodes[missing]?.name} does not answer a Redis client`
      await scheduler.wait(retryAfterMs)
    }
    this.violations.push({ promise: 'Redis data: all members of a healed cluster have the same', facts })
  }

  #memberOf({ name, membership }: ClusterNode): SharedMember {
    const { data } = present(membership, 'a server that runs is a member')
    const copy = this.#copies.get(data) ?? `${name}/${this.#copies.size + 1}`
    this.#copies.set(data, copy)
    return { host: name, copy }
  }

  /** When servers keep parts of the data, a request can run anywhere. So it counts as a copy of its own. */
  #traceCopy(member: SharedMember): () => string {
    if (this.#servers.kept === 'all') return () => member.copy
    const [name, copies] = [`request ${this.#traces.size + 1} at ${member.copy}`, new Set<string>()]
    this.#traces.set(name, copies)
    return () => {
      for (const { node } of this.#cluster.serving) copies.add(this.#memberOf(node).copy)
      return name
    }
  }

  /** Everything that this member has. Undefined if it does not answer. */
  async #read({ name }: ClusterNode): Promise<Contents | undefined> {
    const address = { host: name, port: redisPort }
    let connection: RedisConnection | undefined
    try {
      const opened = await RedisConnection.open(this.#cluster.scheduler, this.#network, address)
      connection = opened
      const { kept } = this.#servers
      if (kept !== 'all') {
        // Clients do not see what a member has taken for others until they have it.
        const others = Math.min(kept, this.#cluster.healableNodes.length) - 1
        if ((await opened.call(['WAIT', `${others}`, '1000'], replyMsMax)) !== others) return undefined
      }
      const keys = listOf(await opened.call(['KEYS', '*'], replyMsMax))?.sort()
      if (keys === undefined) return undefined
      const read = async (key: string) =>
        [key, contentsOf(key, await opened.call(readOf(key), replyMsMax))] as const
      const contents = await Promise.all(keys.map(read))
      if (contents.some(([, texts]) => texts === undefined)) return undefined
      // A key can end between the two requests.
      return new Map(contents.flatMap(([key, texts = []]) => (texts.length > 0 ? [[key, texts]] : [])))
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return undefined
    } finally {
      connection?.close('the client ends')
    }
  }

  #finalOf(contents: Contents, nodes: readonly ClusterNode[]): FinalData {
    const texts = new Map<string, string>()
    const counters = new Map<string, number>()
    const sessions = new Set<string>()
    for (const [key, [text = '', ...others]] of contents) {
      if (key.startsWith('text:')) texts.set(key, text)
      else if (key.startsWith('count:')) counters.set(key, Number(text))
      else if (key.startsWith('session:')) sessions.add(key)
      else if (key === 'hash') {
        for (const pair of [text, ...others]) {
          const [field = '', value = ''] = pair.split(' ')
          texts.set(`${key} ${field}`, value)
        }
      }
    }
    const copies = new Set(nodes.map((node) => this.#memberOf(node).copy))
    for (const [name, traced] of this.#traces)
      if ([...traced].every((copy) => copies.has(copy))) copies.add(name)
    return {
      readAt: this.#cluster.scheduler.now,
      copies,
      ...{ texts, counters, sessions, items: new Set(contents.get('set')) },
    }
  }
}

function readOf(key: string): readonly string[] {
  if (key === 'set') return ['SMEMBERS', key]
  return key === 'hash' ? ['HGETALL', key] : ['GET', key]
}

/** In a fixed order, and of a hash in pairs. Undefined for an error. */
function contentsOf(key: string, reply: Reply): readonly string[] | undefined {
  const texts = listOf(reply)
  if (key !== 'hash') return texts?.sort()
  return texts?.flatMap((text, i) => (i % 2 === 0 ? [`${text} ${texts[i + 1]}`] : [])).sort()
}

function listOf(reply: Reply): string[] | undefined {
  if (typeof reply === 'string') return [reply]
  return Array.isArray(reply) ? reply.map(String) : reply === null ? [] : undefined
}

function differenceOf(all: readonly Contents[], nodes: readonly ClusterNode[]): string | undefined {
  const [first, ...others] = all
  for (const [i, other] of others.entries()) {
    for (const key of new Set([...(first?.keys() ?? []), ...other.keys()])) {
      const [one, two] = [first?.get(key), other.get(key)].map((texts) => texts?.join(' ') ?? 'nothing')
      if (one !== two) return `${key} is ${one} on ${nodes[0]?.name}, ${two} on ${nodes[i + 1]?.name}`
    }
  }
  return undefined
}
