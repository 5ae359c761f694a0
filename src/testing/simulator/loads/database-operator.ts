import type { Reply } from '../../../redis/codec/index.ts'
import {
  changedDatabases,
  checkDatabaseChanges,
  type DatabaseChange,
  type DatabaseHistory,
  type DatabasePhase,
  type KeyWrite,
  otherDatabase,
  type SeenKeys,
  type Violation,
} from '../checkers/index.ts'
import { errorOf } from '../clients/index.ts'
import { type OperatorCalls, patienceMs, retryMs } from './operator-calls.ts'

type Command = readonly string[]

const phaseMsMax = 1_200
const lookMsMax = 5_000
const thinkMs = 60
const writerCount = 2
const writePatienceMs = 1_000
/** A `maxmemory` that even the empty databases exceed. */
const tinyLimit = '1'
const policies: readonly string[] = ['allkeys-random', 'allkeys-lru', 'noeviction']

/**
 * Limits the memory of two Redis databases and lifts the limit, flushes and swaps them, and moves keys, while clients write at
 * all nodes. After each change that was acknowledged, it lets some time pass, and notes where the keys are.
 */
export class DatabaseOperator {
  readonly #calls: OperatorCalls
  readonly #writes: KeyWrite[] = []
  readonly #phases: DatabasePhase[] = []
  #keyCount = 0
  #keepsAll = true
  /** See `DatabasePhase.before`. */
  #seen: SeenKeys | undefined

  constructor(calls: OperatorCalls) {
    this.#calls = calls
  }

  get history(): DatabaseHistory {
    return { writes: this.#writes, phases: this.#phases }
  }

  get violations(): readonly Violation[] {
    return checkDatabaseChanges(this.history)
  }

  async run(isStopped: () => boolean): Promise<void> {
    const writers = Array.from({ length: writerCount }, () => this.#write(isStopped))
    while (!isStopped()) {
      const change = this.#draw()
      if (await this.#make(change)) await this.#watch(change)
      else await this.#calls.cluster.scheduler.wait(retryMs)
    }
    await Promise.all(writers)
  }

  /** Lifts the memory limit once, and resolves with whether that is acknowledged. */
  changeOnce(): Promise<boolean> {
    return this.#make({ kind: 'lift' })
  }

  #draw(): DatabaseChange {
    const { random } = this.#calls
    if (!this.#keepsAll) return { kind: 'lift' }
    if (random.chance(0.4)) return { kind: 'limit' }
    const moves = [...(this.#seen ?? [])]
      .slice(-1)
      .map(([key, from]) => ({ kind: 'move', key, from }) as const)
    const flush = { kind: 'flush', database: random.pick(changedDatabases) } as const
    return random.pick<DatabaseChange>([{ kind: 'flushAll' }, { kind: 'swap' }, flush, ...moves])
  }

  async #make(change: DatabaseChange): Promise<boolean> {
    const isAcknowledged = errorIn(await this.#send(...this.#commandsOf(change))) === undefined
    if (!isAcknowledged || change.kind === 'lift') this.#seen = undefined
    if (change.kind === 'limit' || change.kind === 'lift')
      this.#keepsAll = isAcknowledged && change.kind === 'lift'
    return isAcknowledged
  }

  #commandsOf(change: DatabaseChange): [database: number, command: Command] {
    const { random } = this.#calls
    // Database 0 is always-writable in some runs.
    const any = random.between(0, 2)
    switch (change.kind) {
      case 'limit':
        return [any, ['CONFIG', 'SET', 'maxmemory', tinyLimit, 'maxmemory-policy', random.pick(policies)]]
      case 'lift':
        return [any, ['CONFIG', 'SET', 'maxmemory', '0']]
      case 'flushAll':
        return random.chance(0.3) ? [0, ['EVAL', "return redis.call('flushall')", '0']] : [any, ['FLUSHALL']]
      case 'flush':
        return [change.database, ['FLUSHDB']]
      case 'swap':
        return [1, ['SWAPDB', ...changedDatabases.map(String)]]
      case 'move':
        return [change.from, ['MOVE', change.key, `${otherDatabase(change.from)}`]]
    }
  }

  async #watch(change: DatabaseChange): Promise<void> {
    const { cluster, random } = this.#calls
    const { scheduler } = cluster
    const [since, before] = [scheduler.now, this.#seen]
    await scheduler.wait(phaseMsMax * random.unit() ** (this.#keepsAll ? 1 : 3))
    const until = scheduler.now
    const after = await this.#calls.retry(() => this.#look(), until + lookMsMax)
    this.#seen = after
    if (after !== undefined)
      this.#phases.push({ change, since, until, keepsAll: this.#keepsAll, before, after })
  }

  async #look(): Promise<SeenKeys | undefined> {
    const seen = new Map<string, number>()
    for (const database of changedDatabases) {
      const keys = await this.#send(database, ['KEYS', '*'], writePatienceMs)
      if (!Array.isArray(keys)) return undefined
      for (const key of keys) seen.set(key, database)
    }
    return seen
  }

  async #write(isStopped: () => boolean): Promise<void> {
    const { cluster, random } = this.#calls
    const { scheduler } = cluster
    while (!isStopped()) {
      await scheduler.wait(2 * thinkMs * random.unit())
      const write = {
        key: `key${++this.#keyCount}`,
        database: random.pick(changedDatabases),
        calledAt: scheduler.now,
      }
      const error = errorIn(await this.#send(write.database, ['SET', write.key, '1'], writePatienceMs))
      const isRefused = error?.startsWith('OOM') === true
      if (error === undefined || isRefused)
        this.#writes.push({ ...write, answeredAt: scheduler.now, isRefused })
    }
  }

  #send(database: number, command: Command, timeoutMs = patienceMs): Promise<Reply | undefined> {
    return this.#calls.withRedis(async (connection) => {
      const selected = await connection.call(['SELECT', `${database}`], timeoutMs)
      return errorOf(selected) === undefined ? connection.call(command, timeoutMs) : selected
    })
  }
}

function errorIn(reply: Reply | undefined): string | undefined {
  return reply === undefined ? 'no reply' : errorOf(reply)
}
