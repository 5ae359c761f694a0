// The move of docs/move/kafka.md: MirrorMaker 2 with the file in packaging, from a real Kafka to three nodes with TLS and users.
//   node --test --test-force-exit test/clients/kafka/mirror-maker.ts
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import kafkajs, { type Admin, Kafka, logLevel, type Message } from 'kafkajs'
import { kafkaClassPath } from '../../../bench/kafka-java.ts'
import { kafkaWord, startBrokers } from '../../../bench/kafka-servers.ts'
import { eventually, type ProcessCluster, Program, planCluster, runToEnd } from '../../processes/harness.ts'
import { freePorts } from '../../support/ports.ts'
import { connectKafkajs, createTopic, quickConsumer } from './kafkajs.ts'

const deadlineMs = 240_000
const password = 'secret'
const partitions = [0, 1, 2]
const retry = { retries: 100, maxRetryTime: 1_000 }

test('MirrorMaker copies records, settings and offsets while a node is killed', async (t) => {
  const classPath = kafkaClassPath('connect-mirror')
  const brokers = await startBrokers(kafkaWord, 1, classPath)
  t.after(() => brokers.stop())
  const source = connectKafkajs([brokers.bootstrap], retry)
  const { cluster, target, addresses } = await startQuorate(t)
  const [from, to] = [source.admin(), target.admin()]
  await Promise.all([from.connect(), to.connect()])
  const settings = { 'retention.ms': '86400000', 'cleanup.policy': 'compact,delete' }
  await createTopic([brokers.bootstrap], 'orders', partitions.length, settings)

  // Deleted records and an aborted transaction make the offsets of both sides differ.
  const producer = source.producer({ transactionalId: 'shop', maxInFlightRequests: 1, retry })
  await producer.connect()
  const send = async (messages: Message[], end: 'commit' | 'abort' = 'commit'): Promise<void> => {
    // A new Kafka takes longer to load its coordinator than kafkajs retries.
    const transaction = await eventually('a transaction', () => producer.transaction(), deadlineMs)
    await transaction.send({ topic: 'orders', messages })
    await transaction[end]()
  }
  await send(orders(0, 30))
  // Kafka writes the markers after its reply. And kafkajs deletes only in topics that it has looked up.
  const hasMarkers = async (): Promise<true | undefined> =>
    (await from.fetchTopicOffsets('orders')).every(({ high }) => high === '11') || undefined
  await eventually('the markers of the commit', hasMarkers, deadlineMs)
  await from.deleteTopicRecords({
    topic: 'orders',
    partitions: partitions.map((partition) => ({ partition, offset: '11' })),
  })
  await send(orders(30, 60), 'abort')
  await send(orders(60, 600))

  const mirror = startMirror(t, classPath, cluster.directory, {
    kafka: brokers.bootstrap,
    quorate: addresses.join(),
  })
  const copied = async (count: number): Promise<void> => {
    const probe = async (): Promise<true> => {
      const ends = await to.fetchTopicOffsets('orders')
      assert.equal(
        ends.reduce((sum, { high }) => sum + Number(high), 0),
        count,
      )
      return true
    }
    await eventually(`${count} copied records`, probe, deadlineMs).catch((error: Error) =>
      assert.fail(`${error.message}\n${mirror.stdout.slice(-5_000)}${mirror.stderr}`),
    )
  }
  await copied(540)
  for (let first = 600; first < 3_600; first += 300) {
    await send(orders(first, first + 300))
    if (first === 1_500) await (await leaderOfOrders(cluster, addresses, to)).end('SIGKILL')
  }
  await copied(3_540)
  assert.deepEqual(await read(target, 'check', 3_540), linesOf(orders(60, 3_600)))
  const { resources } = await to.describeConfigs({
    includeSynonyms: false,
    resources: [
      { type: kafkajs.ConfigResourceTypes.TOPIC, name: 'orders', configNames: Object.keys(settings) },
    ],
  })
  const entries = resources[0]?.configEntries.map(({ configName, configValue }) => [configName, configValue])
  assert.deepEqual(Object.fromEntries(entries ?? []), settings)

  // One group has read everything, and the other stands in the middle.
  await read(source, 'billing', 3_540)
  const unread = 50
  // The last offset has the marker of a transaction.
  const ends = await from.fetchTopicOffsets('orders')
  const middle = ends.map(({ partition, high }) => ({ partition, offset: `${Number(high) - 1 - unread}` }))
  await from.setOffsets({ groupId: 'late', topic: 'orders', partitions: middle })
  await eventually(
    'offsets of billing',
    async () => ((await offsetsOf(to, 'billing')).every((offset) => offset === 1_180) ? true : undefined),
    deadlineMs,
  )
  await eventually(
    'offsets of late',
    async () => ((await offsetsOf(to, 'late')).every((offset) => offset >= 0) ? true : undefined),
    deadlineMs,
  )
  mirror.send('SIGTERM')
  await mirror.ended(deadlineMs)

  const successor = target.producer({ idempotent: true })
  await successor.connect()
  await successor.send({ topic: 'orders', messages: orders(3_600, 3_630) })
  assert.deepEqual(await read(target, 'billing', 30), linesOf(orders(3_600, 3_630)))
  const left = (await offsetsOf(to, 'late')).reduce((sum, offset) => sum + 1_190 - offset, 0)
  const atTarget = new Set(await read(target, 'late', left))
  const atSource = await read(source, 'late', 3 * unread)
  assert.deepEqual(
    atSource.filter((line) => !atTarget.has(line)),
    [],
    'the late group misses nothing',
  )
  t.diagnostic(`the late group repeats ${left - 30 - atSource.length} records`)
  assert.deepEqual(
    (await from.listTopics()).filter((name) => !name.startsWith('__')),
    ['orders'],
  )
})

