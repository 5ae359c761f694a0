import assert from 'node:assert/strict'
import test from 'node:test'
import { errorCodes } from '../codec/index.ts'
import type { TransactionCommand } from './contract.ts'
import { Transactions } from './transactions.ts'

/** Each command comes a millisecond after the one before. */
function createTransactions(countMax: number) {
  const removed: string[] = []
  const transactions = new Transactions(({ transactionalId }) => removed.push(transactionalId), countMax)
  let number = 0
  const apply = (command: TransactionCommand) => {
    number++
    const moment = { number, timeMs: number, freeProducerId: number, term: 1 }
    return transactions.apply(command, moment, { usedMs: number, snapshot: 0 }).result
  }
  const init = (transactionalId: string) =>
    apply({ kind: 'initProducer', transactionalId, timeoutMs: 1_000, known: undefined })
  const begin = (transactionalId: string) => {
    const { producer = assert.fail('there is a producer') } = init(transactionalId)
    const partitions = [{ partition: 'a-0', group: 1 }]
    return apply({ kind: 'joinTransaction', transactionalId, producer, partitions, canBegin: true })
  }
  const names = () => [...transactions.rows()].map(({ transactionalId }) => transactionalId)
  return { transactions, removed, init, begin, names }
}

test('with too many transactional ids, those that were not used for the longest time are forgotten', () => {
  const { transactions, removed, init, begin, names } = createTransactions(20)
  begin('open')
  for (let i = 0; i < 21; i++) init(`t${i}`)
  init('t0')
  removed.length = 0
  assert.equal(transactions.get('t1')?.producer.epoch, 0)
  // The state has its limit of 22 now.
  assert.equal(init('new').errorCode, errorCodes.none)
  assert.deepEqual(removed, ['t1', 't2'])
  assert.equal(names().length, 21)
  assert.equal(transactions.get('open')?.transaction?.phase, 'open')
})

test('an unfinished transaction is not forgotten for a new id', () => {
  const { begin, init, names } = createTransactions(10)
  for (let i = 0; i < 11; i++) assert.equal(begin(`t${i}`).errorCode, errorCodes.none)
  assert.equal(init('new').errorCode, errorCodes.coordinatorLoadInProgress)
  assert.equal(init('t3').errorCode, errorCodes.concurrentTransactions)
  assert.equal(names().length, 11)
})
