import {
  type Append,
  allowedTimestamps,
  type RecordRules,
  type RefusedRecords,
  storedBatchBytesMax,
  type Topic,
} from '../../broker/index.ts'
import {
  checkProducedBatch,
  errorCodes,
  maxTimestampOf,
  type ProduceRequestPartition,
  readBatchHeader,
  setLogAppendTime,
  setMaxTimestamp,
} from '../../codec/index.ts'
import type { ProducerEpoch } from '../../state/index.ts'
import { type Failure, refusal } from '../requests/index.ts'
import { isCompacted, settingOf } from '../settings/index.ts'
import type { Call } from './call.ts'
import { partitionProblem } from './partitions.ts'

/** Other work may run after this many bytes were checked. */
const checkedBytesMax = 1024 * 1024
/** Even the smallest batch costs about as much as this many bytes. */
const batchCostBytes = 4 * 1024
/** One response names at most this many invalid records. */
const recordErrorsMax = 1_000

/** A batch that can be appended. */
export interface AcceptedBatch extends Append {
  /** Its producer numbers its batches, so a retried one is recognised. */
  readonly isNumbered: boolean
  readonly appendTimeMs: number
  /** The producer of a transactional batch. Undefined if the batch belongs to no transaction. */
  readonly producer: ProducerEpoch | undefined
}

export type RefusedBatch = Failure & Partial<Pick<RefusedRecords, 'recordErrors'>>

/** Checks the batches of one Produce request, one after the other, and sets their timestamps. */
export class ProduceCheck {
  readonly #call: Call
  readonly #nowMs: number
  #checkedBytes = 0
  #recordErrorsLeft: number = recordErrorsMax

  constructor(call: Call) {
    this.#call = call
    this.#nowMs = Math.floor(call.time.wallMs())
  }

  /** Checks the batch of one partition. If the topic does not exist, `topic` is the failure to return. */
  async check(
    topic: Topic | Failure,
    { index, records }: ProduceRequestPartition,
  ): Promise<AcceptedBatch | RefusedBatch> {
    const call = this.#call
    if (this.#checkedBytes >= checkedBytesMax) {
      this.#checkedBytes = 0
      await call.time.yieldTurn()
    }
    let batch = records?.[0]
    this.#checkedBytes += batchCostBytes + (batch?.length ?? 0)
    if ('errorCode' in topic) return topic
    const problem = partitionProblem(call, topic, index, -1)
    if (problem !== undefined) return problem
    if (batch === undefined) return refusal('invalidRecord', 'the partition has no record batch')
    const refused = headerProblem(call, topic, batch)
    if (refused !== undefined) return refused

    const hasAppendTime = settingOf(topic.configuration, 'message.timestamp.type') === 'LogAppendTime'
    const checked = await call.broker.checkRecords(batch, this.#rulesOf(topic))
    if ('errorCode' in checked) {
      // A refused batch counts as a full turn, because the size to which its records were expanded is unknown.
      this.#checkedBytes = checkedBytesMax
      this.#recordErrorsLeft -= checked.recordErrors.length
      return checked
    }
    this.#checkedBytes += checked.sizeBytes
    batch = checked.portableBatch ?? batch
    // Searches by time rely on the header, and some producers leave its timestamp out.
    if (hasAppendTime) setLogAppendTime(batch, this.#nowMs)
    else if (maxTimestampOf(batch) !== checked.maxTimestamp) setMaxTimestamp(batch, checked.maxTimestamp)
    const { isTransactional, producerId, producerEpoch } = readBatchHeader(batch)
    const producer = isTransactional ? { id: producerId, epoch: producerEpoch } : undefined
    const appendTimeMs = hasAppendTime ? this.#nowMs : -1
    return { topic, partition: index, batch, isNumbered: producerId >= 0, appendTimeMs, producer }
  }

  #rulesOf(topic: Topic): RecordRules {
    const { timestampMin, timestampMax } = allowedTimestamps(topic, this.#nowMs)
    return {
      needsKeys: isCompacted(topic),
      timestampMin,
      timestampMax,
      errorCountMax: this.#recordErrorsLeft,
    }
  }
}

function headerProblem({ version }: Call, topic: Topic, batch: Uint8Array): Failure | undefined {
  const topicBytesMax = Number(settingOf(topic.configuration, 'max.message.bytes'))
  const batchBytesMax = Math.min(topicBytesMax, storedBatchBytesMax)
  const errorCode = checkProducedBatch(batch, { version, batchBytesMax })
  if (errorCode === errorCodes.messageTooLarge) {
    const limit =
      batch.length > topicBytesMax
        ? `max.message.bytes of topic "${topic.name}", ${topicBytesMax}`
        : `the limit for all topics, ${storedBatchBytesMax}`
    return { errorCode, text: `a batch of ${batch.length} bytes is larger than ${limit}` }
  }
  if (errorCode !== errorCodes.none) return { errorCode, text: 'this is no valid record batch' }
  const { isTransactional, producerId, producerEpoch } = readBatchHeader(batch)
  if (isTransactional && !(producerId >= 0 && Number.isSafeInteger(producerId) && producerEpoch >= 0))
    return refusal('invalidRecord', 'a batch of a transaction has no producer')
  return undefined
}
