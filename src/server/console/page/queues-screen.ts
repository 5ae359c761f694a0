import { type ComponentChild, h } from 'preact'
import type { QueueSettings } from '../../../kafka/jobs/index.ts'
import type { Part, QueueDetails, QueueSummary, QueuesReport, SchedulePage } from '../queue-data.ts'
import type { Tools } from './actions.ts'
import { countText, durationText } from './format.ts'
import { jobsView, statusView } from './jobs-view.ts'
import { lettersView } from './letters-view.ts'
import { factsView, searchInput, tableView } from './list-parts.ts'
import { type Choose, namedScreen } from './named-screen.ts'
import { pauseAction } from './queue-actions.ts'
import { localTimeText } from './record-choice.ts'
import type { Screen, Shell } from './screen.ts'
import { type Query, readQueue, readQueues } from './topic-api.ts'

const none = '–'
const problemsMax = 3

/** The columns of the list, which are also the facts of one queue. */
const columns: Readonly<Record<string, (queue: QueueSummary) => ComponentChild>> = {
  State: ({ settings, isStalled }) =>
    cellView(settings, ({ isPaused }) => {
      if (isPaused) return h('span', { class: 'tag warning' }, 'paused')
      return isStalled
        ? h('span', { class: 'tag bad', title: 'Jobs are due, but it has no worker.' }, 'stalled')
        : 'running'
    }),
  Pending: ({ counts }) => cellView(counts, ({ pending }) => countText(pending)),
  Delayed: ({ counts }) => cellView(counts, ({ delayed }) => countText(delayed)),
  Dead: ({ counts }) =>
    cellView(counts, ({ dead }) => (dead === 0 ? '0' : h('span', { class: 'tag bad' }, countText(dead)))),
  'Oldest pending': ({ oldestSeconds }) =>
    cellView(oldestSeconds, (seconds) => durationText(seconds ?? undefined)),
  'Rate limit': ({ settings }) => cellView(settings, rateText),
  Running: ({ stats, settings }) =>
    cellView(stats, ({ running }) => {
      const limit = 'value' in settings ? settings.value.concurrency : undefined
      return limit === undefined ? countText(running) : `${countText(running)} of at most ${countText(limit)}`
    }),
  Overdue: ({ stats }) => cellView(stats, ({ overdue }) => countText(overdue)),
  Workers: ({ stats }) => cellView(stats, ({ workers }) => countText(workers)),
}

/** The job queues of the cluster, or one of them with its jobs, schedules and dead letters. */
export function queuesScreen(shell: Shell): Screen {
  return namedScreen(shell, {
    word: 'queue',
    noun: 'queue',
    title: 'Jobs',
    heading: 'Job queues',
    pollMs: 5_000,
    options: ['list', 'after', 'job', 'schedule', 'partition', 'offset'],
    readList: readQueues,
    readItem: async (queue, options, signal) => (await readQueue({ queue, ...options }, signal)).queue,
    listView,
    itemView: (queue, choose, options) => queueView(queue, choose, options, shell.tools()),
  })
}

function listView({ queues }: QueuesReport, link: (name: string) => ComponentChild): ComponentChild {
  const rows = queues.map((queue) => [link(queue.name), ...Object.values(columns).map((view) => view(queue))])
  return [tableView('Queues', ['Queue', ...Object.keys(columns)], rows), problemsView(queues)]
}

function queueView(
  queue: QueueDetails,
  choose: Choose,
  options: Query,
  tools: Tools | undefined,
): ComponentChild {
  const { name, settings, jobs, status, schedules, letters } = queue
  const step = (text: string, changes: Parameters<Choose>[0]): ComponentChild =>
    h('button', { type: 'button', class: 'quiet', onClick: () => choose(changes) }, text)
  return [
    h(
      'section',
      {},
      factsView(Object.fromEntries(Object.entries(columns).map(([title, view]) => [title, view(queue)]))),
      problemsView([queue]),
      tools !== undefined &&
        'value' in settings &&
        h(
          'div',
          { class: 'actions' },
          tools.confirmations.view(pauseAction(name, settings.value.isPaused, tools.refresh)),
        ),
    ),
    sectionView('Jobs of the queue', jobs, (page) => [
      jobsView(page, choose),
      h(
        'div',
        { class: 'steps pager' },
        options.after !== undefined && step('First jobs', { after: undefined }),
        page.next !== undefined && step('Next jobs', { after: page.next }),
      ),
    ]),
    h(
      'section',
      { 'aria-label': 'Status of a job' },
      h('h2', {}, 'Status of a job'),
      h(
        'div',
        { class: 'search' },
        searchInput('Id of a job', options.job ?? '', (job) => choose({ job: job || undefined })),
      ),
      status !== undefined && ('value' in status ? statusView(status.value) : problemView(status.problem)),
    ),
    sectionView('Schedules', schedules, (page) => [
      schedulesView(page, options.schedule === undefined),
      h(
        'div',
        { class: 'steps pager' },
        options.schedule !== undefined && step('First schedules', { schedule: undefined }),
        page.next !== undefined && step('Next schedules', { schedule: page.next }),
      ),
    ]),
    sectionView('Dead letters', letters, (page) => [
      lettersView(name, page, tools),
      h(
        'div',
        { class: 'steps pager' },
        options.offset !== undefined && step('First letters', { partition: undefined, offset: undefined }),
        page.next !== undefined && step('Next letters', { ...page.next }),
      ),
    ]),
  ]
}

function schedulesView({ schedules }: SchedulePage, isFirstPage: boolean): ComponentChild {
  if (schedules.length === 0)
    return h('p', { class: 'quiet-text' }, `There are no ${isFirstPage ? '' : 'further '}schedules.`)
  const timeText = (timeMs: number | undefined): string =>
    timeMs === undefined ? none : localTimeText(timeMs)
  const rows = schedules.map(({ name, facts }) => {
    if ('problem' in facts)
      return [name, h('span', { class: 'obstacle' }, `not known: ${facts.problem}`), none, none, none]
    const { timing, missed, lastMs, nextMs } = facts.value
    return [name, timing, missed, timeText(lastMs), timeText(nextMs)]
  })
  return tableView('Schedules', ['Schedule', 'When', 'Runs if missed', 'Last (your time)', 'Next'], rows)
}

function sectionView<Value>(
  title: string,
  part: Part<Value>,
  view: (value: Value) => ComponentChild,
): ComponentChild {
  const content = 'value' in part ? view(part.value) : problemView(part.problem)
  return h('section', { 'aria-label': title }, h('h2', {}, title), content)
}

function cellView<Value>(part: Part<Value>, view: (value: Value) => ComponentChild): ComponentChild {
  return 'value' in part
    ? view(part.value)
    : h('span', { class: 'quiet-text', title: part.problem }, 'not known')
}

function problemsView(queues: readonly QueueSummary[]): ComponentChild {
  const parts = queues.flatMap(({ counts, stats, oldestSeconds, settings }) => [
    counts,
    stats,
    oldestSeconds,
    settings,
  ])
  const problems = new Set(parts.flatMap((part) => ('problem' in part ? [part.problem] : [])))
  return [...problems].slice(0, problemsMax).map(problemView)
}

function problemView(problem: string): ComponentChild {
  return h('p', { class: 'notice warning' }, `Not known: ${problem}`)
}

function rateText({ rateLimit }: QueueSettings): string {
  if (rateLimit === undefined) return none
  const { count, perMs } = rateLimit
  const period = perMs % 1_000 === 0 ? `${countText(perMs / 1_000)} s` : `${countText(perMs)} ms`
  return `${countText(count)} in ${period}`
}
