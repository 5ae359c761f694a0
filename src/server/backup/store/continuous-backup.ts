import { sleep } from '../../../base/io/index.ts'
import { messageOf, QuorateError } from '../../../base/util/index.ts'
import type { BackupStore, SaveRequest } from './backup-store.ts'
import { IncrementWriter, type IncrementWriterOptions } from './increment-writer.ts'
import { type BaseState, incrementBytes, isBaseDue, periodMsMin, periodMsOf } from './pace.ts'
import type { TimelineLink } from './store-index.ts'

export type BackupEvent =
  /** The store has all writes that were acknowledged by `savedMs`. `problem`: why the last base has failed. */
  | { readonly kind: 'saved'; readonly savedMs: number; readonly problem: string | undefined }
  | { readonly kind: 'base-started' | 'base-saved' }
  | { readonly kind: 'base-failed' | 'not-cleaned'; readonly problem: string }

export interface ContinuousBackupOptions extends IncrementWriterOptions {
  readonly store: BackupStore
  readonly cluster: string
  /** Those that this cluster has announced. */
  readonly marks: readonly string[]
  readonly periodMs: number
  readonly intervalMs: number
  readonly retentionMs: number
  /** The bytes that this node has written to its log so far. */
  loggedBytes(): Promise<number>
  /** Calls `store.save`. */
  saveBase(request: SaveRequest): Promise<unknown>
  report(event: BackupEvent): void
}

/**
 * Saves increments, and bases beside them, until an increment or the first base fails. Errors: `data-wrong-cluster`, and those of
 * the store and the cluster.
 */
export async function backUpContinuously(options: ContinuousBackupOptions): Promise<never> {
  const { store, cluster, marks } = options
  const { beganMs = 0, timeline } = (await store.claim(cluster)).backups.at(-1) ?? {}
  const { hasGap, ...end } = await store.timeline.end(timeline)
  if (end.commit !== undefined && !marks.includes(end.commit.mark)) {
    const owner = 'another cluster with the same id, such as a predecessor or a copy of this one'
    throw new QuorateError('data-wrong-cluster', `${store.url} has the backups of ${owner}: use a new prefix`)
  }
  const writer = new IncrementWriter(options, store.timeline, end)
  return await new ContinuousBackup(options, writer, hasGap).run(timeline && { beganMs, timeline })
}

type Base = BaseState['newest']

class ContinuousBackup {
  readonly #options: ContinuousBackupOptions
  readonly #writer: IncrementWriter
  #hasGap: boolean
  /** Undefined while a base is being saved. */
  #resting: { readonly newest: Base; readonly sinceMs: number } | undefined
  #failures = 0
  #problem: string | undefined
  /** A base has ended, and waits for the next increment. */
  #awaited: (() => void) | undefined

  constructor(options: ContinuousBackupOptions, writer: IncrementWriter, hasGap: boolean) {
    this.#options = options
    this.#writer = writer
    this.#hasGap = hasGap
  }

  async run(newest: Base | undefined): Promise<never> {
    const { time, report, periodMs, loggedBytes } = this.#options
    this.#rest(newest ?? (await this.#saveFirstBase()))
    for (let lastMs = time.monotonicMs() - periodMs; ; ) {
      const [startMs, bytesBefore, awaited] = [time.monotonicMs(), this.#totalBytes, this.#awaited]
      this.#awaited = undefined
      const loggedBefore = await loggedBytes()
      const savedMs = await this.#writer.add(awaited !== undefined)
      awaited?.()
      report({ kind: 'saved', savedMs, problem: this.#problem })
      this.#startBaseIfDue()
      const nextMs = startMs + periodMsOf(periodMs, (this.#totalBytes - bytesBefore) / (startMs - lastMs))
      lastMs = startMs
      await this.#waitForNext(nextMs, loggedBefore)
    }
  }

  /** The period knows the load of the last increment. The log shows a sudden one, as far as this node replicates it. */
  async #waitForNext(nextMs: number, loggedBefore: number): Promise<void> {
    const { time, loggedBytes } = this.#options
    const leftMs = (): number => Math.max(0, nextMs - time.monotonicMs())
    while (leftMs() > periodMsMin) {
      await sleep(time, periodMsMin)
      if ((await loggedBytes()) - loggedBefore >= incrementBytes) return
    }
    await sleep(time, leftMs())
  }

  get #totalBytes(): number {
    return this.#writer.end.commit?.totalBytes ?? 0
  }

  #rest(newest: Base): void {
    this.#resting = { newest, sinceMs: this.#options.time.monotonicMs() }
  }

  /** Nothing could be restored from increments before it. */
  async #saveFirstBase(): Promise<Base> {
    await this.#writer.begin()
    return await this.#saveBase(() => this.#writer.add(true))
  }

  /** Between two increments, so that the cursor of the timeline is older than the base. */
  #startBaseIfDue(): void {
    if (this.#resting === undefined) return
    const { time } = this.#options
    const { newest, sinceMs } = this.#resting
    const state: BaseState = {
      newest,
      committed: this.#writer.end.committed,
      totalBytes: this.#totalBytes,
      hasGap: this.#hasGap,
      restedMs: time.monotonicMs() - sinceMs,
      failures: this.#failures,
      nowMs: time.wallMs(),
    }
    if (!isBaseDue(state, this.#options)) return
    this.#resting = undefined
    void this.#saveBeside().then((saved) => this.#rest(saved ?? newest))
  }

  /** Undefined after a failure. The increments go on, and continue the last base. */
  async #saveBeside(): Promise<Base | undefined> {
    const nextIncrement = (): Promise<void> =>
      new Promise((resolve) => {
        this.#awaited = resolve
      })
    try {
      return await this.#saveBase(nextIncrement)
    } catch (error) {
      this.#failures++
      this.#problem = messageOf(error)
      this.#options.report({ kind: 'base-failed', problem: this.#problem })
      return undefined
    }
  }

  /** `nextIncrement` resolves when the timeline has one that began after the call, with all rows. */
  async #saveBase(nextIncrement: () => Promise<unknown>): Promise<Base> {
    const { store, cluster, retentionMs, time, saveBase, report } = this.#options
    const start = { first: this.#writer.end.last + 1, priorBytes: this.#totalBytes }
    const beganMs = time.wallMs()
    const linked = Promise.withResolvers<TimelineLink>()
    const link = async (wholeBytes: number): Promise<TimelineLink> => {
      await nextIncrement()
      linked.resolve({ ...start, exact: this.#writer.end.committed, wholeBytes })
      return await linked.promise
    }
    report({ kind: 'base-started' })
    await saveBase({ cluster, beganMs, retentionMs, link })
    this.#hasGap = false
    this.#failures = 0
    this.#problem = undefined
    await store
      .removeGarbage()
      .catch((error: unknown) => report({ kind: 'not-cleaned', problem: messageOf(error) }))
    report({ kind: 'base-saved' })
    return { beganMs, timeline: await linked.promise }
  }
}
