import assert from 'node:assert/strict'
import test from 'node:test'
import { DirectCalls } from '../../../../test/support/kafka/direct-calls.ts'
import { emptyBytes } from '../../../base/util/index.ts'
import { errorCodes, writeBatch } from '../../codec/index.ts'
import { produce } from '../handlers/produce.ts'
import { refusal } from './error-map.ts'
import { RefusedBatches } from './refused-batches.ts'

const { none, notLeaderOrFollower, outOfOrderSequenceNumber: skips } = errorCodes

function followersAmong(codes: readonly number[]): boolean[] {
  const refused = new RefusedBatches()
  return codes.map((code) => refused.follows('orders-0', code, { leaderEpoch: 1, count: refused.count }))
}

test('only the four batches behind a refused one may skip sequence numbers', () => {
  const codes = [none, skips, notLeaderOrFollower, skips, skips, skips, skips, skips]
  assert.deepEqual(followersAmong(codes), [false, false, false, true, true, true, true, false])
})

test('after a successful retry, a batch that skips sequence numbers is an error again', () => {
  assert.deepEqual(followersAmong([notLeaderOrFollower, skips, none, skips]), [false, true, false, false])
})

test('the late success of an earlier batch is not taken for the retry', () => {
  const refused = new RefusedBatches()
  const before = { leaderEpoch: 1, count: refused.count }
  refused.note('orders-0', notLeaderOrFollower)
  assert.equal(refused.follows('orders-0', none, before), false)
  assert.equal(refused.follows('orders-0', skips, { ...before, count: refused.count }), true)
})

test('a connection that has used very many partitions forgets the oldest', () => {
  const refused = new RefusedBatches()
  const start = { leaderEpoch: 1, count: 0 }
  for (let i = 0; i < 10_000; i++) refused.follows(`orders-${i}`, none, start)
  assert.equal(refused.follows('orders-0', skips, start), false)
  refused.note('payments-0', notLeaderOrFollower)
  assert.equal(refused.follows('payments-0', skips, start), true)
  assert.equal(refused.follows('orders-0', skips, start), true)
})

for (const cause of ['the last leader', 'a full disk']) {
  test(`a batch is retried behind one that was refused by ${cause}`, async (t) => {
    const calls = new DirectCalls()
    const { broker, call } = calls
    await calls.createTopic('orders')
    t.mock.method(broker.transactions, 'join', async () => ({ errorCode: none, transaction: 1 }))
    t.mock.method(broker, 'append', async () => [{ errorCode: skips, baseOffset: -1, startOffset: 0 }])
    const header = { timestamp: 1, isTransactional: true, producerId: 1, producerEpoch: 0, baseSequence: 1 }
    const records = [writeBatch([{ value: emptyBytes }], header)]
    const topicData = [{ name: 'orders', partitionData: [{ index: 0, records }] }]
    const request = { transactionalId: 'transfer', acks: -1, timeoutMs: 1_000, topicData }
    const send = async (): Promise<number | undefined> =>
      (await produce.handle(call, request))?.responses[0]?.partitionResponses[0]?.errorCode
    for (let i = 0; i < 4; i++) assert.equal(await send(), errorCodes.notEnoughReplicas)
    assert.equal(await send(), skips, 'a gap that stays is reported')
    if (cause === 'a full disk') await produce.fail(request, refusal('kafkaStorageError', cause), call)
    else t.mock.method(broker, 'leaderOf', () => ({ broker: undefined, epoch: 77 }))
    assert.equal(await send(), errorCodes.notEnoughReplicas)
  })
}
