// Keys, typed records and jobs in one transaction, through a follower of three nodes of which one is down.
import assert from 'node:assert/strict'
import test, { after, before, describe } from 'node:test'
import { type Client, connect, type TransactionKeys } from '../../index.ts'
import { startTestCluster, type TestCluster } from '../../testing.ts'

interface Order {
  readonly item: string
}

const avro = { type: 'record', name: 'Order', fields: [{ name: 'item', type: 'string' }] }

describe('a transaction through a follower', () => {
  let cluster: TestCluster
  let client: Client

  before(async () => {
    cluster = await startTestCluster({ nodes: 3 })
    const leader = await cluster.leader()
    const [follower = assert.fail(), other = assert.fail()] = cluster.nodes.filter((node) => node !== leader)
    client = follower.client
    await client.topic('events').create({ partitions: 2 })
    await cluster.crash(other)
  })
  after(() => cluster.close())

  test('an order, its event and its reminder commit together, and another transaction cancels the reminder', async () => {
    const events = client.topic<Order>('events', { schema: { avro } })
    const reminders = client.jobs<Order>('reminders')
    const order = { item: 'pen' }
    const added = await client.runTransaction(async (keys) => {
      keys.putJson('orders/1', order)
      keys.publish(events, order, { key: '1', partition: 1, headers: { source: 'shop' }, timeMs: 1_234 })
      keys.publishTombstone(events, '1', { partition: 1 })
      order.item = 'changed after the call'
      void keys.addJob(reminders, { item: 'plain' })
      const first = keys.addJob(reminders, { item: 'pen' }, { id: 'order-1', delayMs: 60_000 })
      const second = keys.addJob(reminders, { item: 'again' }, { id: 'order-1' })
      return Promise.all([first, second, keys.postponeJob(reminders, 'order-1', 120_000)])
    })
    assert.deepEqual(added, [{ id: 'order-1', isNew: true }, { id: 'order-1', isNew: false }, true])
    const records = []
    for await (const { value, key, headers, timeMs } of events.consume({ partition: 1, tombstones: true }))
      if (records.push([value && { ...value }, key, headers, timeMs === 1_234]) === 2) break
    assert.deepEqual(records, [
      [{ item: 'pen' }, '1', { source: 'shop' }, true],
      [undefined, '1', {}, false],
    ])
    assert.deepEqual(await reminders.counts(), { pending: 1, delayed: 1, dead: 0 })
    assert.ok(((await reminders.get('order-1'))?.dueMs ?? 0) > Date.now() + 100_000)

    const isCancelled = await client.runTransaction((keys) => {
      keys.delete('orders/1')
      return keys.cancelJob(reminders, 'order-1')
    })
    assert.deepEqual([isCancelled, (await reminders.get('order-1'))?.state], [true, 'cancelled'])
  })

  test('a refused transaction names the cause, and changes nothing', async (t) => {
    const other = connect(cluster.endpoints)
    t.after(() => other.close())
    const events = client.topic<Order>('events', { schema: { avro } })
    const jobs = client.jobs<string>('refused')
    await jobs.add('plain')
    await client
      .topic('recent')
      .create({ replicas: 2, settings: { 'message.timestamp.before.max.ms': 1_000 } })
    const mistakes: [(keys: TransactionKeys) => unknown, RegExp][] = [
      [() => assert.fail('out of stock'), /out of stock/],
      [(keys) => keys.publish(events, { item: 7 } as unknown as Order), /item/],
      [(keys) => keys.publish(client.topic('missing'), 1), /there is no topic missing/],
      [(keys) => keys.publish(client.topic('recent'), 1, { timeMs: 1 }), /do not allow the timestamp 1/],
      [(keys) => keys.publish(other.topic('events'), 1), /topic\(\) of the same node or client/],
      [(keys) => keys.addJob(other.jobs('refused'), 1), /jobs\(\) of the same node or client/],
      [(keys) => keys.addJob(jobs, 'data', { delay: 1 } as object), /addJob has no field "delay"/],
      [(keys) => void keys.cancelJob(jobs, ''), /cancelJob: the id must be a string/],
      [
        (keys) => [1, 2, 3, 4].map(() => keys.addJob(jobs, 'x'.repeat(400_000))),
        /request is too large|the limit is/,
      ],
      [
        (keys) => Array.from({ length: 1_000 }, () => keys.addJob(jobs, '')),
        /1002 operations on jobs, the limit is 1000/,
      ],
    ]
    for (const [mistake, message] of mistakes) {
      const refused = client.runTransaction(async (keys) => {
        keys.put('orders/2', 'placed')
        await keys.addJob(jobs, 'reminder', { id: 'order-2' })
        await mistake(keys)
      })
      await assert.rejects(refused, message)
    }
    assert.deepEqual([await client.get('orders/2'), await jobs.get('order-2')], [undefined, undefined])
    assert.deepEqual(await jobs.counts(), { pending: 1, delayed: 0, dead: 0 })
    const late = await client.runTransaction(async (keys) => keys)
    assert.throws(() => late.addJob(jobs, 'late'), /the function of this transaction has ended/)
  })

  test('a handler commits its keys with the end of its job, once, and not for a job that is cancelled', async () => {
    const charges = client.jobs<number, number>('charges', { results: true })
    const told: string[] = []
    const lastHasBegun = Promise.withResolvers<void>()
    const worker = await charges.work(
      async (job) => {
        const charge = async (keys: TransactionKeys): Promise<number> => {
          const total = ((await keys.getJson<number>('total')) ?? 0) + job.data
          keys.putJson('total', total)
          if (job.id === 'cancelled') await charges.cancel(job.id)
          return total
        }
        if (job.data === 9) lastHasBegun.resolve()
        await job.commit(charge)
        return await job.commit(charge)
      },
      { onError: (error) => told.push(String(error)), attempts: 1 },
    )
    const { id } = await charges.add(5)
    assert.equal(await charges.result(id), 5)
    await charges.add(7, { id: 'cancelled' })
    await client.jobs<number>('charges').add(9)
    await lastHasBegun.promise
    await worker.stop()
    assert.equal(await client.getJson('total'), 14)
    assert.match(
      told.join('\n'),
      /nothing was changed, because job auto-\w+ is finished\n.* is cancelled\n.* is finished/,
    )
  })
})
