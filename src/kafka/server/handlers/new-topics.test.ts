import assert from 'node:assert/strict'
import test from 'node:test'
import { MemoryBroker } from '../../../../test/support/kafka/memory-broker.ts'
import { QuorateError } from '../../../base/util/index.ts'
import type { Call } from './call.ts'
import { open } from './guard.ts'
import { withNewTopics } from './new-topics.ts'

test('a node that lacks a topic catches up first, and responds also if it cannot', async () => {
  const broker = new MemoryBroker({ id: 1, host: 'localhost', port: 9092 })
  const call = { broker } as Partial<Call> as Call
  const exists = withNewTopics(
    open({ handle: async (_, name: string) => broker.topic(name) !== undefined, fail: () => undefined }),
    (name) => [name],
  )
  broker.confirmCatalog = async () => {
    await broker.createTopic({ name: 'orders', partitions: 1, configuration: {} })
  }
  assert.equal(await exists.handle(call, 'orders'), true)
  broker.confirmCatalog = () => assert.fail('a known topic needs no confirmation')
  assert.equal(await exists.handle(call, 'orders'), true)
  broker.confirmCatalog = () => Promise.reject(new QuorateError('timeout', 'there is no majority'))
  assert.equal(await exists.handle(call, 'other'), false)
})
