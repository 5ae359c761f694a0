// Compares our bytes with those of two clients, kafkajs (older versions) and @platformatic/kafka (flexible ones): requests as
// they write them, and responses as they read them.
import assert from 'node:assert/strict'
import { createRequire } from 'node:module'
import test from 'node:test'
import { concatBytes, utf8Encode } from '../../base/util/index.ts'
import * as codec from './index.ts'
import { KafkaWriter, writeBatch, zeroUuid } from './index.ts'

type Write = (writer: KafkaWriter, message: unknown, version: number) => void
const functions = codec as unknown as Record<string, Write>
const require = createRequire(import.meta.url)
const platformatic = require.resolve('@platformatic/kafka').replace('index.js', '')
const { Reader } = require(`${platformatic}protocol/reader.js`)

function written(name: string, version: number, message: unknown): Buffer {
  const writer = new KafkaWriter()
  writer.begin()
  functions[`write${name}`]?.(writer, message, version)
  return Buffer.from(concatBytes(writer.finish().parts).subarray(4))
}

const topicId = '0123456789abcdef0123456789abcdef'
const uuidText = '01234567-89ab-cdef-0123-456789abcdef'
const metadata = utf8Encode('subscription')
const member = { groupId: 'shop', memberId: 'm-1', groupInstanceId: undefined }
const producer = { transactionalId: 'transfer', producerId: 5000, producerEpoch: 3 }

/** Our message, and the arguments for the client's own function. */
type Case = readonly [name: string, version: number, message: object, theirs: readonly unknown[]]

const kafkajsCases: readonly Case[] = [
  [
    'Metadata',
    6,
    {
      topics: [{ topicId: zeroUuid, name: 'orders' }],
      allowAutoTopicCreation: true,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    },
    [{ topics: ['orders'] }],
  ],
  [
    'ListOffsets',
    3,
    {
      replicaId: -1,
      isolationLevel: 1,
      topics: [
        { name: 'orders', partitions: [{ partitionIndex: 2, currentLeaderEpoch: -1, timestamp: -2 }] },
      ],
    },
    [
      {
        replicaId: -1,
        isolationLevel: 1,
        topics: [{ topic: 'orders', partitions: [{ partition: 2, timestamp: -2 }] }],
      },
    ],
  ],
  [
    'JoinGroup',
    5,
    {
      ...member,
      sessionTimeoutMs: 30_000,
      rebalanceTimeoutMs: 60_000,
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata }],
      reason: undefined,
    },
    [
      {
        groupId: 'shop',
        memberId: 'm-1',
        sessionTimeout: 30_000,
        rebalanceTimeout: 60_000,
        protocolType: 'consumer',
        groupProtocols: [{ name: 'range', metadata: Buffer.from(metadata) }],
      },
    ],
  ],
  [
    'OffsetCommit',
    5,
    {
      ...member,
      generationIdOrMemberEpoch: 4,
      retentionTimeMs: -1,
      topics: [
        {
          name: 'orders',
          partitions: [
            {
              partitionIndex: 0,
              committedOffset: 12_345_678_901,
              committedLeaderEpoch: -1,
              committedMetadata: undefined,
            },
          ],
        },
      ],
    },
    [
      {
        groupId: 'shop',
        memberId: 'm-1',
        groupGenerationId: 4,
        topics: [{ topic: 'orders', partitions: [{ partition: 0, offset: '12345678901' }] }],
      },
    ],
  ],
  [
    'CreateTopics',
    3,
    {
      topics: [
        {
          name: 'orders',
          numPartitions: 3,
          replicationFactor: -1,
          assignments: [],
          configs: [{ name: 'retention.ms', value: '1000' }],
        },
      ],
      timeoutMs: 5000,
      validateOnly: false,
    },
    [
      {
        topics: [
          {
            topic: 'orders',
            numPartitions: 3,
            replicationFactor: -1,
            configEntries: [{ name: 'retention.ms', value: '1000' }],
          },
        ],
        timeout: 5000,
        validateOnly: false,
      },
    ],
  ],
  ['EndTxn', 1, { ...producer, committed: true }, [{ ...producer, transactionResult: true }]],
]

test('requests have the bytes that kafkajs writes', async () => {
  for (const [name, version, message, theirs] of kafkajsCases) {
    const folder = name.charAt(0).toLowerCase() + name.slice(1)
    const createRequest = require(`kafkajs/src/protocol/requests/${folder}/v${version}/request`)
    const encoder = await createRequest(...theirs).encode()
    const expected = encoder.buffer.toString('hex')
    assert.equal(written(`${name}Request`, version, message).toString('hex'), expected, name)
  }
})

