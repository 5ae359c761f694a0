import assert from 'node:assert/strict'
import test from 'node:test'
import { ManualTime } from '../../../test/support/kafka/manual-time.ts'
import { MemoryBroker } from '../../../test/support/kafka/memory-broker.ts'
import { silentLogger, unlimitedBudget } from '../../base/io/index.ts'
import { partitionName, type Topic } from '../broker/index.ts'
import { errorCodes } from '../codec/index.ts'
import type { Call } from './call.ts'
import { GroupHost } from './group-host.ts'
import { offsetCommit, offsetFetch } from './group-offsets.ts'
import { everything } from './permissions.ts'

test('an offset that a transaction replaces during the lookup is not called stable', async () => {
  const topic: Topic = { name: 'orders', id: 'a', partitions: [1], configuration: {} }
  const partition = partitionName(topic, 0)
  const pending = new Set([partition])
  const offsets = async () => {
    const before = [{ partition, offset: 7, leaderEpoch: -1, metadata: '' }]
    // The transaction ends when the old offset has been read.
    pending.clear()
    return before
  }
  const broker = {
    topic: () => topic,
    groups: { offsets },
    transactions: { pendingOffsets: () => new Set(pending) },
  }
  const wanted = { groupId: 'g', topics: [{ name: 'orders', partitionIndexes: [0] }], groups: [] }
  const call = { broker, time: new ManualTime(), version: 7, permissions: everything } as unknown as Call
  const response = await offsetFetch.handle(call, { ...wanted, requireStable: true })
  assert.equal(response?.topics[0]?.partitions[0]?.errorCode, errorCodes.unstableOffsetCommit)
})

test('while the node has no memory, only groups that exist can commit', async () => {
  const time = new ManualTime()
  const broker = new MemoryBroker({ id: 1, host: 'localhost', port: 9092 })
  await broker.createTopic({ name: 'orders', partitions: 1, configuration: {} })
  const groups = new GroupHost({ broker, time, logger: silentLogger, entropy: { fill: () => undefined } })
  const budget = { ...unlimitedBudget }
  const call = { broker, groups, budget, version: 8 } as Partial<Call> as Call
  const partition = { partitionIndex: 0, committedOffset: 1, committedLeaderEpoch: -1, committedMetadata: '' }
  const commit = (groupId: string) =>
    offsetCommit.handle(call, {
      ...{ groupId, generationIdOrMemberEpoch: -1, memberId: '', groupInstanceId: undefined },
      ...{ retentionTimeMs: -1, topics: [{ name: 'orders', partitions: [partition] }] },
    })
  await commit('old')
  budget.shortage = () => ({ resource: 'memory', isRefused: true })
  await commit('old')
  await assert.rejects(commit('new'), { code: 'overloaded' })
  groups.stop()
})
