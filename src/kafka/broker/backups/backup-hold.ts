import { type Logger, sleep, type Time, type Timer } from '../../../base/io/index.ts'
import { isQuorateError } from '../../../base/util/index.ts'
import { isNeverCleaned, type TopicTable } from '../metadata/index.ts'
import type { HoldChange, ReplicaHolds } from './replica-holds.ts'

export interface BackupHoldOptions {
  readonly time: Time
  readonly logger: Logger
  readonly table: Pick<TopicTable, 'topics' | 'groups'>
  readonly holds: Pick<ReplicaHolds, 'ask'>
}

const renewalMs = 60_000
/**
 * How long a group may take to accept a hold: enough for an election. A group whose disks are full commits nothing, and must
 * still be saved.
 */
const askMsMax = 4_000
/** The timeout of renewals and releases. It can be long, because nothing waits for them. */
const tellMsMax = 30_000
const retryMs = 50
const retriedCodes = ['leader-changed', 'not-leader']

/**
 * The hold of one backup in all partition groups, renewed until it is closed.
 *
 * A backup does not rely on the hold: each read checks that it gets what the backup needs. So it is no error if a group does not
 * take the hold. The replica that is read then keeps a local one.
 */
export class BackupHold {
  readonly id: string
  readonly #options: BackupHoldOptions
  /** By group, the ids of the topics for which the hold was placed since `beginRound`, joined by commas. */
  readonly #placed = new Map<number, string>()
  #timer: Timer | undefined
  #isClosed = false

  constructor(options: BackupHoldOptions, id: string) {
    this.#options = options
    this.id = id
  }

  /** Makes the next `place` ask each group again. */
  beginRound(): void {
    this.#placed.clear()
  }

  /** Resolves when each of these groups has the hold, or has failed to take it. */
  async place(numbers: readonly number[], step: 'keep' | 'advance', timeoutMs: number): Promise<void> {
    if (this.#isClosed) return
    this.#timer ??= this.#renewLater()
    const kept = this.#keptTopics()
    const placing = numbers.map(async (number) => {
      const topics = kept.get(number) ?? []
      if (this.#placed.get(number) === topics.join()) return
      await this.#ask(number, { id: this.id, step, topics }, Math.min(timeoutMs / 2, askMsMax))
      this.#placed.set(number, topics.join())
    })
    await Promise.all(placing)
  }

  /** Releases the hold in the background. Where that fails, it expires. */
  close(): void {
    if (!this.#isClosed && this.#timer !== undefined) this.#tellAll('release')
    this.leave()
  }

  /**
   * Stops the renewals without a release. The hold stays until it expires, so that another holder of the same id can continue it.
   */
  leave(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  async #ask(number: number, request: HoldChange, timeoutMs: number): Promise<void> {
    const { time, holds, logger } = this.#options
    for (const untilMs = time.monotonicMs() + timeoutMs; ; await sleep(time, retryMs)) {
      const leftMs = Math.max(1, untilMs - time.monotonicMs())
      try {
        return await holds.ask(number, request, leftMs)
      } catch (error) {
        if (!isQuorateError(error)) throw error
        if (retriedCodes.includes(error.code) && leftMs > retryMs) continue
        return logger.log('debug', 'backup-hold-not-placed', { group: number, cause: error.message })
      }
    }
  }

  #renewLater(): Timer {
    return this.#options.time.startTimer(renewalMs, () => {
      this.#timer = this.#renewLater()
      this.#tellAll('renew')
    })
  }

  /** Sends a step to all groups in the background, including the children of splits, which have inherited the hold. */
  #tellAll(step: HoldChange['step']): void {
    const { table, holds } = this.#options
    const kept = this.#keptTopics()
    for (const { number } of table.groups) {
      holds
        .ask(number, { id: this.id, step, topics: kept.get(number) ?? [] }, tellMsMax)
        .catch((error: unknown) => {
          if (!isQuorateError(error)) throw error
        })
    }
  }

  /**
   * Returns, by group, the ids of the topics whose deleted records the hold keeps. Topics with retention are left out: they would
   * lose their records anyway, and could fill the disk with them.
   */
  #keptTopics(): ReadonlyMap<number, readonly string[]> {
    const kept = new Map<number, string[]>()
    for (const { id, partitions, configuration } of this.#options.table.topics) {
      if (!isNeverCleaned(configuration)) continue
      for (const number of new Set(partitions)) {
        const topics = kept.get(number) ?? []
        topics.push(id)
        kept.set(number, topics)
      }
    }
    for (const topics of kept.values()) topics.sort()
    return kept
  }
}
