import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { Producer, stringSerializers } from '@platformatic/kafka'
import { Etcd3 } from 'etcd3'
import { Kafka, logLevel } from 'kafkajs'
import { isLeftOut } from '../../../test/support/slow.ts'
import { isQuorateError } from '../../index.ts'
import type { Client } from '../../sdk/recipes/index.ts'
import { startTestCluster } from '../../testing.ts'
import type { TestCluster, TestClusterOptions } from './contract.ts'

async function start(t: TestContext, options?: TestClusterOptions): Promise<TestCluster> {
  const cluster = await startTestCluster(options)
  t.after(() => cluster.close())
  return cluster
}

/** A put whose outcome is unknown is retried. */
async function put(client: Client, key: string, value: string): Promise<void> {
  for (;;) {
    try {
      await client.put(key, value)
      return
    } catch (error) {
      if (!isQuorateError(error, 'outcome-unknown', 'leader-changed', 'no-leader')) throw error
    }
  }
}

function kafkaOf({ brokers }: TestCluster): Kafka {
  return new Kafka({ brokers, logLevel: logLevel.NOTHING })
}

/** The values of all records of a topic, as a new consumer group reads them. */
async function recordsOf(cluster: TestCluster, topic: string, count: number): Promise<string[]> {
  const consumer = kafkaOf(cluster).consumer({ groupId: `readers ${Math.random()}`, maxWaitTimeInMs: 50 })
  await consumer.subscribe({ topic, fromBeginning: true })
  const values: string[] = []
  await new Promise<void>((resolve, reject) => {
    const eachMessage = async ({ message }: { message: { value: Buffer | null } }): Promise<void> => {
      values.push(String(message.value))
      if (values.length === count) resolve()
    }
    consumer.run({ eachMessage }).catch(reject)
  })
  await consumer.disconnect()
  return values
}

test('a wrong argument gets an error that names the cause', async () => {
  const refusals: [unknown, RegExp][] = [
    [{ nodes: 0 }, /^startTestCluster: nodes must be a whole number from 1 to 9, not the number 0$/],
    [{ node: 3 }, /^startTestCluster has no field "node"; did you mean "nodes"\?$/],
    [{ directory: '' }, /^startTestCluster: directory must be a path or a file: URL/],
    [{ from: {} }, /^startTestCluster: from must be the result of save\(\), not an object/],
    [{ flags: { name: 'a' } }, /^startTestCluster: the cluster sets the flag name itself$/],
    [{ flags: { 'max-txn-opps': 1 } }, /max-txn-opps/],
    [{ logger: 'all' }, /^startTestCluster: logger must be an object with a method log/],
  ]
  for (const [options, message] of refusals) {
    await assert.rejects(startTestCluster(options as TestClusterOptions), { name: 'QuorateError', message })
  }
})

test('a start with fake timers is refused', async (t) => {
  for (const api of ['setTimeout', 'setImmediate'] as const) {
    t.mock.timers.enable({ apis: [api] })
    const message = new RegExp(`^${api} is faked`)
    await assert.rejects(startTestCluster(), { code: 'invalid-argument', message })
    t.mock.timers.reset()
  }
})

test('the majority goes on without an isolated leader, which takes over its writes later', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await start(t, { nodes: 3 })
  const old = await cluster.leader()
  await cluster.client.put('a', '1')
  cluster.isolate(old)
  const next = await cluster.leader()
  assert.notEqual(next, old)
  await put(next.client, 'a', '2')
  await assert.rejects(old.client.get('a', { timeoutMs: 200 }), { code: 'timeout' })
  assert.equal(await old.client.getText('a', { serializable: true }), '1')
  cluster.heal()
  assert.equal(await old.client.getText('a'), '2')
})

test('a cut of one direction is enough to depose a leader', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await start(t, { nodes: 3 })
  const old = await cluster.leader()
  cluster.isolate(old, 'sent')
  assert.notEqual(await cluster.leader(), old)
})

