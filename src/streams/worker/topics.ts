// Finds and creates topics, although servers learn of a new one only one after the other.
import { sleep } from '../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { type ClusterTopic, createTopic, type KafkaClient } from '../../kafka/client/index.ts'

const missing = { attempts: 10, waitMs: 200 } as const

/** Creates a topic if it is missing. It looks first, so a topic that exists needs no permission to create. */
export async function ensureTopic(
  client: KafkaClient,
  topic: Parameters<typeof createTopic>[1],
): Promise<void> {
  await client.retry(async () => {
    try {
      if ((await topicIfAny(client, topic.name)) === undefined) await createTopic(client, topic)
    } catch (error) {
      if (isQuorateError(error, 'outcome-unknown')) throw new QuorateError('timeout', error.message)
      if (!isQuorateError(error, 'topic-exists')) throw error
    }
  })
}

/** Returns the topic, or undefined if it is not found. It does not wait, so it may miss a topic that is new. */
export async function topicIfAny(client: KafkaClient, name: string): Promise<ClusterTopic | undefined> {
  try {
    const [topic] = await client.topics([name])
    return topic
  } catch (error) {
    if (isQuorateError(error, 'topic-not-found')) return undefined
    throw error
  }
}

export function findTopics(client: KafkaClient, names: readonly string[]): Promise<readonly ClusterTopic[]> {
  return onceKnown(client, () => client.topics(names))
}

export async function onceKnown<Result>(client: KafkaClient, ask: () => Promise<Result>): Promise<Result> {
  for (let left: number = missing.attempts; ; await sleep(client.time, missing.waitMs)) {
    try {
      return await ask()
    } catch (error) {
      if (--left === 0 || !isQuorateError(error, 'topic-not-found')) throw error
    }
  }
}
