// The memory and disk budgets with real processes: three members, one of them down, and clients of all three protocols.
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import test, { type TestContext } from 'node:test'
import { Kafka, logLevel, Partitioners } from 'kafkajs'
import { freePorts } from '../support/ports.ts'
import { connectLines, type LineClient } from '../support/redis-lines.ts'
import { isLeftOut } from '../support/slow.ts'
import { eventually, type ProcessNode, planCluster } from './harness.ts'

const value = 'x'.repeat(50_000)
const smallLog = ['--wal-segment-bytes=4194304', '--snapshot-log-bytes=4194304', '--snapshot-count=10']

/** Starts three members and kills the last. The Redis client uses the first; `flags` are those of the second. */
async function startTwoOfThree(
  t: TestContext,
  flags: readonly string[],
  {
    environment = {},
    commonFlags = [],
  }: { environment?: Record<string, string>; commonFlags?: string[] } = {},
) {
  const cluster = await planCluster(t, 3, [...smallLog, ...commonFlags])
  const ports = await freePorts(6)
  for (const [i, node] of cluster.nodes.entries()) {
    const [redis, kafka] = [`127.0.0.1:${ports[i]}`, `127.0.0.1:${ports[3 + i]}`]
    node.flags = [...node.flags, '--listen-redis-urls', redis, '--listen-kafka-urls', kafka]
  }
  const [first, second] = [cluster.node(0), cluster.node(1)]
  second.flags = [...second.flags, ...flags]
  second.environment = environment
  await cluster.start()
  const brokers = [`127.0.0.1:${ports[3]}`]
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING, retry: { retries: 1 } })
  const admin = kafka.admin()
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  t.after(() => Promise.all([admin.disconnect(), producer.disconnect()]))
  await producer.connect()
  const produce = async (topic: string, bytes: number): Promise<boolean> => {
    await producer.send({ topic, messages: [{ value: randomBytes(bytes) }] })
    return true
  }
  await eventually('topic', () => produce('events', 1))
  await cluster.node(2).end('SIGKILL')
  await eventually('leader of the topic', () => produce('events', 1))
  const redisAt = (i: number): Promise<LineClient> => connectLines(ports[i] as number)
  return { first, second, admin, produce, redisAt }
}

async function writeKeyWithLease(node: ProcessNode): Promise<void> {
  const { ID: lease } = await node.must('leaseGrant', { TTL: 60 })
  await node.must('put', { key: randomBytes(8), value: randomBytes(5_000), lease })
}

async function isRefusing(node: ProcessNode, protocol: string, resource: string): Promise<boolean> {
  const { text } = await node.http('/metrics')
  return text.includes(`quorate_write_shortage{protocol="${protocol}",resource="${resource}"} 2`)
}

/** Resolves with the number of keys that both members have before the first OOM error. */
async function fillCache(client: LineClient, other: ProcessNode): Promise<number> {
  for (let count = 0; count < 8_000; count++) {
    const reply = await client.run(`SET cache:${count} ${value}`, 'WAIT 1 30000')
    if (reply.startsWith('-OOM')) return count
    // The writer can outrun the gossip of the shortage. The other member then protects its heap, and takes no further copy.
    if (reply === '+OK :0') {
      const { text } = await other.http('/metrics')
      const share = Number(/^quorate_memory_budget_used_ratio (.+)$/m.exec(text)?.[1])
      assert.ok(share >= 0.8, `the other member took no copy at ${share} of its memory`)
      assert.match(await client.run('SET more 1'), /^-OOM/)
      return count
    }
    assert.equal(reply, '+OK :1')
  }
  assert.fail('400 MB were accepted')
}

for (const [limit, flags, environment] of [
  ['budget', ['--memory-budget=300MiB'], {}],
  ['heap', [], { NODE_OPTIONS: '--max-old-space-size=256' }],
] as const) {
  test(`an always-writable cache that fills the ${limit} of one member fails only Redis clients, until a deletion`, async (t) => {
    if (isLeftOut(t)) return
    const commonFlags = ['--redis-mode=always-writable']
    const { first, second, produce, redisAt } = await startTwoOfThree(t, flags, { environment, commonFlags })
    const count = await fillCache(await redisAt(0), second)
    // Then the data certainly fills the smaller budget below, whatever part of this one was garbage.
    assert.ok(count > 1_500, `${count} keys`)
    await writeKeyWithLease(first)
    await produce('events', 10)
    assert.match(second.program.stderr, /"memory-short"/)
    assert.doesNotMatch(second.program.stderr, /Warning/)

    await second.end('SIGKILL')
    second.flags = [...second.flags, '--memory-budget=128MiB']
    await second.startReady()
    const client = await redisAt(1)
    assert.equal(await client.run('DBSIZE', `STRLEN cache:${count - 1}`), `:${count} :${value.length}`)
    assert.match(await client.run('SET more 1'), /^-OOM/)
    await writeKeyWithLease(second)
    assert.equal(await client.run('FLUSHALL'), '+OK')
    await eventually(
      'room for a key',
      async () => (await client.run('SET more 1')) === '+OK' || undefined,
      90_000,
    )
  })
}

test('garbage does not count as data: a cache of 40 % of the budget can be rewritten again and again', async (t) => {
  if (isLeftOut(t)) return
  const [port = 0] = await freePorts(1)
  const cluster = await planCluster(t, 1, ['--memory-budget=400MiB', `--listen-redis-urls=127.0.0.1:${port}`])
  await cluster.start()
  const client = await connectLines(port)
  for (let i = 0; i < 12_000; i += 20) {
    const sets = Array.from({ length: 20 }, (_, more) => `SET cache:${(i + more) % 3_000} ${value}`)
    assert.doesNotMatch(await client.run(...sets), /-OOM/, `after ${i} writes`)
  }
})

test('a topic that fills the disk of one member fails for producers only, until it is deleted', async (t) => {
  if (isLeftOut(t)) return
  const { first, second, admin, produce, redisAt } = await startTwoOfThree(t, ['--disk-budget=160MiB'])
  let count = 0
  // A refusal may end again, because the member releases its log.
  for (let isRefused = false; !isRefused;) {
    const isKnown = await isRefusing(first, 'kafka', 'disk')
    // Until gossip has told the first member, a producer could use up the small reserve that is left for Redis.
    if (!isKnown && (await isRefusing(second, 'kafka', 'disk'))) continue
    assert.ok(count++ < 400, '200 MB were accepted')
    isRefused = !(await produce('events', 500_000).catch(() => false)) && isKnown
  }
  assert.ok(count > 100, `${count} records`)
  await writeKeyWithLease(second)
  assert.equal(await (await redisAt(0)).run('SET a 1'), '+OK')
  await admin.deleteTopics({ topics: ['events'] })
  await eventually('room for a record', () => produce('other', 500_000))
})
