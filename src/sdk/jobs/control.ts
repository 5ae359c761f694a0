import { sleep } from '../../base/io/index.ts'
import type { KafkaClient } from '../../kafka/client/index.ts'
import {
  defaultSettings,
  type Followed,
  lacksKeys,
  type QueueSettings,
  type StoredSchedule,
} from '../../kafka/jobs/index.ts'
import { Failures, sleepMsMax } from './member.ts'
import { grantPermits, type Taken } from './permits.ts'
import type { JobStore } from './store.ts'

/** Follows the control keys of a worker's queue, and applies their pause and rate limit. */
export class Control {
  readonly #store: JobStore
  readonly #client: KafkaClient
  readonly #report: (error: unknown) => void
  readonly #stopping: AbortSignal
  readonly #onChange: () => void
  /** Undefined until they are known. */
  #settings: QueueSettings | undefined
  #followed: Followed<QueueSettings | StoredSchedule> | undefined
  /** Each is aborted at the next change: of any key, and of the settings. */
  #changed = new AbortController()
  #settingsChanged = new AbortController()
  /** The jobs that wait for a permit, in their order. */
  readonly #waiting = new Set<() => void>()
  #isGranting = false

  constructor(
    store: JobStore,
    client: KafkaClient,
    worker: { report(error: unknown): void; onChange(): void; readonly stopping: AbortSignal },
  ) {
    this.#store = store
    this.#client = client
    this.#report = worker.report
    this.#onChange = worker.onChange
    this.#stopping = worker.stopping
  }

  /** Also until the settings are known. */
  get isPaused(): boolean {
    return this.#settings?.isPaused ?? true
  }

  get hasRateLimit(): boolean {
    return this.#settings?.rateLimit !== undefined
  }

  /** The schedules by their keys, and a signal that is aborted when they may have changed. */
  schedules(): { readonly all: readonly [string, StoredSchedule][]; readonly changed: AbortSignal } {
    const all = [...(this.#followed ?? [])].filter((entry): entry is [string, StoredSchedule] =>
      entry[0].startsWith(this.#store.queue.keys.schedules),
    )
    return { all, changed: this.#changed.signal }
  }

  start(): void {
    void this.#follow()
  }

  /** Resolves with a permit, or without one when the job has to return to its queue or a signal is aborted. */
  permit(...signals: readonly AbortSignal[]): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        this.#waiting.delete(end)
        resolve()
      }
      if (signals.some(({ aborted }) => aborted)) return resolve()
      for (const signal of signals) signal.addEventListener('abort', end)
      this.#waiting.add(end)
      if (!this.#isGranting) void this.#grant()
    })
  }

  async #grant(): Promise<void> {
    const { link } = this.#store
    const { keys } = this.#store.queue
    const failures = new Failures(this.#client, this.#report)
    this.#isGranting = true
    while (this.#waiting.size > 0) {
      const { signal: changed } = this.#settingsChanged
      const limit = this.#settings?.rateLimit
      if (limit === undefined || this.isPaused || this.#stopping.aborted) break
      try {
        const { count, waitMs } = await keys.change<{ taken: Taken }, { count: number; waitMs: number }>(
          keys.permits,
          (stored, change) => {
            const grant = grantPermits(stored?.taken ?? [], limit, this.#waiting.size, link.time.wallMs())
            if (grant.count > 0) change.put({ taken: grant.taken })
            return grant
          },
        )
        failures.succeeded()
        for (const end of [...this.#waiting].slice(0, count)) end()
        if (waitMs > 0) await sleep(link.time, Math.min(waitMs, sleepMsMax), changed, this.#stopping)
      } catch (error) {
        await failures.failed(error, changed, this.#stopping)
      }
    }
    for (const end of this.#waiting) end()
    this.#isGranting = false
  }

  async #follow(): Promise<void> {
    const { link } = this.#store
    const { keys, name } = this.#store.queue
    const failures = new Failures(this.#client, this.#report)
    while (!this.#stopping.aborted) {
      try {
        const followed = await keys.follow<QueueSettings | StoredSchedule>(keys.control)
        failures.succeeded()
        this.#followed = followed
        followed.onChange(() => this.#take(followed))
        this.#take(followed)
        for (const problem of followed.problems.values()) this.#report(problem)
        while (!followed.signal.aborted && !this.#stopping.aborted)
          await sleep(link.time, sleepMsMax, followed.signal, this.#stopping)
        followed.close()
        if (!this.#stopping.aborted) throw followed.signal.reason
      } catch (error) {
        if (!lacksKeys(error)) await failures.failed(error, this.#stopping)
        else {
          // Programs of earlier releases need no keys, so this must not stop a worker.
          const ignored = 'this worker ignores pauses, rate limits and schedules'
          if (this.#settings === undefined)
            link.warn(`jobs ${name}: without the keys ${keys.prefix}*, ${ignored}: ${error.message}`)
          this.#setSettings(this.#settings ?? defaultSettings)
          await sleep(link.time, sleepMsMax, this.#stopping)
        }
      }
    }
  }

  #take(followed: Followed<QueueSettings | StoredSchedule>): void {
    const { settings } = this.#store.queue.keys
    // Settings that cannot be read may be a pause.
    const fallback = followed.problems.has(settings)
      ? { ...defaultSettings, isPaused: true }
      : defaultSettings
    this.#setSettings((followed.get(settings) as QueueSettings | undefined) ?? fallback)
    this.#changed.abort()
    this.#changed = new AbortController()
  }

  #setSettings(settings: QueueSettings): void {
    if (settings === this.#settings) return
    this.#settings = settings
    this.#settingsChanged.abort()
    this.#settingsChanged = new AbortController()
    this.#onChange()
  }
}
