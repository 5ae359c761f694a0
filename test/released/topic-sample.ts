// Topics with settings, records, transactions, committed offsets and the state of a share group.
import assert from 'node:assert/strict'
import { CompressionTypes } from 'kafkajs'
import { connectKafkajs, createTopic, deleteRecords } from '../clients/kafka/kafkajs.ts'
import { eventually } from '../processes/harness.ts'
import { runCommand, type Sample, type Server } from './sample.ts'

const jobs = Array.from({ length: 20 }, (_, i) => `job ${i}`)
const doneCount = 8

export const topics: Sample = {
  async write(server) {
    const brokers = [server.broker]
    await createTopic(brokers, 'plain', 2, { 'retention.ms': '-1', 'segment.bytes': '1048576' })
    await createTopic(brokers, 'ledger', 2, { 'cleanup.policy': 'compact' })
    await createTopic(brokers, 'jobs', 1)
    const producer = connectKafkajs(brokers).producer({ idempotent: true })
    await producer.connect()
    for (let i = 0; i < 60; i++) {
      const messages = [
        { partition: i % 2, key: `${i}`, value: `${i} `.repeat(100), headers: { round: `${i}` } },
        { partition: i % 2, key: null, value: null, timestamp: `${1_700_000_000_000 + i}` },
      ]
      const compression = i % 3 === 0 ? CompressionTypes.GZIP : CompressionTypes.None
      await producer.send({ topic: 'plain', messages, compression })
    }
    await producer.send({ topic: 'jobs', messages: jobs.map((value) => ({ value })) })
    await producer.disconnect()
    for (const [i, end] of (['commit', 'abort', 'commit'] as const).entries()) await transact(server, i, end)

    await deleteRecords(brokers, 'plain', 10)
    await runCommand(server, 'group', 'reset', 'readers', '--topic', 'plain', '--to', '30')
    await runCommand(server, 'group', 'configure', 'queue', 'share.auto.offset.reset=earliest')
    await runCommand(server, 'consume', 'jobs', '--queue', 'queue', '--count', `${doneCount}`)
  },

  async read(server) {
    const [plain = [], ledger = [], ...settings] = await Promise.all([
      ...['plain', 'ledger'].map((topic) => recordsOf(server, topic)),
      ...['plain', 'ledger'].map((topic) => settingsOf(server, topic)),
    ])
    assert.deepEqual([plain.length, ledger.length], [110, 4])
    const admin = connectKafkajs([server.broker]).admin()
    await admin.connect()
    try {
      const offsets = []
      for (const groupId of ['readers', 'in-transaction'])
        offsets.push(await admin.fetchOffsets({ groupId, topics: ['plain'] }))
      const groups = (await admin.listGroups()).groups.map(({ groupId }) => groupId).sort()
      const ends = [await admin.fetchTopicOffsets('plain'), await admin.fetchTopicOffsets('ledger')]
      // The client lists the partitions by their leaders, which change with the voters.
      for (const partitions of ends) partitions.sort((left, right) => left.partition - right.partition)
      return { names: (await admin.listTopics()).sort(), plain, ledger, settings, offsets, groups, ends }
    } finally {
      await admin.disconnect()
    }
  },

  async resume(server) {
    await transact(server, 3, 'commit')
    await eventually(
      'new transaction',
      async () => (await recordsOf(server, 'ledger')).length === 6 || undefined,
    )
    const left = jobs.slice(doneCount)
    const output = await runCommand(
      server,
      'consume',
      'jobs',
      '--queue',
      'queue',
      '--count',
      `${left.length}`,
    )
    assert.deepEqual(output.trimEnd().split('\n').sort(), left.sort())
  },
}

async function transact({ broker }: Server, number: number, end: 'commit' | 'abort'): Promise<void> {
  const producer = connectKafkajs([broker]).producer({
    transactionalId: 'bookkeeper',
    maxInFlightRequests: 1,
  })
  await producer.connect()
  try {
    const transaction = await producer.transaction()
    const messages = [0, 1].map((partition) => ({ partition, key: `${number}`, value: end }))
    await transaction.send({ topic: 'ledger', messages })
    const partitions = [{ partition: 1, offset: `${number}` }]
    await transaction.sendOffsets({
      consumerGroupId: 'in-transaction',
      topics: [{ topic: 'plain', partitions }],
    })
    await transaction[end]()
  } finally {
    await producer.disconnect()
  }
}

/** The committed records, by partition and offset. */
async function recordsOf(server: Server, topic: string): Promise<unknown[]> {
  const lines = (await runCommand(server, 'consume', topic, '--json', '--until-end')).trimEnd().split('\n')
  return lines
    .map((line) => JSON.parse(line))
    .sort((one, other) => one.partition - other.partition || one.offset - other.offset)
}

/** The settings that `write` has chosen. */
async function settingsOf({ broker }: Server, name: string): Promise<unknown[]> {
  const admin = connectKafkajs([broker]).admin()
  await admin.connect()
  try {
    const configNames = ['cleanup.policy', 'retention.ms', 'segment.bytes']
    const resources = [{ type: 2, name, configNames }]
    const described = await admin.describeConfigs({ resources, includeSynonyms: false })
    return described.resources.flatMap(({ configEntries }) =>
      configEntries.map(({ configName, configValue }) => `${configName}=${configValue}`).sort(),
    )
  } finally {
    await admin.disconnect()
  }
}
