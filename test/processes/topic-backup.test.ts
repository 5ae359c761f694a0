// Saves the topics of a busy cluster, kills it, and restores them into a new one.
import assert from 'node:assert/strict'
import { readdirSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Producer } from 'kafkajs'
import { utf8Encode } from '../../src/base/util/index.ts'
import { ClientArguments, connectionFlags } from '../../src/cli/shared/client-arguments.ts'
import { connectMember } from '../../src/cli/shared/member-flags.ts'
import { encodeTransactRequest } from '../../src/etcd/codec/index.ts'
import { connectKafkajs, createTopic, deleteRecords, kafkajsClient } from '../clients/kafka/kafkajs.ts'
import { allKeys, messagesOf } from '../support/keys.ts'
import { freePorts } from '../support/ports.ts'
import { isLeftOut } from '../support/slow.ts'
import {
  eventually,
  type ProcessCluster,
  ProcessNode,
  planCluster,
  runToEnd,
  startProgram,
} from './harness.ts'

interface Read {
  readonly partition: number
  readonly offset: number
  readonly timestamp: number
  readonly key?: string
  readonly value?: string
}

const partitions = [0, 1, 2]
const commandMs = 120_000
const movesMax = 5

/** A cluster whose members also serve Kafka clients, and the addresses for these. */
async function planBrokers(t: TestContext): Promise<{ cluster: ProcessCluster; brokers: string[] }> {
  const cluster = await planCluster(t, 3)
  const ports = await freePorts(3)
  for (const [i, node] of cluster.nodes.entries())
    node.flags = [...node.flags, '--listen-kafka-urls', `kafka://127.0.0.1:${ports[i]}`]
  return { cluster, brokers: ports.map((port) => `127.0.0.1:${port}`) }
}

async function run(brokers: readonly string[], ...args: string[]): Promise<string> {
  const program = startProgram(args, { QUORATE_BROKERS: brokers.join() })
  const { code } = await program.ended(commandMs).finally(() => program.kill())
  assert.equal(code, 0, `${args.join(' ')}: ${program.stderr}`)
  return program.stdout
}

/** The committed records of a topic with their places, in the order of these. */
async function read(brokers: readonly string[], topic: string): Promise<Read[]> {
  const lines = (await run(brokers, 'consume', topic, '--json', '--until-end')).split('\n')
  const records: Read[] = lines.filter((line) => line !== '').map((line) => JSON.parse(line))
  return records.sort((left, right) => left.partition - right.partition || left.offset - right.offset)
}

/**
 * Each transaction writes its number into all partitions, and commits it as the offset of a group. Some are aborted. kafkajs
 * gives up a transaction whose coordinator moves. Then a new producer resumes after the committed offset.
 */
async function transact(brokers: readonly string[], name: string, isOver: () => boolean): Promise<number> {
  for (let moves = 0; ; moves++) {
    const producer = connectKafkajs(brokers).producer({ transactionalId: name, maxInFlightRequests: 1 })
    try {
      await producer.connect()
      let count = moves === 0 ? 0 : await nextNumber(brokers, name)
      for (; !isOver(); count++) await transactOnce(producer, name, count)
      return count
    } catch (error) {
      if (moves === movesMax || !/coordinator/i.test(String(error))) throw error
    } finally {
      await producer.disconnect()
    }
  }
}

async function nextNumber(brokers: readonly string[], group: string): Promise<number> {
  const admin = connectKafkajs(brokers).admin()
  await admin.connect()
  const [plain] = await admin
    .fetchOffsets({ groupId: group, topics: ['plain'] })
    .finally(() => admin.disconnect())
  return Number(plain?.partitions.find(({ partition }) => partition === 0)?.offset ?? -1) + 1
}

async function transactOnce(producer: Producer, name: string, number: number): Promise<void> {
  const transaction = await producer.transaction()
  for (const partition of partitions)
    await transaction.send({ topic: 'ledger', messages: [{ partition, key: name, value: `${number}` }] })
  const topics = [{ topic: 'plain', partitions: [{ partition: 0, offset: `${number}` }] }]
  await transaction.sendOffsets({ consumerGroupId: name, topics })
  await (number % 5 === 4 ? transaction.abort() : transaction.commit())
}

/** Each call sets a key and publishes its name. */
async function publish(endpoint: string, isOver: () => boolean): Promise<void> {
  const client = connectMember(new ClientArguments(['--endpoints', endpoint], connectionFlags, {}))
  for (let i = 0; !isOver(); i++) {
    const key = utf8Encode(`event ${i}`)
    const put = { key, value: key, lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false }
    const success = [{ kind: 'requestPut' as const, requestPut: put }]
    const record = {
      topic: 'events',
      partition: undefined,
      key,
      value: key,
      headers: [],
      timestamp: undefined,
    }
    const request = { txn: { compare: [], success, failure: [] }, records: [record] }
    await client.call('/quorate.Records/Transact', encodeTransactRequest(request))
  }
  client.close()
}

async function committed(brokers: readonly string[], group: string): Promise<unknown[]> {
  const { partitions: found } = JSON.parse(await run(brokers, 'group', 'describe', group, '--json'))
  return found.map(({ topic, partition, committed: offset }: Record<string, unknown>) => [
    topic,
    partition,
    offset,
  ])
}

