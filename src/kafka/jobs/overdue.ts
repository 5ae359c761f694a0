/** Finds the delayed jobs of a level that are due. Workers move a record before that, so only a queue without any has some. */
import { isQuorateError } from '../../base/util/index.ts'
import { levelCount, levelMs, releaseMs, type StoredJob, stateOf } from './rules.ts'

/** Beyond these pages, the count is too low until the level is overdue as a whole. */
const pagesMax = 4

/** A partition of the delayed jobs that has records. */
export interface Level {
  readonly partition: number
  readonly start: number
  readonly end: number
  /** Some records from `offset` on, and the offset behind them. Error `offset-out-of-range`. */
  read(
    offset: number,
    countMax?: number,
  ): Promise<{ readonly records: readonly StoredJob[]; readonly end: number }>
  /** Of the first record with this timestamp or a later one, or else the end. */
  offsetAt(timeMs: number): Promise<number>
}

export interface Overdue {
  readonly count: number
  /** The earliest due time that was seen. Infinity: there is none. */
  readonly sinceMs: number
}

const nothing: Overdue = { count: 0, sinceMs: Number.POSITIVE_INFINITY }

export async function overdueIn(level: Level, nowMs: number): Promise<Overdue> {
  try {
    const [first] = (await level.read(level.start, 1)).records
    return first !== undefined && releaseMs(first, nowMs) > nowMs ? nothing : await scan(level, nowMs)
  } catch (error) {
    // A worker is moving them.
    if (isQuorateError(error, 'offset-out-of-range')) return nothing
    throw error
  }
}

/** Records that have been here for twice the time of the level are due, so they need no reading. */
async function scan(level: Level, nowMs: number): Promise<Overdue> {
  const { partition, start, end } = level
  const dueTimesOf = (records: readonly StoredJob[]): number[] =>
    records.map((record) => stateOf(record).dueMs || record.timestamp).filter((dueMs) => dueMs <= nowMs)
  const oldMs = Math.floor(nowMs - 2 * levelMs(partition))
  let offset =
    partition >= levelCount - 1 ? start : Math.min(Math.max(await level.offsetAt(oldMs), start), end)
  let count = offset - start
  let sinceMs = count === 0 ? nothing.sinceMs : least(dueTimesOf((await level.read(start)).records))
  for (let pagesLeft = pagesMax; pagesLeft > 0 && offset < end; pagesLeft--) {
    const page = await level.read(offset)
    const dueTimes = dueTimesOf(page.records)
    count += dueTimes.length
    sinceMs = Math.min(sinceMs, least(dueTimes))
    if (page.records.some((record) => releaseMs(record, nowMs) > nowMs)) break
    offset = page.end
  }
  return { count, sinceMs }
}

function least(times: readonly number[]): number {
  return times.reduce((min, each) => Math.min(min, each), Number.POSITIVE_INFINITY)
}
