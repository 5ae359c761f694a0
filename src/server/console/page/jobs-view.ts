import { type ComponentChild, h } from 'preact'
import type { JobListPage, ReportedStatus } from '../queue-data.ts'
import { fromCutBase64 } from './bytes.ts'
import { countText } from './format.ts'
import { blockView, factsView, selectView, tableView } from './list-parts.ts'
import type { Choose } from './named-screen.ts'
import { localTimeText } from './record-choice.ts'
import { valueText } from './value-text.ts'

const none = '–'
const lists = [
  ['waiting', 'Waiting'],
  ['running', 'Running'],
  ['delayed', 'Delayed'],
] as const

/** A page of the waiting, running or delayed jobs of a queue. */
export function jobsView({ state, jobs, next }: JobListPage, choose: Choose): ComponentChild {
  const rows = jobs.map(({ id, priority, dueMs, attempts, progress, value, valueBytes }) => {
    const bytes = fromCutBase64(value, valueBytes)
    const data = valueText(bytes) + (bytes.length < valueBytes ? '…' : '')
    return [id, priority, localTimeText(dueMs), countText(attempts), progress ?? none, h('code', {}, data)]
  })
  const emptyText = next === undefined ? `There are no ${state} jobs here.` : 'This page has no jobs.'
  return [
    selectView('Which jobs', lists, state, (list) => choose({ list, after: undefined })),
    rows.length === 0
      ? h('p', { class: 'quiet-text' }, emptyText)
      : tableView('List of jobs', ['Job', 'Priority', 'Due (your time)', 'Failed', 'Progress', 'Data'], rows),
  ]
}

export function statusView(status: ReportedStatus | null): ComponentChild {
  if (status === null)
    return h(
      'p',
      { class: 'quiet-text' },
      'No status has this id. Plain jobs have none, and others lose it some time after their end.',
    )
  const { state, timeMs, attempts, dueMs, priority, error, progress, result } = status
  return [
    factsView({
      State: state,
      Since: localTimeText(timeMs),
      Due: dueMs === undefined ? none : localTimeText(dueMs),
      Priority: priority,
      'Failed attempts': countText(attempts),
    }),
    blockView('Progress', progress),
    blockView('Result', result),
    blockView('Last error', error),
  ]
}
