import type { Time } from '../../../base/io/index.ts'
import type { PartitionName } from '../../state/index.ts'

interface Hold {
  readonly increment: string
  /** The end of the partition when that increment began, and when the one before it did. */
  readonly end: number
  readonly savedEnd: number
  untilMs: number
}

/** A continuous backup that stays away for longer has failed. */
const holdMs = 60_000

/**
 * The partitions that a continuous backup reads from this node. A pause of compaction would never end, so compaction only stays
 * behind the backup. That spares it work, and no more: each read checks that its records are not compacted.
 */
export class IncrementHolds {
  readonly #time: Pick<Time, 'monotonicMs'>
  readonly #holds = new Map<PartitionName, Hold>()

  constructor(time: Pick<Time, 'monotonicMs'>) {
    this.#time = time
  }

  /** Returns whether the increment is new to this partition, which ends at `end`. */
  hold(name: PartitionName, increment: string, end: number): boolean {
    const old = this.#holds.get(name)
    if (old?.increment === increment) return false
    const untilMs = this.#time.monotonicMs() + holdMs
    this.#holds.set(name, { increment, end, savedEnd: old?.end ?? 0, untilMs })
    return true
  }

  prolong(increment: string): void {
    const untilMs = this.#time.monotonicMs() + holdMs
    for (const hold of this.#holds.values()) if (hold.increment === increment) hold.untilMs = untilMs
  }

  expire(): void {
    const nowMs = this.#time.monotonicMs()
    for (const [name, { untilMs }] of this.#holds) if (untilMs <= nowMs) this.#holds.delete(name)
  }

  has(name: PartitionName): boolean {
    return this.#holds.has(name)
  }

  /** Only the records before this offset should be compacted. */
  compactableEnd(name: PartitionName): number {
    return this.#holds.get(name)?.savedEnd ?? Number.POSITIVE_INFINITY
  }
}
