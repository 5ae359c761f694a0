import { zstdCompressSync } from 'node:zlib'
import {
  bytesFromHex,
  concatBytes,
  crc32c,
  type ErrorCode,
  isQuorateError,
  present,
  utf8Encode,
} from '../../src/base/util/index.ts'
import { checkRecords } from '../../src/kafka/broker/contract/record-check.ts'
import * as codec from '../../src/kafka/codec/index.ts'
import {
  compressLz4,
  compressSnappy,
  decompressLz4,
  decompressSnappy,
} from '../../src/kafka/compression/index.ts'
import { decodeEpochGroup, encodeEpochGroup } from '../../src/kafka/consumer-groups/epoch-state-codec.ts'
import { decodeGroup, encodeGroup } from '../../src/kafka/consumer-groups/state-codec.ts'
import { decodeCompaction, encodeCompaction } from '../../src/kafka/segments/compacted-segment.ts'
import { decodeSharePartition } from '../../src/kafka/share-groups/state-codec.ts'
import {
  decodeEventCommand,
  type EventCommand,
  EventLog,
  encodeEventCommand,
} from '../../src/kafka/state/index.ts'
import { framesOf } from '../../src/server/main/record-zstd.ts'
import { messageFromText } from '../support/kafka/message-text.ts'
import type { FuzzTarget } from './target.ts'

type Read = (reader: codec.KafkaReader, version: number) => unknown
type Write = (writer: codec.KafkaWriter, message: unknown, version: number) => void
const functions = codec as unknown as Record<string, unknown>

const malformed: readonly ErrorCode[] = ['frame-malformed', 'format-unsupported']
const text = utf8Encode('the same text, the same text, the same text')
const records = [
  { key: utf8Encode('key'), value: text, headers: [] },
  { key: undefined, value: undefined, headers: [{ key: 'h', value: utf8Encode('1') }] },
]
const batch = codec.writeBatch(records, { timestamp: 1_700_000_000_000 })
const append = { partition: 'a-0', batch, segmentBytesMax: 1_000, segmentMsMax: 5, transaction: 9 }
const producer = { id: 7, epoch: 2 }
const commands: readonly EventCommand[] = [
  { kind: 'append', appends: [append, { ...append, transaction: undefined }] },
  { kind: 'deliver', previous: '', name: 'n', appends: [append] },
  { kind: 'trim', trims: [{ partition: 'a-0', startOffset: 300 }] },
  {
    kind: 'commitOffsets',
    group: 'g',
    offsets: [{ partition: 'a-0', offset: 7, leaderEpoch: -1, metadata: 'x' }],
  },
  { kind: 'saveGroup', group: 'g', state: text },
  { kind: 'saveShare', partition: 'a-0', group: 'g', version: 0, state: text },
  { kind: 'initProducer', transactionalId: 't', timeoutMs: 5, known: producer },
  {
    kind: 'mark',
    marks: [{ partition: 'a-0', transaction: 9, isCommitted: true, producer, coordinatorEpoch: 4 }],
  },
]

/** The decoders for topics: what Kafka clients and servers send, and what the event groups store. */
export function kafkaTargets(): FuzzTarget[] {
  return [
    {
      name: 'kafka.request',
      seeds: messageSeeds('Request'),
      read: (input) => {
        const reader = new codec.KafkaReader(input)
        const header = codec.readRequestHeader(reader)
        const api = codec.apis.get(header.apiKey)
        if (api === undefined || header.apiVersion < api.versionMin || header.apiVersion > api.versionMax)
          return undefined
        return (functions[`read${api.name}Request`] as Read)(reader, header.apiVersion)
      },
      refusals: ['frame-malformed'],
    },
    {
      name: 'kafka.response',
      seeds: messageSeeds('Response'),
      read: (input) => {
        // The first bytes say which response it is.
        const api = codec.apis.get(input[0] ?? 0)
        if (api === undefined) return undefined
        const version = api.versionMin + ((input[1] ?? 0) % (api.versionMax - api.versionMin + 1))
        const reader = new codec.KafkaReader(input.subarray(2))
        return (functions[`read${api.name}Response`] as Read)(reader, version)
      },
      refusals: ['frame-malformed'],
    },
    ...recordTargets(),
    {
      name: 'events.command',
      seeds: commands.map((command) => encodeEventCommand(command).slice()),
      read: (input) => decodeEventCommand(input).command,
      write: (command: EventCommand) => encodeEventCommand(command).slice(),
      refusals: malformed,
    },
    {
      name: 'events.snapshot',
      seeds: [snapshotSeed()],
      read: (input) => {
        const log = newLog()
        const restore = log.beginRestore()
        restore.write(input)
        restore.finish()
        return [...log.partitions()]
      },
      refusals: [...malformed, 'data-damaged'],
    },
    {
      name: 'groups.classic',
      seeds: [encodeGroup(classicGroup())],
      read: decodeGroup,
      write: encodeGroup,
      refusals: malformed,
    },
    {
      name: 'groups.epoch',
      seeds: [encodeEpochGroup({ epoch: 3, members: [epochMember()] })],
      read: decodeEpochGroup,
      write: (group: Parameters<typeof encodeEpochGroup>[0]) => encodeEpochGroup(group),
      refusals: malformed,
    },
    {
      name: 'groups.share-partition',
      seeds: [bytesFromHex('01ac0201000102010001020102' + '0001')],
      read: decodeSharePartition,
      refusals: malformed,
    },
    {
      name: 'files.compaction',
      seeds: [
        encodeCompaction({
          contentChecksum: 1,
          bytes: 100,
          baseOffset: 0,
          endOffset: 10,
          cleanEnd: 10,
          tombstonesEnd: 5,
          tombstones: 1,
          cleanedMs: 7,
          maxTimestamp: 9,
        }),
      ],
      read: decodeCompaction,
      refusals: [],
    },
  ]
}

