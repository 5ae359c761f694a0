import { partitionName, type Topic } from '../../broker/index.ts'
import {
  type CurrentLeader,
  errorCodes,
  type FetchRequest,
  type FetchRequestPartition,
  type FetchRequestTopic,
  type FetchResponse,
  type FetchResponsePartition,
  lastOffsetOf,
} from '../../codec/index.ts'
import type { AbortedTransaction, PartitionState } from '../../state/index.ts'
import { forbidden, hostOf, permissionsAfterWait } from '../access/index.ts'
import { freedBytesMin } from '../connections/index.ts'
import {
  type Failure,
  failureOf,
  fetchErrorCode,
  itemsPerTurn,
  mapPartitions,
  none,
  refusal,
} from '../requests/index.ts'
import type { Call, Handler } from './call.ts'
import { NearestReplica } from './nearest-replica.ts'
import { endpointsOf, leaderHint, partitionProblem, readCommitted } from './partitions.ts'

/** From this version on, requests have topic ids and no names. */
const topicIdVersionMin = 13

/** One partition of a request, with the batches that were read for it so far. */
interface Position {
  readonly partition: number
  readonly bytesMax: number
  readonly batches: Uint8Array[]
  bytes: number
  /** The offset that the client wants. */
  readonly first: number
  /** Offset of the next batch to read. */
  next: number
  /** The aborted transactions with records in `batches`. */
  aborted: readonly AbortedTransaction[]
  topic: Topic | undefined
  /** The state of the partition at the last read. */
  state: PartitionState | undefined
  /** The broker from which the client should fetch instead. */
  readReplica: number | undefined
  failure: Failure | undefined
}

/**
 * Reads whole batches, beginning with the one that contains the wanted offset; clients skip the records before it. If there are
 * fewer bytes than the client wants, the response waits for more.
 *
 * There are no fetch sessions: a response with session id 0 makes clients send complete requests.
 */
export const fetchBatches: Handler<FetchRequest, FetchResponse> = {
  async handle(call, request) {
    // The client continues a session of another server. With the epochs -1 and 0, a request is complete, whatever its id.
    if (request.sessionId !== 0 && request.sessionEpoch > 0)
      return await responseWith(call, request, [], errorCodes.fetchSessionIdNotFound)
    const positions = await openAll(call, request)
    const reader = new BatchReader(call, request, positions.flat())
    try {
      await reader.read()
      if (!reader.isDone) {
        // The next request starts only now. If it started before the read, a whole pipeline would read its records before an
        // unread response could stop the connection.
        call.passOn()
        await reader.wait()
      }
    } finally {
      reader.release()
    }
    return await responseWith(call, request, positions, errorCodes.none)
  },
  fail: (request, { errorCode }, call) => responseWith(call, request, [], errorCode),
}

/** The positions of each topic. As in Kafka, a partition that the request repeats is read and returned once. */
async function openAll(call: Call, request: FetchRequest): Promise<Position[][]> {
  const isReplica = (request.replicaState ?? request).replicaId >= 0
  const refused = isReplica ? replicaRefusal(call) : undefined
  const seen = new Set<string>()
  const isFirst = ({ topic, partition, failure }: Position): boolean =>
    topic === undefined || failure !== undefined || seen.size < seen.add(partitionName(topic, partition)).size
  const topics = await mapPartitions(
    call.time,
    request.topics,
    (each) => each.partitions,
    (topic, wanted) => {
      if (refused !== undefined) return { ...unread(wanted), topic: undefined, failure: refused }
      const position = open(call, topic, wanted)
      return isFirst(position) ? position : undefined
    },
  )
  return topics.map(({ partitions }) => partitions)
}

/**
 * Returns the error for a Fetch with a replica id from a client that may not act as a broker. Members do not copy records with
 * Fetch, so a client with the permission reads as a consumer.
 */
function replicaRefusal(call: Call): Failure | undefined {
  const refused = forbidden(call, 'cluster-action', 'cluster')
  return refused && { ...refused, errorCode: errorCodes.topicAuthorizationFailed }
}

function open(
  call: Call,
  { topic: name, topicId }: FetchRequestTopic,
  wanted: FetchRequestPartition,
): Position {
  const { partition, currentLeaderEpoch } = wanted
  const usesIds = call.version >= topicIdVersionMin
  const topic = usesIds ? call.broker.topicById(topicId) : call.broker.topic(name)
  const known = topic?.name ?? (usesIds ? undefined : name)
  let failure = known === undefined ? undefined : forbidden(call, 'read', 'topic', known)
  if (failure !== undefined) return { ...unread(wanted), topic: undefined, failure }
  if (topic !== undefined) failure = partitionProblem(call, topic, partition, currentLeaderEpoch)
  else failure = missingTopic(call)
  return { ...unread(wanted), topic, failure }
}

