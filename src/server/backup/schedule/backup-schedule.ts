import { type Entropy, type Logger, randomU64, sleep, type Time, type Timer } from '../../../base/io/index.ts'
import { formatId, isQuorateError, QuorateError } from '../../../base/util/index.ts'
import type { Catalog } from '../../../cluster/catalog/index.ts'
import {
  announced,
  type BackupRecord,
  begun,
  decodeRecord,
  delayMsOf,
  demanded,
  encodeRecord,
  failed,
  hasMet,
  isDue,
  knownMarks,
  leaseMs,
  lost,
  type Progress,
  type Run,
  shownProblem,
  succeeded,
} from './backup-record.ts'

/** What an attempt needs of the catalog. */
export interface BackupLease {
  /** The marks that this cluster has announced. The last increment of the timeline should have one of them. */
  readonly marks: readonly string[]
  /** Whether the catalog says that the store has a backup. */
  readonly hasBackup: boolean
  /** Adds the mark of the increment after `last`. Error: `no-leader`. */
  announce(last: string | undefined, next: string): Promise<void>
  /** Returns the number of the last demand for an increment, after `waitMs` or as soon as that is above `known`. */
  awaitDemand(known: number, waitMs: number): Promise<number>
  saved(progress: Progress): void
  /** Records that the newest state cannot be restored, until the next `saved`. Error: `no-leader`. */
  lost(problem: string): Promise<void>
}

/** Backs up until it fails. It must reject soon after the signal, and only with a `QuorateError`. */
export type RunBackup = (lease: BackupLease, signal: AbortSignal) => Promise<never>

export interface BackupStatus {
  /** The store may lack the writes of the last `ageMs`. Without a backup, this is the time since the first attempt. */
  readonly ageMs: number
  readonly hasBackup: boolean
  /** The attempts that have failed since then. A failed base counts until the next one succeeds, and a loss for an hour. */
  readonly failures: number
  /** The cause of the last failure. */
  readonly problem?: string | undefined
  /** How many offline groups the backup leaves out. `ageMs` is then that of the oldest, and `problem` names their data. */
  readonly offlineGroups: number
}

interface ScheduleOptions {
  readonly url: string
  readonly backUp: RunBackup
  readonly catalog: Catalog
  readonly group: { readonly nodeId: bigint; readonly isSettledLeader: boolean }
  /** Whether this member's state may be saved now. */
  isFit(): boolean
  readonly time: Time
  readonly entropy: Entropy
  readonly logger: Logger
}

const tickMs = 1_000
const commitMsMax = 5_000
/** How long a stopping member tries to release its lease, so that the next member can begin at once. */
const releaseMsMax = 500
/** The time limit for all calls of `catchUp` together. A node has eight seconds to stop. */
const catchUpMsMax = 4_000
/** The time limit for committing a demand. The last member of a cluster has no majority, and waits this long in vain. */
const demandMsMax = 1_500
const renewalMs = 5_000
/** A member that cannot renew its lease ends its save well before another one takes over. */
const heldMsMax = leaseMs - 10_000

/**
 * Runs a continuous backup on one of the members that have its URL. They take turns by a lease in the catalog, so the backup
 * outlasts elections. The lease only avoids double work: the store stays whole if a paused member continues its save.
 */
export class BackupSchedule {
  readonly #options: ScheduleOptions
  readonly #name: string
  readonly #startedMs: number
  #seen: { readonly version: number; readonly sinceMs: number; dueSinceMs?: number } | undefined
  #saving:
    | { readonly run: Run; readonly aborter: AbortController; readonly done: Promise<unknown> }
    | undefined
  readonly #stopper = new AbortController()
  #catchUpLeftMs = catchUpMsMax
  /** While this member waits in `catchUp`, it may begin one attempt out of turn. This is the state of that attempt. */
  #urgency: 'none' | 'may-begin' | 'has-begun' | 'has-failed' = 'none'

  constructor(options: ScheduleOptions) {
    this.#options = options
    this.#name = `backup/${options.url}`
    this.#startedMs = options.time.wallMs()
    void this.#tickUntilStopped()
  }

