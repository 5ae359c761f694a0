import assert from 'node:assert/strict'
import test from 'node:test'
import { TestLease } from '../../../test/support/access.ts'
import { ManualTime } from '../../../test/support/kafka/manual-time.ts'
import { MemoryAccess } from '../../../test/support/kafka/memory-access.ts'
import { unlimitedBudget } from '../../base/io/index.ts'
import { present } from '../../base/util/index.ts'
import { grpcStatus } from '../../net/grpc/index.ts'
import { TopicRoutes } from './routes.ts'

test('a node whose permissions may be outdated passes no record to the brokers', async () => {
  const time = new ManualTime()
  const lease = new TestLease()
  const { routes } = new TopicRoutes({
    connect: () => assert.fail('the brokers would trust this node'),
    access: Object.assign(new MemoryAccess(time), { lease }),
    decompress: () => assert.fail('nothing is read'),
    budget: unlimitedBudget,
    time,
  })
  const produce = present(routes.get('/v3/topics/produce'), 'the route exists')
  const caller = {
    token: undefined,
    clientName: undefined,
    host: 'test',
    timeoutMs: undefined,
    hasLeft: () => false,
    onClose() {},
  }
  lease.isLost = true
  await assert.rejects(produce({ ...caller, text: '{"topic":"orders","value":1}' }), {
    status: grpcStatus.unavailable,
  })
})
