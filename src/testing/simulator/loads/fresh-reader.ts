import type { Violation } from '../checkers/index.ts'
import type { ConsistentSession } from '../clients/index.ts'
import { type ClusterNode, hasClockFaults } from '../cluster/index.ts'
import type { ExtraSetup } from './extra-load.ts'

const promises = {
  fresh: 'consistent Redis: each node shows a write from the moment of its reply',
  back: 'consistent Redis: an expired key or field does not return at another node',
  late: "consistent Redis: no node shows a key or field that has expired by the leader's time",
} as const

/** Two connections to one server. The reads of the second only keep a request for a read index on its way. */
interface Sessions {
  readonly checked: ConsistentSession
  readonly busy: ConsistentSession
}

const counter = 'fresh:count'
const patienceMs = 1_000
const thinkMs = 150
/** The delay of the slowed link. It is less than a follower waits for a read barrier. */
const slowLinkMs = 15
const ttlMs = 60
/** Reads begin this long before an expiry. */
const earlyMs = 5
const readCountMax = 30
const witnessTtlMs = 60_000
/** Creates the expiring key and a witness at the same time, so the witness's TTL tells how much time has passed. */
const createScript = `redis.call('SET', KEYS[1], '', 'PX', ${witnessTtlMs})
redis.call('HSET', KEYS[2], 'field', 'there', 'other', 'stays')
if ARGV[1] == 'key' then return redis.call('PEXPIRE', KEYS[2], ${ttlMs}) end
return redis.call('HPEXPIRE', KEYS[2], ${ttlMs}, 'FIELDS', 1, 'field')[1]`

/**
 * One client with connections to all servers. It reads in the milliseconds in which a follower differs from its leader, which the
 * other clients rarely hit. Its checked requests never overlap, so it needs no search through their orders.
 */
export class FreshReader {
  readonly violations: Violation[] = []
  readonly #setup: ExtraSetup
  readonly #sessions = new Map<ClusterNode, Sessions>()
  #count = 0

  constructor(setup: ExtraSetup) {
    this.#setup = setup
  }

  async run(): Promise<void> {
    const { cluster, random, isStopped } = this.#setup
    while (!isStopped()) {
      const all = await this.#connectToAll()
      if (all.length > 0) await (random.chance(0.5) ? this.#readAfterWrite(all) : this.#readAroundExpiry(all))
      await cluster.scheduler.wait(2 * thinkMs * random.unit())
    }
    for (const node of this.#sessions.keys()) this.#close(node)
  }

  async #readAfterWrite(all: readonly Sessions[]): Promise<void> {
    const { cluster, random } = this.#setup
    const [{ checked, busy }, writer] = [random.pick(all), random.pick(all).checked]
    let isWriting = true
    const keepReading = async (): Promise<void> => {
      for (let left = readCountMax; left > 0 && isWriting; left--) await busy.read(['GET', counter])
    }
    // No other fault slows a single link of the leader. It lets the write overtake the read index of the busy connection.
    const leader = this.#nodes().find(({ life }) => life?.server?.redisRaft?.role === 'leader')
    const slowFrom = leader?.name !== checked.host && random.chance(0.5) ? leader?.name : undefined
    if (slowFrom !== undefined) cluster.network.clog(slowFrom, checked.host, slowLinkMs)
    const reading = keepReading()
    const written = await writer.read(['INCR', counter])
    isWriting = false
    if (slowFrom !== undefined) cluster.network.clog(slowFrom, checked.host, 0)
    const read = typeof written === 'number' ? await checked.read(['GET', counter]) : undefined
    if (read !== undefined && Number(read) < Number(written)) {
      const facts = `${checked.host} shows ${read} after ${written} at ${cluster.scheduler.now.toFixed(1)}`
      this.violations.push({ promise: promises.fresh, facts })
    }
    await reading
  }

  async #readAroundExpiry(all: readonly Sessions[]): Promise<void> {
    const { cluster, random } = this.#setup
    const any = (): ConsistentSession => random.pick(all).checked
    const [witness, key] = [`fresh:witness${++this.#count}`, `fresh:hash${this.#count}`]
    const [term, calledAt] = [this.#latestTerm(), cluster.scheduler.now]
    const create = ['EVAL', createScript, '2', witness, key, random.pick(['key', 'field'])]
    if ((await any().read(create)) !== 1) return
    await cluster.scheduler.wait(Math.max(0, calledAt + ttlMs - earlyMs - cluster.scheduler.now))
    let [goneCount, isDue] = [0, false]
    for (let left = readCountMax; left > 0 && goneCount < all.length; left--) {
      if (goneCount === 0 && !isDue && random.chance(0.3)) {
        const leftMs = await any().read(['PTTL', witness])
        isDue = typeof leftMs === 'number' && leftMs >= 0 && witnessTtlMs - leftMs >= ttlMs
      }
      const session = any()
      const value = await session.read(['HGET', key, 'field'])
      if (value === null) goneCount++
      if (value !== 'there') continue
      const facts = `${session.host} shows ${key} at ${cluster.scheduler.now.toFixed(1)}`
      if (goneCount > 0) this.violations.push({ promise: promises.back, facts })
      // Excused after an election, since a new leader goes on from the last committed time, and under clock faults, since a
      // follower measures the time since it has asked the leader.
      else if (isDue && term === this.#latestTerm() && !hasClockFaults(cluster.options))
        this.violations.push({ promise: promises.late, facts })
    }
  }

  #latestTerm(): number {
    return Math.max(...this.#nodes().map(({ life }) => life?.server?.redisRaft?.term ?? 0))
  }

  #nodes(): readonly ClusterNode[] {
    const { serving, dataMembers } = this.#setup.cluster
    return [
      ...serving.map(({ node }) => node),
      ...dataMembers.filter(({ life }) => life?.server !== undefined),
    ]
  }

  async #connectToAll(): Promise<readonly Sessions[]> {
    for (const [node, { checked, busy }] of this.#sessions)
      if (checked.connection.isClosed || busy.connection.isClosed) this.#close(node)
    const missing = this.#nodes().filter((node) => !this.#sessions.has(node))
    await Promise.all(missing.map((node) => this.#connect(node)))
    return [...this.#sessions.values()]
  }

  async #connect(node: ClusterNode): Promise<void> {
    const [checked, busy] = await Promise.all([0, 1].map(() => this.#setup.connect(node, patienceMs)))
    if (checked !== undefined && busy !== undefined) this.#sessions.set(node, { checked, busy })
    else (checked ?? busy)?.connection.close('the other connection has failed')
  }

  #close(node: ClusterNode): void {
    const sessions = this.#sessions.get(node)
    sessions?.checked.connection.close('the client ends')
    sessions?.busy.connection.close('the client ends')
    this.#sessions.delete(node)
  }
}
