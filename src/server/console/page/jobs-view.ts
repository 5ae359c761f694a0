import { type ComponentChild, h } from 'preact'
import type { ListedJobReport, StateName } from '../../job-reports/index.ts'
import type { Page, QueueDetails } from '../queue-data.ts'
import type { Tools } from './actions.ts'
import { addressText } from './address.ts'
import { countText } from './format.ts'
import { codeView, jobLink, timeText, trailPagerView } from './job-parts.ts'
import { tableView } from './list-parts.ts'
import type { Choose } from './named-screen.ts'
import { allLettersAction, removals } from './queue-actions.ts'

type Column = readonly [title: string, view: (job: ListedJobReport) => ComponentChild]

const due: Column = ['Due (your time)', ({ dueMs }) => timeText(dueMs)]
const since: Column = ['Since (your time)', ({ timeMs }) => timeText(timeMs)]
const priority: Column = ['Priority', (job) => job.priority]
const failed: Column = ['Failed', ({ attempts }) => countText(attempts)]
const progress: Column = ['Progress', (job) => codeView(job.progress)]

/** The columns for the jobs of each state. The states are in the order of a job's life. */
export const columnsOfState: Readonly<Record<StateName, readonly Column[]>> = {
  waiting: [due, priority, failed],
  delayed: [due, priority, failed],
  running: [since, failed, progress],
  sleeping: [since, ['Until', due[1]], progress],
  finished: [since, ['Result', ({ result }) => codeView(result)]],
  cancelled: [since],
  dead: [since, failed, ['Error', ({ error }) => codeView(error)]],
}

/** A page of the jobs of one state, the choice of another state, and the search for an id. */
export function jobsView(
  queue: QueueDetails,
  page: Page<ListedJobReport>,
  { trail, choose, tools }: { trail: string | undefined; choose: Choose; tools: Tools | undefined },
): ComponentChild {
  const { name, listedState: state } = queue
  const hasKeys = page.items.some(({ key }) => key !== undefined)
  const columns: readonly Column[] = [
    ['Job', (job) => jobLink(name, job)],
    ...(hasKeys ? [['Key', ({ key }) => codeView(key)] satisfies Column] : []),
    ...columnsOfState[state],
    ['Data', ({ data }) => codeView(data)],
  ]
  const choiceView = (list: string): ComponentChild =>
    h(
      'button',
      { type: 'button', 'aria-pressed': list === state, onClick: () => choose({ list, after: undefined }) },
      list,
    )
  // The outcome of a removal stays when no letter is left.
  const actions = (tools !== undefined && queue.mayRepair && state === 'dead' ? removals : [])
    .map((removal) => allLettersAction(queue, removal, () => tools?.refresh()))
    .filter((action) => queue.dead > 0 || tools?.confirmations.isOpen(action))
    .map((action) => tools?.confirmations.view(action))
  return [
    lookupView(name),
    h(
      'div',
      { class: 'choice', role: 'group', 'aria-label': 'Which jobs' },
      Object.keys(columnsOfState).map(choiceView),
    ),
    h('div', { class: 'actions' }, actions),
    page.items.length === 0
      ? h('p', { class: 'quiet-text' }, `There are no ${trail === undefined ? '' : 'further '}${state} jobs.`)
      : tableView(
          'List of jobs',
          columns.map(([title]) => title),
          page.items.map((job) => columns.map(([, view]) => view(job))),
        ),
    trailPagerView(page, trail, (after) => choose({ after })),
  ]
}

function lookupView(queue: string): ComponentChild {
  const onSubmit = (event: Event): void => {
    event.preventDefault()
    const job = String(new FormData(event.target as HTMLFormElement).get('id')).trim()
    if (job !== '') location.hash = addressText('queue', queue, { job })
  }
  const label = 'Id of a job'
  const plain = { autocomplete: 'off', autocapitalize: 'off', spellcheck: false }
  return h(
    'form',
    { class: 'search', onSubmit },
    h('input', { type: 'search', name: 'id', 'aria-label': label, placeholder: label, ...plain }),
    h('button', { type: 'submit', class: 'quiet' }, 'Open'),
  )
}
