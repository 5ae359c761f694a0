import { isQuorateError, SeededRandom } from '../../../base/util/index.ts'
import type { Reply } from '../../../redis/codec/index.ts'
import { checkExpiry, type ExpiringItem, type Violation } from '../checkers/index.ts'
import { clockErrorMsMax, RedisConnection, redisPort } from '../clients/index.ts'
import {
  ClientPaths,
  rootPassword,
  type ServerAnswer,
  type ServerRequest,
  type SimulatedCluster,
} from '../cluster/index.ts'
import { SimulatedProcess } from '../environment/index.ts'

const expiryStream = 0x771
/** Above the ids of all other leases. */
const leaseIdsFrom = 3_000_000n
const ttlSeconds = 3
const ttlMs = 1_000 * ttlSeconds
/** A round ends after this time, also if something still exists. */
const roundMsMax = 10 * ttlMs
const readEveryMs = 200
const patienceMs = 4_000

/** Something with a TTL. Both calls return undefined if they fail. */
interface Subject {
  readonly name: string
  create(): Promise<ExpiringItem['kind'] | undefined>
  exists(): Promise<boolean | undefined>
}

/**
 * Creates leases and Redis keys with a TTL in the healed cluster, and reads them until they are gone. Meanwhile it injects faults
 * of its own, whose times `checkExpiry` knows: first repeated short stalls of all servers, then an outage.
 *
 * During the faults of the nemesis, it only grants leases with a deadline. The other checkers see what they do to the replicas.
 */
export class ExpiryLoad {
  readonly #cluster: SimulatedCluster
  readonly #random: SeededRandom
  readonly #paths: ClientPaths
  readonly #network: ReturnType<SimulatedCluster['network']['attach']>
  readonly #items: ExpiringItem[] = []
  readonly #stalls: { from: number; until: number }[] = []
  readonly #violations: Violation[] = []
  #count = 0
  #isHealed = false
  #granting: Promise<void> = Promise.resolve()

  constructor(cluster: SimulatedCluster, seed: number) {
    this.#cluster = cluster
    this.#random = new SeededRandom(seed ^ expiryStream)
    this.#paths = new ClientPaths(cluster, this.#random.fork())
    this.#network = cluster.network.attach('expiry clients', new SimulatedProcess(cluster.scheduler), true)
  }

