// Careless and hostile Kafka clients, against the limits of docs/reference/limits.md.
import { setTimeout as sleep } from 'node:timers/promises'
import { gzipSync } from 'node:zlib'
import { silentLogger } from '../../src/base/io/index.ts'
import { createNodeNetwork, createNodeTime } from '../../src/base/platform/index.ts'
import { isQuorateError } from '../../src/base/util/index.ts'
import { createTopic, KafkaClient } from '../../src/kafka/client/index.ts'
import { fetchRequest } from '../../src/kafka/client/record-reader.ts'
import * as codec from '../../src/kafka/codec/index.ts'
import type { Attack, AttackKind } from './attack.ts'

export type KafkaAttackName =
  | 'kafka huge lengths'
  | 'kafka unfinished requests'
  | 'kafka many elements'
  | 'kafka dense batches'
  | 'kafka slow readers'

const mebibyte = 1024 * 1024
const prepareMsMax = 60_000
const pauseMs = 100

function int32(value: number): Uint8Array {
  const bytes = Buffer.alloc(4)
  bytes.writeInt32BE(value)
  return bytes
}

function frameOf(apiKey: number, apiVersion: number, write: (writer: codec.KafkaWriter) => void): Uint8Array {
  const writer = new codec.KafkaWriter()
  writer.begin()
  codec.writeRequestHeader(writer, { apiKey, apiVersion, correlationId: 1, clientId: 'hostile' })
  write(writer)
  return Buffer.concat(writer.finish().parts)
}

/** The bytes of the response, with its size. Undefined: the connection has closed instead. */
async function call(attack: Attack, frame: Uint8Array): Promise<Buffer | undefined> {
  const chunks: Uint8Array[] = []
  let size = 0
  const response = Promise.withResolvers<Buffer>()
  const socket = attack.openKafka((bytes) => {
    chunks.push(bytes)
    size += bytes.length
    if (size >= 4 && size >= 4 + Buffer.concat(chunks, 4).readInt32BE())
      response.resolve(Buffer.concat(chunks))
  })
  void socket.write(frame)
  const result = await Promise.race([response.promise, socket.closed])
  socket.destroy()
  return result ?? undefined
}

/** Resolves with the error code for partition 0. */
async function produce(attack: Attack, name: string, batch: Uint8Array): Promise<number | undefined> {
  const version = 7
  const topicData = [{ name, topicId: codec.zeroUuid, partitionData: [{ index: 0, records: [batch] }] }]
  const request = { transactionalId: undefined, acks: -1, timeoutMs: 30_000, topicData }
  const frame = frameOf(codec.apiKeys.produce, version, (to) =>
    codec.writeProduceRequest(to, request, version),
  )
  const response = await call(attack, frame)
  // The size and the correlation id come first.
  const read = response && codec.readProduceResponse(new codec.KafkaReader(response, 8), version)
  return read?.responses[0]?.partitionResponses[0]?.errorCode
}

export function packedBatch(records: readonly codec.NewRecord[]): Uint8Array {
  const plain = codec.writeBatch(records, { timestamp: Date.now() })
  const options = { recordCount: records.length, codec: codec.compressionCodec.gzip }
  return codec.withRecords(plain, gzipSync(plain.subarray(codec.batchHeaderBytes)), options)
}

export function recordWithHeaders(count: number): codec.NewRecord {
  return { headers: Array(count).fill({ key: '', value: undefined }) }
}

/** Creates a topic with one partition, unless an earlier round has, and adds the batches. */
export async function fillTopic(attack: Attack, name: string, batches: readonly Uint8Array[]): Promise<void> {
  const client = new KafkaClient({
    network: createNodeNetwork({ logger: silentLogger }),
    time: createNodeTime(),
    clientId: 'hostile',
    brokers: [{ host: attack.plan.host, port: attack.plan.kafkaPort }],
    timeoutMs: prepareMsMax,
  })
  await createTopic(client, { name, partitions: 1, replicas: undefined, configuration: new Map() })
    .catch((error: unknown) => {
      if (!isQuorateError(error, 'topic-exists')) throw error
    })
    .finally(() => client.close())
  const endMs = performance.now() + prepareMsMax
  for (const batch of batches) {
    // A new topic has no leader at first.
    while ((await produce(attack, name, batch)) !== codec.errorCodes.none) {
      if (performance.now() > endMs) throw new Error(`${name} takes no records at this node`)
      await sleep(pauseMs)
    }
  }
}

