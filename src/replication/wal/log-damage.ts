import type { Logger } from '../../base/io/index.ts'
import type { QuorateError } from '../../base/util/index.ts'
import { withoutAdvice } from './damage.ts'
import type { GroupLog } from './group-log.ts'
import type { HardStateFile } from './hard-state-file.ts'
import type { LogDamage, StoredPart } from './log-contract.ts'
import { checkSegment } from './segment-check.ts'
import type { Segment, SegmentedLog } from './segmented-log.ts'

export interface OpenLogDamageOptions {
  readonly logger: Logger
  readonly segmentedLog: SegmentedLog
  readonly hardStates: HardStateFile
  readonly groups: ReadonlyMap<number, GroupLog>
  /** Saves the hard states of these groups again. */
  save(groups: readonly number[]): Promise<void>
  /** Makes the journal write a batch. */
  wake(): void
}

/**
 * Damage in the log of a running node. The states of its groups are whole, so the repair needs no peer: the journal starts a new
 * segment, each group saves a snapshot and releases its older entries, and the damaged segment is removed like any other.
 */
export class OpenLogDamage implements LogDamage {
  /** The newest damaged segment; 0 if there is none. Nothing is appended to it any more. */
  lastSequence = 0
  readonly #options: OpenLogDamageOptions
  readonly #segments = new Set<Segment>()

  constructor(options: OpenLogDamageOptions) {
    this.#options = options
  }

  get paths(): readonly string[] {
    return Array.from(this.#segments, ({ path }) => path)
  }

  endOf(group: number): number {
    return this.lastSequence === 0 ? 0 : (this.#options.groups.get(group)?.endIn(this.lastSequence) ?? 0)
  }

  parts(): readonly StoredPart[] {
    const { segmentedLog, hardStates } = this.#options
    const segments = segmentedLog.segments.map(
      (segment): StoredPart => ({
        name: segment.path,
        check: async (pace) => {
          const cause = this.#segments.has(segment)
            ? undefined
            : await checkSegment(segmentedLog, segment, pace)
          if (cause !== undefined) this.#found(segment, cause)
          return this.#segments.has(segment) ? 'damaged' : 'intact'
        },
      }),
    )
    return [...segments, { name: hardStates.path, check: () => this.#checkHardStates() }]
  }

  /** A read of entries has met damage. */
  readFailed(cause: QuorateError): void {
    const segment = this.#options.segmentedLog.segments.find(({ path }) => cause.message.startsWith(path))
    if (segment !== undefined) this.#found(segment, cause)
  }

  segmentsRemoved(): void {
    const { segmentedLog, logger } = this.#options
    for (const segment of this.#segments) {
      if (segmentedLog.segments.includes(segment)) continue
      this.#segments.delete(segment)
      logger.log('info', 'log-repaired', { path: segment.path })
    }
    if (this.#segments.size === 0) this.lastSequence = 0
  }

  #found(segment: Segment, cause: QuorateError): void {
    if (this.#segments.has(segment)) return
    this.#segments.add(segment)
    this.lastSequence = Math.max(this.lastSequence, segment.sequence)
    this.#options.logger.log('error', 'log-damaged', { path: segment.path, cause: withoutAdvice(cause) })
    this.#options.wake()
  }

  async #checkHardStates(): Promise<'intact' | 'repaired'> {
    const { hardStates, logger, save } = this.#options
    const { path } = hardStates
    const groups = await hardStates.damagedGroups()
    if (groups.length === 0) return 'intact'
    logger.log('error', 'log-damaged', { path, cause: `a copy is damaged for the groups ${groups.join()}` })
    await save(groups)
    logger.log('info', 'log-repaired', { path })
    return 'repaired'
  }
}
