import type { Topic } from '../broker/index.ts'
import {
  type DescribeLogDirsRequest,
  type DescribeLogDirsResponse,
  type DescribeLogDirsResponseTopic,
  errorCodes,
} from '../codec/index.ts'
import type { Call, Handler } from './call.ts'
import { mapInTurns } from './turns.ts'

/** The folder of the partitions in the data directory of a node, whose path is no business of clients. */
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

/** `wanted` undefined: all partitions. Partitions that this node does not have are left out, as in Kafka. */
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