const platformaticCases: readonly (readonly [folder: string, ...Case])[] = [
  [
    'metadata',
    'Metadata',
    12,
    {
      topics: undefined,
      allowAutoTopicCreation: false,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: true,
    },
    [null, false, true],
  ],
  [
    'consumer',
    'Fetch',
    17,
    {
      clusterId: undefined,
      replicaId: -1,
      replicaState: undefined,
      maxWaitMs: 500,
      minBytes: 1,
      maxBytes: 1e6,
      isolationLevel: 1,
      sessionId: 0,
      sessionEpoch: -1,
      topics: [
        {
          topic: '',
          topicId,
          partitions: [
            {
              partition: 1,
              currentLeaderEpoch: 7,
              fetchOffset: 4_294_967_297,
              lastFetchedEpoch: 6,
              logStartOffset: -1,
              partitionMaxBytes: 65_536,
              replicaDirectoryId: topicId,
            },
          ],
        },
      ],
      forgottenTopicsData: [],
      rackId: 'b',
    },
    [
      500,
      1,
      1e6,
      1,
      0,
      -1,
      [
        {
          topicId: uuidText,
          partitions: [
            {
              partition: 1,
              currentLeaderEpoch: 7,
              fetchOffset: 4_294_967_297n,
              lastFetchedEpoch: 6,
              partitionMaxBytes: 65_536,
              replicaDirectoryId: uuidText,
            },
          ],
        },
      ],
      [],
      'b',
    ],
  ],
  [
    'consumer',
    'JoinGroup',
    9,
    {
      ...member,
      sessionTimeoutMs: 30_000,
      rebalanceTimeoutMs: 60_000,
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata }],
      reason: 'new',
    },
    ['shop', 30_000, 60_000, 'm-1', null, 'consumer', [{ name: 'range', metadata }], 'new'],
  ],
  [
    'consumer',
    'OffsetFetch',
    9,
    {
      groupId: '',
      topics: undefined,
      groups: [
        {
          groupId: 'shop',
          memberId: 'm-1',
          memberEpoch: 2,
          topics: [{ name: 'orders', partitionIndexes: [0, 1] }],
        },
      ],
      requireStable: true,
    },
    [
      [
        {
          groupId: 'shop',
          memberId: 'm-1',
          memberEpoch: 2,
          topics: [{ name: 'orders', partitionIndexes: [0, 1] }],
        },
      ],
      true,
    ],
  ],
  [
    'producer',
    'InitProducerId',
    5,
    { ...producer, transactionTimeoutMs: 60_000 },
    ['transfer', 60_000, 5000n, 3],
  ],
  ['producer', 'EndTxn', 4, { ...producer, committed: false }, ['transfer', 5000n, 3, false]],
]

function platformaticApi(folder: string, name: string, version: number): Record<string, CallableFunction> {
  const file = name.replace(/(?!^)([A-Z])/g, '-$1').toLowerCase()
  return require(`${platformatic}apis/${folder}/${file}-v${version}.js`)
}

test('flexible requests have the bytes that @platformatic/kafka writes', () => {
  for (const [folder, name, version, message, theirs] of platformaticCases) {
    const expected = platformaticApi(folder, name, version).createRequest?.(...theirs).buffer
    assert.equal(written(`${name}Request`, version, message).toString('hex'), expected.toString('hex'), name)
  }
})

test('@platformatic/kafka reads the responses that we write', () => {
  const batch = writeBatch([{ value: utf8Encode('paid') }], { timestamp: 1_700_000_000_000 })
  readsSame('consumer', 'Fetch', 17, {
    throttleTimeMs: 1,
    errorCode: 0,
    sessionId: 0,
    responses: [
      {
        topic: '',
        topicId,
        partitions: [
          {
            partitionIndex: 3,
            errorCode: 0,
            highWatermark: 9_000_000_000,
            lastStableOffset: 8_999_999_999,
            logStartOffset: 17,
            divergingEpoch: { epoch: 4, endOffset: 100 },
            currentLeader: { leaderId: 2, leaderEpoch: 5 },
            snapshotId: { endOffset: 8, epoch: 1 },
            abortedTransactions: [{ producerId: 77, firstOffset: 88 }],
            preferredReadReplica: -1,
            records: [batch, batch],
          },
        ],
      },
    ],
    nodeEndpoints: [{ nodeId: 2, host: 'b.example', port: 9092, rack: undefined }],
  })
  readsSame('metadata', 'Metadata', 12, {
    throttleTimeMs: 0,
    brokers: [{ nodeId: 1, host: 'a.example', port: 9092, rack: 'r1' }],
    clusterId: 'c',
    controllerId: 1,
    topics: [
      {
        errorCode: 0,
        name: 'bestellungen-\u00fc',
        topicId,
        isInternal: false,
        partitions: [
          {
            errorCode: 0,
            partitionIndex: 0,
            leaderId: 1,
            leaderEpoch: 9,
            replicaNodes: [1, 2],
            isrNodes: [1],
            offlineReplicas: [],
          },
        ],
        topicAuthorizedOperations: -2_147_483_648,
      },
    ],
    clusterAuthorizedOperations: 0,
    errorCode: 0,
  })
})

function readsSame(folder: string, name: string, version: number, message: object): void {
  const reader = Reader.from(written(`${name}Response`, version, message))
  const theirs = platformaticApi(folder, name, version).parseResponse?.(1, 0, version, reader)
  assertSame(theirs, message, name)
}

/** Checks each field that the client returns. It has bigints, null, and hyphens in UUIDs; we have numbers and undefined. */
function assertSame(theirs: unknown, ours: unknown, path: string): void {
  if (path.endsWith('.records')) {
    const values = (theirs as { records: { value: Buffer }[] }[]).map((batch) =>
      batch.records[0]?.value.toString(),
    )
    assert.deepEqual(values, ['paid', 'paid'])
  } else if (typeof theirs === 'object' && theirs !== null) {
    const fields = ours as Record<string, unknown>
    for (const [name, value] of Object.entries(theirs)) assertSame(value, fields[name], `${path}.${name}`)
  } else if (typeof theirs === 'bigint') assert.equal(Number(theirs), ours, path)
  else if (path.endsWith('topicId')) assert.equal(String(theirs).replaceAll('-', ''), ours, path)
  else assert.equal(theirs ?? undefined, ours, path)
}
