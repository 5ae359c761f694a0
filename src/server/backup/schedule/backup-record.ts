// The catalog entry of a continuous backup, and the rules for who runs it.
import { type BackoffPolicy, backoffMs } from '../../../base/io/index.ts'
import { type JsonShape, parseShaped, utf8Decode, utf8Encode } from '../../../base/util/index.ts'

export interface BackupRecord {
  /** When the first attempt began. */
  readonly sinceMs: number
  /** The store has all writes that were acknowledged by then. */
  readonly savedMs?: number
  /** The attempt that holds the lease. Each write of the entry renews it. */
  readonly run?: { readonly id: string; readonly member: string } | undefined
  /** The last increment has one of these marks, unless another cluster has saved there. The first is known to be stored. */
  readonly timelineMarks?: readonly string[]
  /** Since `savedMs`. */
  readonly failures: number
  /** Where these attempts ran, the latest last. */
  readonly failedMembers: readonly string[]
  readonly problem?: string | undefined
}

export type Run = NonNullable<BackupRecord['run']>

/** Others take over when the entry has not changed for this long. */
export const leaseMs = 30_000
const retries: BackoffPolicy = { firstMs: 2_000, maxMs: 60_000 }
const pendingMarksMax = 16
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

/** For a member that runs no attempt. `unchangedMs`: for how long it has seen the record as it is. */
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
  const known = record ?? { sinceMs: nowMs, failures: 0, failedMembers: [] }
  const before = known.run
    ? failed(known, known.run, `the member ${known.run.member} was lost during its save`)
    : known
  return { ...before, run }
}

/** The pieces of failed attempts can arrive late, so their marks stay until the timeline is known to have grown. */
export function announced(record: BackupRecord, last: string | undefined, next: string): BackupRecord {
  const [known, ...pending] = record.timelineMarks ?? []
  const kept = known === (last ?? '') ? pending.slice(-pendingMarksMax) : []
  return { ...record, timelineMarks: [last ?? '', ...kept, next] }
}

/** `problem` is that of the last base. */
export function succeeded(record: BackupRecord, savedMs: number, problem: string | undefined): BackupRecord {
  return { ...record, savedMs, failures: 0, failedMembers: [], problem: problem?.slice(0, problemLengthMax) }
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
