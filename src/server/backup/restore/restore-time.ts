import { QuorateError, readTime } from '../../../base/util/index.ts'

const clockForm = /^\d\d:[\d:.,]+$/
/** Three periods of a continuous backup with the default flags. */
const usualGapMsMax = 30_000

/** Reads the value of --at. Without a zone it is local time, and without a day it is today. Error: `flag-invalid`. */
export function parseRestoreTime(text: string, nowMs: number): number {
  const time = readTime(clockForm.test(text) ? `${localDayOf(nowMs)} ${text}` : text)
  const atMs = Date.parse(time?.iso ?? '')
  if (Number.isNaN(atMs)) {
    const forms = '14:05, "2026-12-24 14:05:30" or 2026-12-24T13:05Z'
    const advice = /\d [A-Z]{2,5}\b/.test(text) ? '. Give its zone as an offset such as -06:00' : ''
    throw new QuorateError('flag-invalid', `--at must be a time such as ${forms}, not "${text}"${advice}`)
  }
  if (atMs <= nowMs) return atMs
  throw new QuorateError(
    'flag-invalid',
    `--at ${timeText(atMs)} is in the future: check the day and the zone`,
  )
}

/** Warns if the state is long before --at. The store cannot tell an idle cluster from an interrupted backup; the operator can. */
export function gapWarning(atMs: number, savedAt: string): string | undefined {
  const gapMs = atMs - Date.parse(savedAt)
  if (gapMs <= usualGapMsMax) return undefined
  const state = `the last state before --at is from ${savedAt}, ${Math.round(gapMs / 1_000)} s earlier`
  return `${state}. Unless the cluster was idle in between, it lacks writes`
}

/** A text that --at reads as exactly this time. */
export function timeText(ms: number): string {
  return new Date(ms).toJSON()
}

function localDayOf(ms: number): string {
  return timeText(ms - new Date(ms).getTimezoneOffset() * 60_000).slice(0, 10)
}
