import { type CacheRead, checkCache, type Violation } from '../checkers/index.ts'
import type { ConsistentSession } from '../clients/index.ts'
import { type ExtraSetup, keepActing } from './extra-load.ts'

/** Only volatile policies: the keys of the other clients have no TTL, so their checkers show that none of them is evicted. */
const policies = ['volatile-lru', 'volatile-lfu', 'volatile-random', 'volatile-ttl']
const valueBytes = 400
const thinkMs = 40
const readCount = 6

/** Clients of a cache, and an operator who keeps moving `maxmemory` to about the size of the data. */
export class CacheUser {
  readonly #setup: ExtraSetup
  /** The keys whose write was acknowledged. */
  readonly #keys: string[] = []
  readonly #reads: CacheRead[] = []
  #count = 0

  constructor(setup: ExtraSetup) {
    this.#setup = setup
  }

  get violations(): Violation[] {
    return checkCache(this.#reads)
  }

  async run(): Promise<void> {
    const setup = this.#setup
    await Promise.all([
      keepActing(setup, thinkMs, (session) => this.#write(session)),
      keepActing(setup, thinkMs, (session) => this.#readSome(session)),
      keepActing(setup, 6 * thinkMs, (session) => this.#changeLimit(session)),
    ])
  }

  /** Removes the memory limit, and returns whether that succeeded. A change whose outcome was unknown may still follow. */
  lift(session: ConsistentSession): Promise<boolean> {
    return this.#limit(session, 0)
  }

  /** Sets a limit that leaves room for no key. Resolves with a problem while the leader or this replica still has one. */
  async squeeze(session: ConsistentSession): Promise<string | undefined> {
    if (!(await this.#limit(session, 1))) return 'it refuses CONFIG SET'
    for (const mode of ['READWRITE', 'READONLY']) {
      if (!(await session.prepare([mode]))) return `it refuses ${mode}`
      const count = await session.read(['EXISTS', 'none', ...this.#keys])
      if (count !== 0) return `EXISTS is ${count} after ${mode}`
    }
    return undefined
  }

  async #write(session: ConsistentSession): Promise<void> {
    const key = `cache:${++this.#count}`
    const seconds = `${this.#setup.random.between(10_000, 20_000)}`
    if ((await session.read(['SET', key, key.padEnd(valueBytes), 'EX', seconds])) === 'OK')
      this.#keys.push(key)
  }

  async #readSome(session: ConsistentSession): Promise<void> {
    const { cluster, random } = this.#setup
    if (this.#keys.length === 0) return
    const keys = Array.from({ length: readCount }, () => random.pick(this.#keys.slice(-40)))
    const calledAt = cluster.scheduler.now
    const values = await session.read(['MGET', ...keys])
    if (!Array.isArray(values)) return
    if (values.includes(null)) cluster.mark('redis key evicted')
    const call = { host: session.host, calledAt, returnedAt: cluster.scheduler.now }
    for (const [at, key] of keys.entries())
      this.#reads.push({ ...call, key, value: values[at] === null ? null : String(values[at]).trimEnd() })
  }

  async #changeLimit(session: ConsistentSession): Promise<void> {
    const { random } = this.#setup
    const usedBytes = Number(/used_memory:(\d+)/.exec(String(await session.read(['INFO', 'memory'])))?.[1])
    const isLimited = Number.isFinite(usedBytes) && random.chance(0.7)
    await this.#limit(session, isLimited ? usedBytes + random.between(-4, 8) * valueBytes : 0)
  }

  #limit(session: ConsistentSession, bytes: number): Promise<boolean> {
    const policy = this.#setup.random.pick(policies)
    return session.prepare([
      'CONFIG',
      'SET',
      'maxmemory',
      `${Math.max(0, bytes)}`,
      'maxmemory-policy',
      policy,
    ])
  }
}
