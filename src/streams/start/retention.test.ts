// What programs make of the retention of their inputs and outputs, while the clock of a test cluster skips weeks.
import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import { isLeftOut } from '../../../test/support/slow.ts'
import { deleteRecords } from '../../kafka/client/index.ts'
import { program, runBatch, startWorker } from '../../streams.ts'
import { type Client, startTestCluster } from '../../testing.ts'
import { linkOf } from './options.ts'

const dayMs = 86_400_000

async function keysIn(client: Client, topic: string, lastKey: string): Promise<unknown[]> {
  const keys = new Set<string | undefined>()
  for await (const { key } of client.topic(topic, { format: 'bytes' }).consume())
    if (keys.add(key).has(lastKey)) break
  return [...keys]
}

test('the rows of a table and dead letters outlast the default retention', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await startTestCluster({ nodes: 1 })
  t.after(() => cluster.close())
  const { client } = cluster
  const payments = client.topic('payments', { format: 'text' })
  for (const name of ['payments', 'bank.dead']) await client.topic(name).create()
  const bank = program('bank', { onError: 'dead-letter' })
  const amounts = bank.stream<number>('payments')
  amounts
    .groupBy()
    .sum((cents) => cents)
    .to('balances')
  amounts.to('copies')
  await startWorker(client, bank, { stateDirectory: false })
  const pay = (good: string, bad: string) =>
    payments.publishAll([
      { key: good, value: '1' },
      { key: bad, value: '1,5' },
    ])
  await pay('ada', 'bob')
  for (let week = 0; week < 3; week++) await cluster.advance(8 * dayMs)
  await pay('cyd', 'dan')
  assert.deepEqual(await keysIn(client, 'balances', 'cyd'), ['ada', 'cyd'])
  assert.deepEqual(await keysIn(client, 'bank.dead', 'dan'), ['bob', 'dan'])
  assert.deepEqual(await keysIn(client, 'copies', 'cyd'), ['cyd'], 'the output of a stream expires')
})

/** A topic of two partitions with a payment in each, and batch jobs that sum it up. */
async function startBank(t: TestContext) {
  const cluster = await startTestCluster({ nodes: 1 })
  t.after(() => cluster.close())
  const { client } = cluster
  const payments = client.topic<number>('payments')
  await payments.create({ partitions: 2 })
  const startMs = cluster.now()
  await payments.publishAll([0, 1].map((partition) => ({ key: 'ada', value: 100, partition })))
  const bank = program('bank')
  bank
    .stream<number>('payments')
    .groupBy()
    .sum((cents) => cents)
    .to('totals')
  const sumSince = async (from: number, deletedAreOlder?: boolean) => {
    await cluster.advance(1_000)
    const options = { from, until: cluster.now() - 500, deletedAreOlder, stateDirectory: false } as const
    return (await runBatch(client, bank, options)).outputs
  }
  const skipWeeks = async (): Promise<void> => {
    for (let week = 0; week < 3; week++) await cluster.advance(8 * dayMs)
  }
  return { cluster, payments, startMs, sumSince, skipWeeks }
}

const lostRecords = { code: 'offset-out-of-range', message: /has lost its records before offset 1/ }

test('a batch job fails if its input may have expired, until the user says that it was older', async (t) => {
  if (isLeftOut(t)) return
  const { cluster, payments, startMs, sumSince, skipWeeks } = await startBank(t)
  await skipWeeks()
  await payments.publish(1, { key: 'bob', partition: 0 })
  const yesterdayMs = cluster.now() - dayMs
  await assert.rejects(sumSince(yesterdayMs), lostRecords)
  assert.deepEqual(await sumSince(yesterdayMs, true), { totals: 1 })
  assert.deepEqual(await sumSince(yesterdayMs + 1), { totals: 1 }, 'a later job need not say so again')
  await assert.rejects(sumSince(startMs), lostRecords, 'that says nothing about earlier times')
})

test('a batch job runs on partitions that have expired, if an earlier job saw that their records were older', async (t) => {
  if (isLeftOut(t)) return
  const { cluster, payments, sumSince, skipWeeks } = await startBank(t)
  await cluster.advance(dayMs)
  await sumSince(cluster.now() - 1_000)
  await skipWeeks()
  await payments.publish(1, { key: 'bob', partition: 0 })
  assert.deepEqual(await sumSince(cluster.now() - dayMs), { totals: 1 })
})

test('a batch job fails if records of its range were deleted long before their retention', async (t) => {
  if (isLeftOut(t)) return
  const { cluster, payments, startMs, sumSince } = await startBank(t)
  assert.deepEqual(await sumSince(startMs), { totals: 1 })
  await payments.publish(1, { key: 'bob', partition: 0 })
  const client = await linkOf(cluster.client, 'the client').client()
  const [{ id: topicId = '' } = {}] = await client.topics(['payments'])
  await deleteRecords(client, [{ topic: 'payments', topicId, partition: 0, offset: 1 }])
  await assert.rejects(sumSince(startMs), lostRecords)
})
