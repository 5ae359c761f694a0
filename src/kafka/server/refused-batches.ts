import { errorCodes } from '../codec/index.ts'

/** An idempotent producer has at most five batches of a partition in flight. */
const followersMax = 4
const partitionsMax = 10_000
const retriedCodes: readonly number[] = [
  errorCodes.notLeaderOrFollower,
  errorCodes.leaderNotAvailable,
  errorCodes.notEnoughReplicas,
  errorCodes.requestTimedOut,
]

/**
 * The partitions in which one connection must retry a batch.
 *
 * A partition can refuse a batch while it gets a new leader or group, and look at the next one a moment later. That one skips
 * sequence numbers through no fault of its producer, and librdkafka would abort its transaction for the error.
 */
export class RefusedBatches {
  /** By partition: how many batches may still be behind the refused one. */
  readonly #followers = new Map<string, number>()

  get isEmpty(): boolean {
    return this.#followers.size === 0
  }

  /** Notes the outcome of a transactional batch. Returns whether it only failed because an earlier one must be retried. */
  follows(partition: string, errorCode: number): boolean {
    const left = this.#followers.get(partition) ?? 0
    const isFollower = left > 0 && errorCode === errorCodes.outOfOrderSequenceNumber
    if (isFollower) this.#followers.set(partition, left - 1)
    else if (!retriedCodes.includes(errorCode)) this.#followers.delete(partition)
    else if (left > 0 || this.#followers.size < partitionsMax) this.#followers.set(partition, followersMax)
    return isFollower
  }
}
