/**
 * Gives a queue its topic for producers. That topic may exist already, because a producer can create it automatically. The queue
 * deletes the records that it has copied, so it must not take a topic that serves another purpose.
 */
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import {
  committedOffsets,
  configureTopic,
  createTopic,
  findOffsets,
  type KafkaClient,
  listGroups,
  offsetAt,
  topicConfiguration,
} from '../../kafka/client/index.ts'

/** Nothing expires: the queue deletes what it has copied, which frees whole segments. */
const topicSettings: ReadonlyMap<string, string> = new Map([
  ['cleanup.policy', 'delete'],
  ['retention.ms', '-1'],
  ['retention.bytes', '-1'],
  ['segment.bytes', `${16 * 1024 * 1024}`],
])
/** Groups whose offsets are read at the same time. */
const groupsPerStep = 32

/**
 * Refuses a topic with records unless the queue `adopts` it, and always one that is compacted or that consumers read.
 * Error `invalid-argument`.
 */
export async function checkTakeover(client: KafkaClient, topic: string, adopts: boolean): Promise<void> {
  const refuse = (reason: string, remedy = 'give the queue another name'): never => {
    throw new QuorateError('invalid-argument', `${reason}, and a queue would delete its records; ${remedy}`)
  }
  try {
    await client.topics([topic])
    const own = (await topicConfiguration(client, topic)).filter(({ isOwn }) => isOwn)
    const settings = new Map(own.map(({ name, value }) => [name, value]))
    if ([...topicSettings].every(([name, value]) => settings.get(name) === value)) return
    if (settings.get('cleanup.policy')?.includes('compact')) refuse(`the topic ${topic} is compacted`)
    if (await isEmpty(client, topic)) return
  } catch (error) {
    if (isQuorateError(error, 'topic-not-found')) return
    throw error
  }
  const reader = await readerOf(client, topic)
  if (reader !== undefined) refuse(`the consumer group ${reader} reads the topic ${topic}`)
  if (!adopts) refuse(`the topic ${topic} is not empty`, 'if they are jobs, call create({ adopt: true })')
}

/** Creates the topic, or gives an existing one the settings of a queue. With the default retention, it would lose jobs. */
export async function createOrTakeOver(client: KafkaClient, name: string): Promise<void> {
  await client.retry(async () => {
    try {
      await createTopic(client, { name, partitions: 1, replicas: undefined, configuration: topicSettings })
    } catch (error) {
      if (!isQuorateError(error, 'topic-exists')) throw error
      await configureTopic(client, name, topicSettings)
    }
  })
}

async function isEmpty(client: KafkaClient, topic: string): Promise<boolean> {
  const partitions = (await client.topics([topic])).flatMap((found) => found.partitions)
  const places = partitions.map((_, partition) => ({ topic, partition }))
  const starts = await findOffsets(client, places, offsetAt.start)
  const ends = await findOffsets(client, places, offsetAt.end, true)
  return ends.every((end, at) => end <= (starts[at] ?? 0))
}

/** Resolves with a consumer group that has offsets in the topic, among those that the user may see. */
async function readerOf(client: KafkaClient, topic: string): Promise<string | undefined> {
  const groups = (await listGroups(client)).map(({ name }) => name)
  const reads = async (group: string): Promise<boolean> => {
    try {
      return (await committedOffsets(client, group)).some((offset) => offset.topic === topic)
    } catch (error) {
      // It is a share group, or was deleted meanwhile.
      if (isQuorateError(error) && !error.retriable) return false
      throw error
    }
  }
  while (groups.length > 0) {
    const some = groups.splice(0, groupsPerStep)
    const reader = some[(await Promise.all(some.map(reads))).indexOf(true)]
    if (reader !== undefined) return reader
  }
  return undefined
}
