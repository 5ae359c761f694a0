import type { Timer } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import { errorCodes, type ShareGroupHeartbeatResponse } from '../codec/index.ts'
import { calls } from './calls.ts'
import type { KafkaClient } from './client.ts'
import type { ClusterTopic } from './known-topics.ts'
import { check } from './refusals.ts'
import { type DeliveredRecord, type ShareOptions, ShareSession } from './share-session.ts'

export interface ShareConsumerOptions extends ShareOptions {
  readonly topic: string
}

/** A record that no other member gets until this one acknowledges it, or its lock expires. */
export interface HeldRecord extends DeliveredRecord {
  /** `release` gives the record to another member. Resolves with whether the server has confirmed this, and never rejects. */
  acknowledge(type: 'accept' | 'release'): Promise<boolean>
}

const waitMs = 500
/** The wait of a fetch while the member has room for fewer records than there are leaders, and so asks them in turn. */
const turnWaitMs = 100
const recordsMax = 500
const heartbeatMsMin = 100
/** The interval of heartbeats until the member knows its partitions. Kafka first has to prepare those of a new group. */
const joiningHeartbeatMs = 500
const assignmentMsMax = 30_000
const backoffMs = 100
const joining = 0
const leaving = -1
/** After these, the member joins again. A group can be deleted while its last member hangs. */
const forgottenCodes: readonly number[] = [
  errorCodes.unknownMemberId,
  errorCodes.fencedMemberEpoch,
  errorCodes.groupIdNotFound,
]

/**
 * A member of a share group that takes records of one topic. No other member gets them until this one has acknowledged them, has
 * lost their locks, or leaves. It needs a client of its own, because its requests wait.
 */
export class ShareConsumer {
  readonly #client: KafkaClient
  readonly #options: ShareConsumerOptions
  readonly #sessions = new Map<number, ShareSession>()
  /** The number of records that each pending fetch may bring, by leader. */
  readonly #fetching = new Map<number, number>()
  readonly #arrived: HeldRecord[] = []
  #failure: unknown
  #wake: () => void = () => undefined
  /** The topic. It is undefined after a failure, because it may have been deleted and created again. */
  #topic: ClusterTopic | undefined
  #assignment: ShareGroupHeartbeatResponse['assignment']
  #memberEpoch = joining
  /** The timer of the next heartbeat. Undefined while one is under way. */
  #heartbeat: Timer | undefined
  #turn = 0
  #arrivedMs = Number.NEGATIVE_INFINITY
  #isStopped = false
  /** The number of fetches that have succeeded. */
  responseCount = 0

  constructor(client: KafkaClient, options: ShareConsumerOptions) {
    this.#client = client
    this.#options = options
  }

  /** Makes `take` end. */
  stop(): void {
    this.#isStopped = true
    this.#wake()
  }

  /** Joins the group. Errors: `topic-not-found`; `unimplemented` if the server has no share groups. */
  async join(): Promise<void> {
    this.#topic = (await this.#client.topics([this.#options.topic]))[0]
    await this.#beat()
  }

  /**
   * Yields records until `stop`. Errors: `topic-not-found`, `timeout` without partitions, and those that outlast the timeout of
   * the client.
   */
  async *take(countMax: () => number): AsyncGenerator<readonly HeldRecord[], void, undefined> {
    const { time, timeoutMs } = this.#client
    let failedSinceMs: number | undefined
    const startMs = time.monotonicMs()
    while (!this.#isStopped) {
      const isAssigned = this.responseCount > 0 || Boolean(this.#assignment?.topicPartitions.length)
      if (!isAssigned && time.monotonicMs() - startMs > assignmentMsMax) {
        const hint = 'Kafka needs as many brokers as share.coordinator.state.topic.replication.factor'
        throw new QuorateError('timeout', `share group ${this.#options.group} assigns no partitions; ${hint}`)
      }
      try {
        const records = await this.poll(countMax())
        failedSinceMs = undefined
        if (records.length > 0 && !this.#isStopped) yield records
      } catch (error) {
        failedSinceMs ??= time.monotonicMs()
        const isLate = time.monotonicMs() - failedSinceMs > timeoutMs
        if (!(error instanceof QuorateError) || !error.retriable || isLate) throw error
        await this.#pause(backoffMs)
      }
    }
  }

  /**
   * Resolves at the next response of a leader, perhaps without records. Together with pending fetches it asks for at most
   * `countMax`. A leader without records responds after `waitMsMax`, or earlier. One call at a time. The member can go on after
   * an error.
   */
  async poll(countMax: number, waitMsMax: number = waitMs): Promise<readonly HeldRecord[]> {
    const hasNews = (): boolean => this.#arrived.length > 0 || this.#failure !== undefined
    if (!hasNews() && countMax > 0) await this.#ask(Math.min(countMax, recordsMax), waitMsMax)
    if (!hasNews()) await this.#pause(this.#fetching.size === 0 ? backoffMs : waitMs)
    if (this.#arrived.length === 0 && this.#failure !== undefined) {
      const failure = this.#failure
      this.#failure = undefined
      throw failure
    }
    return this.#arrived.splice(0)
  }

  /** Leaves the group. Other members get the records that were not acknowledged. */
  async leave(): Promise<void> {
    this.#memberEpoch = leaving
    this.#heartbeat?.cancel()
    await Promise.all(Array.from(this.#sessions.values(), (session) => session.close()))
    await this.#beat()
  }

  #pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#client.time.startTimer(delayMs, resolve)
      this.#wake = () => {
        timer.cancel()
        resolve()
      }
    })
  }

