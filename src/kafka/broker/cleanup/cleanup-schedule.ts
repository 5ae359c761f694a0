import type { ReplicaHolds } from '../backups/index.ts'
import { Compactor, type CompactorOptions } from './compactor.ts'
import { type HousekeepingOptions, runHousekeeping } from './housekeeping.ts'

const ticksPerRound = 100

interface CleanupOptions extends Omit<HousekeepingOptions & CompactorOptions, 'isStopped'> {
  readonly holds: Pick<ReplicaHolds, 'check'>
}

/** Decides when housekeeping, compaction and the check of holds run. At most one run of each is under way. */
export class CleanupSchedule {
  readonly #options: CleanupOptions
  readonly #compactor: Compactor
  #ticks = 0
  #housekeeping: Promise<void> | undefined
  #isHousekeepingDue = false
  #compacting: Promise<void> | undefined
  #checkingHolds: Promise<void> | undefined
  #isStopped = false

  constructor(options: CleanupOptions) {
    this.#options = options
    this.#compactor = new Compactor({ ...options, isStopped: () => this.#isStopped })
  }

  /** A client that deletes a topic may need its disk space at once, so housekeeping does not wait for the next round. */
  topicDeleted(): void {
    this.#isHousekeepingDue = true
  }

  /** Resolves when a housekeeping that has begun after the call has ended. */
  async runHousekeepingNow(): Promise<void> {
    await this.#housekeeping
    if (this.#housekeeping === undefined) this.#startHousekeeping()
    await this.#housekeeping
  }

  tick(): void {
    this.#ticks++
    const isRound = this.#ticks % ticksPerRound === 0
    if ((isRound || this.#isHousekeepingDue) && this.#housekeeping === undefined) this.#startHousekeeping()
    if (!isRound) return
    this.#compacting ??= this.#compactor.run().finally(() => {
      this.#compacting = undefined
    })
    this.#checkingHolds ??= this.#options.holds
      .check(() => this.#isStopped)
      .finally(() => {
        this.#checkingHolds = undefined
      })
  }

  /**
   * Tells the runs to end, and resolves when housekeeping and compaction have. The check of holds begins nothing more, but is not
   * awaited: on a short disk it may wait seconds for a leader, and only a later stop, that of the group calls, ends that wait.
   */
  stop(): Promise<unknown> {
    this.#isStopped = true
    return Promise.all([this.#housekeeping, this.#compacting])
  }

  #startHousekeeping(): void {
    this.#isHousekeepingDue = false
    const options = { ...this.#options, isStopped: () => this.#isStopped }
    this.#housekeeping = runHousekeeping(options).finally(() => {
      this.#housekeeping = undefined
    })
  }
}
