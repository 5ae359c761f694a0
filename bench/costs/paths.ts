// The main paths of the three protocols. Each has one client that waits for its responses, so that the batches of the server do
// not depend on the speed of the machine.
import assert from 'node:assert/strict'
import * as codec from '../../src/kafka/codec/index.ts'
import type { ProcessCluster } from '../../test/processes/harness.ts'
import { type RedisPlace, withRedis } from '../../test/support/redis-client.ts'
import type { WholeNode } from '../compare/servers.ts'
import { createTopic } from '../kafka-topics.ts'
import { connectTo } from '../minimal/log.ts'
import { measureLoad, type OperationName } from '../parts.ts'
import { type RedisRequest, randomNumber, redisRequests } from '../redis-requests.ts'

/** Sends `count` requests or pipelines, and checks the responses. */
export type Path = (count: number) => Promise<unknown>

const kafkaVersion = 12
const sizeBytes = 4
const pipelined = 16
/** The longest reply has so many items. */
const filledCount = 100
const set = ['SET', 'key', 'value']

export function etcdPath(cluster: ProcessCluster, operation: OperationName, streams: number): Path {
  return (count) => measureLoad(cluster, operation, { connections: 1, streams, requests: count * streams })
}

export async function pathsOf({ cluster, bootstrap, redis }: WholeNode): Promise<Record<string, Path>> {
  const port = Number(bootstrap.split(':')[1])
  const topic = await createTopic(bootstrap, { partitions: 1, replicas: 1, isSynced: true })
  return {
    'etcd put': etcdPath(cluster, 'put', 1),
    'etcd 16 puts': etcdPath(cluster, 'put', 16),
    'etcd linearizable read': etcdPath(cluster, 'range linearizable', 1),
    'Kafka produce 16 KiB': producePath(port, topic, 16),
    'Kafka produce 256 KiB': producePath(port, topic, 256),
    'Kafka fetch 16 KiB': fetchPath(port, topic),
    'Redis SET': redisPath(redis, { command: set }, 1),
    'Redis 16 SETs': redisPath(redis, { command: set }, pipelined),
    'Redis GET': redisPath(redis, { command: ['GET', 'key'] }, 1),
    'Redis 16 GETs': redisPath(redis, { command: ['GET', 'key'] }, pipelined),
    ...Object.fromEntries(
      Object.entries(redisRequests).map(([id, request]) => [
        `Redis 16 × ${id.toUpperCase().replace('-', ' ')}`,
        redisPath(redis, request, pipelined),
      ]),
    ),
  }
}

/** Each request of the pipeline has another key, and values change in turn. Each reply must have the lines of a trial. */
function redisPath(place: RedisPlace, request: Omit<RedisRequest, 'words'>, pipeline: number): Path {
  const numbered = (words: readonly string[], at: number, turn = 0): string[] =>
    words.map((word) =>
      word.replace(randomNumber, `${word === randomNumber ? at + turn : at}`.padStart(12, '0')),
    )
  const encoded = (words: readonly string[]): string =>
    `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`
  const bytesOf = (words: readonly string[], count: number, turn = 0): Buffer =>
    Buffer.from(Array.from({ length: count }, (_, at) => encoded(numbered(words, at, turn))).join(''))
  const lineCountOf = (bytes: Buffer): number => {
    assert.doesNotMatch(`${bytes}`, /^(-|\$-1)/m, 'each reply has data')
    return `${bytes}`.split('\n').length - 1
  }
  const prepare = async (): Promise<Path> => {
    const { command, filling = command } = request
    await withRedis(place, async (client) => {
      for (let at = 0; at < filledCount; at++) await client.must(numbered(filling, at))
    })
    let lineCount = 0
    await repeated(place.redisPort, [Buffer.concat([bytesOf(command, 1), bytesOf(['PING'], 1)])], (bytes) => {
      lineCount = pipeline * (lineCountOf(bytes) - 1)
      return `${bytes}`.endsWith('+PONG\r\n')
    })(1)
    const turns = [0, 1].map((turn) => bytesOf(command, pipeline, turn))
    return repeated(place.redisPort, turns, (bytes) => lineCountOf(bytes) === lineCount)
  }
  let prepared: Promise<Path> | undefined
  return async (count) => {
    prepared ??= prepare()
    await (await prepared)(count)
  }
}

