import type { ConfigureQueue, JobRate, QueueInfo } from '../../etcd/codec/index.ts'
import { dataText, type StateName } from './jobs.ts'

const units = [
  ['day', 86_400_000],
  ['hour', 3_600_000],
  ['minute', 60_000],
  ['second', 1_000],
] as const

export interface QueueSummary extends Readonly<Record<StateName, number>> {
  readonly name: string
  readonly state: 'running' | 'paused' | 'stalled'
  readonly isPaused: boolean
  readonly isStalled: boolean
  readonly overdue: number
  readonly workers: number
  /** Since when the oldest job that waits or runs is due. */
  readonly oldestMs: number | undefined
}

export interface ScheduleReport {
  readonly name: string
  /** When it recurs, in words. */
  readonly timing: string
  readonly cron: string | undefined
  readonly timeZone: string | undefined
  readonly everyMs: number | undefined
  readonly missed: 'all' | 'last'
  readonly overlap: 'skip' | 'allow'
  readonly lastMs: number | undefined
  readonly nextMs: number | undefined
  readonly data: string
}

/** Whether jobs or schedules are due, and no worker is there for them. */
export function isStalled({ workers, waiting, overdue, hasDueSchedule }: QueueInfo): boolean {
  return workers === 0 && (waiting + overdue > 0 || hasDueSchedule)
}

export function summaryOf(queue: QueueInfo): QueueSummary {
  const { name, isPaused, waiting, delayed, running, sleeping, finished, cancelled, dead } = queue
  return {
    name,
    state: isPaused ? 'paused' : isStalled(queue) ? 'stalled' : 'running',
    isPaused,
    isStalled: isStalled(queue),
    ...{ waiting, delayed, running, sleeping, finished, cancelled, dead },
    overdue: queue.overdue,
    workers: queue.workers,
    oldestMs: queue.oldestPendingMs || undefined,
  }
}

/** Returns the limits that a queue has, in words, each after its title. */
export function limitTexts(settings: ConfigureQueue | undefined): [title: string, text: string][] {
  const { concurrency, rate, keys } = settings ?? {}
  const ofKeys = [
    keys?.inOrder && 'in order',
    keys?.concurrency && `at most ${keys.concurrency} at a time`,
    keys?.rate && rateText(keys.rate),
  ]
  const texts: [string, string][] = [
    ['Rate limit', rate ? rateText(rate) : ''],
    ['Concurrency', concurrency ? `at most ${concurrency}` : ''],
    ['Each key', ofKeys.filter(Boolean).join(', ')],
  ]
  return texts.filter(([, text]) => text !== '')
}

/** Returns the schedules in the order of their names. */
export function scheduleReportsOf({ schedules }: QueueInfo): ScheduleReport[] {
  return schedules
    .toSorted((one, other) => (one.name < other.name ? -1 : 1))
    .map(({ name, cron, timeZone, everyMs, addsAllMissed, skipsOverlap, lastMs, nextMs, data }) => ({
      name,
      timing: cron === '' ? `every ${periodText(everyMs)}` : `${cron} in ${timeZone}`,
      cron: cron || undefined,
      timeZone: timeZone || undefined,
      everyMs: everyMs || undefined,
      missed: addsAllMissed ? 'all' : 'last',
      overlap: skipsOverlap ? 'skip' : 'allow',
      lastMs: lastMs || undefined,
      nextMs: nextMs || undefined,
      data: dataText(data),
    }))
}

function rateText({ count, perMs }: JobRate): string {
  return `${count} per ${periodText(perMs)}`
}

/** Returns the time in the largest unit that divides it: "day", "90 minutes", "250 ms". */
function periodText(ms: number): string {
  const [unit, unitMs] = units.find(([, each]) => ms % each === 0) ?? []
  if (unit === undefined) return `${ms} ms`
  return ms === unitMs ? unit : `${ms / unitMs} ${unit}s`
}