function missingTopic({ version }: Call): Failure {
  return refusal(
    version >= topicIdVersionMin ? 'unknownTopicId' : 'unknownTopicOrPartition',
    'there is no such topic',
  )
}

function unread({ partition, partitionMaxBytes, fetchOffset }: FetchRequestPartition) {
  return {
    partition,
    bytesMax: partitionMaxBytes,
    batches: [],
    bytes: 0,
    first: fetchOffset,
    next: fetchOffset,
    aborted: [],
    state: undefined,
    readReplica: undefined,
  }
}

/** Fills the positions of one request until the client has what it wants. */
class BatchReader {
  readonly #call: Call
  readonly #positions: readonly Position[]
  readonly #bytesMin: number
  readonly #bytesMax: number
  readonly #waitMs: number
  readonly #isCommittedOnly: boolean
  /** Chooses the replica in the client's rack. Undefined if the client names no rack. */
  readonly #nearest: NearestReplica | undefined
  readonly #reads: NearestReplica['reads']
  #bytes = 0
  /** Memory of all reads, also of the batches that did not fit. It is freed after the response. */
  #heldBytes = 0
  /**
   * A batch did not fit, so the response is full. Reading the other partitions for the space that is left would mostly be in
   * vain.
   */
  #isFull = false

  constructor(call: Call, request: FetchRequest, positions: readonly Position[]) {
    const { maxBytes, minBytes, maxWaitMs, isolationLevel, rackId } = request
    this.#call = call
    this.#nearest = rackId === '' ? undefined : new NearestReplica(call.broker, rackId)
    this.#reads = this.#nearest?.reads ?? call.broker
    this.#positions = positions
    this.#isCommittedOnly = isolationLevel === readCommitted
    this.#bytesMax = Math.min(maxBytes, call.limits.fetchBytesMax)
    this.#bytesMin = Math.min(minBytes, this.#bytesMax)
    this.#waitMs = Math.min(Math.max(maxWaitMs, 0), call.limits.fetchWaitMsMax)
  }

