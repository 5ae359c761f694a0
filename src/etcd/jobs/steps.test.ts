// The order in which a run gets its steps. The clock stands still here, as it can between the entries of a fast cluster.
import assert from 'node:assert/strict'
import test from 'node:test'
import { JobCore } from '../../../test/support/job-core.ts'
import { present } from '../../base/util/index.ts'
import { type JobStep, stepKind } from '../codec/index.ts'
import { blankJob } from './index.ts'

const [queue, worker] = ['orders', 1n]

/** Starts the job `a`. */
function begin(): JobCore {
  const jobs = new JobCore()
  jobs.attach(queue, worker, 2)
  jobs.add(queue, 'a')
  return jobs
}

/** Returns the steps that the worker would get now with the run of `a`. */
function stepsOfRun({ core: { jobs } }: JobCore): readonly JobStep[] {
  const runs = jobs.runsOf(present(jobs.worker(queue, worker), 'it is attached'), queue, 0)
  return present(runs.find(({ run }) => run?.id === 'a')?.run, 'the job runs').steps
}

test('an event that arrives after the start of a run is for the next one, also within a millisecond', () => {
  const jobs = begin()
  jobs.write({ kind: 'send', send: { queue, id: 'a', name: 'paid', value: '1' } })
  assert.partialDeepStrictEqual(stepsOfRun(jobs), [{ name: 'paid', isDone: false }])
  const waits = [{ name: 'paid', kind: stepKind.event, delayMs: undefined }]
  jobs.write({ kind: 'suspend', suspend: { run: jobs.run(queue, worker, 'a'), waits } })
  assert.partialDeepStrictEqual(stepsOfRun(jobs), [{ name: 'paid', isDone: true }])
})

test('a wait without a delay stays over when the next leader has a slower clock', () => {
  const jobs = begin()
  jobs.write({ kind: 'slots', slots: { queue, worker, slots: 0, leaves: false } })
  jobs.nowMs += 60_000
  const waits = [{ name: 'nap', kind: stepKind.sleep, delayMs: 0 }]
  jobs.write({ kind: 'suspend', suspend: { run: jobs.run(queue, worker, 'a'), waits } })
  jobs.nowMs -= 60_000
  jobs.write({ kind: 'slots', slots: { queue, worker, slots: 1, leaves: false } })
  assert.partialDeepStrictEqual(stepsOfRun(jobs), [{ name: 'nap', isDone: true }])
})

test('children that are retried with their parent keep their place among its steps', () => {
  const jobs = begin()
  const runOf = (id: string) => jobs.run(queue, worker, id)
  const kill = (id: string, step: string): void => {
    const fail = { error: 'broken', stack: '', isPermanent: true, keepsAttempt: false, delayMs: undefined }
    jobs.write({ kind: 'fail', fail: { ...fail, run: runOf(id), step } })
  }
  const children = { name: 'parts', queue, total: 1, first: 0, jobs: [{ ...blankJob, id: 'part' }] }
  const waits = [{ name: 'parts', kind: stepKind.children, delayMs: undefined }]
  jobs.write(
    { kind: 'children', children: { ...children, run: runOf('a') } },
    { kind: 'suspend', suspend: { run: runOf('a'), waits } },
  )
  kill('part', '')
  const [{ rankMs, order } = assert.fail()] = stepsOfRun(jobs)
  kill('a', 'parts')
  jobs.nowMs += 1_000
  const number = jobs.core.jobs.status({ queue, id: 'a' }, jobs.nowMs)?.number ?? 0
  jobs.write({ kind: 'retry', retry: { queue, number } })
  jobs.write({ kind: 'finish', finish: { run: runOf('part'), result: undefined } })
  assert.partialDeepStrictEqual(stepsOfRun(jobs), [{ isDone: true, rankMs, order }])
})