function sendHugeLengths(attack: Attack): Promise<void> {
  return attack.repeat(10, async (round) => {
    if ((await call(attack, int32(round % 2 === 0 ? 2 ** 31 - 1 : -1))) !== undefined)
      attack.problem('a request of an impossible size got a response')
    attack.actions++
    await sleep(pauseMs)
  })
}

/** Each client announces a request of 99 MiB, and sends all but its end. */
function sendUnfinishedRequests(attack: Attack): Promise<void> {
  const part = new Uint8Array(mebibyte)
  return attack.repeat(20, async () => {
    const socket = attack.openKafka(() => undefined)
    await socket.write(int32(99 * mebibyte))
    for (let sent = 0; sent < 98 && !socket.isClosed && !attack.isOver; sent++, attack.actions++)
      await Promise.race([socket.write(part), attack.untilEnd()])
    await Promise.race([socket.closed, attack.untilEnd()])
  })
}

/** Metadata requests with as many topics as are allowed, and with more. */
function askForManyTopics(attack: Attack): Promise<void> {
  const frameWith = (count: number): Uint8Array => {
    const topics = Array.from({ length: count }, (_, at) => ({ topicId: codec.zeroUuid, name: `t${at}` }))
    const request = {
      topics,
      allowAutoTopicCreation: false,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    }
    return frameOf(codec.apiKeys.metadata, 4, (to) => codec.writeMetadataRequest(to, request, 4))
  }
  const [allowed, tooMany] = [frameWith(200_000), frameWith(200_001)]
  return attack.repeat(4, async () => {
    if ((await call(attack, tooMany)) !== undefined)
      attack.problem('a request with too many elements got a response')
    await call(attack, allowed)
    attack.actions += 2
  })
}

function sendDenseBatches(attack: Attack): Promise<void> {
  const tooManyHeaders = packedBatch([recordWithHeaders(1_000_000)])
  const tooLarge = packedBatch([{ value: new Uint8Array(129 * mebibyte) }])
  const allowed = packedBatch(Array(10).fill(recordWithHeaders(200_000)))
  return attack.repeat(10, async () => {
    for (const batch of [tooManyHeaders, tooLarge]) {
      if ((await produce(attack, 'hostile-dense', batch)) === codec.errorCodes.none)
        attack.problem('a batch beyond the limits was stored')
    }
    await produce(attack, 'hostile-dense', allowed)
    attack.actions += 3
  })
}

async function readNothing(attack: Attack): Promise<void> {
  const partition = {
    partition: 0,
    currentLeaderEpoch: -1,
    fetchOffset: 0,
    lastFetchedEpoch: -1,
    logStartOffset: -1,
    partitionMaxBytes: 16 * mebibyte,
    replicaDirectoryId: codec.zeroUuid,
  }
  const topics = [{ topic: 'hostile-large', topicId: codec.zeroUuid, partitions: [partition] }]
  const request = { ...fetchRequest, maxWaitMs: 0, topics }
  const frame = frameOf(codec.apiKeys.fetch, 11, (to) => codec.writeFetchRequest(to, request, 11))
  await attack.repeat(100, async () => {
    const socket = attack.openKafka()
    await socket.write(...Array(100).fill(frame))
    attack.actions += 100
    await Promise.race([socket.closed, attack.untilEnd()])
  })
}

function fillLargeTopic(attack: Attack): Promise<void> {
  const batch = codec.writeBatch([{ value: new Uint8Array(1_000_000) }], { timestamp: Date.now() })
  return fillTopic(attack, 'hostile-large', Array(8).fill(batch))
}

export const kafkaAttacks: Readonly<Record<KafkaAttackName, AttackKind>> = {
  'kafka huge lengths': { unit: 'lengths', run: sendHugeLengths },
  'kafka unfinished requests': { unit: 'parts of 1 MiB', run: sendUnfinishedRequests },
  'kafka many elements': { unit: 'requests for 200,000 topics', run: askForManyTopics },
  'kafka dense batches': {
    unit: 'batches',
    prepare: (attack) => fillTopic(attack, 'hostile-dense', [packedBatch([{}])]),
    run: sendDenseBatches,
  },
  'kafka slow readers': { unit: 'responses of 8 MB requested', prepare: fillLargeTopic, run: readNothing },
}
