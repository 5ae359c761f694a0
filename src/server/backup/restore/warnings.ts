// What the operator must know about a state that a restore has reached.
import type { RestorePlan } from '../store/index.ts'
import { timeText } from './restore-time.ts'

/** The longest period of a continuous backup. */
const usualAgeMsMax = 30_000

/** Warns if the newest state is old. The store cannot tell an idle or stopped cluster from one that has saved elsewhere since. */
export function ageWarning(savedAt: string, nowMs: number): string | undefined {
  if (nowMs - Date.parse(savedAt) <= usualAgeMsMax) return undefined
  const state = `the newest state in the store is from ${savedAt}, so the backup has stopped or the cluster is idle`
  return `${state}. If the cluster took writes after that, they are missing`
}

export function clockWarning({ repeated }: Pick<RestorePlan, 'repeated'>): string | undefined {
  if (repeated === undefined) return undefined
  const step = `from ${timeText(repeated.fromMs)} back to ${timeText(repeated.toMs)}`
  return `the clock of the saving voter went ${step}, so --at can mean two moments: check the restored data`
}
