import { sleep } from '../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { Control } from './control.ts'
import { type Failures, sleepMsMax } from './member.ts'
import { shareOfSeat, slotsOfSeat } from './permits.ts'
import type { JobStore } from './store.ts'

/** As long as the lock of a job. */
const ttlSeconds = 30

export interface SeatHolder {
  readonly concurrency: number
  readonly stopping: AbortSignal
  runningCount(): number
  /** `slotCount` may have changed. */
  onChange(): void
  /** Other workers may use its slots now. */
  onLost(reason: QuorateError): void
}

/** A worker's part of the limit on concurrency. It holds a key with a lease while the queue has such a limit. */
export class Seat {
  readonly #store: JobStore
  readonly #control: Control
  readonly #holder: SeatHolder
  #key: string | undefined
  /** While the seat tells the others of running jobs. */
  #jobEnded: AbortController | undefined

  constructor(store: JobStore, control: Control, holder: SeatHolder) {
    this.#store = store
    this.#control = control
    this.#holder = holder
  }

  /** How many jobs the worker may run. */
  get slotCount(): number {
    const { concurrencyLimit, seats } = this.#control
    const { concurrency } = this.#holder
    return concurrencyLimit === undefined ? concurrency : slotsOfSeat(concurrencyLimit, seats, this.#key)
  }

  noteJobEnd(): void {
    this.#jobEnded?.abort()
  }

  /** Resolves when the worker has stopped, its `jobsEnded`, and others can have its slots. */
  async keep(failures: Failures, jobsEnded: Promise<void>): Promise<void> {
    const { stopping } = this.#holder
    while (!stopping.aborted) {
      try {
        if (this.#control.concurrencyLimit === undefined) await this.#untilChange()
        else await this.#sit(failures, jobsEnded)
      } catch (error) {
        await failures.failed(error, stopping)
      }
    }
  }

  /** After an unknown outcome the end of the lease removes the key, so that the worker does not wait behind itself. */
  async #sit(failures: Failures, jobsEnded: Promise<void>): Promise<void> {
    const { keys } = this.#store.queue
    const { concurrency, stopping, runningCount, onChange, onLost } = this.#holder
    const lease = await keys.holdLease(ttlSeconds)
    const lose = (): void => {
      if (this.#key === undefined) return
      this.#key = undefined
      onLost(new QuorateError('lease-not-found', 'the worker has lost its part of the limit on concurrency'))
    }
    lease.signal.addEventListener('abort', lose)
    try {
      let running = runningCount()
      const key = await keys.takeSeat(lease.id, { concurrency, running })
      failures.succeeded()
      for (let wasSeen = false; !lease.signal.aborted;) {
        const { concurrencyLimit, seats } = this.#control
        const isSeen = seats.some((seat) => seat.key === key)
        if (concurrencyLimit === undefined) return
        if (wasSeen && !isSeen) return lose()
        wasSeen = isSeen
        const told = runningCount() > shareOfSeat(concurrencyLimit, seats, key) ? runningCount() : 0
        if (isSeen && told !== running) {
          await keys.changeSeat(key, lease.id, { concurrency, running: told })
          running = told
          continue
        }
        if (stopping.aborted) return await jobsEnded
        this.#key = key
        onChange()
        this.#jobEnded = running > 0 ? new AbortController() : undefined
        await this.#untilChange(lease.signal, this.#jobEnded?.signal ?? lease.signal)
      }
    } finally {
      this.#key = undefined
      await lease.release().catch((error: unknown) => {
        if (!isQuorateError(error)) throw error
      })
    }
  }

  #untilChange(...signals: readonly AbortSignal[]): Promise<void> {
    return sleep(this.#store.link.time, sleepMsMax, this.#control.changed, this.#holder.stopping, ...signals)
  }
}
