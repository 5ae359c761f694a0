// The commands that show and steer whole queues.
import { QuorateError } from '../../base/util/index.ts'
import type { DescribeQueuesResponse, QueueInfo } from '../../etcd/codec/index.ts'
import { jobLimits } from '../../etcd/jobs/index.ts'
import { sizeText } from '../../server/checkup/index.ts'
import {
  limitTexts,
  type QueueSummary,
  scheduleReportsOf,
  stateNames,
  summaryOf,
} from '../../server/job-reports/index.ts'
import { printJson, printLine, printResult, printTable } from '../shared/output.ts'
import { type QueueCalls, timeOf } from './queue-calls.ts'

const keysDefault = 20
const statsColumns = ['waiting', 'running', 'delayed', 'overdue', 'sleeping', 'dead', 'workers'] as const

export function runList(calls: QueueCalls): Promise<void> {
  return printQueues(calls, printSummaries)
}

export function runStats(calls: QueueCalls): Promise<void> {
  return printQueues(calls, (summaries) =>
    printTable(
      ['QUEUE', 'STATE', ...statsColumns.map((column) => column.toUpperCase())],
      summaries.map((each) => [each.name, each.state, ...statsColumns.map((column) => each[column])]),
    ),
  )
}

async function printQueues(calls: QueueCalls, printText: typeof printSummaries): Promise<void> {
  calls.args.exactly()
  const { queues, ...quota } = await calls.read('describe', { queue: '', withSettings: false, keysMax: 0 })
  const summaries = queues.map(summaryOf)
  if (calls.args.isJson) {
    for (const summary of summaries) printJson(summary)
    return
  }
  printText(summaries)
  printNotes(summaries, quota)
}

function printSummaries(summaries: readonly QueueSummary[]): void {
  printTable(
    ['QUEUE', 'STATE', ...stateNames.map((state) => state.toUpperCase()), 'OLDEST (S)'],
    summaries.map((summary) => {
      const { name, state, oldestMs } = summary
      const oldestSeconds = oldestMs && Math.max(0, Math.round((Date.now() - oldestMs) / 1_000))
      return [name, state, ...stateNames.map((each) => summary[each]), oldestSeconds]
    }),
  )
}

function printNotes(
  summaries: readonly QueueSummary[],
  { usedBytes, quotaBytes }: Omit<DescribeQueuesResponse, 'queues'>,
): void {
  if (summaries.some(({ state }) => state === 'stalled'))
    printLine(
      'stalled: jobs are due, and the queue has no worker. Start one, or read the log of its program.',
    )
  printLine(`quota: all queues use ${sizeText(usedBytes)} of ${sizeText(quotaBytes)}`)
}

export async function runDescribe(calls: QueueCalls): Promise<void> {
  const { queue, ...quota } = await calls.describe(calls.args.name('the queue'), { withSettings: true })
  const [summary, schedules] = [summaryOf(queue), scheduleReportsOf(queue)]
  if (calls.args.isJson) return printJson({ ...summary, ...limitsOf(queue), schedules, ...quota })
  printSummaries([summary])
  printNotes([summary], quota)
  for (const [title, text] of limitTexts(queue.settings)) printLine(`${title.toLowerCase()}: ${text}`)
  if (schedules.length === 0) return
  printTable(
    ['SCHEDULE', 'WHEN', 'MISSED', 'LAST', 'NEXT'],
    schedules.map((each) => [each.name, each.timing, each.missed, timeOf(each.lastMs), timeOf(each.nextMs)]),
  )
}

/** Returns the limits of a queue for `--json`, under the names that they have in `QueueSettings`. */
function limitsOf({ settings }: QueueInfo): object {
  const { rate, concurrency, keys } = settings ?? {}
  const keyLimits = keys && {
    inOrder: keys.inOrder,
    concurrency: keys.concurrency || undefined,
    rateLimit: keys.rate,
  }
  return { rateLimit: rate, concurrency: concurrency || undefined, keyLimits }
}

export async function runKeys(calls: QueueCalls): Promise<void> {
  const { args } = calls
  const keysMax = args.count('limit', 1) ?? keysDefault
  if (keysMax > jobLimits.listed)
    throw new QuorateError('flag-invalid', `--limit is ${keysMax}, but can be at most ${jobLimits.listed}`)
  const { keys } = (await calls.describe(args.name('the queue'), { keysMax })).queue
  if (args.isJson) for (const key of keys) printJson(key)
  else
    printTable(
      ['KEY', 'WAITING', 'RUNNING'],
      keys.map(({ key, waiting, running }) => [key, waiting, running]),
    )
}

export async function runDrain(calls: QueueCalls): Promise<void> {
  const { args } = calls
  const [delayed, finished] = [args.has('delayed'), args.has('finished')]
  if (delayed && finished) throw new QuorateError('flag-invalid', 'give either --delayed or --finished')
  const removed = await (await calls.open(args.name('the queue'))).drain({ delayed, finished })
  printResult(args, `jobs removed: ${removed}`, { removed })
}

export async function runConcurrency(calls: QueueCalls): Promise<void> {
  const [name = '', limit = ''] = calls.args.exactly('QUEUE', 'LIMIT')
  if (!/^([1-9]\d{0,8}|none)$/i.test(limit))
    throw new QuorateError(
      'flag-invalid',
      `the limit must be a whole number from 1 on, or "none", not "${limit}"`,
    )
  const concurrency = Number(limit) || undefined
  await (await calls.open(name)).setConcurrency(concurrency)
  const text = `queue ${name}: concurrency ${concurrency ?? 'without a limit'}`
  printResult(calls.args, text, { name, concurrency })
}

export async function runPause(calls: QueueCalls, isPaused: boolean): Promise<void> {
  const name = calls.args.name('the queue')
  const queue = await calls.open(name)
  await (isPaused ? queue.pause() : queue.resume())
  printResult(calls.args, `queue ${name}: ${isPaused ? 'paused' : 'running'}`, { name, isPaused })
}
