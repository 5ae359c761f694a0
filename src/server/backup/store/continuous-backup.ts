import { messageOf, present, QuorateError } from '../../../base/util/index.ts'
import { hasData, isAmong, type OfflinePart, oldestMsOf } from '../increments/index.ts'
import { isOwnMark, type Progress } from '../schedule/index.ts'
import type { BackupStore, SaveRequest } from './backup-store.ts'
import { IncrementWriter, type IncrementWriterOptions } from './increment-writer.ts'
import { describeOfflinePart } from './offline-text.ts'
import { type BaseState, checkMsOf, incrementBytes, isBaseDue, periodMsMin, periodMsOf } from './pace.ts'
import { type Loss, ReadBack, replacedProblem } from './read-back.ts'
import { type Base, isBase, type TimelineLink } from './store-index.ts'
import type { TimelineEnd } from './timeline.ts'

export type BackupEvent =
  | ({ readonly kind: 'saved' } & Progress)
  | { readonly kind: 'base-started' | 'base-saved' }
  | { readonly kind: 'base-failed' | 'not-cleaned'; readonly problem: string }

export interface ContinuousBackupOptions extends IncrementWriterOptions {
  readonly store: BackupStore
  readonly cluster: string
  /** The marks of increments that this cluster has announced. */
  readonly marks: readonly string[]
  /** Whether the cluster believes that the store has a base. */
  readonly hasBackup: boolean
  readonly periodMs: number
  readonly intervalMs: number
  readonly retentionMs: number
  /** The bytes that this node has written to its log so far. */
  loggedBytes(): Promise<number>
  /** Members that stop demand an increment. Returns the number of the last demand, early if that is above `known`. */
  awaitDemand(known: number, waitMs: number): Promise<number>
  /** Calls `store.save`, and takes the `older` parts from the store. */
  saveBase(request: SaveRequest & Required<Pick<SaveRequest, 'older'>>): Promise<unknown>
  /** Resolves when the cluster knows that the newest state cannot be restored. */
  lost(problem: string): Promise<void>
  report(event: BackupEvent): void
}

/**
 * Saves increments, and bases beside them, until an increment or the first base fails, or the store is replaced. Errors:
 * `data-wrong-cluster`, `data-damaged`, and those of the store and the cluster.
 */
export async function backUpContinuously(options: ContinuousBackupOptions): Promise<never> {
  const { store, cluster, marks, hasBackup, lost } = options
  const base = (await store.claim(cluster)).backups.findLast(isBase)
  if (base === undefined && hasBackup) await lost(replacedProblem(store.url))
  const end = await store.timeline.end(base?.timeline)
  const { commit, damage } = end
  if (commit === undefined ? damage !== undefined && marks.length === 0 : !isOwnMark(commit.mark, marks)) {
    const owner = 'another cluster with the same id, such as a predecessor or a copy of this one'
    const text = `${store.url} has lost its newest increments, or has the backups of ${owner}`
    throw new QuorateError('data-wrong-cluster', `${text}: use a new prefix`)
  }
  // The next increment continues the last one that is left.
  if (damage !== undefined) await lost(damage)
  else if (commit !== undefined && !marks.includes(commit.mark))
    await lost(`${store.url} has lost its newest increments`)
  return await new ContinuousBackup(options, end).run(base)
}

class ContinuousBackup {
  readonly #options: ContinuousBackupOptions
  readonly #writer: IncrementWriter
  /** Undefined until there is a base. */
  #readBack: ReadBack | undefined
  #nextCheckMs = 0
  /** Whether the last check of the store has found a loss. */
  #hasLoss = false
  /** When the last attempt at a base ended. Undefined while a base is being saved. */
  #restingSinceMs: number | undefined
  #demand = 0
  #failures = 0
  #problem: string | undefined
  /** Set while a base whose files are written waits for the next increment. Calling it lets the base go on. */
  #awaited: (() => void) | undefined