function producePath(port: number, name: string, kibibytes: number): Path {
  const records = Array.from({ length: kibibytes }, () => ({ value: new Uint8Array(1_000) }))
  const partitionData = [{ index: 0, records: [codec.writeBatch(records, { timestamp: Date.now() })] }]
  const request = {
    transactionalId: undefined,
    acks: -1,
    timeoutMs: 30_000,
    topicData: [{ name, partitionData }],
  }
  return kafkaPath(
    port,
    codec.apiKeys.produce,
    (writer) => codec.writeProduceRequest(writer, request, kafkaVersion),
    (reader) => {
      const { responses } = codec.readProduceResponse(reader, kafkaVersion)
      assert.equal(responses[0]?.partitionResponses[0]?.errorCode, 0)
    },
  )
}

/** Of the first batch, which the server has only in its file by then. */
function fetchPath(port: number, topic: string): Path {
  const partition = {
    partition: 0,
    fetchOffset: 0,
    partitionMaxBytes: 16_384,
    replicaDirectoryId: codec.zeroUuid,
    currentLeaderEpoch: -1,
    lastFetchedEpoch: -1,
    logStartOffset: -1,
  }
  const request = {
    clusterId: undefined,
    replicaId: -1,
    replicaState: undefined,
    rackId: '',
    isolationLevel: 0,
    maxWaitMs: 500,
    minBytes: 1,
    maxBytes: 16_384,
    sessionId: 0,
    sessionEpoch: -1,
    forgottenTopicsData: [],
    topics: [{ topic, topicId: codec.zeroUuid, partitions: [partition] }],
  }
  return kafkaPath(
    port,
    codec.apiKeys.fetch,
    (writer) => codec.writeFetchRequest(writer, request, kafkaVersion),
    (reader) => {
      const { responses } = codec.readFetchResponse(reader, kafkaVersion)
      assert.ok(responses[0]?.partitions[0]?.records?.length === 1, 'a fetch returns records')
    },
  )
}

function kafkaPath(
  port: number,
  apiKey: number,
  write: (writer: codec.KafkaWriter) => void,
  check: (reader: codec.KafkaReader) => void,
): Path {
  const header = { apiKey, apiVersion: kafkaVersion, correlationId: 1, clientId: 'bench' }
  const writer = new codec.KafkaWriter()
  writer.begin()
  codec.writeRequestHeader(writer, header)
  write(writer)
  return repeated(port, [Buffer.concat(writer.finish().parts)], (bytes) => {
    if (bytes.length < sizeBytes || bytes.length < sizeBytes + bytes.readInt32BE(0)) return false
    const reader = new codec.KafkaReader(bytes, sizeBytes)
    codec.readResponseHeader(reader, header)
    check(reader)
    return true
  })
}

/** Sends the requests in turn, the next one whenever the response is complete. */
function repeated(
  port: number,
  requests: readonly Buffer[],
  isComplete: (response: Buffer) => boolean,
): Path {
  return async (count) => {
    const socket = await connectTo(port)
    let [left, response] = [count, Buffer.alloc(0)]
    socket.write(requests[left % requests.length] as Buffer)
    for await (const bytes of socket) {
      response = Buffer.concat([response, bytes])
      if (!isComplete(response)) continue
      if (--left === 0) return
      response = Buffer.alloc(0)
      socket.write(requests[left % requests.length] as Buffer)
    }
    throw new Error('the server closed the connection')
  }
}
