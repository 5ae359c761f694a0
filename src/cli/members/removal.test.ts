import assert from 'node:assert/strict'
import test from 'node:test'
import { type ErrorCode, QuorateError } from '../../base/util/index.ts'
import { requestRemoval } from './removal.ts'

/** Returns the outcome and the number of requests, for a server that fails with these errors and then succeeds. */
async function removalAfter(...codes: ErrorCode[]): Promise<[outcome: string, requests: number]> {
  let requests = 0
  const outcome = await requestRemoval(async () => {
    const code = codes[requests++]
    if (code !== undefined) throw new QuorateError(code, code)
  }).then(
    () => 'removed',
    (error: QuorateError) => error.code,
  )
  return [outcome, requests]
}

test('a removal that outlasts one request is repeated until the member is gone', async () => {
  assert.deepEqual(await removalAfter('change-in-progress', 'change-in-progress'), ['removed', 3])
  assert.deepEqual(await removalAfter('outcome-unknown', 'change-in-progress', 'member-not-found'), [
    'removed',
    3,
  ])
})

test('a removal reports a refusal, unless an earlier request may have run', async () => {
  assert.deepEqual(await removalAfter('member-not-found'), ['member-not-found', 1])
  assert.deepEqual(await removalAfter('change-in-progress', 'member-not-found'), ['member-not-found', 2])
  assert.deepEqual(await removalAfter('outcome-unknown', 'connection-lost'), ['outcome-unknown', 2])
  assert.deepEqual(await removalAfter(...Array<ErrorCode>(20).fill('change-in-progress')), [
    'change-in-progress',
    10,
  ])
})
