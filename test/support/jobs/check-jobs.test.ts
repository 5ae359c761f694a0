import assert from 'node:assert/strict'
import test from 'node:test'
import { checkJobs, jobPromises } from './check-jobs.ts'
import type { AddedJob, JobHistory, JobRun, JobsEnd } from './job-history.ts'

function job(name: string, fields: Partial<AddedJob> = {}): AddedJob {
  const usual = {
    kind: 'plain',
    program: 'shop',
    key: undefined,
    isDoomed: false,
    calledAt: 0,
    dueAt: 0,
  } as const
  return { name, ...usual, acknowledgedAt: 1, id: `id ${name}`, ...fields }
}

function run(name: string, worker: string, beganAt: number, releasedAt: number, isFinished = true): JobRun {
  return { name, id: `id ${name}`, worker, attempt: 1, beganAt, releasedAt, isFinished }
}

/** A worker loses job `a` to another one, `b` follows it, and `doomed` becomes a dead letter. */
function correct(): JobHistory {
  return {
    added: [
      job('a', { key: 'k' }),
      job('b', { key: 'k', kind: 'flow' }),
      job('doomed', { isDoomed: true }),
      job('unknown', { acknowledgedAt: undefined }),
    ],
    runs: [
      run('a', 'first', 1, 10, false),
      run('doomed', 'first', 2, 3, false),
      run('a', 'second', 12, 13),
      run('b', 'second', 14, 15),
    ],
    steps: [undefined, undefined, 'x', 'x'].map((value, at) => ({ name: 'b', at, value })),
    end: {
      deadLetters: [{ name: 'doomed', id: 'id doomed', error: 'planned' }],
      receipts: ['occurrence 1', 'b step', 'b child 0', 'b child 1', 'b'],
      occurrences: ['occurrence 1'],
      count: undefined,
    },
  }
}

function change<Item>(list: Item[], at: number, fields: Partial<Item>): void {
  list[at] = { ...(list[at] as Item), ...fields }
}

const ending = (changed: (end: JobsEnd) => Partial<JobsEnd>) => (history: JobHistory) => {
  history.end = history.end && { ...history.end, ...changed(history.end) }
}
const receipt = (name: string) => ending(({ receipts }) => ({ receipts: [...receipts, name] }))
const without = (name: string) =>
  ending(({ receipts }) => ({ receipts: receipts.filter((each) => each !== name) }))
const crowd = (count: number, workerOf: (at: number) => string) => (history: JobHistory) =>
  history.runs.push(...Array.from({ length: count }, (_, at) => run(`more ${at}`, workerOf(at), 20, 21)))

test('a correct history of jobs breaks no promise', () => {
  assert.deepEqual(checkJobs(correct()), [])
})

const mistakes: readonly [keyof typeof jobPromises, string, (history: JobHistory) => unknown][] = [
  ['done', 'a job that is lost', ({ added }) => change(added, 3, { acknowledgedAt: 1 })],
  ['done', 'a job that has finished without its commit', without('b')],
  ['done', 'a dead letter without its attempts', ({ added }) => change(added, 2, { isDoomed: false })],
  ['done', 'an attempt too many', ({ runs }) => change(runs, 1, { attempt: 4 })],
  ['id', 'an id that changes', ({ runs }) => change(runs, 2, { id: 'new' })],
  ['id', 'an id of two jobs', ({ added }) => change(added, 3, { id: 'id a' })],
  ['time', 'a job that runs early', ({ added }) => change(added, 2, { dueAt: 500 })],
  ['lock', 'a job that is taken from its holder', ({ runs }) => change(runs, 0, { releasedAt: 12.5 })],
  ['limit', 'too many runs in a queue', crowd(7, String)],
  ['limit', 'too many runs in a worker', crowd(5, () => 'first')],
  ['order', 'a job that overtakes another', ({ added }) => added.reverse()],
  ['order', 'two jobs of a key at once', ({ runs }) => change(runs, 2, { releasedAt: 14.5 })],
  ['once', 'a second commit', receipt('b')],
  ['once', 'a second commit of a step', receipt('b step')],
  ['once', 'a step without its commit', without('b step')],
  ['once', 'a dead letter that has committed', receipt('doomed')],
  ['once', 'keys that commit without their jobs', ending(() => ({ count: 6 }))],
  ['step', 'a recorded step that runs', ({ steps }) => change(steps, 3, { value: undefined })],
  ['step', 'a step that changes its value', ({ steps }) => change(steps, 3, { value: 'y' })],
  ['occurrence', 'an occurrence with two jobs', receipt('occurrence 1')],
  ['occurrence', 'an occurrence without a job', without('occurrence 1')],
]

for (const [promise, mistake, plant] of mistakes) {
  test(`the checker of jobs notices ${mistake}`, () => {
    const history = correct()
    plant(history)
    assert.deepEqual(
      [...new Set(checkJobs(history).map((violation) => violation.promise))],
      [jobPromises[promise]],
    )
  })
}
