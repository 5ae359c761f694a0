import assert from 'node:assert/strict'
import test from 'node:test'
import {
  assertStep,
  changeTransaction,
  type TransactionalProducer,
  type TransactionPhase,
} from './transaction-rules.ts'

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

test('a step that changes an outcome, overtakes a transaction or lowers an epoch stops the node', () => {
  const stateOf = (phase: TransactionPhase, number = 5, epoch = 1): TransactionalProducer => {
    const producer = { id: 1_000, epoch }
    const transaction = { number, phase, startMs: 1, producer, partitions: new Map(), offsets: new Map() }
    return { producer, previous: undefined, timeoutMs: 1, transaction }
  }
  assertStep(stateOf('committing'), stateOf('committed'))
  assertStep(stateOf('committed'), stateOf('open', 6))
  assert.throws(() => assertStep(stateOf('committing'), stateOf('aborting')), /decided once/)
  assert.throws(() => assertStep(stateOf('open'), stateOf('committed')), /decided once/)
  assert.throws(() => assertStep(stateOf('aborting'), stateOf('open', 6)), /when the last one has ended/)
  assert.throws(() => assertStep(stateOf('aborted'), stateOf('open', 6, 0)), /never falls/)
})