  get violations(): readonly Violation[] {
    const lateMsMax = 500 + 4 * this.#cluster.options.tuning.heartbeatMs
    const history = { items: this.#items, stalls: this.#stalls, clockErrorMs: 2 * clockErrorMsMax, lateMsMax }
    return [...this.#violations, ...checkExpiry(history), ...this.#paths.violations]
  }

  start(): void {
    this.#granting = this.#keepGranting()
  }

  async finish(): Promise<void> {
    this.#isHealed = true
    await this.#granting
    // Only the real server promises these bounds.
    if (this.#paths.pickServer()?.server?.unary === undefined) return
    this.#setClocks()
    await this.#round((isOver) => this.#stallRepeatedly(isOver))
    if (this.#survivesOutage) await this.#round(() => this.#stopForAWhile())
  }

  async #keepGranting(): Promise<void> {
    while (!this.#isHealed) {
      if (this.#paths.pickServer()?.server?.unary !== undefined) await this.#lease(true).create()
      await this.#cluster.scheduler.wait(this.#random.between(0, 1_000))
    }
  }

  /** Synchronises the wall clocks, which a deadline needs. In runs with Redis clients they already agree. */
  #setClocks(): void {
    const { shared, nodes } = this.#cluster
    if (shared !== undefined) return
    const wallMs = Math.max(...nodes.map(({ machine }) => machine.clock.wallMs))
    for (const { machine } of nodes)
      machine.clock.setWall(wallMs + this.#random.between(0, 2 * clockErrorMsMax))
  }

  /** Whether all servers may be stopped. A damaged or outdated member may need the others, and one left out must stay so. */
  get #survivesOutage(): boolean {
    const { hasDamage, oldCopies, options } = this.#cluster
    return !hasDamage && oldCopies.size === 0 && !options.healsMajority && !options.members
  }

  async #round(disturb: (isOver: () => boolean) => Promise<void>): Promise<void> {
    const endAt = this.#cluster.scheduler.now + roundMsMax
    const makers = [() => this.#lease(false), () => this.#lease(true)]
    // Redis keys need a consistent database: reads of the always-writable one are not linearizable, and check-redis-items.ts
    // checks its TTLs. A run with eviction ends with a full database.
    const { consistentRedis, redisExtras = [] } = this.#cluster.options
    if (consistentRedis && !redisExtras.includes('eviction')) makers.push(() => this.#redisKey())
    const created = await Promise.all(makers.map((make) => this.#create(make, endAt)))
    let isOver = false
    const disturbed = disturb(() => isOver)
    await Promise.all(created.map((one) => one && this.#readUntilGone(one.subject, one.item, endAt)))
    isOver = true
    await disturbed
  }

  /** Creates something with a TTL. Each attempt has a new subject, because a call that has failed may still happen. */
  async #create(
    make: () => Subject,
    endAt: number,
  ): Promise<{ subject: Subject; item: ExpiringItem } | undefined> {
    const { scheduler } = this.#cluster
    for (; scheduler.now < endAt; await scheduler.wait(readEveryMs)) {
      const subject = make()
      const calledAt = scheduler.now
      const kind = await subject.create()
      if (kind === undefined) continue
      const { name } = subject
      const item = { name, kind, ttlMs, calledAt, answeredAt: scheduler.now, found: [], goneAt: undefined }
      this.#items.push(item)
      return { subject, item }
    }
    this.#violations.push({ promise: 'a healed cluster serves', facts: `it does not create ${make().name}` })
    return undefined
  }

  async #readUntilGone(subject: Subject, item: ExpiringItem, endAt: number): Promise<void> {
    const { scheduler } = this.#cluster
    for (; item.goneAt === undefined && scheduler.now < endAt; await scheduler.wait(readEveryMs)) {
      const calledAt = scheduler.now
      const exists = await subject.exists()
      if (exists === true) item.found.push({ calledAt, electedAt: this.#cluster.lastElectedAt })
      if (exists === false) item.goneAt = scheduler.now
    }
  }

  /** Pauses all servers together again and again, so that the leader stays, as in a busy program that embeds a node. */
  async #stallRepeatedly(isOver: () => boolean): Promise<void> {
    const { scheduler, options } = this.#cluster
    for (;;) {
      await scheduler.wait(this.#random.between(ttlMs / 6, ttlMs / 2))
      if (isOver()) return
      const machines = this.#cluster.healableNodes.map(({ machine }) => machine)
      const from = scheduler.now
      for (const machine of machines) machine.pause()
      await scheduler.wait(options.tuning.electionMs * (1.1 + this.#random.unit()))
      for (const machine of machines) machine.resume()
      this.#stalls.push({ from, until: scheduler.now })
      this.#cluster.mark('all stalled')
    }
  }

  /** Kills the leader or all servers. They return before or after the TTL has passed. */
  async #stopForAWhile(): Promise<void> {
    const cluster = this.#cluster
    await cluster.scheduler.wait(this.#random.between(ttlMs / 2, ttlMs - readEveryMs))
    const { leader } = cluster
    const nodes = leader !== undefined && this.#random.chance(0.5) ? [leader] : cluster.healableNodes
    for (const node of nodes) cluster.kill(node)
    await cluster.scheduler.wait(this.#random.between(0, ttlMs))
    for (const node of nodes) cluster.restart(node)
  }

  /** Returns a lease as a subject. It has no keys, so the checkers of the keys need not know it. */
  #lease(hasDeadline: boolean): Subject {
    const id = leaseIdsFrom + BigInt(++this.#count)
    return {
      name: `lease ${id}`,
      create: async () => {
        if ((await this.#callEtcd({ kind: 'leaseGrant', id, ttlSeconds, hasDeadline })) === undefined)
          return undefined
        if (!hasDeadline) return 'lease'
        this.#cluster.mark('lease has a deadline')
        return 'deadline'
      },
      exists: async () => (await this.#callEtcd({ kind: 'leaseList' }))?.leases?.includes(id),
    }
  }

  #redisKey(): Subject {
    const key = `expiring:${++this.#count}`
    return {
      name: `Redis key ${key}`,
      create: async () =>
        (await this.#callRedis(['SETEX', key, `${ttlSeconds}`, 'value'])) === undefined
          ? undefined
          : 'deadline',
      exists: async () => {
        const count = await this.#callRedis(['EXISTS', key])
        return count === undefined ? undefined : count === 1
      },
    }
  }

  async #callEtcd(request: ServerRequest): Promise<ServerAnswer | undefined> {
    const life = this.#paths.pickServer()
    const result = life && (await this.#paths.call(life, request))
    return result?.kind === 'answered' ? result.answer : undefined
  }

  /** Sends one command. Returns undefined without a reply, and for an error reply. */
  async #callRedis(args: readonly string[]): Promise<Reply | undefined> {
    const { scheduler, options } = this.#cluster
    const host = this.#paths.pickServer()?.node.name
    if (host === undefined) return undefined
    const login = options.users ? [['AUTH', 'root', rootPassword]] : []
    const select = ['SELECT', options.redisMode === 'consistent' ? '0' : '1']
    let connection: RedisConnection | undefined
    try {
      connection = await RedisConnection.open(scheduler, this.#network, { host, port: redisPort })
      let reply: Reply | undefined
      for (const request of [...login, select, args]) {
        reply = await connection.call(request, patienceMs)
        if (typeof reply === 'object' && reply !== null && 'error' in reply) return undefined
      }
      return reply
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return undefined
    } finally {
      connection?.close('the call is over')
    }
  }
}
