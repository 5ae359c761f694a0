import assert from 'node:assert/strict'
import test from 'node:test'
import { emptyBytes } from '../../base/util/index.ts'
import { errorCodes, readBatchHeader, writeBatch } from '../codec/index.ts'
import { refusalOf } from './batch-check.ts'
import { PartitionTransactions } from './partition-transactions.ts'
import { slottedNumber } from './slots.ts'

const coordinatorEpoch = 1

test('an ended transaction stays ended when its producer is forgotten', () => {
  const transactions = new PartitionTransactions()
  for (const number of [1, 2, 3, 4]) {
    const producer = { id: 1_000 + number, epoch: 0 }
    const mark = { partition: 'a-0', transaction: number, isCommitted: true, producer, coordinatorEpoch }
    assert.equal(transactions.accepts(producer.id, number), true)
    transactions.end(mark, number, 2)
  }
  assert.deepEqual([...transactions.ended.keys()], [1_003, 1_004])
  for (const number of [1, 2, 3, 4]) assert.equal(transactions.accepts(1_000 + number, number), false)
  assert.equal(transactions.accepts(1_001, 5), true)
})

test('a coordinator whose log is far ahead does not end the transactions of another one', () => {
  const transactions = new PartitionTransactions()
  for (const id of [1, 2]) {
    const transaction = slottedNumber(3, 1_000 + id)
    const producer = { id, epoch: 0 }
    transactions.end({ partition: 'a-0', transaction, isCommitted: true, producer, coordinatorEpoch }, id, 1)
  }
  assert.equal(transactions.accepts(1, slottedNumber(3, 1_001)), false)
  assert.equal(transactions.accepts(9, slottedNumber(4, 5)), true)
})

test('aborted transactions are found by their records until these are deleted', () => {
  const transactions = new PartitionTransactions()
  for (const id of [1, 2, 3]) transactions.appended(id, id, id * 10)
  // The first one ends last.
  for (const [id, lastOffset] of [
    [2, 40],
    [3, 50],
    [1, 60],
  ] as const) {
    const producer = { id, epoch: 0 }
    const mark = { partition: 'a-0', transaction: id, isCommitted: id === 3, producer, coordinatorEpoch }
    transactions.end(mark, lastOffset, 10)
  }
  const second = { producerId: 2, firstOffset: 20, lastOffset: 40 }
  const first = { producerId: 1, firstOffset: 10, lastOffset: 60 }
  assert.deepEqual([...transactions.aborted()], [second, first])
  assert.deepEqual(transactions.abortedWithin(0, 100), [first, second])
  assert.deepEqual(transactions.abortedWithin(0, 20), [first])
  assert.deepEqual(transactions.abortedWithin(41, 100), [first])
  transactions.trim(41)
  assert.equal(transactions.abortedCount, 1)
  transactions.trim(61)
  assert.deepEqual([...transactions.aborted()], [])
})

test('a partition with too many aborted transactions accepts only batches of open ones', () => {
  const transactions = new PartitionTransactions()
  const partitions = 1_000_000
  const batch = readBatchHeader(writeBatch([{ key: undefined, value: emptyBytes }], { timestamp: 0 }))
  const errorOf = (producerId: number, transaction: number): number => {
    const header = { ...batch, isTransactional: true, producerId, producerEpoch: 0, baseSequence: 0 }
    return refusalOf(header, transaction, transactions, partitions)
  }
  transactions.appended(7, 7, 0)
  const aborted = Array.from({ length: 10_000 }, (_, i) => ({ producerId: 1, firstOffset: i, lastOffset: i }))
  transactions.restore({ open: new Map(), ended: new Map(), forgotten: 0, aborted: aborted.slice(1) })
  assert.equal(errorOf(8, 8), errorCodes.none)
  transactions.restore({ open: new Map(), ended: new Map(), forgotten: 0, aborted: aborted.slice(0, 1) })
  assert.equal(errorOf(8, 8), errorCodes.policyViolation)
  assert.equal(errorOf(7, 7), errorCodes.none)
  transactions.trim(5_000)
  assert.equal(errorOf(8, 8), errorCodes.none)
})
