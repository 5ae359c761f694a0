import assert from 'node:assert/strict'
import test from 'node:test'
import { checkWorkers, type JobTrial, workerPromises } from './check-workers.ts'

function brokenBy(second: JobTrial['second'], isLeft: boolean | undefined, earlyMs = 0): string | undefined {
  return checkWorkers([{ story: '', second, isLeft, earlyMs }])[0]?.promise
}

test('a job is left unless the second worker has got it, or may have', () => {
  for (const second of ['none', 'timeout', 'unknown'] as const)
    assert.equal(brokenBy(second, true), undefined)
  for (const second of ['job', 'unknown'] as const) assert.equal(brokenBy(second, false), undefined)
  for (const second of ['none', 'timeout', 'waiting'] as const)
    assert.equal(brokenBy(second, false), workerPromises.gone)
  assert.equal(brokenBy('job', true), workerPromises.once)
})

test('a worker neither starves nor times out early', () => {
  assert.equal(brokenBy('waiting', true), workerPromises.served)
  assert.equal(brokenBy('timeout', undefined, 1), workerPromises.timeout)
})