/** Waits until each of the three producers has committed three more transactions. */
async function moreCommits(brokers: readonly string[]): Promise<void> {
  const count = async (): Promise<number[]> => {
    const ledger = await read(brokers, 'ledger')
    return ['one', 'two', 'three'].map((name) => ledger.filter(({ key }) => key === name).length)
  }
  const wanted = (await count()).map((records) => records + 3 * partitions.length)
  await eventually(
    'commits of all producers',
    async () => (await count()).every((records, i) => records >= (wanted[i] ?? 0)) || undefined,
  )
}

/** A transaction is in all partitions or in none, and the offsets of its group belong to the last one. */
async function checkLedger(brokers: readonly string[], counts: readonly number[]): Promise<Read[]> {
  const ledger = await read(brokers, 'ledger')
  for (const [i, name] of ['one', 'two', 'three'].entries()) {
    const numbers = partitions.map((partition) =>
      ledger
        .filter((record) => record.partition === partition && record.key === name)
        .map(({ value }) => value),
    )
    assert.deepEqual(numbers[1], numbers[0], name)
    assert.deepEqual(numbers[2], numbers[0], name)
    const last = Number(numbers[0]?.at(-1))
    assert.ok(last > 0 && last < (counts[i] ?? 0), `${name}: ${last} of ${counts[i]}`)
    const expected = Array.from({ length: last + 1 }, (_, number) => `${number}`)
    assert.deepEqual(
      numbers[0],
      expected.filter((number) => Number(number) % 5 !== 4),
    )
    assert.deepEqual((await committed(brokers, name))[0], ['plain', 0, last])
  }
  return ledger
}

test('topics are restored with their offsets, groups and whole transactions from a backup of a busy cluster', async (t) => {
  if (isLeftOut(t)) return
  const { cluster, brokers } = await planBrokers(t)
  await cluster.start()
  const [keys, topics] = [join(cluster.directory, 'keys.db'), join(cluster.directory, 'topics')]
  await createTopic(brokers, 'plain', 2, { 'retention.ms': '-1' })
  await createTopic(brokers, 'compacted', 1, {
    'cleanup.policy': 'compact',
    'segment.ms': '500',
    'min.cleanable.dirty.ratio': '0.01',
  })
  await createTopic(brokers, 'ledger', partitions.length)
  await createTopic(brokers, 'events', 2)

  // Records that do not change any more. Some are deleted, and others compacted.
  const producer = connectKafkajs(brokers).producer({ idempotent: true })
  await producer.connect()
  for (let round = 0; round < 4; round++) {
    const messages = Array.from({ length: 50 }, (_, i) => ({
      key: `key ${i % (25 * (round + 1))}`,
      value: `${round} ${i}`,
    }))
    for (const topic of ['plain', 'compacted']) await producer.send({ topic, messages })
    // A segment ends by its age, and only ended segments are compacted.
    await sleep(600)
  }
  await producer.disconnect()
  await deleteRecords(brokers, 'plain', 30)
  await run(brokers, 'group', 'reset', 'readers', '--topic', 'plain', '--to', '60')
  await run(brokers, 'group', 'configure', 'queue', 'share.auto.offset.reset=earliest')
  await run(brokers, 'consume', 'plain', '--queue', 'queue', '--count', '10')
  await eventually('compaction', async () => (await read(brokers, 'compacted')).length < 150 || undefined)

  // The backup is made while transactions run, twice.
  let isOver = false
  const writers = ['one', 'two', 'three'].map((name) => transact(brokers, name, () => isOver))
  const publisher = publish(`http://${cluster.node(1).endpoint}`, () => isOver)
  const save = (): Promise<string> =>
    run(
      brokers,
      'snapshot',
      'save',
      keys,
      '--endpoints',
      `http://${cluster.node(2).endpoint}`,
      '--topics',
      topics,
    )
  await moreCommits(brokers)
  await save()
  await moreCommits(brokers)
  t.diagnostic(await save())
  await moreCommits(brokers)
  isOver = true
  const counts = await Promise.all(writers)
  await publisher
  const before = {
    plain: await read(brokers, 'plain'),
    compacted: await read(brokers, 'compacted'),
    readers: await committed(brokers, 'readers'),
    queue: await run(brokers, 'group', 'describe', 'queue'),
    settings: await run(brokers, 'topic', 'describe', 'compacted', '--json'),
  }
  assert.ok(before.plain.length < 200 && before.plain.length > 100)
  await Promise.all(cluster.nodes.map((node) => node.end('SIGKILL')))

  const restored = await planBrokers(t)
  for (const node of restored.cluster.nodes) {
    const flags = ['--name', node.name, '--data-dir', node.directory, ...node.flags.slice(0, 2)]
    const urls = ['--initial-advertise-peer-urls', node.peerUrl]
    await run(brokers, 'snapshot', 'restore', keys, '--topics', topics, ...flags, ...urls)
  }
  await restored.cluster.start()
  const after = {
    plain: await read(restored.brokers, 'plain'),
    compacted: await read(restored.brokers, 'compacted'),
    readers: await committed(restored.brokers, 'readers'),
    queue: await run(restored.brokers, 'group', 'describe', 'queue'),
    settings: await run(restored.brokers, 'topic', 'describe', 'compacted', '--json'),
  }
  assert.deepEqual(after.plain, before.plain)
  assert.deepEqual(after.readers, before.readers)
  assert.equal(after.queue, before.queue)
  const configurationOf = (text: string): unknown => JSON.parse(text).configuration
  assert.deepEqual(configurationOf(after.settings), configurationOf(before.settings))
  // Compaction went on after the backup. The newest record of each key is the same.
  const newest = (records: readonly Read[]) => new Map(records.map((record) => [record.key, record]))
  assert.deepEqual(newest(after.compacted), newest(before.compacted))

  // Other clients cope with the offsets that are missing after compaction.
  const found = await kafkajsClient(restored.brokers).read('compacted', after.compacted.length)
  assert.deepEqual(
    found.map(({ offset, value }) => [offset, value]),
    after.compacted.map(({ offset, value }) => [offset, value]),
  )

  const ledger = await checkLedger(restored.brokers, counts)

  // Each key has its event.
  const { kvs } = await restored.cluster.node(0).must('range', allKeys)
  const events = new Set((await read(restored.brokers, 'events')).map(({ value }) => value))
  const saved = messagesOf(kvs).map(({ key }) => new TextDecoder().decode(key as Uint8Array))
  assert.ok(saved.length > 10)
  assert.deepEqual(
    saved.filter((key) => !events.has(key)),
    [],
  )

  // The same producers continue.
  let left = 5
  await transact(restored.brokers, 'one', () => left-- === 0)
  const more = (await read(restored.brokers, 'ledger')).length
  assert.equal(more, ledger.length + 4 * partitions.length)
  await restored.cluster.agree()

  // Damage is found before anything is written.
  const partition = readdirSync(topics).find(
    (name) => /^[0-9a-f]{32}-0$/.test(name) && readdirSync(join(topics, name)).length > 0,
  )
  assert.ok(partition !== undefined)
  truncateSync(join(topics, partition, readdirSync(join(topics, partition))[0] ?? ''), 100)
  const target = join(cluster.directory, 'other')
  const damaged = await runToEnd(['snapshot', 'restore', keys, '--topics', topics, '--data-dir', target])
  assert.equal(damaged.code, 3)
  assert.match(damaged.stderr, /has 100 bytes instead of/)
  assert.ok(!readdirSync(cluster.directory).includes('other'))
})

