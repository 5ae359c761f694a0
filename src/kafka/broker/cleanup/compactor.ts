import type { Disk, Entropy, Logger, Time } from '../../../base/io/index.ts'
import { isQuorateError } from '../../../base/util/index.ts'
import type { RecordCompression } from '../../compression/index.ts'
import {
  CompactionPace,
  type CompactionPlan,
  PartitionCompaction,
  planCompaction,
} from '../../segments/index.ts'
import type { EventLog, PartitionName, Segment } from '../../state/index.ts'
import type { BindingSettings, LoggedSettings } from '../changes/index.ts'
import type { Topic } from '../contract/index.ts'
import { compactionSettingsOf, hasPolicy } from '../metadata/index.ts'
import type { PartitionGroup } from '../partitions/index.ts'

export interface CompactorOptions {
  readonly disk: Disk
  readonly time: Time
  readonly entropy: Entropy
  readonly logger: Logger
  readonly compression: RecordCompression
  readonly dataDirectory: string
  groups(): Iterable<PartitionGroup>
  readonly settings: Pick<LoggedSettings, 'bind'>
  /** Looks up a topic in a catalog that may be stale, so it only tells where there may be work. */
  topicById(id: string): Topic | undefined
  isDiskShort(): boolean
  isStopped(): boolean
}

/** The size of the table of newest offsets. With 24 bytes for a slot, and a quarter of the slots free, it takes 48 MiB. */
const keysMax = 1_500_000
/** Other callbacks of the event loop run after this many partitions. */
const partitionsPerTurn = 1_000
/** Compaction needs this many times its largest segment as free space, because the log needs space, too. */
const freeShareMin = 2
const bindMsMax = 5_000
const retryMs = 5 * 60 * 1_000

interface Candidate {
  readonly group: PartitionGroup
  readonly partition: PartitionName
  readonly topic: Topic
  readonly dirtyRatio: number
}

/**
 * Compacts the partitions of this node, one at a time, the dirtiest first.
 *
 * Each member does that with its own files, as Kafka's replicas do. The state machine knows nothing of it, so members may have
 * compacted up to different offsets, and compressed records need not have the same bytes everywhere. If the leader compacted for
 * all, it would have to send everything again that is left.
 */
export class Compactor {
  readonly #options: CompactorOptions
  /** Partitions that wait after an error, with the monotonic time until when. */
  readonly #waiting = new Map<PartitionName, number>()
  readonly #pace: CompactionPace
  /** The group that was compacted last. */
  #current: PartitionGroup | undefined

  constructor(options: CompactorOptions) {
    this.#options = options
    this.#pace = new CompactionPace(
      options.time,
      () =>
        options.isStopped() ||
        (this.#current !== undefined && this.#compactableBeforeMs(this.#current) === 0),
    )
  }