  constructor(options: ContinuousBackupOptions, end: TimelineEnd) {
    this.#options = options
    this.#writer = new IncrementWriter(options, options.store.timeline, end, async () => {
      const loss = await this.#readBack?.probe()
      if (loss !== undefined) await this.#reportLoss(loss)
    })
  }

  async run(newest: Base | undefined): Promise<never> {
    const { store, time, report, periodMs, loggedBytes } = this.#options
    // Without any increment, a base cannot be continued.
    const base = this.#writer.end.commit && newest
    const readBack = new ReadBack(store, base ?? (await this.#saveFirstBase()), () => {
      this.#nextCheckMs = 0
    })
    this.#readBack = readBack
    this.#rest()
    // A first base has found the store in order just now.
    if (base === undefined) this.#nextCheckMs += checkMsOf(periodMs)
    await this.#checkIfDue(readBack)
    this.#demand = await this.#options.awaitDemand(0, 0)
    for (let lastMs = time.monotonicMs() - periodMs; ;) {
      const [startMs, bytesBefore, awaited] = [time.monotonicMs(), this.#totalBytes, this.#awaited]
      this.#awaited = undefined
      const loggedBefore = await loggedBytes()
      const olderBefore = this.#writer.older
      const savedMs = await this.#writer.add(awaited !== undefined)
      awaited?.()
      await this.#checkIfDue(readBack)
      if (!this.#hasLoss) report({ kind: 'saved', ...this.#progress(savedMs) })
      this.#handOverIfOffline(olderBefore)
      this.#startBaseIfDue(readBack.base)
      const nextMs = startMs + periodMsOf(periodMs, (this.#totalBytes - bytesBefore) / (startMs - lastMs))
      lastMs = startMs
      await this.#waitForNext(nextMs, loggedBefore)
    }
  }

  #progress(savedMs: number): Progress {
    const progress = { savedMs, demand: this.#demand, problem: this.#problem }
    const older = this.#writer.older.filter(hasData)
    if (older.length === 0) return progress
    const base = this.#problem === undefined ? '' : `. The last base has failed: ${this.#problem}`
    const offline = { groupCount: older.length, savedMs: oldestMsOf(older) }
    return { ...progress, offline, problem: offlineProblem(older) + base }
  }

  /**
   * Ends this attempt if a group has newly gone offline, because perhaps only this voter cannot reach it. The next voter goes on
   * without the group if it fares no better.
   */
  #handOverIfOffline(before: readonly OfflinePart[]): void {
    const older = this.#writer.older.filter(hasData)
    if (older.some((part) => !isAmong(part, before)))
      throw new QuorateError('cluster-unhealthy', offlineProblem(older))
  }

  /** Checks the store for losses. Call it between two increments, when all pieces are stored. */
  async #checkIfDue(readBack: ReadBack): Promise<void> {
    const { time, periodMs } = this.#options
    if (time.monotonicMs() < this.#nextCheckMs) return
    this.#nextCheckMs = time.monotonicMs() + checkMsOf(periodMs)
    const loss = await readBack.check(this.#writer.end.last)
    this.#hasLoss = loss !== undefined
    if (loss !== undefined) await this.#reportLoss(loss)
  }

  /** Records a loss. If the store was replaced, it ends this attempt, and the next one finds out which timeline is there. */
  async #reportLoss({ problem, isReplaced }: Loss): Promise<void> {
    const repair = this.#problem === undefined ? '' : `. The last base has failed: ${this.#problem}`
    await this.#options.lost(problem + repair)
    if (isReplaced) throw new QuorateError('data-damaged', problem)
  }

  /**
   * Waits until `nextMs`, or a demand, or until the node's log has grown by an increment's worth. `nextMs` reflects only the load
   * of the last increment, and the log shows a sudden one.
   */
  async #waitForNext(nextMs: number, loggedBefore: number): Promise<void> {
    const { time, loggedBytes } = this.#options
    const leftMs = (): number => Math.max(0, nextMs - time.monotonicMs())
    while (leftMs() > periodMsMin) {
      if (await this.#isDemandedWithin(periodMsMin)) return
      if ((await loggedBytes()) - loggedBefore >= incrementBytes) return
    }
    await this.#isDemandedWithin(leftMs())
  }

  async #isDemandedWithin(waitMs: number): Promise<boolean> {
    const known = this.#demand
    this.#demand = await this.#options.awaitDemand(known, waitMs)
    return this.#demand > known
  }

  get #totalBytes(): number {
    return this.#writer.end.commit?.totalBytes ?? 0
  }

  /** Notes the end of a base, and makes a check due, which finds it. Even a base that has failed may be in the index. */
  #rest(): void {
    this.#restingSinceMs = this.#options.time.monotonicMs()
    this.#nextCheckMs = this.#restingSinceMs
  }

  /** Saves a base before the regular increments begin, because nothing could be restored from them without one. */
  async #saveFirstBase(): Promise<Base> {
    await this.#writer.begin()
    this.#writer.forgetOfflineCopies()
    await this.#saveBase(() => this.#writer.add(true))
    const { backups } = await this.#options.store.index()
    return present(backups.findLast(isBase), 'the base is in the index')
  }

  /** Call it between two increments, so that the cursor of the timeline is older than the base. */
  #startBaseIfDue(newest: Base): void {
    if (this.#restingSinceMs === undefined) return
    const { time } = this.#options
    const state: BaseState = {
      newest,
      committed: this.#writer.end.committed,
      totalBytes: this.#totalBytes,
      hasLoss: this.#hasLoss,
      restedMs: time.monotonicMs() - this.#restingSinceMs,
      failures: this.#failures,
      nowMs: time.wallMs(),
    }
    if (!isBaseDue(state, this.#options)) return
    this.#restingSinceMs = undefined
    void this.#saveBeside().then(() => this.#rest())
  }

  /** Saves a base while the increments go on. If it fails, they continue the last base. */
  async #saveBeside(): Promise<void> {
    const nextIncrement = (): Promise<void> =>
      new Promise((resolve) => {
        this.#awaited = resolve
      })
    try {
      await this.#saveBase(nextIncrement)
    } catch (error) {
      this.#failures++
      this.#problem = messageOf(error)
      this.#options.report({ kind: 'base-failed', problem: this.#problem })
    }
  }

  /** `nextIncrement` resolves when the timeline has an increment with all rows that began after the call. */
  async #saveBase(nextIncrement: () => Promise<unknown>): Promise<void> {
    const { store, cluster, retentionMs, time, saveBase, report } = this.#options
    const start = { first: this.#writer.end.last + 1, priorBytes: this.#totalBytes }
    const beganMs = time.wallMs()
    const { older } = this.#writer
    const link = async (wholeBytes: number): Promise<TimelineLink> => {
      await nextIncrement()
      // The last rows of a group that went offline meanwhile are in increments that would expire with the previous base.
      if (!this.#writer.older.every((part) => isAmong(part, older)))
        throw new QuorateError('cluster-unhealthy', 'a group has gone offline during the base')
      return { ...start, exact: this.#writer.end.committed, wholeBytes }
    }
    report({ kind: 'base-started' })
    await saveBase({ cluster, beganMs, retentionMs, link, older })
    this.#failures = 0
    this.#problem = undefined
    await store
      .removeGarbage()
      .catch((error: unknown) => report({ kind: 'not-cleaned', problem: messageOf(error) }))
    report({ kind: 'base-saved' })
  }
}

function offlineProblem(older: readonly OfflinePart[]): string {
  return `it goes on without the groups that are offline, and has ${older.map(describeOfflinePart).join('; ')}`
}
