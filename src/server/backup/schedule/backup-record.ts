// The catalog entry of a continuous backup, and the rules for who runs it.
import { type BackoffPolicy, backoffMs } from '../../../base/io/index.ts'
import { type JsonShape, parseShaped, utf8Decode, utf8Encode } from '../../../base/util/index.ts'
import { isOwnMark, writerOf } from './marks.ts'

export interface BackupRecord {
  /** When the first attempt began. */
  readonly sinceMs: number
  /** The store has all writes that were acknowledged by then. Undefined before the first base, and after a loss. */
  readonly savedMs?: number | undefined
  /** The attempt that holds the lease. Each write of the entry renews it. */
  readonly run?: { readonly id: string; readonly member: string } | undefined
  /** The last stored increment has one of these marks, unless another cluster saved there. The first is known to be stored. */
  readonly timelineMarks?: readonly string[]
  /**
   * The last marks of earlier writers, and the marks from before a loss. The store can lose the increments after them, and their
   * timeline can return, as when a volume is mounted late.
   */
  readonly formerMarks?: readonly string[]
  /** The last time that the store lacked a part of the backup. */
  readonly loss?: { readonly atMs: number; readonly problem: string }
  /**
   * A stopping member asks for an increment by raising `demand`. The store has all writes acknowledged before `metDemand` was
   * made.
   */
  readonly demand?: number
  readonly metDemand?: number
  /** The number of failed attempts since the last success. */
  readonly failures: number
  /** The members on which these attempts ran, the latest last. */
  readonly failedMembers: readonly string[]
  readonly problem?: string | undefined
  /** How many groups the increments leave out. It counts only with a `problem`. */
  readonly offlineGroups?: number | undefined
}

/** The store has all writes that were acknowledged by `savedMs`, or before `demand` was made. */
export interface Progress {
  readonly savedMs: number
  readonly demand: number
  /** Why the last base has failed, or which groups are offline. */
  readonly problem: string | undefined
  /** Set while groups are offline. The store has their writes only up to this `savedMs`. Undefined: one has no copy at all. */
  readonly offline?: { readonly groupCount: number; readonly savedMs: number | undefined }
}

export type Run = NonNullable<BackupRecord['run']>

/** Another member takes the backup over when the entry has not changed for this long. */
export const leaseMs = 30_000
const retries: BackoffPolicy = { firstMs: 2_000, maxMs: 60_000 }
const pendingMarksMax = 16
const formerMarksMax = 64
/** A repair takes seconds, but earlier times stay lost. So a loss is shown for longer than the alert waits. */
const lossShownMs = 3_600_000
const turnMs = 2_000
const failedMembersMax = 9
const problemLengthMax = 1_000
const shape: JsonShape = { sinceMs: 'number', failures: 'number', failedMembers: ['string'] }

export function encodeRecord(record: BackupRecord): Uint8Array {
  return utf8Encode(JSON.stringify(record))
}

export function decodeRecord(value: Uint8Array): BackupRecord {
  return parseShaped(utf8Decode(value), shape, 'the backup schedule')
}

/** Whether `member`, which runs no attempt, may begin one. `unchangedMs`: for how long it has seen the record as it is. */
export function isDue(record: BackupRecord | undefined, member: string, unchangedMs: number): boolean {
  if (record?.run !== undefined) return record.run.member === member || unchangedMs >= leaseMs
  const failures = record?.failures ?? 0
  return failures === 0 || unchangedMs >= backoffMs(retries, failures - 1)
}

/** How long a member leaves the backup to the others. Followers come first, then the leader, then those that have failed. */
export function delayMsOf(record: BackupRecord | undefined, member: string, isLeader: boolean): number {
  const place = record?.failedMembers.indexOf(member) ?? -1
  return turnMs * (place === -1 ? Number(isLeader) : 2 + place)
}

export function begun(record: BackupRecord | undefined, run: Run, nowMs: number): BackupRecord {
  const known = record ?? newRecord(nowMs)
  const before = known.run
    ? failed(known, known.run, `the member ${known.run.member} was lost during its save`)
    : known
  return { ...before, run }
}

/**
 * Adds `next`, the mark of the increment about to be stored after the one marked `last`. The pieces of failed attempts can arrive
 * late, so their marks stay until the timeline is known to have grown.
 */
export function announced(record: BackupRecord, last: string | undefined, next: string): BackupRecord {
  const [known, ...pending] = record.timelineMarks ?? []
  const kept = known === (last ?? '') ? pending.slice(-pendingMarksMax) : []
  const ofOthers = (record.timelineMarks ?? []).filter((mark) => writerOf(mark) !== writerOf(next))
  const formerMarks = newestMarks([...(record.formerMarks ?? []), ...ofOthers])
  return { ...record, formerMarks, timelineMarks: [last ?? '', ...kept, next] }
}

/** Returns the marks of this cluster. A timeline that ends with one of them may be continued. */
export function knownMarks({ timelineMarks = [], formerMarks = [] }: BackupRecord): readonly string[] {
  return [...formerMarks, ...timelineMarks]
}

export function lost(record: BackupRecord, cause: string, nowMs: number): BackupRecord {
  const problem = cause.slice(0, problemLengthMax)
  const formerMarks = newestMarks(knownMarks(record))
  return { ...record, savedMs: undefined, formerMarks, problem, loss: { atMs: nowMs, problem } }
}

/** What the operator must know, if anything. */
export function shownProblem({ problem, loss }: Partial<BackupRecord>, nowMs: number): string | undefined {
  if (problem !== undefined || loss === undefined || Math.abs(nowMs - loss.atMs) >= lossShownMs)
    return problem
  return `${loss.problem}. The newest state is saved again, but earlier times may be lost`
}

export function demanded(
  record: BackupRecord | undefined,
  nowMs: number,
): BackupRecord & { readonly demand: number } {
  return { ...(record ?? newRecord(nowMs)), demand: (record?.demand ?? 0) + 1 }
}

/** Whether the store has all writes from before this demand, and has not lost them since. */
export function hasMet({ savedMs, metDemand = 0 }: Partial<BackupRecord>, demand: number): boolean {
  return savedMs !== undefined && metDemand >= demand
}

export function succeeded(
  record: BackupRecord,
  { savedMs, demand, problem, offline }: Progress,
): BackupRecord {
  return {
    ...record,
    savedMs: offline === undefined ? savedMs : (offline.savedMs ?? record.sinceMs),
    offlineGroups: offline?.groupCount,
    metDemand: Math.max(record.metDemand ?? 0, demand),
    failures: 0,
    failedMembers: [],
    problem: problem?.slice(0, problemLengthMax),
  }
}

export function failed(record: BackupRecord, { member }: Run, problem: string): BackupRecord {
  const others = record.failedMembers.filter((each) => each !== member)
  return {
    ...record,
    run: undefined,
    failures: record.failures + 1,
    failedMembers: [...others, member].slice(-failedMembersMax),
    problem: problem.slice(0, problemLengthMax),
  }
}

/** Returns the last marks, without those that a later mark of the same writer implies. */
function newestMarks(marks: readonly string[]): readonly string[] {
  const all = [...new Set(marks)].filter((mark) => mark !== '')
  const isSurpassed = (mark: string): boolean =>
    isOwnMark(
      mark,
      all.filter((each) => each !== mark),
    )
  return all.filter((mark) => !isSurpassed(mark)).slice(-formerMarksMax)
}

function newRecord(nowMs: number): BackupRecord {
  return { sinceMs: nowMs, failures: 0, failedMembers: [] }
}
