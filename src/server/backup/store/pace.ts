// When a continuous backup saves its next increment and its next base, and when it reads back.
import { backoffMs } from '../../../base/io/index.ts'
import type { Base } from './store-index.ts'
import { pieceBytes } from './timeline.ts'

export interface BaseState {
  readonly newest: Pick<Base, 'beganMs' | 'timeline'>
  /** The last piece with a commit, and the bytes of all increments up to it. */
  readonly committed: number
  readonly totalBytes: number
  /** Whether an object is missing, so that the newest state cannot be restored from `newest`. */
  readonly hasLoss: boolean
  /** The time since the last attempt at a base has ended. */
  readonly restedMs: number
  readonly failures: number
  readonly nowMs: number
}

export const periodMsMin = 1_000
/** An increment should begin when so much has changed. It then still fits into one piece. */
export const incrementBytes: number = 0.75 * pieceBytes
/** A base comes early once its increments exceed this and its own upload, because a restore keeps them on its disk. */
const replayBytesMin = 2 * 1024 ** 3
/** The usual gap between two bases is at most this. There must be one, because topics are not compacted during a base. */
const gapMsMax = 60_000
const retryMsMax = 600_000
/** The index has room for this many bases. */
const retainedBasesMax = 10_000
const periodsPerCheck = 6
const checkMsMax = 60_000

/** The time between two checks of the store. */
export function checkMsOf(periodMs: number): number {
  return Math.min(periodsPerCheck * periodMs, checkMsMax)
}

/** Returns the period, shortened under load so that an increment fills one piece. That loses less, for few more requests. */
export function periodMsOf(usualMs: number, bytesPerMs: number): number {
  return Math.min(usualMs, Math.max(periodMsMin, incrementBytes / bytesPerMs))
}

export function isBaseDue(
  { newest, committed, totalBytes, hasLoss, restedMs, failures, nowMs }: BaseState,
  { intervalMs, retentionMs }: { readonly intervalMs: number; readonly retentionMs: number },
): boolean {
  const { exact, priorBytes, wholeBytes } = newest.timeline
  const gaps = { firstMs: Math.min(intervalMs / 4, gapMsMax), maxMs: retryMsMax }
  if (restedMs < backoffMs(gaps, failures)) return false
  if (hasLoss) return true
  if (committed === exact) return false
  // `restedMs` is a lower bound, because the clock of the member that saved the base may have been ahead.
  const ageMs = Math.max(nowMs - newest.beganMs, restedMs)
  const isLong = totalBytes - priorBytes > Math.max(replayBytesMin, wholeBytes)
  return ageMs >= (isLong ? retentionMs / retainedBasesMax : intervalMs)
}
