import { type ComponentChild, h } from 'preact'
import { indentJson } from '../../../base/text/index.ts'
import type { StepReport } from '../../job-reports/index.ts'
import type { JobDetails } from '../queue-data.ts'
import type { Tools } from './actions.ts'
import { addressText } from './address.ts'
import { escaped, escapedLines } from './escapes.ts'
import { countText, sizeText } from './format.ts'
import { codeView, jobLink, none, sectionView, stateView, timeText, trailPagerView } from './job-parts.ts'
import { blockView, factsView, selectView, tableView } from './list-parts.ts'
import type { Choose } from './named-screen.ts'
import { letterAction, removals } from './queue-actions.ts'
import type { Query } from './topic-api.ts'

export interface OpenJob {
  readonly queue: string
  /** Undefined if the queue has no job with the id in `options`. */
  readonly job: JobDetails | undefined
  readonly options: Query
}

/** Caches the formatted texts, because the page is drawn every second and a job can have megabytes of text. */
const shownTexts = new WeakMap<object, Map<string, string>>()

/** One job with all that the cluster knows about it. */
export function jobView(
  { queue, job, options }: OpenJob,
  choose: Choose,
  tools: Tools | undefined,
): ComponentChild {
  const list = job?.state === 'waiting' ? undefined : job?.state
  const heading = [
    h('a', { class: 'up', href: addressText('queue', queue, { list }) }, '‹ All jobs of the queue'),
    h('h2', { class: 'key-name' }, escaped(job?.id ?? options.job ?? '')),
  ]
  if (job === undefined) {
    const text = 'The queue has no such job. One that is finished or cancelled stays only for its keepMs.'
    return h('section', { 'aria-label': 'Job' }, heading, h('p', { class: 'notice warning' }, text))
  }
  const actions =
    tools !== undefined &&
    job.mayRepair &&
    job.state === 'dead' &&
    removals.map((removal) =>
      tools.confirmations.view(letterAction(queue, job.number, removal, tools.refresh)),
    )
  return [
    h(
      'section',
      { 'aria-label': 'Job' },
      heading,
      factsView(factsOf(job)),
      actions && h('div', { class: 'actions' }, actions),
      job.data === undefined
        ? h('p', { class: 'quiet-text' }, 'Its data was too large to be kept after its end.')
        : textView(job, 'Data', job.data),
      textView(job, 'Progress', job.progress),
      textView(job, 'Result', job.result),
    ),
    job.failures.length > 0 &&
      sectionView(
        'Failed attempts',
        tableView(
          'Latest failures',
          ['Time', 'Error'],
          job.failures.map(({ timeMs, error }) => [timeText(timeMs), codeView(error)]),
        ),
        textView(job, 'Stack of the last error', job.stack),
      ),
    job.steps.length > 0 && sectionView('Steps', h('ul', { class: 'records' }, job.steps.map(stepView))),
    childrenView(job, options, choose),
  ]
}

function factsOf(job: JobDetails): Record<string, ComponentChild> {
  const { key, parent, dataBytes } = job
  return {
    State: stateView(job.state),
    Since: timeText(job.timeMs),
    Added: timeText(job.addedMs),
    Due: timeText(job.dueMs),
    Priority: job.priority,
    'Failed attempts': countText(job.attempts),
    Interruptions: countText(job.interruptions),
    Size: sizeText(dataBytes),
    ...(key !== undefined && { Key: codeView(key) }),
    ...(parent !== undefined && { Parent: [jobLink(parent.queue, parent), ` in ${parent.queue}`] }),
  }
}

function stepView(step: StepReport): ComponentChild {
  const { name, kind, standing, timeMs, value } = step
  const time = timeMs === undefined ? '' : `, ${step.isDone ? '' : 'until '}${timeText(timeMs)}`
  const line = [codeView(name), h('span', { class: 'quiet-text' }, `${kind}: ${standing}${time}`)]
  return h(
    'li',
    { key: name },
    value === undefined
      ? h('div', { class: 'step' }, line)
      : h(
          'details',
          {},
          h(
            'summary',
            { class: 'step' },
            line,
            h('span', { class: 'preview' }, escaped(value.slice(0, 200))),
          ),
          textView(step, 'Value', value),
        ),
  )
}

function childrenView({ children, steps }: JobDetails, options: Query, choose: Choose): ComponentChild {
  if (children === undefined) return undefined
  const choices = steps.flatMap(({ name, childCount }) =>
    childCount > 0 ? [[name, escaped(name)] as const] : [],
  )
  const rows = children.items.map((child) => [
    jobLink(child.queue, child),
    child.queue,
    stateView(child.state),
    codeView(child.error ?? child.result),
  ])
  return sectionView(
    'Children',
    choices.length > 1 &&
      selectView('Children of the step', choices, children.step, (step) =>
        choose({ step, child: undefined }),
      ),
    rows.length === 0
      ? none
      : tableView('List of children', ['Job', 'Queue', 'State', 'Result or error'], rows),
    trailPagerView(children, options.child, (child) => choose({ child })),
  )
}

/** Shows a whole text of `owner`, and JSON with indentation. */
function textView(owner: object, label: string, text: string | undefined): ComponentChild {
  if (text === undefined) return undefined
  const known = shownTexts.get(owner) ?? new Map<string, string>()
  const shown = known.get(label) ?? escapedLines(indentJson(text) ?? text)
  shownTexts.set(owner, known.set(label, shown))
  return blockView(label, shown)
}
