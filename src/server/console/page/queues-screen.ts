import { type ComponentChild, h } from 'preact'
import type { StateName } from '../../job-reports/index.ts'
import type { Part, QueueDetails, QueuesReport, Quota, ReportedQueue } from '../queue-data.ts'
import type { Tools } from './actions.ts'
import { escaped } from './escapes.ts'
import { countText, durationText, sizeText } from './format.ts'
import { codeView, lastOfTrail, sectionView, stateView, timeText, trailPagerView } from './job-parts.ts'
import { jobView, type OpenJob } from './job-view.ts'
import { columnsOfState, jobsView } from './jobs-view.ts'
import { factsView, tableView } from './list-parts.ts'
import { type Choose, namedScreen } from './named-screen.ts'
import { pauseAction } from './queue-actions.ts'
import type { Screen, Shell } from './screen.ts'
import { type Query, readJob, readQueue, readQueues } from './topic-api.ts'

/** A queue with the `options` that it was read with, so that its buttons lead on from what the page shows. */
interface OpenQueue {
  readonly details: QueueDetails
  readonly options: Query
}

type Column = readonly [title: string, view: (queue: ReportedQueue) => ComponentChild]

/** The page warns above this share of the quota, like the alert QuorateJobsNearQuota. */
const quotaShareMax = 0.8

/** The columns of the list, which are also the facts of one queue. */
const columns: readonly Column[] = [
  ['State', ({ state }) => stateView(state)],
  ...(Object.keys(columnsOfState) as StateName[]).map(
    (state): Column => [
      state.charAt(0).toUpperCase() + state.slice(1),
      ({ [state]: count }) =>
        state === 'dead' && count > 0 ? h('span', { class: 'tag bad' }, countText(count)) : countText(count),
    ],
  ),
  ['Workers', ({ workers }) => countText(workers)],
  ['Oldest due', ({ oldestSeconds }) => durationText(oldestSeconds)],
]

/** The job queues of the cluster, one of them with its jobs, keys and schedules, or one job. */
export function queuesScreen(shell: Shell): Screen {
  return namedScreen(shell, {
    word: 'queue',
    noun: 'queue',
    title: 'Jobs',
    heading: 'Job queues',
    pollMs: 5_000,
    options: ['list', 'after', 'schedule', 'job', 'number', 'step', 'child'],
    hasHistory: true,
    readList: readQueues,
    readItem,
    listView,
    itemView: (item, choose) =>
      'details' in item ? queueView(item, choose, shell.tools()) : jobView(item, choose, shell.tools()),
  })
}

async function readItem(
  queue: string,
  options: Query,
  signal: AbortSignal,
): Promise<OpenQueue | OpenJob | undefined> {
  const query: Record<string, string> = { ...options, queue }
  for (const name of ['after', 'schedule', 'child']) {
    const beginning = lastOfTrail(options[name])
    if (beginning !== undefined) query[name] = beginning
  }
  if (options.job !== undefined) return { queue, job: (await readJob(query, signal)).job, options }
  const { queue: details } = await readQueue(query, signal)
  return details && { details, options }
}

function listView(report: QueuesReport, link: (name: string) => ComponentChild): ComponentChild {
  const { queues } = report
  const rows = queues.map((queue) => [link(queue.name), ...columns.map(([, view]) => view(queue))])
  return [
    stalledView(queues),
    tableView('Queues', ['Queue', ...columns.map(([title]) => title)], rows),
    quotaView(report),
  ]
}

function queueView(
  { details: queue, options }: OpenQueue,
  choose: Choose,
  tools: Tools | undefined,
): ComponentChild {
  const { settings, keys, jobs } = queue
  const limits = 'value' in settings ? settings.value.limits : []
  return [
    h(
      'section',
      {},
      factsView(Object.fromEntries([...columns.map(([title, view]) => [title, view(queue)]), ...limits])),
      stalledView([queue]),
      quotaView(queue),
      tools !== undefined &&
        queue.mayPause &&
        h('div', { class: 'actions' }, tools.confirmations.view(pauseAction(queue, tools.refresh))),
    ),
    partView('Jobs of the queue', jobs, (page) =>
      jobsView(queue, page, { trail: options.after, choose, tools }),
    ),
    partView('Keys with the largest backlog', keys, (all) =>
      all.length === 0
        ? h('p', { class: 'quiet-text' }, 'No job with a key is waiting.')
        : tableView(
            'Keys',
            ['Key', 'Waiting', 'Running'],
            all.map(({ key, waiting, running }) => [codeView(key), countText(waiting), countText(running)]),
          ),
    ),
    partView('Schedules', settings, ({ schedules }) => [
      schedules.total === 0
        ? h('p', { class: 'quiet-text' }, 'There are no schedules.')
        : tableView(
            'List of schedules',
            ['Schedule', 'When', 'Runs if missed', 'Last (your time)', 'Next'],
            schedules.items.map(({ name, timing, missed, lastMs, nextMs }) => [
              escaped(name),
              escaped(timing),
              missed,
              timeText(lastMs),
              timeText(nextMs),
            ]),
          ),
      trailPagerView(schedules, options.schedule, (schedule) => choose({ schedule })),
    ]),
  ]
}

function stalledView(queues: readonly ReportedQueue[]): ComponentChild {
  const text =
    'A stalled queue has jobs that are due, and no worker. Start a worker for it. If one should be running, ' +
    'read the log of its program: it may not reach the cluster, or lack a permission.'
  return queues.some(({ state }) => state === 'stalled') && h('p', { class: 'notice bad' }, text)
}

function quotaView({ usedBytes, quotaBytes }: Quota): ComponentChild {
  const use = `All queues use ${sizeText(usedBytes)} of their quota of ${sizeText(quotaBytes)}.`
  const advice =
    'When it is reached, no job can be added. Add workers, delete dead letters, run "quorate jobs drain --finished", ' +
    'or raise --jobs-quota-bytes.'
  return usedBytes > quotaShareMax * quotaBytes
    ? h('p', { class: 'notice warning quota' }, `${use} ${advice}`)
    : h('p', { class: 'quiet-text quota' }, use)
}

function partView<Value>(
  title: string,
  part: Part<Value>,
  view: (value: Value) => ComponentChild,
): ComponentChild {
  return sectionView(
    title,
    'value' in part ? view(part.value) : h('p', { class: 'notice warning' }, part.problem),
  )
}