test('a crashed node comes back with everything that was acknowledged, also if all crash', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await start(t, { nodes: 3 })
  await cluster.crash(await cluster.leader())
  assert.equal(cluster.nodes.filter(({ isRunning }) => isRunning).length, 2)
  for (let i = 0; i < 20; i++) await put(cluster.client, `key ${i}`, 'x')
  for (const node of cluster.nodes) await cluster.crash(node)
  assert.throws(() => cluster.nodes[0]?.status(), { code: 'stopped', message: /^node n1 / })
  for (const node of cluster.nodes) await cluster.restart(node)
  assert.equal(await cluster.client.count('key'), 20)
})

test('a cluster without a majority has no leader, and closes quickly', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await start(t, { nodes: 3 })
  for (const node of cluster.nodes) await cluster.crash(node)
  await cluster.restart(0)
  await assert.rejects(cluster.client.put('a', '1', { timeoutMs: 200 }), isQuorateError)
  const startedMs = performance.now()
  await cluster.close()
  assert.ok(performance.now() - startedMs < 5_000)
})

test('a paused node answers nobody and catches up afterwards', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await start(t, { nodes: 3 })
  const leader = await cluster.leader()
  await leader.client.put('a', '1')
  cluster.pause(leader)
  const next = await cluster.leader()
  await put(next.client, 'a', '2')
  const reading = leader.client.get('a', { serializable: true, timeoutMs: 300 })
  await assert.rejects(reading, { code: 'timeout' })
  cluster.resume(leader)
  assert.equal(await leader.client.getText('a'), '2')
})

test('a process that stands still causes no election and ends no lease', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await start(t, { nodes: 3 })
  const leader = await cluster.leader()
  const { term } = leader.status().group
  const lease = await cluster.client.grantLease(1)
  await cluster.client.put('/held', 'x', { lease })
  const untilMs = performance.now() + 2_500
  while (performance.now() < untilMs);
  assert.equal(await cluster.client.getText('/held'), 'x')
  assert.equal(await cluster.leader(), leader)
  assert.equal(leader.status().group.term, term)
  // It does end when time passes.
  for await (const { kind } of cluster.client.watch('/held')) if (kind === 'delete') break
})

test('a node that was removed from its cluster stops by itself and says why', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await start(t, { nodes: 3 })
  const leader = await cluster.leader()
  const removed = cluster.nodes.find((node) => node !== leader)
  assert.ok(removed !== undefined)
  const response = await fetch(`http://${leader.endpoint}/v3/cluster/member/remove`, {
    method: 'POST',
    body: JSON.stringify({ ID: String(removed.status().memberId) }),
  })
  assert.equal(response.status, 200, await response.text())
  while (removed.isRunning) await sleep(5)
  assert.throws(() => removed.status(), { code: 'stopped' })
  await assert.rejects(cluster.restart(removed), { code: 'member-not-found' })
  await put(cluster.client, 'a', '1')
})

for (const nodes of [1, 3]) {
  test(`a restored cluster of ${nodes} has the keys, revisions, leases and records of its saved state`, async (t) => {
    if (isLeftOut(t)) return
    const cluster = await start(t, { nodes })
    const { client } = cluster
    const lease = await client.grantLease(60)
    await client.put('/held', 'x', { lease })
    const { revision } = await client.put('a', '1')
    const producer = kafkaOf(cluster).producer()
    await producer.connect()
    await producer.send({ topic: 'orders', messages: [{ value: 'one' }, { value: 'two' }] })
    const saved = await cluster.save()

    for (let i = 0; i < 3; i++) {
      await client.put('a', '2')
      await client.revokeLease(lease)
      await producer.send({ topic: 'orders', messages: [{ value: 'three' }] })
      const watch = client.watch('a')
      cluster.isolate(0)
      await cluster.restore(saved)
      assert.deepEqual(await watch.next(), { done: true, value: undefined })
      assert.equal((await client.get('a'))?.modRevision, revision)
      assert.equal((await client.getLease(lease))?.keys.length, 1)
      assert.deepEqual(await recordsOf(cluster, 'orders', 2), ['one', 'two'])
    }
    await producer.disconnect()

    // A second cluster from the same state shares nothing with the first one.
    const copy = await start(t, { from: saved })
    assert.equal(copy.nodes.length, nodes)
    await copy.client.put('a', 'copy')
    assert.equal(await client.getText('a'), '1')
    assert.deepEqual(await recordsOf(copy, 'orders', 2), ['one', 'two'])
  })
}

