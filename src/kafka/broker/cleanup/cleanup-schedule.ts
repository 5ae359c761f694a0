import type { PartitionName } from '../../state/index.ts'
import { Compactor, type CompactorOptions } from './compactor.ts'
import { type HousekeepingOptions, runHousekeeping } from './housekeeping.ts'

const ticksPerRound = 100

interface CleanupOptions extends Omit<HousekeepingOptions & CompactorOptions, 'isStopped'> {
  areBackupsOpen(): boolean
}

/** Decides when housekeeping and compaction run, and when pins end. At most one run of each is under way. */
export class CleanupSchedule {
  readonly #options: CleanupOptions
  readonly #compactor: Compactor
  #ticks = 0
  #housekeeping: Promise<void> | undefined
  #isHousekeepingDue = false
  #compacting: Promise<void> | undefined
  #isStopped = false

  constructor(options: CleanupOptions) {
    this.#options = options
    this.#compactor = new Compactor({
      ...options,
      isStopped: () => this.#isStopped || options.areBackupsOpen(),
    })
  }

  /** The compaction that is under way. */
  get compacting(): Promise<void> | undefined {
    return this.#compacting
  }

  /** A client that deletes a topic may need its disk space at once, so housekeeping does not wait for the next round. */
  topicDeleted(): void {
    this.#isHousekeepingDue = true
  }

  tick(): void {
    this.#ticks++
    const isRound = this.#ticks % ticksPerRound === 0
    if ((isRound || this.#isHousekeepingDue) && this.#housekeeping === undefined) this.#keepHouse()
    const { holds, areBackupsOpen } = this.#options
    if (!areBackupsOpen()) this.#unpin((name) => !holds.has(name))
    if (!isRound) return
    holds.expire()
    this.#compact()
    void this.#limitPins()
  }

  /** Tells the runs to end, and resolves when they have. */
  stop(): Promise<unknown> {
    this.#isStopped = true
    return Promise.all([this.#housekeeping, this.#compacting])
  }

  #keepHouse(): void {
    this.#isHousekeepingDue = false
    const options = { ...this.#options, isStopped: () => this.#isStopped }
    this.#housekeeping = runHousekeeping(options).finally(() => {
      this.#housekeeping = undefined
    })
  }

  /** Pinned records may take half of the space that would be free without them. */
  async #limitPins(): Promise<void> {
    const { disk, dataDirectory, groups } = this.#options
    const bytes = [...groups()].reduce((sum, { log }) => sum + log.pins.bytes, 0)
    if (bytes > 0 && bytes > (await disk.freeBytes(dataDirectory).catch(() => 0))) this.#unpin(() => true)
  }

  #unpin(isOver: (name: PartitionName) => boolean): void {
    for (const { log } of this.#options.groups())
      for (const name of log.pins.names()) if (isOver(name)) log.unpin(name)
  }

  #compact(): void {
    if (this.#options.areBackupsOpen()) return
    this.#compacting ??= this.#compactor.run().finally(() => {
      this.#compacting = undefined
    })
  }
}
