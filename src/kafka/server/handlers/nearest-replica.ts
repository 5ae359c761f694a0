import { isQuorateError } from '../../../base/util/index.ts'
import type { Broker, ReplicaReads, Topic } from '../../broker/index.ts'
import { type Failure, refusal } from '../requests/index.ts'

const catchUpTimeoutMs = 500

/**
 * One Fetch of a consumer that names its rack (KIP-392). A broker in that rack serves it from any replica that is in sync. A
 * leader in another rack sends the consumer to such a broker.
 */
export class NearestReplica {
  readonly reads: Omit<ReplicaReads, 'catchUp'>
  readonly #broker: Broker
  readonly #isHere: boolean
  /** The brokers in the consumer's rack. Empty if this broker is in that rack itself. */
  readonly #nearer: readonly number[]
  #hasFailed = false

  constructor(broker: Broker, rack: string) {
    this.#broker = broker
    this.#isHere = broker.address?.rack === rack
    this.reads = this.#isHere ? broker.replicaReads : broker
    this.#nearer = this.#isHere ? [] : broker.brokers().flatMap((each) => (each.rack === rack ? each.id : []))
  }

  /** Returns the id of an in-sync broker in the consumer's rack, or undefined if the consumer should stay here. */
  nearerReplica(topic: Topic, partition: number): number | undefined {
    if (this.#nearer.length === 0) return undefined
    const near = this.#broker.replicasOf(topic, partition).inSync.filter((id) => this.#nearer.includes(id))
    return near[partition % near.length]
  }

  /**
   * Catches up with the leader, for a client that wants an offset that this replica lacks. OFFSET_OUT_OF_RANGE could make the
   * client skip or repeat records, so a follower may say that only after this has returned no failure. After one failure, the
   * request waits no more.
   */
  async catchUp(topic: Topic, partition: number): Promise<Failure | undefined> {
    try {
      if (this.#isHere && !this.#hasFailed)
        await this.#broker.replicaReads.catchUp(topic, partition, catchUpTimeoutMs)
    } catch (error) {
      if (!isQuorateError(error)) throw error
      this.#hasFailed = true
    }
    return this.#hasFailed ? refusal('offsetNotAvailable', 'this replica is behind its leader') : undefined
  }
}
