import { SeededRandom } from '../../../base/util/index.ts'
import {
  checkOwners,
  type ModelRequest,
  type Ownership,
  type RecordedCall,
  type Violation,
} from '../checkers/index.ts'
import { type CallResult, ClientPaths, type ServerRequest, type SimulatedCluster } from '../cluster/index.ts'

/** The name of the lock. The other clients read and watch its keys, but delete only keys that sort after them. */
const lockName = 'door'
/** Above the ids of all other leases. */
const leaseIdsFrom = 2_000_000n
/** No lease expires, so that a client owns the lock until it releases it. */
const ttlSeconds = 3_600
const retryAfterMs = 100
const lockStream = 0x10c4

/**
 * Clients of one lock, or of one election. They close calls that take too long, and ask again with the same lease at any node, so
 * their earlier calls may still be waiting at a server that is paused or cut off. They check that:
 * - the lock has one owner;
 * - no call says that a living lease has expired;
 * - every client gets the lock once the cluster is healed.
 */
export class LockLoad {
  readonly #cluster: SimulatedCluster
  readonly #calls: RecordedCall[]
  readonly #random: SeededRandom
  readonly #paths: ClientPaths
  readonly #isElection: boolean
  readonly #ownerships: Ownership[] = []
  readonly #violations: Violation[] = []
  #lastLease = leaseIdsFrom
  #running: Promise<unknown> = Promise.resolve()
  #deadline = Number.POSITIVE_INFINITY

  /** `calls` gets the writes of these clients, because every revision must have a cause. */
  constructor(cluster: SimulatedCluster, seed: number, calls: RecordedCall[]) {
    this.#cluster = cluster
    this.#calls = calls
    this.#random = new SeededRandom(seed ^ lockStream)
    this.#paths = new ClientPaths(cluster, this.#random.fork())
    this.#isElection = this.#random.chance(0.5)
  }

  get violations(): readonly Violation[] {
    return [...checkOwners(this.#ownerships), ...this.#violations, ...this.#paths.violations]
  }

  start(): void {
    const length = this.#cluster.options.lockClients ?? 0
    this.#running = Promise.all(Array.from({ length }, (_, i) => this.#run(`locker${i + 1}`)))
  }

  async finish(deadline: number): Promise<void> {
    this.#deadline = deadline
    await this.#running
  }

  get #isFinishing(): boolean {
    return this.#deadline !== Number.POSITIVE_INFINITY
  }

  async #run(client: string): Promise<void> {
    const { scheduler } = this.#cluster
    while (this.#paths.pickServer() === undefined && !this.#isFinishing) await scheduler.wait(retryAfterMs)
    // Only the real server has locks.
    if (this.#paths.pickServer()?.server?.unary === undefined) return
    let isDone = false
    while (!isDone && scheduler.now < this.#deadline) {
      // A grant that failed may still happen, so its id is not used again.
      const lease = ++this.#lastLease
      if ((await this.#call({ kind: 'leaseGrant', id: lease, ttlSeconds })).kind !== 'answered') continue
      isDone = await this.#useLease(client, lease)
      await this.#revoke(client, lease)
    }
    if (!isDone)
      this.#violations.push({ promise: 'a healed cluster grants a lock', facts: `${client} waits` })
  }

  /** Takes and releases the lock until the lease must be replaced. Returns true if it has had the lock after the faults. */
  async #useLease(client: string, lease: bigint): Promise<boolean> {
    const { scheduler, options } = this.#cluster
    const key = keyOf(lease)
    for (let attempt = 1; scheduler.now < this.#deadline; attempt++) {
      if (!(await this.#lock(client, lease))) continue
      if (attempt > 1) this.#cluster.mark('lock-retried')
      attempt = 0
      const ownership = { client, key, fromAt: scheduler.now, untilAt: Number.POSITIVE_INFINITY }
      this.#ownerships.push(ownership)
      if (this.#isFinishing) {
        ownership.untilAt = scheduler.now
        return true
      }
      // An owner that asks again, and perhaps gives up, stays the owner.
      if (this.#random.chance(0.2)) await this.#lock(client, lease)
      await scheduler.wait(this.#random.pick([0.1, 2]) * options.tuning.electionMs * this.#random.unit())
      ownership.untilAt = scheduler.now
      const request = { kind: 'delete', key, end: '' } as const
      this.#mayWrite(client, request)
      const unlocked = await this.#call({ kind: 'keyValue', request, isSerializable: false, atRevision: 0 })
      // An unlock that failed may still happen, and would delete the next key of this lease.
      if (unlocked.kind !== 'answered') return false
    }
    return false
  }

  /** One call. Returns true if the client is the owner. */
  async #lock(client: string, lease: bigint): Promise<boolean> {
    const key = keyOf(lease)
    const value = this.#isElection ? `${client} ${this.#random.between(0, 2)}` : undefined
    const claim = { kind: 'put', key, value: '', lease: 0n, ignoreValue: true, ignoreLease: true } as const
    // A call may create its key, claim it when it enters and when its turn comes, and withdraw it.
    this.#mayWrite(client, { kind: 'put', key, value: value ?? '', lease }, claim, claim, {
      kind: 'delete',
      key,
      end: '',
    })
    const { scheduler, options } = this.#cluster
    const { electionMs } = options.tuning
    // Impatient calls can write faster than a slowly tuned log commits. That overload is a fault, and ends with the others.
    const patienceMs =
      this.#isFinishing || scheduler.now >= options.chaosMs
        ? 4_000
        : 1 + this.#random.pick([0.05, 1, 4]) * electionMs * this.#random.unit()
    const result = await this.#call({ kind: 'lock', name: lockName, lease, value }, patienceMs)
    if (result.kind !== 'answered' && result.code === 'lock-lost')
      this.#violations.push({
        promise: 'a lock keeps a waiter while its lease lives',
        facts: `${client}: ${key}`,
      })
    return result.kind === 'answered'
  }

  async #revoke(client: string, lease: bigint): Promise<void> {
    this.#mayWrite(client, { kind: 'delete', key: keyOf(lease), end: '' })
    while (this.#cluster.scheduler.now < this.#deadline) {
      const result = await this.#call({ kind: 'leaseRevoke', id: lease })
      if (result.kind === 'answered' || result.code === 'lease-not-found') return
    }
  }

  /** Calls any node. Pauses after an error, unless the client itself has closed the call. */
  async #call(request: ServerRequest, timeoutMs?: number): Promise<CallResult> {
    const life = this.#paths.pickAnyServer()
    const result = life && (await this.#paths.call(life, request, timeoutMs))
    if (result?.kind !== 'answered' && result?.code !== 'timeout')
      await this.#cluster.scheduler.wait(retryAfterMs)
    return result ?? { kind: 'failed', code: 'connect-failed' }
  }

  #mayWrite(client: string, ...requests: readonly ModelRequest[]): void {
    const calledAt = this.#cluster.scheduler.now
    for (const request of requests) {
      const id = this.#calls.length + 1
      const outcome = { kind: 'unknown' } as const
      this.#calls.push({
        id,
        client,
        server: 'any',
        request,
        isSerializable: false,
        atRevision: 0,
        calledAt,
        outcome,
      })
    }
  }
}

function keyOf(lease: bigint): string {
  return `${lockName}/${lease.toString(16)}`
}
