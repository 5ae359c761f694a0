import { sleep, type Time, type Timer } from '../../base/io/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import type { AccessLease } from '../../cluster/access-lease/index.ts'
import type { ServerState } from './clients/index.ts'
import type { Storage } from './requests/index.ts'

const expiryMs = 100
const leaseRetryMs = 250

/** The work on the always-writable database that no request starts. For the consistent databases, the leader does it. */
export class Upkeep {
  readonly #server: ServerState
  readonly #time: Time
  #storage: Storage | undefined
  #expiryTimer: Timer | undefined
  #isStopped = false
  #isEvicting = false
  #awaitsLease = false

  constructor(server: ServerState) {
    this.#server = server
    this.#time = server.admin.options.time
  }

  start(storage: Storage, lease: AccessLease | undefined): void {
    const { tracking, local } = this.#server
    this.#storage = storage
    this.expireSoon()
    storage.followKeys((key) => {
      tracking.changed(key, 'alwaysWritable')
      if (!local.blocking.awaits(0, key)) return
      // Replication can bring an element before the catalog brings the revocation that preceded it.
      if (lease === undefined || lease.isHeld()) this.#wake(key)
      else if (!this.#awaitsLease) void this.#wakeAfter(lease)
    })
  }

  stop(): void {
    this.#isStopped = true
    this.#expiryTimer?.cancel()
  }

  /** Brings the data below a lowered limit. */
  async evict(): Promise<void> {
    const limit = this.#server.admin.limits.alwaysWritable
    if (limit === undefined || this.#isEvicting) return
    this.#isEvicting = true
    for (let before = -1; limit.evictedCount > before;) {
      before = limit.evictedCount
      await this.#time.yieldTurn()
      const storage = this.#storage
      if (storage?.isDurable === false) await new Promise<void>((resolve) => storage.whenDurable(resolve))
      if (limit.isDue()) await this.#server.turns.run(() => limit.evict())
    }
    this.#isEvicting = false
  }

  /** Expires keys on a timer while clients wait to hear of it, because they may send no request that would do so. */
  expireSoon(): void {
    if (this.#storage === undefined || this.#isStopped) return
    const { local, tracking, turns } = this.#server
    if (!local.publisher.classes.has('x') && tracking.table.readerCount === 0) return
    this.#expiryTimer ??= this.#time.startTimer(expiryMs, () => {
      this.#expiryTimer = undefined
      void turns.run(() => local.databaseOf(0).atOnce(() => undefined))
      this.expireSoon()
    })
  }

  /** Serves the blocked clients, because replication changes keys too, and no executor runs then. */
  #wake(key: string | undefined): void {
    const { blocking } = this.#server.local
    const wasDue = blocking.isDue
    blocking.changed(0, key)
    if (blocking.isDue && !wasDue)
      void Promise.resolve().then(() =>
        blocking.isDue ? this.#server.turns.run(() => blocking.serve()) : undefined,
      )
  }

  async #wakeAfter(lease: AccessLease): Promise<void> {
    this.#awaitsLease = true
    do {
      try {
        await lease.renewed()
      } catch (error) {
        if (!isQuorateError(error)) throw error
        if (error.code === 'stopped') return
        await sleep(this.#time, leaseRetryMs)
      }
    } while (!lease.isHeld())
    this.#awaitsLease = false
    this.#wake(undefined)
  }
}
