import assert from 'node:assert/strict'
import test from 'node:test'
import { ManualTime } from '../../../../test/support/kafka/manual-time.ts'
import { MemoryBroker } from '../../../../test/support/kafka/memory-broker.ts'
import { silentLogger, unlimitedBudget } from '../../../base/io/index.ts'
import { GroupHost } from '../groups/group-host.ts'
import type { Call } from './call.ts'
import { offsetCommit } from './group-offsets.ts'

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
      groupId,
      generationIdOrMemberEpoch: -1,
      memberId: '',
      groupInstanceId: undefined,
      retentionTimeMs: -1,
      topics: [{ name: 'orders', partitions: [partition] }],
    })
  await commit('old')
  budget.shortage = () => ({ resource: 'memory', isRefused: true })
  await commit('old')
  await assert.rejects(commit('new'), { code: 'overloaded' })
  groups.stop()
})
