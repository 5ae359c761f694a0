import assert from 'node:assert/strict'
import test from 'node:test'
import { DirectCalls, repeated } from '../../../../test/support/kafka/direct-calls.ts'
import { errorCodes } from '../../codec/index.ts'
import { alterClientQuotas } from './quota-admin.ts'
import { addPartitionsToTxn, txnOffsetCommit } from './transactions.ts'

test('a transaction stores a repeated partition once, with its last offset', async (t) => {
  const calls = new DirectCalls()
  await calls.createTopic('orders')
  const change = t.mock.method(calls.broker.transactions, 'change', async () => ({
    errorCode: errorCodes.none,
  }))
  const producer = 'transactionalId: payment, producerId: 1'
  await calls.ask(
    addPartitionsToTxn,
    `AddPartitionsToTxn {${producer}, topics: [{name: orders, partitions: [0, 0]}]}`,
  )
  const topics = '[{name: orders, partitions: [{committedOffset: 7}, {committedOffset: 5}]}]'
  await calls.ask(
    txnOffsetCommit,
    `TxnOffsetCommit {${producer}, groupId: a, generationId: -1, topics: ${topics}}`,
  )
  const [join, commit] = change.mock.calls.map((call) => call.arguments[0])
  assert.ok(join?.kind === 'joinTransaction' && commit?.kind === 'addOffsets')
  assert.equal(join.partitions.length, 1)
  assert.deepEqual(
    commit.offsets.map(({ offset }) => offset),
    [5],
  )
})

test('a request changes only a few quotas at a time, because concurrent changes conflict', async () => {
  const calls = new DirectCalls()
  let [running, runningMax] = [0, 0]
  calls.broker.configureClientQuota = async () => {
    runningMax = Math.max(runningMax, ++running)
    await new Promise(setImmediate)
    running--
    return {}
  }
  const entry =
    '{entity: [{entityType: client-id, entityName: loader}], ops: [{key: producer_byte_rate, value: 100}]}'
  const { entries } = await calls.ask(
    alterClientQuotas,
    `AlterClientQuotas {entries: [${entry}]}`,
    (request) => ({
      entries: repeated(request.entries, 50),
    }),
  )
  assert.equal(entries.filter(({ errorCode }) => errorCode === errorCodes.none).length, 50)
  assert.ok(runningMax <= 8, `${runningMax} at a time`)
})
