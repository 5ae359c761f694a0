import type { Logger, Time } from '../../../base/io/index.ts'
import { isQuorateError, messageOf } from '../../../base/util/index.ts'
import { DefragmentationSchedule, type DiskNeed } from './defragmentation-rules.ts'
import type { DefragmentingBackend } from './defragmenting-backend.ts'

type Store = Pick<DefragmentingBackend, 'defragment' | 'sizeBytes'>

/** Failures are logged at most once in this time. */
const warningMs = 60_000

/** Defragments the store on request and by its schedule, and logs why that fails. */
export class Defragmenter {
  readonly #store: Store
  readonly #time: Pick<Time, 'monotonicMs'>
  readonly #logger: Logger
  readonly #schedule = new DefragmentationSchedule()
  #runCount = 0
  #nextWarningMs = Number.NEGATIVE_INFINITY

  constructor(
    store: Store,
    { time, logger }: { readonly time: Pick<Time, 'monotonicMs'>; readonly logger: Logger },
  ) {
    this.#store = store
    this.#time = time
    this.#logger = logger
  }

  /** Defragments now. Errors: those of `DefragmentingBackend.defragment`. */
  async run(): Promise<void> {
    this.#runCount++
    try {
      await this.#store.defragment()
    } catch (error) {
      if (!isQuorateError(error, 'stopped')) this.#warn(error)
      throw error
    } finally {
      this.#runCount--
    }
  }

  /** Starts a defragmentation if one is due. Called every few seconds. */
  poll(disk: DiskNeed): void {
    if (this.#runCount > 0) return
    const isDue = this.#schedule.isDue(this.#store.sizeBytes(), disk, this.#time.monotonicMs())
    if (isDue) this.run().catch(() => undefined)
  }

  #warn(error: unknown): void {
    const nowMs = this.#time.monotonicMs()
    if (nowMs < this.#nextWarningMs) return
    this.#nextWarningMs = nowMs + warningMs
    this.#logger.log('warn', 'defragmentation-failed', { cause: messageOf(error) })
  }
}