  /** Compacts what is due now. */
  async run(): Promise<void> {
    const unbound = new Set<PartitionGroup>()
    for (const candidate of await this.#findDue()) {
      const { group } = candidate
      try {
        // One step is not enough if the partition has too many keys.
        while (!this.#options.isStopped() && !unbound.has(group)) {
          const settings = await this.#bind(group)
          if (settings === undefined) unbound.add(group)
          else if (!(await this.#compact(candidate, settings))) break
        }
      } catch (error) {
        if (!isQuorateError(error)) throw error
        // The partition or a segment was deleted or given away, a backup begins, or the node stops.
        if (['offset-out-of-range', 'not-leader', 'stopped'].includes(error.code)) continue
        this.#postpone(candidate.partition, { cause: error.message })
      }
    }
  }

  /** Returns the current settings, or undefined if they cannot be confirmed in time. */
  async #bind(group: PartitionGroup): Promise<BindingSettings | undefined> {
    try {
      return await this.#options.settings.bind(group, bindMsMax)
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return undefined
    }
  }

  async #findDue(): Promise<readonly Candidate[]> {
    const { time } = this.#options
    const nowMs = time.monotonicMs()
    for (const [partition, untilMs] of this.#waiting) if (untilMs <= nowMs) this.#waiting.delete(partition)
    const due: Candidate[] = []
    let count = 0
    for (const group of this.#options.groups()) {
      for (const partition of [...group.log.partitions()]) {
        if (++count % partitionsPerTurn === 0) await time.yieldBulkTurn()
        const topic = this.#options.topicById(partition.slice(0, partition.indexOf('-')))
        if (topic === undefined || !hasPolicy(topic.configuration, 'compact')) continue
        if (this.#waiting.has(partition) || group.log.hasGivenAway(partition)) continue
        const { isDue, dirtyRatio } = this.#plan({ group, partition, topic })
        if (isDue) due.push({ group, partition, topic, dirtyRatio })
      }
    }
    return due.sort((left, right) => right.dirtyRatio - left.dirtyRatio)
  }

  #plan({ group, partition, topic }: Omit<Candidate, 'dirtyRatio'>): CompactionPlan {
    const beforeMs = this.#compactableBeforeMs(group)
    const compactedEnd = beforeMs === 0 ? 0 : group.files.compactedEnd(partition)
    const isHeld = ({ appendedMs, endOffset }: Segment): boolean =>
      appendedMs >= beforeMs && endOffset > compactedEnd
    const nowMs = this.#options.time.wallMs()
    return planCompaction(
      { ...group.partition(partition), clockMs: group.log.clockAt(nowMs) },
      (segment) => (isHeld(segment) ? undefined : group.files.closedSegment(partition, segment)),
      compactionSettingsOf(topic.configuration),
      nowMs,
    )
  }

  /**
   * Returns the group clock before which segments may be compacted; with 0, none may. Holds are ignored when the disk is nearly
   * full: that matters more than a backup, which notices what it has lost.
   */
  #compactableBeforeMs({ log }: PartitionGroup): number {
    return this.#options.isDiskShort() ? Number.POSITIVE_INFINITY : log.holds.compactableBeforeMs
  }

  /** Compacts a partition once. Returns false if nothing was due or possible, so that the caller does not try again. */
  async #compact(candidate: Candidate, settings: BindingSettings): Promise<boolean> {
    const { disk, time, logger, dataDirectory } = this.#options
    const { group, partition, topic } = candidate
    if (settings.configurationOf(topic.id) !== topic.configuration) return false
    // Each use checks that the partition is still here: after a split, this group no longer knows its aborted transactions,
    // although the files have not left yet.
    const log = (): EventLog => {
      group.requireOwn(partition)
      return group.log
    }
    const plan = this.#plan(candidate)
    // Nothing is compacted while a hold keeps deleted segments: their values would outlive their tombstones, and a start refuses
    // such files.
    if (!plan.isDue || log().holds.recordsOf(partition)?.segments[0] !== undefined) return false
    const needed = freeShareMin * Math.max(...plan.segments.map(({ bytes }) => bytes), 0)
    if (needed > (await disk.freeBytes(dataDirectory))) {
      this.#postpone(partition, { cause: `the disk does not have ${needed} free bytes` })
      return false
    }
    this.#current = group
    const startMs = time.monotonicMs()
    const tools = {
      ...this.#options,
      files: group.files,
      keysMax,
      startOffset: () => log().partition(partition)?.startOffset ?? Number.POSITIVE_INFINITY,
      abortedTransactions: (offset: number, end: number) => log().abortedTransactions(partition, offset, end),
      pace: this.#pace,
    }
    const clockMs = group.log.clockAt(time.wallMs())
    const { problem, ...result } = await new PartitionCompaction(tools, partition, plan, clockMs).run()
    if (result.segments > 0) {
      const ms = Math.round(time.monotonicMs() - startMs)
      logger.log('info', 'partition-compacted', { topic: topic.name, partition, ...result, ms })
    }
    if (problem === undefined) return true
    const cause = `the batch at offset ${result.cleanEnd} cannot be read: ${problem}`
    this.#postpone(partition, { cause })
    return false
  }

  #postpone(partition: PartitionName, fields: { readonly cause: string }): void {
    const { time, logger } = this.#options
    this.#waiting.set(partition, time.monotonicMs() + retryMs)
    logger.log('warn', 'partition-not-compacted', { partition, ...fields })
  }
}
