import assert from 'node:assert/strict'
import test from 'node:test'
import { TopicMachines, timeoutMs } from '../../../test/support/topic-machines.ts'

async function startThree(): Promise<TopicMachines> {
  const machines = new TopicMachines(['n1', 'n2', 'n3'], {}, 1)
  await machines.start()
  const isRegistered = (name: string): boolean => machines.brokerOf(name).brokers().length === 3
  await machines.until(() => machines.names.every(isRegistered), 'all brokers are registered')
  return machines
}

test('a broker is offline from a few seconds after its crash until it is back', async () => {
  const machines = await startThree()
  const offline = (): unknown[] => [...machines.brokerOf('n1').offlineBrokers()]
  const id = machines.brokerOf('n3').address?.id
  assert.deepEqual(offline(), [])
  machines.kill('n3')
  await machines.until(() => offline().length > 0, 'the broker is offline')
  assert.deepEqual(offline(), [id])
  await machines.start(['n3'])
  await machines.until(() => offline().length === 0, 'the broker is online')
  await machines.stop()
})

test('a broker that has confirmed its catalog knows the topics that were created while it was down', async () => {
  const machines = await startThree()
  await machines.stop(['n3'])
  const orders = { name: 'orders', partitions: 1, configuration: {} }
  await machines.run(() => machines.brokerOf('n1').createTopic(orders, timeoutMs))
  await machines.start(['n3'])
  const broker = machines.brokerOf('n3')
  assert.equal(broker.topic('orders')?.name, undefined)
  await machines.run(() => broker.confirmCatalog(timeoutMs))
  assert.equal(broker.topic('orders')?.name, 'orders')
  await machines.stop()
})
