import assert from 'node:assert/strict'
import test from 'node:test'
import { changeTransaction, type TransactionalProducer } from './transaction-rules.ts'

const transactionalId = 'transfer'
const moment = { number: 9, timeMs: 1, freeProducerId: 2_000, term: 3 }

test('after the largest epoch, a producer gets another id, and its markers still have the old one', () => {
  const producer = { id: 1_000, epoch: 32_766 }
  const transaction = {
    number: 5,
    phase: 'open',
    startMs: 1,
    producer,
    partitions: new Map(),
    offsets: new Map(),
  } as const
  const before: TransactionalProducer = { producer, previous: undefined, timeoutMs: 1, transaction }
  const command = {
    kind: 'endTransaction',
    transactionalId,
    producer,
    isCommitted: true,
    hasNewEpoch: true,
  } as const
  const { next } = changeTransaction(before, command, moment)
  assert.deepEqual(next?.producer, { id: 2_000, epoch: 0 })
  assert.deepEqual(next.transaction?.producer, { id: 1_000, epoch: 32_767 })
  // The response was lost. The client retries its request with the old id.
  assert.deepEqual(changeTransaction(next, command, moment), { errorCode: 0, next: undefined })
})