  status(): BackupStatus {
    const { time } = this.#options
    const { record } = this.#read()
    const { savedMs, sinceMs = this.#startedMs, failures = 0 } = record ?? {}
    const problem = shownProblem(record ?? {}, time.wallMs())
    const ageMs = Math.max(0, time.wallMs() - (savedMs ?? sinceMs))
    return {
      ageMs,
      hasBackup: savedMs !== undefined,
      failures: Math.max(failures, Number(problem !== undefined)),
      problem,
      offlineGroups: record?.problem === undefined ? 0 : (record.offlineGroups ?? 0),
    }
  }

  /**
   * For a member that stops: resolves when the store has all writes that were acknowledged before the call, whichever member
   * saves them. If it gives up, it logs which writes may be missing, and later calls do nothing.
   */
  async catchUp(): Promise<void> {
    const { time, logger, url } = this.#options
    if (this.#catchUpLeftMs <= 0 || this.#isStopped) return
    const deadlineMs = time.monotonicMs() + this.#catchUpLeftMs
    const failure = await this.#demandIncrement(deadlineMs)
    this.#urgency = 'none'
    this.#catchUpLeftMs = failure === undefined ? Math.max(1, deadlineMs - time.monotonicMs()) : 0
    const { hasBackup, ageMs, offlineGroups, problem } = this.status()
    const cause = failure ?? (offlineGroups > 0 ? problem : undefined)
    if (cause === undefined) return
    const unsaved = hasBackup ? `the writes of the last ${Math.ceil(ageMs / 1_000)} s` : 'all writes'
    logger.log('warn', 'backup-behind-at-stop', { url, unsaved, cause })
  }

  async stop(): Promise<void> {
    this.#stopper.abort()
    if (this.#saving === undefined) return
    const { run, aborter, done } = this.#saving
    aborter.abort(stoppedError())
    await done
    await this.#change(
      (record) => (record?.run?.id === run.id ? { ...record, run: undefined } : undefined),
      releaseMsMax,
    )
  }

  get #isStopped(): boolean {
    return this.#stopper.signal.aborted
  }

  /** Demands an increment and waits for it. Returns why it was not saved, or undefined on success. */
  async #demandIncrement(deadlineMs: number): Promise<string | undefined> {
    const { time } = this.#options
    const leftMs = (): number => Math.max(0, deadlineMs - time.monotonicMs())
    let own = 0
    this.#urgency = 'may-begin'
    const isDemanded = await this.#change((record) => {
      const next = demanded(record, time.wallMs())
      own = next.demand
      return next
    }, demandMsMax)
    if (!isDemanded) return 'the cluster has no majority'
    // Members that stop together need each other's votes, so each also waits for the later demands.
    await this.#until(
      (record) => hasMet(record, record.demand ?? own) || (this.#urgency === 'has-failed' && !record.run),
      leftMs(),
    )
    const record: Partial<BackupRecord> = this.#read().record ?? {}
    if (hasMet(record, own)) return undefined
    return record.problem ?? `no increment was saved within ${catchUpMsMax / 1_000} s`
  }

  /** Resolves when the record fulfils the condition, after `waitMs`, or at the stop. */
  async #until(holds: (record: Partial<BackupRecord>) => boolean, waitMs: number): Promise<void> {
    const { catalog, time } = this.#options
    const waker = new AbortController()
    const look = (): void => {
      if (holds(this.#read().record ?? {})) waker.abort()
    }
    const stopListening = catalog.onChange((names) => {
      if (names === undefined || names.has(this.#name)) look()
    })
    look()
    await sleep(time, waitMs, waker.signal, this.#stopper.signal)
    stopListening()
  }

  async #tickUntilStopped(): Promise<void> {
    for (;;) {
      await this.#until((record) => this.#isUrgent(record), tickMs)
      if (this.#isStopped) return
      await this.#tick()
    }
  }

  /** Whether this member should begin an attempt at once: it waits for an increment, and no other member runs the backup. */
  #isUrgent({ run }: Partial<BackupRecord>): boolean {
    const { group, isFit } = this.#options
    return (
      this.#urgency === 'may-begin' && (run === undefined || run.member === formatId(group.nodeId)) && isFit()
    )
  }

  async #tick(): Promise<void> {
    const { time, entropy, group, isFit } = this.#options
    const { record, version } = this.#read()
    const [nowMs, monotonicMs] = [time.wallMs(), time.monotonicMs()]
    if (this.#seen?.version !== version) this.#seen = { version, sinceMs: monotonicMs }
    const member = formatId(group.nodeId)
    if (this.#isUrgent(record ?? {})) this.#urgency = 'has-begun'
    else {
      if (!isDue(record, member, monotonicMs - this.#seen.sinceMs)) return
      this.#seen.dueSinceMs ??= monotonicMs
      if (monotonicMs - this.#seen.dueSinceMs < delayMsOf(record, member, group.isSettledLeader) || !isFit())
        return
    }
    const run = { id: formatId(randomU64(entropy)), member }
    let claimed: BackupRecord | undefined
    // A demand also changes the version, so an urgent member only checks that nobody holds the lease.
    const isClaimed = await this.#change((current, currentVersion) => {
      const isFree = currentVersion === version || (this.#urgency !== 'none' && current?.run === undefined)
      claimed = isFree && !this.#isStopped ? begun(current, run, nowMs) : undefined
      return claimed
    })
    if (!isClaimed || claimed === undefined || this.#isStopped) return
    await this.#run(run, claimed, monotonicMs)
  }

  async #run(run: Run, claimed: BackupRecord, claimedMs: number): Promise<void> {
    const { backUp, logger, url } = this.#options
    const aborter = new AbortController()
    this.#holdLease(run, claimedMs, aborter)
    logger.log('info', 'backup-started', { url })
    const done = backUp(this.#leaseOf(run, claimed), aborter.signal).catch(problemOf)
    this.#saving = { run, aborter, done }
    const problem = await done
    aborter.abort()
    if (this.#isStopped) return
    this.#saving = undefined
    if (this.#urgency !== 'none') this.#urgency = 'has-failed'
    logger.log('warn', 'backup-failed', { url, cause: problem })
    await this.#change((record) => (record?.run?.id === run.id ? failed(record, run, problem) : undefined))
  }

  #leaseOf(run: Run, claimed: BackupRecord): BackupLease {
    const { time, logger, url } = this.#options
    const commit = async (next: (record: BackupRecord) => BackupRecord): Promise<void> => {
      if (!(await this.#changeOwn(run, next))) throw lostLeaseError()
    }
    let lossCount = 0
    return {
      marks: knownMarks(claimed),
      hasBackup: claimed.savedMs !== undefined,
      announce: (last, next) => commit((record) => announced(record, last, next)),
      awaitDemand: async (known, waitMs) => {
        await this.#until(({ demand = 0 }) => demand > known, waitMs)
        if (this.#isStopped) throw stoppedError()
        return this.#read().record?.demand ?? 0
      },
      saved: (progress) => {
        // A loss that is reported later can be committed first, and this progress must not erase it.
        const countBefore = lossCount
        void this.#changeOwn(run, (record) =>
          lossCount === countBefore ? succeeded(record, progress) : record,
        )
      },
      lost: (cause) => {
        lossCount++
        logger.log('error', 'backup-lost', { url, cause })
        return commit((record) => lost(record, cause, time.wallMs()))
      },
    }
  }

  /** Renews the lease until `aborter` fires, and fires it when the lease is at risk. */
  #holdLease(run: Run, claimedMs: number, aborter: AbortController): void {
    const { time } = this.#options
    const expireAfter = (sentMs: number): Timer =>
      time.startTimer(Math.max(0, sentMs + heldMsMax - time.monotonicMs()), () =>
        aborter.abort(lostLeaseError()),
      )
    const renew = async (): Promise<void> => {
      const sentMs = time.monotonicMs()
      const isRenewed = await this.#changeOwn(run, (record) => record)
      if (aborter.signal.aborted) return
      if (isRenewed) {
        expiry.cancel()
        expiry = expireAfter(sentMs)
      }
      renewal = time.startTimer(isRenewed ? renewalMs : tickMs, () => void renew())
    }
    let expiry = expireAfter(claimedMs)
    let renewal = time.startTimer(renewalMs, () => void renew())
    aborter.signal.addEventListener('abort', () => {
      expiry.cancel()
      renewal.cancel()
    })
  }

  /** Changes the record only while `run` holds the lease and the member is fit. So a suspect member commits no increment. */
  #changeOwn(run: Run, next: (record: BackupRecord) => BackupRecord): Promise<boolean> {
    return this.#change((record) =>
      record?.run?.id === run.id && this.#options.isFit() ? next(record) : undefined,
    )
  }

  /** Resolves with true if `next` has returned a record, and that is known to be committed. */
  async #change(
    next: (record: BackupRecord | undefined, version: number) => BackupRecord | undefined,
    timeoutMs: number = commitMsMax,
  ): Promise<boolean> {
    try {
      return await this.#options.catalog.update(timeoutMs, () => {
        const { record, version } = this.#read()
        const changed = next(record, version)
        if (changed === undefined) return { changes: [], value: false }
        return {
          changes: [{ name: this.#name, value: encodeRecord(changed), expected: version }],
          value: true,
        }
      })
    } catch (error) {
      this.#options.logger.log('debug', 'backup-schedule-unchanged', { cause: problemOf(error) })
      return false
    }
  }

  #read(): { readonly record: BackupRecord | undefined; readonly version: number } {
    const entry = this.#options.catalog.get(this.#name)
    return { record: entry && decodeRecord(entry.value), version: entry?.version ?? 0 }
  }
}

function stoppedError(): QuorateError {
  return new QuorateError('stopped', 'the member stops')
}

function lostLeaseError(): QuorateError {
  return new QuorateError('no-leader', 'the member has lost its majority, or may no longer save')
}

function problemOf(error: unknown): string {
  if (!isQuorateError(error)) throw error
  return error.message
}
