import assert from 'node:assert/strict'
import test from 'node:test'
import { ManualTime } from '../../../../test/support/kafka/manual-time.ts'
import { MemoryBroker } from '../../../../test/support/kafka/memory-broker.ts'
import { silentLogger } from '../../../base/io/index.ts'
import { GroupHost } from './group-host.ts'

const minuteMs = 60_000

test('a group without members loses its offsets after seven days, and is forgotten', async () => {
  const time = new ManualTime()
  const broker = new MemoryBroker({ id: 1, host: 'localhost', port: 9092 })
  const host = new GroupHost({ broker, time, logger: silentLogger, entropy: { fill: () => undefined } })
  const commit = (group: string): Promise<void> =>
    broker.groups.commit(group, [{ partition: 'a-0', offset: 1, leaderEpoch: -1, metadata: '' }], 1_000)
  const join = (groupId: string, memberEpoch: number): Promise<unknown> =>
    new Promise((resolve) => {
      const request = {
        version: 1,
        groupId,
        memberId: 'm',
        memberEpoch,
        instanceId: undefined,
        rackId: undefined,
        rebalanceTimeoutMs: minuteMs,
        subscribedTopicNames: ['t'],
        subscribedTopicRegex: undefined,
        serverAssignor: undefined,
        topicPartitions: [],
        clientId: 'm',
        clientHost: '::1',
      }
      host.use(groupId, (coordinators, nowMs) => coordinators.heartbeat(request, nowMs, resolve))
    })
  const expire = async (days: number): Promise<readonly string[]> => {
    broker.commandMs = 10 * minuteMs
    for (let i = 0; i < days * 144; i++) await commit('other')
    broker.commandMs = 0
    // The member that stays sends its heartbeats.
    for (let i = 0; i < 20; i++) {
      time.advance(minuteMs / 2)
      await join('used', 1)
    }
    await time.yieldTurn()
    return broker.groups.names(1)
  }
  for (const group of ['used', 'left']) {
    await join(group, 0)
    await commit(group)
  }
  await expire(4)
  await join('left', -1)
  assert.deepEqual(await expire(6.9), ['used', 'left', 'other'])
  assert.deepEqual(await expire(0.2), ['used', 'other'])
  assert.deepEqual(
    host.use('used', ({ epochs }) => epochs.list().map(({ groupId }) => groupId)),
    ['used'],
  )
  host.stop()
})
