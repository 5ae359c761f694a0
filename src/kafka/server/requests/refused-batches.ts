import { errorCodes } from '../../codec/index.ts'

/** An idempotent producer has at most five batches of a partition in flight. */
const followersMax = 4
const partitionsMax = 10_000
const retriedCodes: readonly number[] = [
  errorCodes.notLeaderOrFollower,
  errorCodes.leaderNotAvailable,
  errorCodes.notEnoughReplicas,
  errorCodes.requestTimedOut,
  errorCodes.kafkaStorageError,
]

/** The state of the partition and of the connection when an append began. */
export interface AppendStart {
  readonly leaderEpoch: number
  /** See `RefusedBatches.count`. */
  readonly count: number
}

interface Pipeline {
  /** The leader epoch of the last append. */
  leaderEpoch: number
  /** The `count` after the last refusal. */
  refusedAt: number
  /** How many batches may still be behind a refused one. */
  followers: number
}

/**
 * The partitions in which one connection may have to retry a batch.
 *
 * A partition can refuse a batch while it gets a new leader or group, and look at the next one a moment later. That one skips
 * sequence numbers through no fault of its producer, and librdkafka would abort its transaction for the error.
 */
export class RefusedBatches {
  /** The number of refusals so far. */
  count = 0
  readonly #pipelines = new Map<string, Pipeline>()

  /** Notes the outcome of a transactional batch, if the client will retry it. */
  note(partition: string, errorCode: number): void {
    if (!retriedCodes.includes(errorCode)) return
    const pipeline = this.#pipelineOf(partition)
    pipeline.refusedAt = ++this.count
    pipeline.followers = followersMax
  }

  /** Notes the outcome of an append. Returns whether it may only have failed because an earlier batch must be retried. */
  follows(partition: string, errorCode: number, { leaderEpoch, count }: AppendStart): boolean {
    this.note(partition, errorCode)
    const pipeline = this.#pipelineOf(partition)
    // The earlier batch may have gone to the last leader, or still be waiting in the last group.
    if (pipeline.leaderEpoch !== leaderEpoch) pipeline.followers = followersMax
    pipeline.leaderEpoch = leaderEpoch
    if (errorCode === errorCodes.outOfOrderSequenceNumber) return pipeline.followers-- > 0
    // An append that began before the refusal is not its retry, although it may end later.
    if (pipeline.refusedAt <= count) pipeline.followers = 0
    return false
  }

  #pipelineOf(partition: string): Pipeline {
    const known = this.#pipelines.get(partition)
    if (known !== undefined) return known
    // A forgotten partition counts as one with a new leader, so its producer is asked to retry.
    const [oldest = ''] = this.#pipelines.keys()
    if (this.#pipelines.size === partitionsMax) this.#pipelines.delete(oldest)
    const pipeline = { leaderEpoch: -1, refusedAt: 0, followers: 0 }
    this.#pipelines.set(partition, pipeline)
    return pipeline
  }
}
