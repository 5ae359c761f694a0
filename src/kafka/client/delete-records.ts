import { calls } from './calls.ts'
import type { KafkaClient } from './client.ts'
import type { Position } from './record-reader.ts'
import { refusalOf } from './refusals.ts'
import { byTopic, noResponse } from './topics.ts'

/** Deletes the records before these positions. Errors: `offset-out-of-range` behind the end, `permission-denied`. */
export async function deleteRecords(client: KafkaClient, positions: readonly Position[]): Promise<void> {
  await client.atLeaders(positions, async (broker, requested) => {
    const topics = byTopic(requested).map(([name, theirs]) => ({
      name,
      partitions: theirs.map(({ partition, offset }) => ({ partitionIndex: partition, offset })),
    }))
    const response = await client.callBroker(broker, calls.deleteRecords, {
      topics,
      timeoutMs: client.timeoutMs,
    })
    return requested.map((position) => {
      const result = response.topics
        .find(({ name }) => name === position.topic)
        ?.partitions.find(({ partitionIndex }) => partitionIndex === position.partition)
      if (result === undefined) return noResponse(position)
      return refusalOf(result.errorCode, `deleting records of ${position.topic}`) ?? true
    })
  })
}
