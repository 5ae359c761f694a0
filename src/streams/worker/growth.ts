// A source may gain partitions. Keyed stages keep theirs, so no state moves. The changelog of the source keeps its size too, and
// so tells every worker the count of the first start. The new tasks have a second changelog, which grows with the source.
import { isQuorateError, messageOf, present, QuorateError, shareClass } from '../../base/util/index.ts'
import { type ClusterTopic, type KafkaClient, setPartitionCount } from '../../kafka/client/index.ts'
import { onceKnown } from './topics.ts'

/**
 * A query of several brokers that takes `ms` is slow, and is not repeated for `pauseMs`. The client waits a little longer than
 * `ms` for a silent broker.
 */
const slowSurvey = { ms: 400, pauseMs: 30_000 } as const

/** A source has more partitions than the tasks know. What they have not committed is void. */
export class SourceGrowth extends QuorateError {
  constructor(topic: string) {
    super('conflict', `${topic} has got more partitions`)
  }
}
shareClass(SourceGrowth, 'SourceGrowth')

/**
 * Confirms the partition counts of sources. It asks several brokers, because one that is cut off from the others reports the old
 * count. A silent broker would hold up each commit, so after a slow query only the best informed one is asked for a while.
 */
export class SizeCheck {
  readonly #client: KafkaClient
  #nextSurveyMs = Number.NEGATIVE_INFINITY

  constructor(client: KafkaClient) {
    this.#client = client
  }

  /**
   * Throws `SourceGrowth` if a source has more partitions than given. Call it after tasks have read their records, and before
   * they commit a watermark: a partition that is missing then is younger than all those records, so the watermark has not
   * overtaken it.
   */
  async confirm(sources: readonly ClusterTopic[]): Promise<void> {
    if (sources.length === 0) return
    const { time } = this.#client
    const beganMs = time.monotonicMs()
    const asked = beganMs < this.#nextSurveyMs ? 'one' : 'several'
    const found = await this.#client.topics(
      sources.map(({ name }) => name),
      asked,
    )
    if (asked === 'several' && time.monotonicMs() - beganMs >= slowSurvey.ms)
      this.#nextSurveyMs = beganMs + slowSurvey.pauseMs
    for (const { name, partitions } of found)
      if (sources.some((known) => known.name === name && known.partitions.length < partitions.length))
        throw new SourceGrowth(name)
  }
}

/** Returns the topic with at least `count` partitions. Errors: `permission-denied`, `timeout`. */
export async function growTopic(
  client: KafkaClient,
  topic: ClusterTopic,
  count: number,
): Promise<ClusterTopic> {
  if (topic.partitions.length >= count) return topic
  let cause = 'the brokers do not show them'
  await setPartitionCount(client, topic.name, count).catch((error: unknown) => {
    // This error usually means that another worker has added the partitions first.
    if (!isQuorateError(error, 'invalid-argument')) throw error
    cause = messageOf(error)
  })
  const findGrown = async (): Promise<ClusterTopic> => {
    const found = present((await client.topics([topic.name], 'several'))[0], 'a topic was found')
    if (found.partitions.length >= count) return found
    throw new QuorateError('topic-not-found', `topic ${topic.name} needs ${count} partitions: ${cause}`)
  }
  return await onceKnown(client, findGrown).catch((error: unknown) => {
    throw isQuorateError(error, 'topic-not-found') ? new QuorateError('timeout', error.message) : error
  })
}
