import type { Semaphore } from '../../base/queues/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { PartitionName, Segment } from '../state/index.ts'

/** A read of one partition, with what happens to its files meanwhile. */
export interface RunningRead {
  readonly partition: PartitionName
  /** The segment that is being read now. */
  segment: Segment | undefined
  /** All segments of the partition. */
  segments: readonly Segment[]
  /** Segments of the partition were removed, or all files were restored. */
  hasLostSegments: boolean
  /** A segment of the partition got another file. */
  hasMovedSegments: boolean
}

export interface PartitionReadsOptions {
  readonly gate: Semaphore
  /** Resolves when the segment can be read again. */
  repair(read: RunningRead, segment: Segment, cause: QuorateError): Promise<void>
  /** Called when the last running read has ended. */
  ended(): void
}

/** One read triggers at most this many repairs. Each repairs a whole segment. */
const repairsMax = 3

/** Runs the reads of partition files. A read begins again when its file was replaced or repaired. */
export class PartitionReads {
  readonly #options: PartitionReadsOptions
  readonly #running = new Set<RunningRead>()

  constructor(options: PartitionReadsOptions) {
    this.#options = options
  }

  get isIdle(): boolean {
    return this.#running.size === 0
  }

  /**
   * Tells the running reads that segments of this partition were removed, or, without a partition, that all files were restored.
   */
  lostSegments(partition?: PartitionName): void {
    for (const read of this.#running)
      read.hasLostSegments ||= partition === undefined || read.partition === partition
  }

  movedSegment(partition: PartitionName): void {
    for (const read of this.#running) read.hasMovedSegments ||= read.partition === partition
  }

  /**
   * Runs `action`, again after each repair or replacement of its file. Errors: `offset-out-of-range` if the segment was removed;
   * `data-damaged` if no other member has the damaged records; those of `action`.
   */
  async run<T>(partition: PartitionName, action: (read: RunningRead) => Promise<T>): Promise<T> {
    const read: RunningRead = {
      partition,
      segment: undefined,
      segments: [],
      hasLostSegments: false,
      hasMovedSegments: false,
    }
    this.#running.add(read)
    try {
      for (let repairs = 0; ;) {
        read.hasMovedSegments = false
        try {
          return await this.#options.gate.run(() => action(read))
        } catch (error) {
          if (!isQuorateError(error, 'file-not-found', 'data-damaged', 'disk-failed')) throw error
          if (read.hasMovedSegments) continue
          const cause = this.#damageOf(read, error)
          if (read.hasLostSegments || read.segment === undefined || ++repairs > repairsMax) throw cause
          await this.#options.repair(read, read.segment, cause)
        }
      }
    } finally {
      this.#running.delete(read)
      if (this.isIdle) this.#options.ended()
    }
  }

  #damageOf({ partition, hasLostSegments }: RunningRead, error: QuorateError): QuorateError {
    if (error.code !== 'file-not-found') return error
    if (hasLostSegments) return outOfRange(partition, 'its segment was removed')
    return new QuorateError('data-damaged', `a segment is missing: ${error.message}`, { cause: error })
  }
}

export function outOfRange(partition: PartitionName, reason: string): QuorateError {
  return new QuorateError('offset-out-of-range', `partition ${partition}: ${reason}`)
}
