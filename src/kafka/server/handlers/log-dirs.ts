import type { Topic } from '../../broker/index.ts'
import {
  type AlterReplicaLogDirsRequest,
  type AlterReplicaLogDirsResponse,
  type DescribeLogDirsRequest,
  type DescribeLogDirsResponse,
  type DescribeLogDirsResponseTopic,
  errorCodes,
} from '../../codec/index.ts'
import { mapInTurns, mapPartitions } from '../requests/index.ts'
import type { Call, Handler } from './call.ts'

/**
 * The name of the one log directory that clients see. It is relative, so that they do not learn the path of the data directory.
 */
const directory = 'topics'
const unknownBytes = -1

/** Clients send this request to each node, and get the sizes of the partitions there. */
export const describeLogDirs: Handler<DescribeLogDirsRequest, DescribeLogDirsResponse> = {
  async handle(call, { topics: wanted }) {
    const topics: readonly { readonly topic: string; readonly partitions?: readonly number[] }[] =
      wanted ?? call.broker.topics().map(({ name }) => ({ topic: name }))
    const described = await mapInTurns(call.time, topics, ({ topic: name, partitions }) => {
      const topic = call.broker.topic(name)
      return topic === undefined ? [] : [describeTopic(call, topic, partitions)]
    })
    const result = {
      errorCode: errorCodes.none,
      logDir: directory,
      totalBytes: unknownBytes,
      usableBytes: unknownBytes,
    }
    const present = described.flat().filter(({ partitions }) => partitions.length > 0)
    return { throttleTimeMs: 0, errorCode: errorCodes.none, results: [{ ...result, topics: present }] }
  },
  fail: (_, { errorCode }) => ({ throttleTimeMs: 0, errorCode, results: [] }),
}

/**
 * Returns the sizes of the `wanted` partitions, or of all if that is undefined. Those that this node does not have are left out,
 * as in Kafka.
 */
function describeTopic(
  { broker }: Call,
  topic: Topic,
  wanted: readonly number[] | undefined,
): DescribeLogDirsResponseTopic {
  const existing = wanted?.filter((partition) => partition >= 0 && partition < topic.partitions.length)
  const partitions = [...new Set(existing ?? topic.partitions.keys())].flatMap((partitionIndex) => {
    const partitionSize = broker.storedBytes(topic, partitionIndex)
    return partitionSize === undefined
      ? []
      : { partitionIndex, partitionSize, offsetLag: 0, isFutureKey: false }
  })
  return { name: topic.name, partitions }
}

/**
 * A node has one directory, so nothing moves. kafka-reassign-partitions.sh still asks, because its plan for a rollback names the
 * directory of each replica.
 */
export const alterReplicaLogDirs: Handler<AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse> = {
  handle: (call, request) =>
    directoryResults(call, request, (path, name, partition) => {
      if (path !== directory) return errorCodes.logDirNotFound
      const { broker } = call
      const topic = broker.topic(name)
      if (topic?.partitions[partition] === undefined) return errorCodes.replicaNotAvailable
      const isComing = topic.assignments?.[partition]?.includes(broker.address?.id ?? -1) === true
      const isHere = broker.storedBytes(topic, partition) !== undefined
      return isHere || isComing ? errorCodes.none : errorCodes.replicaNotAvailable
    }),
  fail: (request, { errorCode }, call) => directoryResults(call, request, () => errorCode),
}

async function directoryResults(
  { time }: Call,
  { dirs }: AlterReplicaLogDirsRequest,
  errorCodeOf: (path: string, topic: string, partition: number) => number,
): Promise<AlterReplicaLogDirsResponse> {
  const results = await mapPartitions(
    time,
    dirs.flatMap(({ path, topics }) => topics.map((topic) => ({ ...topic, path }))),
    ({ partitions }) => partitions,
    ({ path, name }, partitionIndex) => ({
      partitionIndex,
      errorCode: errorCodeOf(path, name, partitionIndex),
    }),
  )
  return {
    throttleTimeMs: 0,
    results: results.map(({ topic, partitions }) => ({ topicName: topic.name, partitions })),
  }
}