  // ---- group --------------------------------------------------------------------------------------------------

  /** Tells the coordinator that the member is there. */
  async #beat(): Promise<void> {
    const { group, memberId, topic } = this.#options
    await this.#client.atCoordinator(group, async (broker) => {
      const response = await this.#client.callBroker(broker, calls.shareGroupHeartbeat, {
        groupId: group,
        memberId,
        memberEpoch: this.#memberEpoch,
        rackId: undefined,
        subscribedTopicNames: this.#memberEpoch === joining ? [topic] : undefined,
      })
      const isForgotten =
        forgottenCodes.includes(response.errorCode) &&
        // For a member that joins, this code means that another kind of group has the name.
        (response.errorCode !== errorCodes.groupIdNotFound || this.#memberEpoch !== joining)
      if (this.#memberEpoch === leaving) return
      if (!isForgotten) check(response.errorCode, `share group ${group}`, response.errorMessage)
      this.#memberEpoch = isForgotten ? joining : response.memberEpoch
      this.#assignment = response.assignment ?? this.#assignment
      const isWaiting = isForgotten || !this.#assignment?.topicPartitions.length
      this.#beatAfter(isWaiting ? joiningHeartbeatMs : Math.max(response.heartbeatIntervalMs, heartbeatMsMin))
    })
  }

  /**
   * Schedules the next heartbeat. One that fails is only repeated, because the member can take records without its coordinator.
   */
  #beatAfter(delayMs: number): void {
    if (this.#memberEpoch === leaving) return
    this.#heartbeat = this.#client.time.startTimer(delayMs, () => {
      this.#heartbeat = undefined
      this.#beat().catch((error: unknown) => {
        if (!(error instanceof QuorateError)) throw error
        if (error.code !== 'stopped') this.#beatAfter(joiningHeartbeatMs)
      })
    })
  }

  // ---- records ------------------------------------------------------------------------------------------------

  /** Divides the room for records among the leaders that have no pending fetch. */
  async #ask(countMax: number, waitMsMax: number): Promise<void> {
    const { topic: name } = this.#options
    const topic = this.#topic ?? (await this.#client.topics([name]))[0]
    this.#topic = topic
    const assigned = this.#assignment?.topicPartitions.find(({ topicId }) => topicId === topic?.id)
    if (topic === undefined || assigned === undefined) {
      // The partitions may be those of a new topic with its name.
      if (this.#assignment?.topicPartitions.length) this.#topic = undefined
      return
    }
    const places = assigned.partitions.map((partition) => ({ topic: name, partition }))
    const byLeader = await this.#client.byLeader(places).catch((error: unknown) => {
      // The topic may have new partitions.
      this.#client.forgetLeaders()
      throw error
    })
    const leaders = [...byLeader.keys()].filter((broker) => broker !== undefined)
    if (leaders.length === 0 && places.length > 0)
      throw new QuorateError('no-leader', `topic ${name} has no leader`)
    const first = this.#turn++ % leaders.length
    const idle = [...leaders.slice(first), ...leaders.slice(0, first)].filter(
      (broker) => !this.#fetching.has(broker),
    )
    let room = countMax - this.#arrived.length
    for (const count of this.#fetching.values()) room -= count
    const isBusy = this.#client.time.monotonicMs() - this.#arrivedMs < turnWaitMs
    const turnMs = isBusy ? 0 : turnWaitMs
    for (const [i, broker] of idle.entries()) {
      const count = Math.ceil(room / (idle.length - i))
      if (count <= 0 || this.#memberEpoch === leaving) return
      room -= count
      const partitions = (byLeader.get(broker) ?? []).map(({ partition }) => partition)
      const maxWaitMs = Math.min(countMax < leaders.length ? turnMs : waitMs, waitMsMax)
      void this.#fetch(broker, this.#sessionAt(broker, topic), { partitions, count, maxWaitMs })
    }
  }

  async #fetch(
    broker: number,
    session: ShareSession,
    { partitions, count, maxWaitMs }: { partitions: readonly number[]; count: number; maxWaitMs: number },
  ): Promise<void> {
    const { time } = this.#client
    this.#fetching.set(broker, count)
    const records = await session.fetch(partitions, count, maxWaitMs)
    this.#fetching.delete(broker)
    if (session.failure === undefined) this.responseCount++
    else {
      this.#failure = session.failure
      this.#topic = undefined
    }
    // The server releases the records of a session that has failed.
    if (records.length > 0 && session.failure === undefined) {
      for (const record of records)
        this.#arrived.push({ ...record, acknowledge: (type) => session.acknowledge(record, type) })
      this.#arrivedMs = time.monotonicMs()
    }
    this.#wake()
  }

  #sessionAt(broker: number, topic: ClusterTopic): ShareSession {
    const known = this.#sessions.get(broker)
    if (known !== undefined && known.failure === undefined) return known
    const session = new ShareSession(this.#client, broker, topic, this.#options)
    this.#sessions.set(broker, session)
    return session
  }
}
