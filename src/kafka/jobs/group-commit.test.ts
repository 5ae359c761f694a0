import assert from 'node:assert/strict'
import test from 'node:test'
import { type ErrorCode, QuorateError } from '../../base/util/index.ts'
import { GroupCommit } from './group-commit.ts'

/** Changes the keys at the same time. A transaction with the key `x` fails with `code`. */
async function run(names: string, code: ErrorCode): Promise<{ transactions: string[]; failed: string }> {
  const transactions: string[] = []
  const commits = new GroupCommit(async (work) => {
    let written = ''
    const put = (key: string, value: string): void => {
      assert.equal(value, `value of ${key}`)
      written += key
    }
    await work({
      getText: async (key) => `value of ${key}`,
      put,
      delete: assert.fail,
      append: () => assert.fail(),
    })
    transactions.push(written)
    if (written.includes('x')) throw new QuorateError(code, 'refused')
  })
  const outcomes = await Promise.allSettled(
    [...names].map((key) => commits.run(key, (text = '', keys) => keys.put(key, text))),
  )
  return { transactions, failed: [...names].filter((_, at) => outcomes[at]?.status === 'rejected').join('') }
}

test('changes share a transaction, unless they have the same key', async () => {
  assert.deepEqual(await run('abcad', 'conflict'), { transactions: ['abc', 'ad'], failed: '' })
})

test('a change that is refused does not fail the others', async () => {
  assert.deepEqual(await run('axb', 'request-too-large'), {
    transactions: ['axb', 'a', 'x', 'b'],
    failed: 'x',
  })
})

test('a transaction that may have happened is not repeated', async () => {
  assert.deepEqual(await run('axb', 'outcome-unknown'), { transactions: ['axb'], failed: 'axb' })
  assert.deepEqual(await run('axb', 'records-pending'), { transactions: ['axb'], failed: '' })
})