test('a restore also ends what a program begins while its watches end', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await start(t)
  const { client } = cluster
  const saved = await cluster.save()
  await client.holdLease(10)
  const again = client
    .watch('a')
    .next()
    .then(() => client.watch('a').next())
  await cluster.restore(saved)
  assert.deepEqual(await again, { done: true, value: undefined })
})

test('a cluster that closes during a restore or a restart does not start again', async (t) => {
  if (isLeftOut(t)) return
  const directory = mkdtempSync(join(tmpdir(), 'quorate-cluster-'))
  t.after(() => rmSync(directory, { recursive: true, force: true }))
  const [restored, restarted] = [await start(t), await start(t, { directory })]
  // A restore waits until the lease is revoked, and a restart on disk until nothing of the node is left.
  await restored.client.holdLease(10)
  const saved = await restored.save()
  const refused = [restored.restore(saved), restarted.restart(0)].map((begun) =>
    assert.rejects(begun, { code: 'stopped' }),
  )
  await Promise.all([restored.close(), restarted.close(), ...refused])
  for (const { nodes } of [restored, restarted]) assert.equal(nodes[0]?.isRunning, false)
})

test('other clients take the addresses as they are', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await start(t, { nodes: 3 })
  const etcd = new Etcd3({ hosts: cluster.endpoints })
  await etcd.put('a').value('1')
  assert.equal(await cluster.client.getText('a'), '1')
  etcd.close()
  const producer = new Producer({
    clientId: 'test',
    bootstrapBrokers: cluster.brokers,
    serializers: stringSerializers,
    autocreateTopics: true,
  })
  await producer.send({ messages: [{ topic: 'orders', value: 'one' }] })
  await producer.close()
  assert.deepEqual(await recordsOf(cluster, 'orders', 1), ['one'])
  assert.equal(`${cluster.endpoints}`.split(',').length, 3)
})

test('the wall clock of a node can be wrong', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await start(t)
  cluster.skew(0, -86_400_000)
  const admin = kafkaOf(cluster).admin()
  await admin.createTopics({
    topics: [{ topic: 'late', configEntries: [{ name: 'message.timestamp.type', value: 'LogAppendTime' }] }],
  })
  const producer = kafkaOf(cluster).producer()
  await producer.connect()
  const [sent] = await producer.send({ topic: 'late', messages: [{ value: 'x' }] })
  const behindMs = Date.now() - Number(sent?.logAppendTime)
  assert.ok(behindMs >= 86_400_000 && behindMs < 86_460_000, `${behindMs} ms`)
  await producer.disconnect()
  await admin.disconnect()
})

test('a cluster in a directory survives its crashes and its end', async (t) => {
  if (isLeftOut(t)) return
  const directory = mkdtempSync(join(tmpdir(), 'quorate-cluster-'))
  t.after(() => rmSync(directory, { recursive: true, force: true }))
  const first = await start(t, { nodes: 3, directory })
  await first.client.put('a', '1')
  await first.restart(await first.leader())
  await put(first.client, 'b', '2')
  await assert.rejects(first.save(), { code: 'unimplemented' })
  await first.close()
  await assert.rejects(async () => first.client.get('a'), { code: 'stopped' })
  assert.throws(() => first.heal(), { code: 'stopped' })
  const second = await start(t, { nodes: 3, directory })
  assert.equal(await second.client.getText('a'), '1')
  assert.equal(await second.client.getText('b'), '2')
})
