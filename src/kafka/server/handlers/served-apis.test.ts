import assert from 'node:assert/strict'
import test from 'node:test'
import { createConversation } from '../../../../test/support/kafka/conversation.ts'
import { MemoryBroker } from '../../../../test/support/kafka/memory-broker.ts'
import { QuorateError } from '../../../base/util/index.ts'

test('each request that names a topic finds one that another node has just created', async (t) => {
  const confirmCatalog = t.mock.method(
    MemoryBroker.prototype,
    'confirmCatalog',
    async function (this: MemoryBroker) {
      await this.createTopic({ name: 'orders', partitions: 1, configuration: {} })
    },
  )
  for (const line of [
    'Produce v9 {acks: -1, topicData: [{name: orders, partitionData: [{}]}]}',
    'Fetch v12 {minBytes: 0, topics: [{topic: orders, partitions: [{}]}]}',
    'ListOffsets {topics: [{name: orders, partitions: [{}]}]}',
    'Metadata v9 {topics: [{name: orders}]}',
    'DescribeTopicPartitions {topics: [{name: orders}]}',
    'CreatePartitions {topics: [{name: orders, count: 2}]}',
    'DeleteRecords {topics: [{name: orders, partitions: [{}]}]}',
    'OffsetCommit v8 {groupId: a, generationIdOrMemberEpoch: -1, topics: [{name: orders, partitions: [{}]}]}',
  ]) {
    confirmCatalog.mock.resetCalls()
    const output = await createConversation()({ name: 'client', args: line.split(' '), line: 1 })
    assert.equal(confirmCatalog.mock.callCount(), 1, line)
    assert.match(output, /orders/, line)
    assert.doesNotMatch(output, /unknownTopic/, line)
  }
})

for (const fetch of [
  'OffsetFetch v7 {groupId: a, topics: [{name: orders, partitionIndexes: [0]}]}',
  'OffsetFetch v8 {groups: [{groupId: a, topics: [{name: orders, partitionIndexes: [0]}]}]}',
]) {
  test(`a node that has not heard of a topic does not deny its offsets: ${fetch.slice(0, 14)}`, async (t) => {
    const conversation = createConversation()
    const send = (line: string) => conversation({ name: 'client', args: line.split(' '), line: 1 })
    await send('CreateTopics {topics: [{name: orders, numPartitions: 1, replicationFactor: 1}]}')
    const topics = '[{name: orders, partitions: [{committedOffset: 100}]}]'
    await send(`OffsetCommit v8 {groupId: a, generationIdOrMemberEpoch: -1, topics: ${topics}}`)
    const confirmCatalog = t.mock.method(
      MemoryBroker.prototype,
      'confirmCatalog',
      (): Promise<void> => Promise.reject(new QuorateError('timeout', 'the voters are down')),
    )
    assert.match(await send(fetch), /committedOffset: 100/, 'a known topic needs no voters')

    t.mock.method(MemoryBroker.prototype, 'topic', () => undefined)
    t.mock.method(MemoryBroker.prototype, 'topicById', () => undefined)
    assert.match(await send(fetch), /coordinatorLoadInProgress/)

    confirmCatalog.mock.mockImplementation(async () => t.mock.restoreAll())
    assert.match(await send(fetch), /committedOffset: 100/)
  })
}
