import { isQuorateError, type SeededRandom } from '../../../base/util/index.ts'
import {
  type AtomicCall,
  type AtomicOutcome,
  type ConsistentHistory,
  cachePromises,
  describeAtomicCall,
  type Violation,
  workerPromises,
} from '../checkers/index.ts'
import {
  ConsistentClient,
  ConsistentSession,
  channel,
  RedisConnection,
  readsOf,
  redisPort,
} from '../clients/index.ts'
import { type ClusterNode, rootPassword, type SimulatedCluster } from '../cluster/index.ts'
import { SimulatedProcess } from '../environment/index.ts'
import { BlockedWorkers } from './blocked-workers.ts'
import { CacheUser } from './cache-user.ts'
import { DocumentUser } from './document-user.ts'
import type { ExtraSetup } from './extra-load.ts'
import { FreshReader } from './fresh-reader.ts'
import { FunctionUser } from './function-user.ts'
import { RenameUser } from './rename-user.ts'
import { SearchUser } from './search-user.ts'

export const healedPromises = {
  serves: 'consistent Redis: a healed cluster serves',
  equal: 'consistent Redis: all replicas of a healed cluster have the same data',
  left: 'consistent Redis: a client that has gone takes no element',
  errors: 'consistent Redis: a valid request is not called invalid',
} as const

const clientHost = 'redis clients'
/**
 * Errors that call a request invalid. Two are excused: a long request before the login is a protocol error, as in Redis, and a
 * new cluster refuses all requests until each member has published its version.
 */
const invalidRequest = /^(ERR(?! Protocol error| Consistent databases need this release)|WRONGTYPE|CROSSSLOT)/
const retryAfterMs = 200
/** The timeouts of clients. The last is longer than a server waits for a leader. */
const patiencesMs = [500, 2_000, 15_000]
const readerPatienceMs = 1_000
const readEveryMs = 25
const thinkTimesMs = [20, 50, 100]
/** A new round begins at these limits, because the search through its orders is exponential in its calls without a reply. */
const roundLimits = { calls: 24, open: 5 }
/** Differences of wall clocks without faults (redis-servers.ts), and with clocks that drift. */
const clockErrorsMs = { exact: 210, drifting: 2_000 }

/** The clients of a consistent Redis database, and what they saw. */
export class ConsistentLoad {
  readonly violations: Violation[] = []
  readonly #cluster: SimulatedCluster
  readonly #random: SeededRandom
  readonly #network: ReturnType<SimulatedCluster['network']['attach']>
  readonly #clients: readonly ConsistentClient[]
  readonly #workers: BlockedWorkers | undefined
  readonly #cache: CacheUser | undefined
  readonly #functions: FunctionUser | undefined
  readonly #fresh: FreshReader | undefined
  readonly #renames: RenameUser | undefined
  readonly #documents: DocumentUser | undefined
  readonly #search: SearchUser | undefined
  readonly #calls: AtomicCall[] = []
  /** The calls of the readers. They do not count towards a round's limits, because reads add nothing to its search. */
  readonly #reads: AtomicCall[] = []
  readonly #heard: string[][] = []
  readonly #rounds = { data: 1, lock: 1 }
  readonly #left: { readonly host: string; readonly key: string }[] = []
  #running: Promise<unknown> = Promise.resolve()
  #isStopped = false