/** Each has a key, a timestamp and a header of its own. Every tenth is a tombstone. */
function orders(first: number, end: number): Message[] {
  return Array.from({ length: end - first }, (_, i) => first + i).map((number) => ({
    partition: number % partitions.length,
    key: String(number),
    value: number % 10 === 0 ? null : `order ${number}`,
    timestamp: String(Math.floor(performance.timeOrigin) + number),
    headers: { trace: `t${number}` },
  }))
}

/** Ordered by partition, and within it as given. */
function linesOf(messages: readonly Message[]): string[] {
  return messages
    .toSorted((a, b) => Number(a.partition) - Number(b.partition))
    .map(
      ({ partition, key, value, timestamp, headers }) =>
        `${partition} ${key} ${value} ${timestamp} ${headers?.trace}`,
    )
}

/** Reads and commits as a member of the group, until it has `count` records. */
async function read(kafka: Kafka, groupId: string, count: number): Promise<string[]> {
  const consumer = kafka.consumer({ groupId, ...quickConsumer })
  const messages: Message[] = []
  await consumer.connect()
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ partition, message }) => void messages.push({ ...message, partition }),
  })
  await eventually(
    `${count} records for ${groupId}`,
    () => (messages.length >= count ? true : undefined),
    deadlineMs,
  )
  await consumer.disconnect()
  return linesOf(messages)
}

async function offsetsOf(admin: Admin, groupId: string): Promise<number[]> {
  const [topic] = await admin.fetchOffsets({ groupId, topics: ['orders'] })
  assert.equal(topic?.partitions.length, partitions.length)
  return topic.partitions.map(({ offset }) => Number(offset))
}

async function leaderOfOrders(cluster: ProcessCluster, addresses: readonly string[], admin: Admin) {
  const [{ topics }, { brokers }] = [
    await admin.fetchTopicMetadata({ topics: ['orders'] }),
    await admin.describeCluster(),
  ]
  const leader = brokers.find(({ nodeId }) => nodeId === topics[0]?.partitions[0]?.leader)
  return cluster.node(addresses.indexOf(`${leader?.host}:${leader?.port}`))
}

async function startQuorate(
  t: TestContext,
): Promise<{ cluster: ProcessCluster; target: Kafka; addresses: string[] }> {
  const cluster = await planCluster(t, 3, ['--listen-redis-urls='])
  const [authority, tls, file] = ['authority', 'tls', 'password'].map((name) => join(cluster.directory, name))
  assert.equal(
    (await runToEnd(['certificates', '127.0.0.1', `--authority=${authority}`, `--tls-dir=${tls}`])).code,
    0,
  )
  writeFileSync(`${file}`, password)
  const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`)
  for (const [i, node] of cluster.nodes.entries()) {
    const secure = [`--tls-dir=${tls}`, `--initial-root-password-file=${file}`]
    node.flags = [...node.flags, ...secure, `--listen-kafka-urls=SASL_SSL://${addresses[i]}`]
  }
  await cluster.start()
  const target = new Kafka({
    brokers: addresses,
    logLevel: logLevel.NOTHING,
    retry,
    ssl: { ca: readFileSync(`${authority}/ca.crt`) },
    sasl: { mechanism: 'scram-sha-256', username: 'root', password },
  })
  return { cluster, target, addresses }
}

/** Only addresses, the password, the path of the authority and two timeouts differ from the file. */
function startMirror(
  t: TestContext,
  classPath: string,
  directory: string,
  servers: Record<'kafka' | 'quorate', string>,
): Program {
  const file = join(directory, 'mirror-maker.properties')
  const text = readFileSync(new URL('../../../packaging/mirror-maker.properties', import.meta.url), 'utf8')
    .replace(
      /^(kafka|quorate)\.bootstrap\.servers.*/gm,
      (_, name: keyof typeof servers) => `${name}.bootstrap.servers=${servers[name]}`,
    )
    .replace('PASSWORD', password)
    .replace('authority/', `${directory}/authority/`)
  // On a busy machine, a task that is not given the time to store its offsets would copy its records again.
  const patience = ['offset.flush.timeout.ms', 'task.shutdown.graceful.timeout.ms'].map(
    (name) => `${name}=60000\n`,
  )
  writeFileSync(file, text + patience.join(''))
  const java = ['java', '-Xmx512m', '-XX:TieredStopAtLevel=1', '-Dlog4j2.level=WARN', '-cp', classPath]
  const mirror = new Program([...java, 'org.apache.kafka.connect.mirror.MirrorMaker', file], {
    environment: process.env,
  })
  t.after(() => mirror.kill())
  return mirror
}
