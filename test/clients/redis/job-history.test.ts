import assert from 'node:assert/strict'
import test from 'node:test'
import { doubledJobs, type JobHistory, lostJobs } from './job-history.ts'

const first = { id: 'a', attempt: 1, askedAt: 10, startedAt: 12 }
const second = { id: 'a', attempt: 2, askedAt: 105, startedAt: 110 }

function historyOf(...runs: JobHistory['runs']): JobHistory {
  const added = ['a', 'b'].map((id) => ({ id, calledAt: 0, returnedAt: 1 }))
  return { lockMs: 100, added, runs, errors: new Map() }
}

test('an acknowledged job that no worker got is lost', () => {
  assert.deepEqual(lostJobs(historyOf(first)), ['b'])
})

test('a job may be handed out again after its lock has ended, even if the first reply arrives later', () => {
  assert.deepEqual(doubledJobs(historyOf(first, second)), [])
  assert.deepEqual(doubledJobs(historyOf(second, { ...first, startedAt: 200 })), [])
})

test('a job is doubled during its lock, after its end, or if the server forgot the first attempt', () => {
  assert.deepEqual(doubledJobs(historyOf(first, { ...second, startedAt: 109 })), ['a'])
  assert.deepEqual(doubledJobs(historyOf({ ...first, completedAt: 20 }, second)), ['a'])
  assert.deepEqual(doubledJobs(historyOf(first, { ...second, attempt: 1 })), ['a'])
})
