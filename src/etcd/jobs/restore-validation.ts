// The checks of a step of a restore that need no state. Jobs that were migrated or copied can pass the limits of an add, so only
// what the state machine relies on is checked.
import { QuorateError } from '../../base/util/index.ts'
import { jobState, type RestoreCommand, type RestoredEntry, stepKind } from '../codec/index.ts'
import { chores } from './life.ts'
import { jobLimits } from './limits.ts'
import { validateOperation, validateQueueName, within } from './validation.ts'

const numberCountMax = 2 ** 30

/** Errors: `invalid-argument`, `request-too-large`. */
export function validateRestore({ queue, source, begin, position, entries, end }: RestoreCommand): void {
  validateQueueName(queue)
  within('the length of the source', source.length, 0, jobLimits.textLength)
  within('position', position, 0)
  within('the number of entries', entries.length, 0, jobLimits.operations)
  within('numberCount', begin?.numberCount ?? 0, 0, numberCountMax)
  if (begin?.settings !== undefined)
    validateOperation({ kind: 'configure', configure: { ...begin.settings, queue } }, false)
  validateOperation({ kind: 'bridge', bridge: { queue, topicId: end?.topicId ?? '' } }, false)
  for (const position of end?.positions ?? []) validateNumbers(position)
  for (const entry of entries) validateEntry(queue, entry)
}

function validateEntry(queue: string, entry: RestoredEntry): void {
  if (entry.kind === 'none')
    throw new QuorateError('invalid-argument', 'an entry is empty, or this server does not know it')
  if (entry.kind === 'schedule') {
    validateOperation({ kind: 'schedule', schedule: { queue, schedule: entry.schedule } }, false)
    validateNumbers(entry.schedule)
  } else if (entry.kind === 'job') {
    const { row } = entry.job
    if (row === undefined || row.state === jobState.running)
      throw new QuorateError('invalid-argument', 'a restored job needs its row, and does not run')
    validateNumbers(row)
    within('state', row.state, jobState.waiting, jobState.dead)
    within('priority', row.priority, 0, 2)
    within('chore', row.chore, chores.none, chores.retryChildren)
    for (const name of [row.parentStep, row.failedStep])
      within('the length of a step', name.length, 0, jobLimits.textLength)
  } else {
    const { next, step, child } = entry.part
    if (next !== undefined)
      validateOperation({ kind: 'add', add: { queue, job: next.job, replace: true } }, false)
    for (const part of [next, step, child?.child]) validateNumbers(part ?? {})
    within('the kind of a step', step?.kind ?? 0, stepKind.value, stepKind.children)
    within('state', child?.child?.state ?? 0, jobState.waiting, jobState.dead)
    for (const name of [step?.name, child?.step])
      within('the length of a step', name?.length ?? 1, 1, jobLimits.textLength)
  }
}

function validateNumbers(fields: object): void {
  for (const [name, value] of Object.entries(fields)) if (typeof value === 'number') within(name, value, 0)
}
