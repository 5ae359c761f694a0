// On a whole node in virtual time.
import assert from 'node:assert/strict'
import test from 'node:test'
import { BridgedCluster } from '../../../test/support/kafka/bridged-cluster.ts'
import { TopicProgram } from '../../../test/support/kafka/topic-programs.ts'
import { emptyBytes } from '../../base/util/index.ts'
import { ShareConsumer } from './index.ts'

test('a member of a share group that is assigned no partitions does not wait for ever', async () => {
  const story = await BridgedCluster.start(1, 0, () => [
    '--heartbeat-interval=500',
    '--election-timeout=2500',
  ])
  await story.createTopic('orders')
  const client = await story.run(new TopicProgram(story.cluster).link.client())
  const options = { group: 'work', topic: 'orders', memberId: 'unknown', decompress: () => emptyBytes }
  // It has not joined, so it gets no assignment.
  const member = new ShareConsumer(client, options)
  await assert.rejects(story.run(member.take(() => 1).next()), /assigns no partitions/)
})