test('a backup of data nodes with several coordinators is restored into one node, and from there into another', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await planCluster(t, 1, ['--roles=etcd'])
  await cluster.start()
  const voter = cluster.node(0)
  const brokers: string[] = []
  for (const name of ['d1', 'd2', 'd3']) {
    const [kafka, ...ports] = await freePorts(4)
    const flags = [`--join=${voter.peerUrl}`, '--roles=kafka', `--listen-kafka-urls=127.0.0.1:${kafka}`]
    const node = new ProcessNode(name, join(cluster.directory, name), ports, flags)
    cluster.nodes.push(node)
    brokers.push(`127.0.0.1:${kafka}`)
    await run(brokers, 'members', 'add', node.peerUrl, `--endpoints=${voter.endpoint}`)
    await node.startReady()
    if (name !== 'd1') continue
    await createTopic(brokers, 'plain', 1)
    await createTopic(brokers, 'ledger', partitions.length)
  }
  const hasSplit = ({ program }: ProcessNode): boolean =>
    /group-split.*group\W+1\b/.test(program.stdout + program.stderr)
  await eventually('a split of the first group', async () => cluster.nodes.some(hasSplit) || undefined)
  let isOver = false
  const writers = ['one', 'two', 'three'].map((name) => transact(brokers, name, () => isOver))
  await moreCommits(brokers)
  const restore = async (
    endpoint: string,
    name: string,
  ): Promise<{ node: ProcessNode; brokers: string[] }> => {
    const backup = join(cluster.directory, name)
    await run(brokers, 'backup', 'save', backup, `--endpoints=${endpoint}`).finally(() => {
      isOver = true
    })
    const node = (await planCluster(t, 1)).node(0)
    const place = [
      `--name=${node.name}`,
      `--data-dir=${node.directory}`,
      `--initial-advertise-peer-urls=${node.peerUrl}`,
    ]
    await run(
      brokers,
      'backup',
      'restore',
      backup,
      ...place,
      `--initial-cluster=${node.name}=${node.peerUrl}`,
    )
    const listener = `127.0.0.1:${(await freePorts(1))[0]}`
    node.flags = [...node.flags, `--listen-kafka-urls=${listener}`]
    await node.startReady()
    return { node, brokers: [listener] }
  }
  const first = await restore(cluster.node(2).endpoint, 'first')
  const counts = await Promise.all(writers)
  const ledger = await checkLedger(first.brokers, counts)
  const second = await restore(first.node.endpoint, 'second')
  assert.deepEqual(await read(second.brokers, 'ledger'), ledger)
})