/** Each message in its first and last version, with default values. */
function messageSeeds(kind: 'Request' | 'Response'): Uint8Array[] {
  const seeds: Uint8Array[] = []
  for (const [apiKey, { versionMin, versionMax }] of codec.apis) {
    for (const apiVersion of new Set([versionMin, versionMax])) {
      try {
        seeds.push(messageSeed(kind, apiKey, apiVersion))
      } catch (error) {
        // A default can be null, which first versions do not always have.
        if (!isQuorateError(error, 'invalid-argument')) throw error
      }
    }
  }
  return seeds
}

function messageSeed(kind: 'Request' | 'Response', apiKey: number, apiVersion: number): Uint8Array {
  const { name, versionMin } = present(codec.apis.get(apiKey), 'the API exists')
  const writer = new codec.KafkaWriter()
  writer.begin()
  if (kind === 'Request')
    codec.writeRequestHeader(writer, { apiKey, apiVersion, correlationId: 1, clientId: 'app' })
  const write = functions[`write${name}${kind}`] as Write
  write(writer, messageFromText(`${name}${kind}`, '', 0), apiVersion)
  // Without the size of the frame.
  const bytes = concatBytes(writer.finish().parts).slice(4)
  return kind === 'Request' ? bytes : concatBytes([Uint8Array.of(apiKey, apiVersion - versionMin), bytes])
}

/** Corrects the sizes and the checksum of a batch. */
function sealBatch(input: Uint8Array): Uint8Array {
  if (input.length < codec.batchHeaderBytes) return input
  const sealed = input.slice()
  const view = new DataView(sealed.buffer)
  view.setInt32(8, sealed.length - 12)
  view.setUint32(17, crc32c(sealed, 0, 21))
  return sealed
}

function newLog(): EventLog {
  return new EventLog({ recentBytesMax: 10_000, appended: () => undefined })
}

function snapshotSeed(): Uint8Array {
  const log = newLog()
  for (const command of commands)
    log.apply({ index: log.appliedIndex + 1, term: 1, timeMs: 1, command: encodeEventCommand(command) })
  const chunks: Uint8Array[] = []
  const source = log.openSnapshot()
  for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) chunks.push(chunk)
  source.done()
  return concatBytes(chunks)
}

function classicGroup(): Parameters<typeof encodeGroup>[0] {
  const member = {
    id: 'a-1',
    instanceId: 'one',
    clientId: 'a',
    clientHost: '::1',
    sessionTimeoutMs: 10_000,
    rebalanceTimeoutMs: 60_000,
    protocols: [{ name: 'range', metadata: text }],
    assignment: text,
    hasJoined: false,
    canReturn: true,
    owesSync: false,
    join: undefined,
    sync: undefined,
    deadlineMs: Infinity,
    bytes: 0,
  }
  return { generation: 3, protocolType: 'consumer', protocol: 'range', leaderId: 'a-1', members: [member] }
}

function epochMember(): Parameters<typeof encodeEpochGroup>[0]['members'][number] {
  const target = new Set(['7400000000000000000000000000000a-0'])
  const member = {
    id: 'a',
    instanceId: 'one',
    rackId: undefined,
    clientId: 'app',
    clientHost: '::1',
    rebalanceTimeoutMs: 60_000,
    topics: ['t'],
    topicPattern: 'a.*',
    assignor: 'uniform',
    epoch: 2,
    previousEpoch: 1,
    assigned: target,
    revoking: new Set<string>(),
    isWaiting: true,
  }
  return { member, target }
}

function recordTargets(): FuzzTarget[] {
  return [
    {
      name: 'kafka.batch',
      seeds: [batch],
      read: (input) =>
        codec.checkProducedBatch(input, { version: 9, batchBytesMax: 1_000_000 }) === codec.errorCodes.none
          ? codec.readRecords(input)
          : undefined,
      refusals: malformed,
      seal: sealBatch,
    },
    {
      name: 'kafka.lz4',
      seeds: [compressLz4(text)],
      read: (input) => [...decompressLz4(input, 1_000_000)],
      refusals: ['frame-malformed'],
    },
    {
      name: 'kafka.snappy',
      seeds: [compressSnappy(text)],
      read: (input) => [...decompressSnappy(input, 1_000_000)],
      refusals: ['frame-malformed'],
    },
    {
      name: 'kafka.zstd-frames',
      seeds: [zstdCompressSync(text)],
      read: (input) => [...framesOf(input)],
      refusals: ['frame-malformed'],
    },
    {
      name: 'kafka.records',
      seeds: [batch],
      read: readIfAccepted,
      refusals: [],
      seal: sealBatch,
    },
  ]
}

/** Consumers can read every batch that Produce accepts, so an error here is a fault. */
function readIfAccepted(input: Uint8Array): unknown {
  if (codec.checkProducedBatch(input, { version: 9, batchBytesMax: 1_000_000 }) !== codec.errorCodes.none)
    return undefined
  const header = codec.readBatchHeader(input)
  if (header.codec !== codec.compressionCodec.none) return undefined
  const rules = { needsKeys: false, timestampMin: -Infinity, timestampMax: Infinity, errorCountMax: 0 }
  const check = checkRecords(header, input.subarray(codec.batchHeaderBytes), rules)
  let step = check.next()
  while (step.done !== true) step = check.next()
  return 'errorCode' in step.value ? undefined : codec.readRecords(input)
}
