import { QuorateError } from '../../base/util/index.ts'
import { errorCodes, zeroUuid } from '../codec/index.ts'
import { calls } from './calls.ts'
import type { KafkaClient } from './client.ts'
import type { Position } from './record-reader.ts'
import { refusalOf } from './refusals.ts'
import { byTopic, noResponse } from './topics.ts'

export interface Deletion extends Position {
  /**
   * The id that the topic had before the offset was found. A late request would otherwise delete the records of a new topic with
   * its name. Kafka ignores it.
   */
  readonly topicId: string
}

/**
 * Deletes the records before these positions. Errors: `offset-out-of-range` behind the end, `permission-denied`,
 * `topic-not-found` also if the topic was created again.
 */
export async function deleteRecords(client: KafkaClient, deletions: readonly Deletion[]): Promise<void> {
  const outcomes = await client.atLeaders(deletions, async (broker, requested) => {
    const topics = byTopic(requested).map(([name, theirs]) => ({
      name,
      topicId: theirs[0]?.topicId ?? zeroUuid,
      partitions: theirs.map(({ partition, offset }) => ({ partitionIndex: partition, offset })),
    }))
    const response = await client.callBroker(broker, calls.deleteRecords, {
      topics,
      timeoutMs: client.timeoutMs,
    })
    return requested.map((deletion) => {
      const result = response.topics
        .find(({ name }) => name === deletion.topic)
        ?.partitions.find(({ partitionIndex }) => partitionIndex === deletion.partition)
      if (result === undefined) return noResponse(deletion)
      if (result.errorCode === errorCodes.unknownTopicId) return 'replaced'
      return refusalOf(result.errorCode, `deleting records of ${deletion.topic}`) ?? 'deleted'
    })
  })
  const replaced = deletions[outcomes.indexOf('replaced')]
  if (replaced === undefined) return
  client.forgetLeaders()
  throw new QuorateError('topic-not-found', `the topic ${replaced.topic} was deleted and created again`)
}
