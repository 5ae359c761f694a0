import { isQuorateError, type SeededRandom } from '../../../base/util/index.ts'
import {
  apiKeys,
  type DeleteRecordsRequest,
  type DeleteRecordsResponse,
  errorCodes,
  readDeleteRecordsResponse,
  writeDeleteRecordsRequest,
  zeroUuid,
} from '../../../kafka/codec/index.ts'
import type { Deletion, SentBatch } from '../checkers/index.ts'
import type { ClientTime } from '../environment/index.ts'
import type { KafkaCall } from './kafka-connection.ts'
import { serverTimeoutMs, type TopicClient, topicName } from './topic-client.ts'

const deleteRecords: KafkaCall<DeleteRecordsRequest, DeleteRecordsResponse> = {
  apiKey: apiKeys.deleteRecords,
  apiVersion: 2,
  write: writeDeleteRecordsRequest,
  read: readDeleteRecordsResponse,
}
/** Mean time between two deletions. */
const pauseMs = 1_000

export interface DeleterSetup {
  readonly client: TopicClient
  readonly scheduler: ClientTime
  readonly random: SeededRandom
  readonly sent: readonly SentBatch[]
  readonly deletions: Deletion[]
}

/** Deletes the records before an acknowledged one, from time to time. */
export class TopicDeleter {
  readonly #setup: DeleterSetup
  #isStopped = false

  constructor(setup: DeleterSetup) {
    this.#setup = setup
  }

  stop(): void {
    this.#isStopped = true
  }

  /** Resolves when the deleter was stopped and its last request has ended. */
  async run(): Promise<void> {
    const { scheduler, random } = this.#setup
    while (!this.#isStopped) {
      await scheduler.wait(2 * pauseMs * random.unit())
      if (!this.#isStopped) await this.#delete()
    }
  }

  async #delete(): Promise<void> {
    const { client, scheduler, random, sent, deletions } = this.#setup
    const acknowledged = sent.flatMap(({ partition, outcome }) =>
      outcome.kind === 'answered' ? [{ partition, offset: outcome.baseOffset }] : [],
    )
    if (acknowledged.length === 0) return
    const { partition, offset } = random.pick(acknowledged)
    const deletion: Deletion = { partition, offset, calledAt: scheduler.now, isAnswered: false }
    deletions.push(deletion)
    try {
      const { topics } = await client.callLeader(partition, deleteRecords, () => ({
        topics: [{ name: topicName, topicId: zeroUuid, partitions: [{ partitionIndex: partition, offset }] }],
        timeoutMs: serverTimeoutMs,
      }))
      deletion.isAnswered = topics[0]?.partitions[0]?.errorCode === errorCodes.none
      if (!deletion.isAnswered) client.forget()
    } catch (error) {
      if (!isQuorateError(error)) throw error
    }
  }
}

/** Returns the highest offset that a deletion has asked for. Records from there on are not deleted. */
export function deletedEnd(deletions: readonly Deletion[], partition: number): number {
  return Math.max(0, ...deletions.filter((one) => one.partition === partition).map(({ offset }) => offset))
}