  constructor(cluster: SimulatedCluster, random: SeededRandom, clientCount: number) {
    const { scheduler, network, options } = cluster
    const { redisExtras: extras = [] } = options
    this.#cluster = cluster
    this.#random = random
    this.#network = network.attach(clientHost, new SimulatedProcess(scheduler), true)
    this.#clients = Array.from({ length: clientCount }, (_, i) => {
      const name = `r${i + 1}`
      return new ConsistentClient({
        name,
        scheduler,
        random: random.fork(),
        thinkMs: random.pick(thinkTimesMs),
        avoidsLocks: extras.includes('eviction'),
        connect: () => this.#connect(name, this.#pickServing(), random.pick(patiencesMs)),
        roundOf: (kind) => this.#roundOf(kind),
        noteLeft: (host, key) => this.#left.push({ host, key }),
      })
    })
    if (extras.includes('workers')) this.#workers = new BlockedWorkers(this.#extraSetup('worker'))
    if (extras.includes('eviction')) this.#cache = new CacheUser(this.#extraSetup('cache'))
    if (extras.includes('functions')) this.#functions = new FunctionUser(this.#extraSetup('functions'))
    if (extras.includes('freshness')) this.#fresh = new FreshReader(this.#extraSetup('fresh'))
    if (extras.includes('renames') && this.#cache === undefined)
      this.#renames = new RenameUser(this.#extraSetup('renames'))
    if (extras.includes('documents') && this.#cache === undefined)
      this.#documents = new DocumentUser(this.#extraSetup('documents'))
    if (extras.includes('search') && this.#cache === undefined)
      this.#search = new SearchUser(this.#extraSetup('search'))
  }

  get history(): ConsistentHistory {
    const { faults } = this.#cluster.options
    const errorMs = faults.includes('clockRate') ? clockErrorsMs.drifting : clockErrorsMs.exact
    const clockErrorMs = faults.includes('wallJump') ? Number.POSITIVE_INFINITY : errorMs
    const reads = this.#reads.filter(({ outcome }) => outcome.kind === 'answered')
    return {
      calls: [...this.#calls, ...reads, ...(this.#functions?.calls ?? [])],
      heard: this.#heard,
      clockErrorMs,
    }
  }

  start(): void {
    const readers = this.#cluster.nodes.map((node) => this.#readAt(node))
    const extras = [
      this.#workers,
      this.#cache,
      this.#functions,
      this.#fresh,
      this.#renames,
      this.#documents,
      this.#search,
    ]
    const clients = [...this.#clients, ...extras].map((client) => client?.run())
    this.#running = Promise.all([...clients, ...readers, this.#listen()])
  }

  /** Ends the load, and reads what it has left: from the leader, and then from each replica. */
  async finish(deadline: number): Promise<void> {
    this.#isStopped = true
    for (const client of this.#clients) client.stop()
    if (!this.#cluster.shared?.areUsed) return
    await this.#running
    this.violations.push(...(this.#cache?.violations ?? []), ...(this.#fresh?.violations ?? []))
    for (const call of [...this.#calls, ...(this.#functions?.calls ?? [])]) {
      if (call.outcome.kind !== 'failed' || !invalidRequest.test(call.outcome.error)) continue
      this.violations.push({ promise: healedPromises.errors, facts: describeAtomicCall(call) })
    }
    const nodes = [...this.#cluster.healableNodes, ...this.#cluster.dataMembers]
    const until = async (promise: string, node: ClusterNode, check: Check): Promise<void> => {
      const facts = await this.#problemAt(node, check, deadline)
      if (facts !== undefined) this.violations.push({ promise, facts: `${node.name}: ${facts}` })
    }
    for (const node of nodes) await until(healedPromises.serves, node, (session) => this.#write(session))
    if (this.violations.length > 0) return
    const reader = this.#random.pick(nodes)
    await until(healedPromises.serves, reader, (session) => this.#pushToLeft(session, nodes))
    await until(healedPromises.serves, reader, (session) => this.#readFinally(session))
    // After a new final read, the replicas that matched the earlier one are compared again.
    for (let callCount = -1; callCount !== this.#calls.length && this.violations.length === 0;) {
      callCount = this.#calls.length
      for (const node of nodes) await until(healedPromises.equal, node, (session) => this.#compare(session))
    }

    const [workers, cache, functions] = [this.#workers, this.#cache, this.#functions]
    if (workers !== undefined) {
      const problem = await this.#problemAt(reader, (session) => workers.look(session), deadline)
      this.violations.push(...workers.violations)
      if (problem !== undefined && this.violations.length === 0)
        this.violations.push({ promise: workerPromises.served, facts: problem })
    }
    if (functions !== undefined)
      await until(healedPromises.serves, reader, (session) => functions.callAll(session))
    for (const user of [this.#renames, this.#documents, this.#search]) {
      if (user === undefined) continue
      for (const node of nodes) await until(healedPromises.serves, node, (session) => user.look(session))
      this.violations.push(...user.violations)
    }
    // This is last, because it leaves no room for writes.
    if (cache !== undefined)
      for (const node of nodes) await until(cachePromises.limit, node, (session) => cache.squeeze(session))
  }

  #extraSetup(client: string): ExtraSetup {
    return {
      cluster: this.#cluster,
      random: this.#random.fork(),
      isStopped: () => this.#isStopped,
      pickServing: () => this.#pickServing(),
      connect: (node, patienceMs) => this.#connect(client, node, patienceMs),
    }
  }

  /** Repeats a check until it finds no problem. Returns the problem that remains at the deadline. */
  async #problemAt(node: ClusterNode, check: Check, deadline: number): Promise<string | undefined> {
    const { scheduler } = this.#cluster
    for (;;) {
      const session = await this.#connect('last', node, Math.max(...patiencesMs))
      const problem = session === undefined ? 'it accepts no client' : await check(session)
      session?.connection.close('the client ends')
      if (problem === undefined || scheduler.now >= deadline) return problem
      await scheduler.wait(retryAfterMs)
    }
  }

  async #write(session: ConsistentSession): Promise<string | undefined> {
    if ((await this.#cache?.lift(session)) === false) return 'it refuses CONFIG SET'
    return (await session.prepare(['SET', 'healed', session.host])) ? undefined : 'it acknowledges no write'
  }

  /** Pushes to each list on which a departed client waited. Servers that are left out may not know that it has gone. */
  async #pushToLeft(session: ConsistentSession, nodes: readonly ClusterNode[]): Promise<string | undefined> {
    const keys = this.#left
      .filter(({ host }) => nodes.some(({ name }) => name === host))
      .map(({ key }) => key)
    // A CONFIG SET whose client has given up can take effect after those of `#write`.
    if ((await this.#cache?.lift(session)) === false) return 'it refuses CONFIG SET'
    for (const key of keys) {
      if (!(await session.prepare(['RPUSH', key, 'job']))) return 'it acknowledges no write'
      if ((await session.read(['LLEN', key])) === 0)
        this.violations.push({ promise: healedPromises.left, facts: key })
    }
    return undefined
  }

  async #readFinally(session: ConsistentSession): Promise<string | undefined> {
    const done = new Set(this.#finals().map(({ round }) => round))
    for (let number = 1; number <= this.#rounds.data; number++) {
      const round = `data${number}`
      if (done.has(round)) continue
      const outcome = await readRound(session, round)
      if (outcome.kind !== 'answered') return `the last read of ${round} has no reply`
    }
    return undefined
  }

  async #compare(session: ConsistentSession): Promise<string | undefined> {
    if (!(await session.prepare(['READONLY']))) return 'it refuses READONLY'
    for (const { round, commands, outcome } of this.#finals()) {
      const reads = commands.map((command) => session.read(command))
      const [own, final] = [await Promise.all(reads), outcome.kind === 'answered' && outcome.replies].map(
        (all) => JSON.stringify(all),
      )
      if (own === final) continue
      // A write whose client has given up can take effect after the final read. The checker judges both reads.
      if (await session.prepare(['READWRITE'])) await readRound(session, round)
      return `${round} is ${own}, not ${final}`
    }
    return undefined
  }

  /** The latest final read of each round. */
  #finals(): AtomicCall[] {
    const finals = this.#calls.filter(({ isFinal, outcome }) => isFinal && outcome.kind === 'answered')
    return [...new Map(finals.map((call) => [call.round, call])).values()]
  }

  /** Runs a client that only reads. At a leader that is cut off, other clients soon block in a write and miss stale reads. */
  async #readAt(node: ClusterNode): Promise<void> {
    const { scheduler } = this.#cluster
    while (!this.#isStopped) {
      const isServing = node.life?.server !== undefined && !node.isLeftOut
      const session = isServing
        ? await this.#connect('reader', node, readerPatienceMs, this.#reads)
        : undefined
      while (session?.connection.isClosed === false && !this.#isStopped) {
        const round = `data${this.#rounds.data}`
        await session.perform({ round, commands: readsOf(round).slice(0, 4) }, 'transaction')
        const isLeader = node.life?.server?.redisRaft?.role === 'leader'
        await scheduler.wait((isLeader ? readEveryMs : 5 * readEveryMs) * 2 * this.#random.unit())
      }
      session?.connection.close('the client ends')
      await scheduler.wait(retryAfterMs)
    }
  }

  /** Subscribes at one server after the other. */
  async #listen(): Promise<void> {
    const { scheduler } = this.#cluster
    while (!this.#isStopped) {
      const session = await this.#connect('listener', this.#pickServing(), Math.min(...patiencesMs))
      if (await session?.prepare(['SUBSCRIBE', channel])) this.#heard.push(session?.connection.messages ?? [])
      do await scheduler.wait(retryAfterMs)
      while (session?.connection.isClosed === false && !this.#isStopped)
      session?.connection.close('the client ends')
    }
  }

  #roundOf(kind: 'data' | 'lock'): string {
    const calls = this.#calls.filter(({ round }) => round === `${kind}${this.#rounds[kind]}`)
    const open = calls.filter(({ outcome }) => outcome.kind === 'unknown')
    if (calls.length >= roundLimits.calls || open.length >= roundLimits.open) this.#rounds[kind]++
    return `${kind}${this.#rounds[kind]}`
  }

  #pickServing(): ClusterNode | undefined {
    const { serving, dataMembers } = this.#cluster
    const nodes = [
      ...serving.map(({ node }) => node),
      ...dataMembers.filter(({ life }) => life?.server !== undefined),
    ]
    return nodes.length === 0 ? undefined : this.#random.pick(nodes)
  }

  async #connect(
    client: string,
    node: ClusterNode | undefined,
    patienceMs: number,
    calls: AtomicCall[] = this.#calls,
  ): Promise<ConsistentSession | undefined> {
    if (node === undefined) return undefined
    const { scheduler, options } = this.#cluster
    const host = node.name
    try {
      const connection = await RedisConnection.open(scheduler, this.#network, { host, port: redisPort })
      // AUTH fails until the user exists, so its reply is ignored.
      if (options.users) await connection.call(['AUTH', 'root', rootPassword], patienceMs)
      const name = `${client} at ${host}`
      const session = new ConsistentSession({
        name,
        host,
        scheduler,
        connection,
        patienceMs,
        calls,
      })
      return (await session.prepare(['SELECT', options.redisMode === 'consistent' ? '0' : '1']))
        ? session
        : undefined
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return undefined
    }
  }
}

function readRound(session: ConsistentSession, round: string): Promise<AtomicOutcome> {
  return session.perform({ round, commands: readsOf(round), isFinal: true }, 'transaction')
}

/** Resolves with a problem, or with nothing. */
type Check = (session: ConsistentSession) => Promise<string | undefined>
