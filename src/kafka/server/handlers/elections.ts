import { isQuorateError } from '../../../base/util/index.ts'
import type { Topic } from '../../broker/index.ts'
import { type ElectLeadersRequest, type ElectLeadersResponse, errorCodes } from '../../codec/index.ts'
import { type Failure, mapPartitions, none, refusal } from '../requests/index.ts'
import { type Call, type Handler, timeoutOf } from './call.ts'
import { partitionProblem, unknownTopic } from './partitions.ts'

const electionTypes = { preferred: 0, unclean: 1 } as const
/** The longest wait for a transfer of the leadership. One to a replica that is in sync takes milliseconds. */
const transferMsMax = 5_000
const notNeeded = refusal('electionNotNeeded', 'the partition has the wanted leader')

/**
 * Moves the leadership to the preferred leader at once, for all partitions of the same group; without this request, a group does
 * that by itself after a pause. An unclean election never happens, because it could lose acknowledged records.
 */
export const electLeaders: Handler<ElectLeadersRequest, ElectLeadersResponse> = {
  async handle(call, request) {
    const { broker, time } = call
    const { electionType, topicPartitions } = request
    if (electionType !== electionTypes.preferred && electionType !== electionTypes.unclean)
      return failed(request, refusal('invalidRequest', `there is no election type ${electionType}`))
    const wanted =
      topicPartitions ??
      broker.topics().map(({ name, partitions }) => ({ topic: name, partitions: [...partitions.keys()] }))
    const election = new Election(call, request)
    const results = await mapPartitions(
      time,
      wanted,
      ({ partitions }) => partitions,
      ({ topic: name }, partition) => {
        const topic = broker.topic(name)
        const outcome = topic === undefined ? unknownTopic(name) : election.begin(topic, partition)
        // As in Kafka, a request for all partitions is told only about those that needed an election.
        return outcome === notNeeded && topicPartitions === undefined ? undefined : { partition, outcome }
      },
    )
    await election.ended()
    const replicaElectionResults = results.map(({ topic: { topic }, partitions }) => ({
      topic,
      partitionResult: partitions.map(({ partition, outcome }) => resultOf(partition, outcome)),
    }))
    return { throttleTimeMs: 0, errorCode: errorCodes.none, replicaElectionResults }
  },
  fail: failed,
}

/** The elections of one request: one for each partition group, all at the same time. */
class Election {
  readonly #call: Call
  readonly #request: ElectLeadersRequest
  readonly #offline: ReadonlySet<number>
  /** The outcomes by partition group. Each is final when its transfer has ended. */
  readonly #outcomes = new Map<number | undefined, Failure>()
  readonly #transfers: Promise<void>[] = []

  constructor(call: Call, request: ElectLeadersRequest) {
    this.#call = call
    this.#request = request
    this.#offline = call.broker.offlineBrokers()
  }

  begin(topic: Topic, partition: number): Failure {
    const { broker } = this.#call
    const unknown = partitionProblem(this.#call, topic, partition, -1)
    if (unknown !== undefined) return unknown
    const leader = broker.leaderOf(topic, partition).broker?.id
    const isLed = leader !== undefined && !this.#offline.has(leader)
    if (this.#request.electionType === electionTypes.unclean)
      return isLed
        ? notNeeded
        : refusal('eligibleLeadersNotAvailable', 'only a majority of the replicas elects a leader')
    const { replicas, inSync } = broker.replicasOf(topic, partition)
    const [preferred = -1] = replicas
    if (isLed && leader === preferred) return notNeeded
    // During a reassignment the preferred leader is the target's, which the other partitions of the group have not asked for.
    if (topic.reassigned?.[partition] !== undefined) return unavailable('the partition is being reassigned')
    if (!inSync.includes(preferred)) return unavailable(`broker ${preferred} is not in sync`)
    return this.#outcomes.get(topic.partitions[partition]) ?? this.#transfer(topic, partition, preferred)
  }

  async ended(): Promise<void> {
    await Promise.all(this.#transfers)
  }

  #transfer(topic: Topic, partition: number, to: number): Failure {
    const outcome = { ...none }
    const timeoutMs = Math.min(timeoutOf(this.#request.timeoutMs), transferMsMax)
    const transfer = this.#call.broker.reassignments.elect(topic, partition, to, timeoutMs)
    this.#transfers.push(
      transfer.catch((error: unknown) => {
        if (!isQuorateError(error)) throw error
        Object.assign(outcome, unavailable(error.message))
      }),
    )
    this.#outcomes.set(topic.partitions[partition], outcome)
    return outcome
  }
}

function unavailable(text: string): Failure {
  return refusal('preferredLeaderNotAvailable', text)
}

function resultOf(partitionId: number, { errorCode, text }: Failure) {
  return { partitionId, errorCode, errorMessage: text }
}

/**
 * Returns the response for a failed request. Each partition has the error too, because version 0 has none for the whole request.
 */
function failed({ topicPartitions = [] }: ElectLeadersRequest, failure: Failure): ElectLeadersResponse {
  return {
    throttleTimeMs: 0,
    errorCode: failure.errorCode,
    replicaElectionResults: topicPartitions.map(({ topic, partitions }) => ({
      topic,
      partitionResult: partitions.map((partition) => resultOf(partition, failure)),
    })),
  }
}
