// Two partitions with a committed and an aborted transaction, and one change for each promise.
import assert from 'node:assert/strict'
import test from 'node:test'
import { checkTopicTransactions, transactionPromises } from './check-topic-transactions.ts'
import type { Poll, SentTransaction } from './check-topics.ts'

const transactions: SentTransaction[] = [
  { name: 'first', commitAt: 20, outcome: 'committed' },
  { name: 'second', commitAt: undefined, outcome: 'aborted' },
]

/** A consumer of committed records asked for everything. `read` is what its program got. */
function poll(partition: number, read: string, returnedAt = 30): Poll {
  const place = { consumer: 'c', partition, offset: 0, calledAt: returnedAt - 1, returnedAt }
  const records = ['plain', 'first', 'second'].map((name, offset) => ({
    offset,
    value: `${name} ${partition}`,
  }))
  const names = read.split(' ')
  return {
    ...place,
    records,
    committed: records.filter(({ value }) => names.includes(value.split(' ')[0] ?? '')),
  }
}

function verdict(polls: readonly Poll[], changed = transactions): string[] {
  const sent = [0, 1].flatMap((partition) =>
    ['plain', 'first', 'second'].map((producer) => ({
      producer,
      isNumbered: true,
      partition,
      values: [`${producer} ${partition}`],
      sentAt: 1,
      outcome: { kind: 'unknown' } as const,
    })),
  )
  const history = { transactions: changed, sent, polls, stored: [], offsets: [], final: undefined }
  return [...new Set(checkTopicTransactions(history).map(({ promise }) => promise))]
}

test('consumers of committed records get all of a committed transaction and none of an aborted one', () => {
  assert.deepEqual(verdict([poll(0, 'plain first'), poll(1, 'plain first')]), [])
  const { committed: _, ...all } = poll(0, 'plain first second')
  assert.deepEqual(verdict([all]), [], 'another consumer wants all records')
})

test('a committed record, or one without a transaction, that is left out is reported', () => {
  assert.deepEqual(verdict([poll(0, 'plain')]), [transactionPromises.committed])
  assert.deepEqual(verdict([poll(0, 'first')]), [transactionPromises.committed])
})

test('a record of an aborted transaction that is read is reported', () => {
  assert.deepEqual(verdict([poll(0, 'plain first second')]), [transactionPromises.aborted])
})

test('a record that is read before the commit is reported', () => {
  assert.deepEqual(verdict([poll(0, 'plain first', 20)]), [transactionPromises.open])
  const never = transactions.map((one) => ({ ...one, commitAt: undefined, outcome: 'unknown' }) as const)
  assert.deepEqual(verdict([poll(0, 'plain first')], never), [transactionPromises.open])
})

test('a transaction without an answer has one outcome in all partitions', () => {
  const unknown = transactions.map((one) => ({ ...one, outcome: 'unknown' }) as const)
  assert.deepEqual(verdict([poll(0, 'plain first'), poll(1, 'plain first')], unknown), [])
  assert.deepEqual(verdict([poll(0, 'plain'), poll(1, 'plain')], unknown), [])
  assert.deepEqual(verdict([poll(0, 'plain first'), poll(1, 'plain')], unknown), [transactionPromises.whole])
})
