import { type Entropy, type Logger, randomU64, type Time, type Timer } from '../../../base/io/index.ts'
import { formatId, isQuorateError, QuorateError } from '../../../base/util/index.ts'
import type { Catalog } from '../../../cluster/catalog/index.ts'
import {
  announced,
  type BackupRecord,
  begun,
  decodeRecord,
  delayMsOf,
  encodeRecord,
  failed,
  isDue,
  leaseMs,
  type Run,
  succeeded,
} from './backup-record.ts'

/** What an attempt needs of the catalog. */
export interface BackupLease {
  /** One of them ends the timeline. */
  readonly marks: readonly string[]
  /** Adds the mark of the increment after `last`. Error: `no-leader`. */
  announce(last: string | undefined, next: string): Promise<void>
  /** The store has all writes that were acknowledged by `savedMs`. `problem`: why the last base has failed. */
  saved(savedMs: number, problem: string | undefined): void
}

/** Backs up until it fails. It must reject soon after the signal, and only with a `QuorateError`. */
export type RunBackup = (lease: BackupLease, signal: AbortSignal) => Promise<never>

export interface BackupStatus {
  /** The writes of this last span may be missing in the store. Without a backup, the time since the first attempt. */
  readonly ageMs: number
  readonly hasBackup: boolean
  /** The attempts that have failed in that span. A failed base counts until the next one succeeds. */
  readonly failures: number
  /** The cause of the last one. */
  readonly problem?: string | undefined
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
/** A member that stops lets the next one begin at once, if it has a majority. */
const releaseMsMax = 500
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
  #timer: Timer | undefined
  #saving:
    | { readonly run: Run; readonly aborter: AbortController; readonly done: Promise<unknown> }
    | undefined
  #isStopped = false

  constructor(options: ScheduleOptions) {
    this.#options = options
    this.#name = `backup/${options.url}`
    this.#startedMs = options.time.wallMs()
    this.#tickLater()
  }

  status(): BackupStatus {
    const { time } = this.#options
    const { savedMs, sinceMs = this.#startedMs, failures = 0, problem } = this.#read().record ?? {}
    const ageMs = Math.max(0, time.wallMs() - (savedMs ?? sinceMs))
    return {
      ageMs,
      hasBackup: savedMs !== undefined,
      failures: Math.max(failures, Number(problem !== undefined)),
      problem,
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    this.#timer?.cancel()
    if (this.#saving === undefined) return
    const { run, aborter, done } = this.#saving
    aborter.abort(new QuorateError('stopped', 'the member stops'))
    await done
    await this.#change(
      (record) => (record?.run?.id === run.id ? { ...record, run: undefined } : undefined),
      releaseMsMax,
    )
  }

  #tickLater(): void {
    if (this.#isStopped) return
    this.#timer = this.#options.time.startTimer(tickMs, () => void this.#tick().then(() => this.#tickLater()))
  }

  async #tick(): Promise<void> {
    const { time, entropy, group, isFit } = this.#options
    const { record, version } = this.#read()
    const [nowMs, monotonicMs] = [time.wallMs(), time.monotonicMs()]
    if (this.#seen?.version !== version) this.#seen = { version, sinceMs: monotonicMs }
    const member = formatId(group.nodeId)
    if (!isDue(record, member, monotonicMs - this.#seen.sinceMs)) return
    this.#seen.dueSinceMs ??= monotonicMs
    if (monotonicMs - this.#seen.dueSinceMs < delayMsOf(record, member, group.isSettledLeader) || !isFit())
      return
    const run = { id: formatId(randomU64(entropy)), member }
    const claimed = begun(record, run, nowMs)
    const isClaimed = await this.#change((_, current) => (current === version ? claimed : undefined))
    if (!isClaimed || this.#isStopped) return
    await this.#run(run, claimed.timelineMarks ?? [], monotonicMs)
  }

  async #run(run: Run, marks: readonly string[], claimedMs: number): Promise<void> {
    const { backUp, logger, url } = this.#options
    const aborter = new AbortController()
    this.#holdLease(run, claimedMs, aborter)
    logger.log('info', 'backup-started', { url })
    const lease: BackupLease = {
      marks,
      announce: async (last, next) => {
        if (!(await this.#changeOwn(run, (record) => announced(record, last, next)))) throw lostLeaseError()
      },
      saved: (savedMs, cause) => void this.#changeOwn(run, (record) => succeeded(record, savedMs, cause)),
    }
    const done = backUp(lease, aborter.signal).catch(problemOf)
    this.#saving = { run, aborter, done }
    const problem = await done
    aborter.abort()
    if (this.#isStopped) return
    this.#saving = undefined
    logger.log('warn', 'backup-failed', { url, cause: problem })
    await this.#change((record) => (record?.run?.id === run.id ? failed(record, run, problem) : undefined))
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

  /** A member whose state has become suspect loses its lease, and commits no further increment. */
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

function lostLeaseError(): QuorateError {
  return new QuorateError('no-leader', 'the member has lost its majority, or may no longer save')
}

function problemOf(error: unknown): string {
  if (!isQuorateError(error)) throw error
  return error.message
}