  /** The client has enough bytes, or there is no space for more, or it must learn of an error or of a nearer replica. */
  get isDone(): boolean {
    return (
      this.#isFull ||
      this.#bytes >= this.#bytesMin ||
      (this.#heldBytes > 0 && !this.#call.fetchMemory.hasRoomToWait) ||
      this.#positions.some(({ failure, readReplica }) => failure !== undefined || readReplica !== undefined)
    )
  }

  /** Reads what is there and not yet read. */
  async read(): Promise<void> {
    const call = this.#call
    // The permissions may have ended, and the topic may have been deleted, while the request waited.
    let permissions = permissionsAfterWait(call)
    let count = 0
    for (const position of this.#positions) {
      if (position.topic === undefined || position.failure !== undefined) continue
      if (++count % itemsPerTurn === 0) {
        await call.time.yieldTurn()
        permissions = permissionsAfterWait(call)
      }
      position.failure =
        forbidden({ permissions }, 'read', 'topic', position.topic.name) ??
        (call.broker.topicById(position.topic.id) === undefined ? missingTopic(call) : undefined)
      if (position.failure !== undefined) continue
      try {
        await this.#readPartition(position, position.topic)
      } catch (error) {
        position.failure = failureOf(error, true)
      }
    }
  }

  async #readPartition(position: Position, topic: Topic): Promise<void> {
    const { fetchMemory, limits } = this.#call
    const { partition, next } = position
    const isFirstRead = position.state === undefined
    let state = this.#reads.partition(topic, partition)
    if (next > state.endOffset && this.#nearest !== undefined) {
      position.failure = await this.#nearest.catchUp(topic, partition)
      if (position.failure !== undefined) return
      state = this.#reads.partition(topic, partition)
    }
    position.state = state
    if (next < state.startOffset || next > state.endOffset) {
      const range = `${state.startOffset} to ${state.endOffset}`
      position.failure = refusal(
        'offsetOutOfRange',
        `offset ${next} is not in the partition, which has ${range}`,
      )
      return
    }
    if (isFirstRead) position.readReplica = this.#nearest?.nearerReplica(topic, partition)
    if (position.readReplica !== undefined) return
    const bytesLeft = Math.min(this.#bytesMax - this.#bytes, position.bytesMax - position.bytes)
    const endOffset = this.#isCommittedOnly ? state.stableOffset : state.endOffset
    if (next >= endOffset || this.#isFull || (bytesLeft <= 0 && this.#bytes > 0)) return
    // Every request gets one batch, so consumers go on while memory is short.
    this.#isFull =
      this.#bytes > 0 && (fetchMemory.freeBytes <= 0 || this.#heldBytes > 2 * limits.fetchBytesMax)
    if (this.#isFull) return
    const batches = await this.#readBatches(
      topic,
      position,
      Math.max(Math.min(bytesLeft, fetchMemory.freeBytes), 1),
    )
    for (const batch of batches) {
      // Only the first batch of a response may exceed the limits. Without it, the client would never get past a large one.
      if (this.#bytes > 0 && position.bytes + batch.length > position.bytesMax) break
      this.#isFull = this.#bytes > 0 && this.#bytes + batch.length > this.#bytesMax
      if (this.#isFull) break
      if (lastOffsetOf(batch) >= endOffset && this.#isCommittedOnly) break
      position.batches.push(batch)
      position.bytes += batch.length
      position.next = lastOffsetOf(batch) + 1
      this.#bytes += batch.length
    }
    if (this.#isCommittedOnly)
      position.aborted = this.#reads.abortedTransactions(topic, partition, position.first, position.next)
  }

  /** Reads batches. Their memory is reserved first, because many requests can start their reads before one has a result. */
  async #readBatches(
    topic: Topic,
    { partition, next }: Position,
    bytesMax: number,
  ): Promise<readonly Uint8Array[]> {
    const { fetchMemory, freeAfterResponse, time } = this.#call
    fetchMemory.usedBytes += bytesMax
    try {
      const batches = await fetchMemory.read(time, () => this.#reads.read(topic, partition, next, bytesMax))
      for (const memory of new Set(batches.map(({ buffer }) => buffer))) {
        this.#heldBytes += memory.byteLength
        fetchMemory.usedBytes += memory.byteLength
        if (memory.byteLength >= freedBytesMin) freeAfterResponse(new Uint8Array(memory))
      }
      return batches
    } finally {
      fetchMemory.usedBytes -= bytesMax
    }
  }

  /** Stops counting the batches as fetch memory, because the response takes them over. */
  release(): void {
    this.#call.fetchMemory.usedBytes -= this.#heldBytes
  }

  /** Waits for more records until there are enough, or the time of the client is over. */
  async wait(): Promise<void> {
    const { broker, time, onWanted, groups, clientId, remote } = this.#call
    let isOver = false
    let isWoken = false
    let wake = (): void => undefined
    const ring = (): void => {
      isWoken = true
      wake()
    }
    const end = (): void => {
      isOver = true
      ring()
    }
    const names = this.#positions.flatMap(({ topic, partition }) =>
      topic === undefined ? [] : [partitionName(topic, partition)],
    )
    const client = { clientId, clientHost: hostOf(remote) }
    const releases = [broker.onAppended(names, ring), onWanted(end), groups.fetches.add(client, end)]
    const timer = time.startTimer(this.#waitMs, end)
    try {
      // Records may have come before the listener was there.
      await this.read()
      while (!this.isDone && !isOver) {
        if (!isWoken)
          await new Promise<void>((resolve) => {
            wake = resolve
          })
        isWoken = false
        await this.read()
      }
    } finally {
      timer.cancel()
      for (const release of releases) release()
    }
  }
}

async function responseWith(
  call: Call,
  request: FetchRequest,
  positions: readonly (readonly Position[])[],
  errorCode: number,
): Promise<FetchResponse> {
  const leaders: CurrentLeader[] = []
  const topics = await mapPartitions(
    call.time,
    positions,
    (each) => each,
    (_, position) => {
      const partition = partitionResponse(call, request, position)
      if (partition.currentLeader !== undefined) leaders.push(partition.currentLeader)
      return partition
    },
  )
  const responses = topics.map(({ partitions }, i) => ({
    topic: request.topics[i]?.topic ?? '',
    topicId: request.topics[i]?.topicId ?? '',
    partitions,
  }))
  return { throttleTimeMs: 0, errorCode, sessionId: 0, responses, nodeEndpoints: endpointsOf(call, leaders) }
}

function partitionResponse(call: Call, request: FetchRequest, position: Position): FetchResponsePartition {
  const { topic, partition, state, failure, batches, next } = position
  const isElsewhere = failure?.errorCode === errorCodes.notLeaderOrFollower
  // Batches may have come since the state was read.
  const end = state === undefined ? -1 : Math.max(state.endOffset, next)
  const stable = state === undefined || state.stableOffset === state.endOffset ? end : state.stableOffset
  return {
    partitionIndex: partition,
    errorCode: fetchErrorCode(failure ?? none),
    highWatermark: failure === undefined ? end : -1,
    lastStableOffset: failure === undefined ? stable : -1,
    logStartOffset: state?.startOffset ?? -1,
    divergingEpoch: undefined,
    currentLeader: isElsewhere && topic !== undefined ? leaderHint(call, topic, partition) : undefined,
    snapshotId: undefined,
    abortedTransactions: request.isolationLevel === readCommitted ? position.aborted : undefined,
    preferredReadReplica: position.readReplica ?? -1,
    records: failure === undefined ? batches : [],
  }
}
