// Publishers and transactions at whole nodes in virtual time.
import assert from 'node:assert/strict'
import test from 'node:test'
import { SpreadCluster } from '../../../test/support/kafka/spread-cluster.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { sleep } from '../../base/io/index.ts'
import { emptyBytes, isQuorateError, latin1FromBytes, present } from '../../base/util/index.ts'
import { groupOf } from '../broker/index.ts'
import type { KafkaClient } from './client.ts'
import { committedOffsets } from './groups.ts'
import { Publisher } from './publisher.ts'
import { RecordReader } from './record-reader.ts'
import { findOffsets, offsetAt } from './topics.ts'
import { TransactionalProducer } from './transactional-producer.ts'

const topic = 'orders'
const partitions = [0, 1, 2, 3]
const delivery = { topic, codec: 0, timeoutMs: 60_000 }

/** The committed values of each partition. The last record of each must be "end". */
async function readAll(client: KafkaClient): Promise<string[][]> {
  const positions = partitions.map((partition) => ({ topic, partition, offset: 0 }))
  const reader = new RecordReader(client, positions, { decompress: () => emptyBytes })
  const values: string[][] = partitions.map(() => [])
  for await (const records of reader.read()) {
    for (const { partition, value = emptyBytes } of records) values[partition]?.push(latin1FromBytes(value))
    if (values.every((theirs) => theirs.at(-1) === 'end')) reader.stop()
  }
  return values.map((theirs) => theirs.slice(0, -1))
}

function publish(
  publisher: Publisher,
  partition: number,
  value: string,
  timeoutMs = delivery.timeoutMs,
): Promise<number | string> {
  return new Promise((resolve) => {
    const receipt = {
      stored: (_: number, offset: number) => resolve(offset),
      failed: ({ code }: { code: string }) => resolve(code),
    }
    publisher.add({ ...delivery, timeoutMs }, { partition, value }, receipt)
  })
}

function nodeNamed(cluster: SpreadCluster, name: string) {
  return present(
    cluster.nodes.find((node) => node.name === name),
    'the node exists',
  )
}

/** A leader dies and returns, a group moves, and another one splits. */
async function shake(cluster: SpreadCluster): Promise<void> {
  cluster.crash(nodeNamed(cluster, 'd4'))
  await cluster.until(() => cluster.leaderOf(2) !== undefined, 'another node leads')
  await cluster.startAll()
  await cluster.move(1, 'd4 d2 d3')
  await cluster.split(2, cluster.farPartition)
  await cluster.untilPlaced()
}

test('records are stored once and in order while a leader dies, a group moves and another one splits', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await SpreadCluster.start()
  const client = cluster.newClient()
  const publisher = new Publisher({ time: client.time, client: () => client })
  const offsets: Promise<number | string>[][] = partitions.map(() => [])
  let isOver = false
  const write = async (): Promise<void> => {
    for (; !isOver; await sleep(client.time, 20))
      for (const [partition, theirs] of offsets.entries())
        theirs.push(publish(publisher, partition, `${theirs.length}`))
    await Promise.all(partitions.map((partition) => publish(publisher, partition, 'end')))
  }
  const writing = write()
  await cluster.until(() => present(offsets[0], '').length > 20, 'records are written')
  await shake(cluster)
  isOver = true
  await cluster.complete(writing)
  const stored = await cluster.complete(readAll(client))
  for (const [partition, theirs] of offsets.entries()) {
    assert.deepEqual(await Promise.all(theirs), [...theirs.keys()])
    assert.deepEqual(stored[partition], [...theirs.keys()].map(String))
  }
})

test('without a majority a record fails in time, other partitions go on, and so does this one afterwards', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await SpreadCluster.start()
  const client = cluster.newClient()
  const publisher = new Publisher({ time: client.time, client: () => client })
  const [far, near] = [cluster.farPartition, cluster.topic.partitions.indexOf(1)]
  assert.equal(await cluster.complete(publish(publisher, far, 'before')), 0)
  for (const name of ['d3', 'd4']) cluster.crash(nodeNamed(cluster, name))
  const startMs = cluster.scheduler.now
  const failed = await cluster.complete(publish(publisher, far, 'during', 3_000))
  assert.ok(failed === 'timeout' || failed === 'outcome-unknown', `${failed}`)
  assert.ok(cluster.scheduler.now - startMs < 3_100)
  assert.equal(await cluster.complete(publish(publisher, near, 'elsewhere')), 0)
  await cluster.startAll()
  const offset = await cluster.complete(publish(publisher, far, 'after'))
  assert.ok(offset === 1 || (offset === 2 && failed === 'outcome-unknown'))
  const [end] = await cluster.complete(findOffsets(client, [{ topic, partition: far }], offsetAt.end))
  assert.equal(end, offset + 1)
})

test('a transaction has all its records and offsets or none while a leader dies and groups move and split', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await SpreadCluster.start()
  const client = cluster.newClient()
  const producer = new TransactionalProducer({ client, id: 'writer', isShared: true })
  const recordsOf = (value: string) =>
    partitions.map((partition) => ({ delivery, record: { partition, value } }))
  const committed: string[] = []
  let isOver = false
  const write = async (): Promise<void> => {
    for (let offset = 1; !isOver; offset++, await sleep(client.time, 50)) {
      const offsets = {
        group: 'readers',
        generation: -1,
        memberId: '',
        positions: [{ topic, partition: 0, offset }],
      }
      try {
        await producer.commit({ records: recordsOf(`${offset}`), offsets })
        committed.push(`${offset}`)
      } catch (error) {
        if (!isQuorateError(error, 'timeout')) throw error
      }
    }
    await producer.commit({ records: recordsOf('end') })
  }
  const writing = write()
  await cluster.until(() => committed.length > 5, 'transactions are committed')
  await shake(cluster)
  isOver = true
  await cluster.complete(writing)
  assert.deepEqual(
    await cluster.complete(readAll(client)),
    partitions.map(() => committed),
  )
  const [position] = await cluster.complete(committedOffsets(client, 'readers', [{ topic, partition: 0 }]))
  assert.equal(`${position?.offset}`, committed.at(-1))
})

test('batches wait for the child of a split, so that the producer sends none of them again', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await SpreadCluster.start()
  const { broker } = cluster.wired('d4')
  const checks = t.mock.method(broker, 'splitOf')
  const partition = cluster.farPartition
  const parent = 2
  const offsets: number[] = []
  let isOver = false
  const write = async (pauseMs: number): Promise<void> => {
    const client = cluster.newClient()
    const publisher = new Publisher({ time: client.time, client: () => client })
    for (; !isOver; await sleep(client.time, pauseMs))
      offsets.push(Number(await publish(publisher, partition, 'x')))
  }
  // The producers are out of step, so that a batch arrives while the split is being committed.
  const writing = Promise.all([0, 1, 2, 3, 5, 7].map(write))
  await cluster.split(parent, partition)
  isOver = true
  await cluster.complete(writing)
  assert.ok(
    checks.mock.calls.some(
      ({ arguments: [[batch]], result }) =>
        result !== undefined && batch !== undefined && groupOf(batch.topic, partition) === parent,
    ),
    'a batch for the parent has met the split',
  )
  assert.deepEqual(
    offsets.toSorted((a, b) => a - b),
    [...offsets.keys()],
  )
  assert.equal(checks.mock.callCount(), offsets.length)
})
