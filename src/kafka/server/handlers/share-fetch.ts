import { isQuorateError } from '../../../base/util/index.ts'
import {
  lastOffsetOf,
  readBatchHeader,
  type ShareFetchRequest,
  type ShareFetchResponse,
  type ShareFetchResponsePartition,
} from '../../codec/index.ts'
import type { DeliveredRecords, StoredBatch } from '../../share-groups/index.ts'
import type { AbortedTransaction } from '../../state/index.ts'
import { type Failure, failureOf, fetchErrorCode, none, refusal, Turn } from '../requests/index.ts'
import {
  type HostedShare,
  isFailure,
  isLastOf,
  lockMsIn,
  nameOf,
  type SessionPartition,
  type SharePlace,
  type ShareSession,
  shareSettings,
} from '../shares/index.ts'
import type { Call, Handler } from './call.ts'
import { endpointsOf } from './partitions.ts'
import {
  acknowledge,
  byTopic,
  leaderFor,
  openShare,
  partitionsOf,
  readRefusal,
  saved,
} from './share-acknowledge.ts'

/** The `ShareAcquireMode` in which a member gets no more records than it wants. In the other mode, it gets whole batches. */
const recordLimit = 1
/** The limit of one read. A member takes few records at a time, so more bytes would mostly be read in vain. */
const readBytesMax = 1024 * 1024
const deliveryCountMax = 0x7fff
/** A fetch reads a partition again if an election or an administrator has made its share outdated. */
const attemptsMax = 2

/**
 * Delivers records that no other member holds. The request also acknowledges earlier ones. The response waits until both are
 * durable, with one save.
 */
export const shareFetch: Handler<ShareFetchRequest, ShareFetchResponse> = {
  async handle(call, request) {
    const { sessions } = call.shares
    const session = sessions.enter(request, call, true)
    if (isFailure(session)) return responseWith(call, request, session, [])
    const refused = isLastOf(request) ? undefined : await sessions.change(session, request, call.time)
    if (refused !== undefined) return responseWith(call, request, refused, [])
    const delivery = new ShareFetch(call, request, session)
    await delivery.acknowledge()
    if (!isLastOf(request)) await delivery.deliver()
    await delivery.save()
    if (isLastOf(request)) sessions.end(session)
    return responseWith(call, request, none, [...delivery.results])
  },
  fail: (request, failure, call) => responseWith(call, request, failure, []),
}

/** The outcome for one partition. */
interface Result extends SessionPartition {
  /** The share in which the acknowledgements were applied. Undefined if there were none, or if they were refused. */
  acknowledged: HostedShare | undefined
  acknowledgeFailure: Failure
  /** The share that has delivered the records. It differs from `acknowledged` if the state was read again meanwhile. */
  share: HostedShare | undefined
  failure: Failure
  delivered: readonly DeliveredRecords[]
  batches: readonly Uint8Array[]
}

class ShareFetch {
  readonly #call: Call
  readonly #request: ShareFetchRequest
  readonly #session: ShareSession
  readonly #results = new Map<string, Result>()
  readonly #turn: Turn
  #recordsLeft: number
  #bytesLeft: number

  constructor(call: Call, request: ShareFetchRequest, session: ShareSession) {
    this.#call = call
    this.#request = request
    this.#session = session
    this.#turn = new Turn(call.time)
    this.#recordsLeft = request.maxRecords
    this.#bytesLeft = Math.min(request.maxBytes, call.limits.fetchBytesMax)
  }

  get results(): Iterable<Result> {
    return this.#results.values()
  }

  async acknowledge(): Promise<void> {
    for (const partition of partitionsOf(this.#request)) {
      const { acknowledgementBatches } = partition
      if (acknowledgementBatches.length === 0) continue
      if (this.#turn.isOver()) await this.#turn.next()
      const result = this.#resultOf(partition)
      const share = await acknowledge(this.#call, this.#session, partition, acknowledgementBatches)
      if ('errorCode' in share) result.acknowledgeFailure = share
      else result.acknowledged = share
    }
  }

  /**
   * Takes records for the member. If there are none, it waits, unless the response has to report an acknowledgement or an error.
   */
  async deliver(): Promise<void> {
    await this.#take()
    const waitMs = Math.min(this.#request.maxWaitMs, this.#call.limits.fetchWaitMsMax)
    if (this.#results.size > 0 || waitMs <= 0 || this.#recordsLeft <= 0) return
    // The next request starts only now. If it started before the read, a whole pipeline would read its records before an unread
    // response could stop the connection.
    this.#call.passOn()
    await this.#wait(waitMs)
  }

  /** Saves the changed partitions, so that no member learns of a delivery or an acknowledgement that is not durable. */
  async save(): Promise<void> {
    const results = [...this.#results.values()]
    await Promise.all(
      results.map(async (result) => {
        if (result.acknowledged !== undefined) result.acknowledgeFailure = await saved(result.acknowledged)
        if (result.share === undefined) return
        const written = await saved(result.share)
        // The permission is checked again, because the read and the save take time.
        const failure = readRefusal(this.#call, result.share.place) ?? written
        if (failure === none) return
        this.#takeBack(result)
        result.failure = failure
      }),
    )
    this.#session.unsent.delete(this.#takeBackAll)
  }

  readonly #takeBackAll = (): void => {
    for (const result of this.#results.values()) this.#takeBack(result)
  }

  #takeBack(result: Result): void {
    result.share?.share.takeBack(this.#session.member, result.delivered)
    result.share?.changed()
    result.delivered = []
    result.batches = []
  }

  #resultOf({ topicId, partition }: SessionPartition): Result {
    const key = nameOf({ topicId, partition })
    const found = this.#results.get(key)
    if (found !== undefined) return found
    const nothing = { acknowledged: undefined, share: undefined, delivered: [], batches: [] }
    const result = { topicId, partition, acknowledgeFailure: none, failure: none, ...nothing }
    this.#results.set(key, result)
    return result
  }

  async #take(): Promise<void> {
    const { partitions } = this.#session
    for (const [key, partition] of [...partitions]) {
      if (this.#turn.isOver()) await this.#turn.next()
      if (this.#recordsLeft <= 0 || this.#bytesLeft <= 0 || this.#session.isOver) return
      if (!(await this.#takeFromPartition(partition))) continue
      // The partition moves to the end, so that the others come first next time.
      if (partitions.delete(key)) partitions.set(key, partition)
    }
  }

  /** Returns whether there was something for the member. A share that has become outdated is opened again. */
  async #takeFromPartition(partition: SessionPartition): Promise<boolean> {
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const share = await openShare(this.#call, this.#session, partition)
      if ('errorCode' in share) {
        this.#resultOf(partition).failure = share
        return false
      }
      try {
        if (await this.#takeFrom(share, partition)) return true
      } catch (error) {
        // The records were deleted while they were read. The next fetch begins after them.
        if (!isQuorateError(error, 'offset-out-of-range'))
          this.#resultOf(partition).failure = failureOf(error, true)
        return false
      }
      if (share.isCurrent || this.#session.isOver) return false
    }
    this.#resultOf(partition).failure = refusal(
      'notLeaderOrFollower',
      'the partition changed while it was read',
    )
    return false
  }

  async #takeFrom(hosted: HostedShare, partition: SessionPartition): Promise<boolean> {
    const { broker, time } = this.#call
    const { topic } = hosted.place
    const { isCommittedOnly } = shareSettings(broker, hosted.place)
    for (let before: number | undefined; ;) {
      const { endOffset, stableOffset } = broker.partition(topic, partition.partition)
      const end = isCommittedOnly ? stableOffset : endOffset
      const from = hosted.share.nextOffset(time.monotonicMs())
      if (from === undefined || from >= end || from === before) return false
      const bytesMax = Math.min(this.#bytesLeft, readBytesMax)
      const read = await this.#read(hosted.place, from, bytesMax)
      if (this.#session.isOver || !hosted.isCurrent) return false
      const batches = read.filter((batch) => lastOffsetOf(batch) < end)
      const last = batches.at(-1)
      const readEnd = last === undefined ? from : lastOffsetOf(last) + 1
      const aborted = isCommittedOnly
        ? broker.abortedTransactions(topic, partition.partition, from, readEnd)
        : []
      if (this.#acquire(hosted, partition, from, { batches, aborted })) return true
      // There were only markers, or others have taken the records meanwhile.
      before = from
    }
  }

  #read({ topic, partition }: SharePlace, from: number, bytesMax: number): Promise<readonly Uint8Array[]> {
    const { broker, fetchMemory, time } = this.#call
    return fetchMemory.read(time, () => broker.read(topic, partition, from, bytesMax))
  }

  #acquire(
    hosted: HostedShare,
    partition: SessionPartition,
    from: number,
    { batches, aborted }: { batches: readonly Uint8Array[]; aborted: readonly AbortedTransaction[] },
  ): boolean {
    const delivered = hosted.share.acquire(
      {
        member: this.#session.member,
        from,
        batches: storedBatches(batches, aborted),
        countMax: this.#recordsLeft,
        isExact: this.#request.shareAcquireMode === recordLimit,
      },
      this.#call.time.monotonicMs(),
    )
    if (delivered.length === 0) return false
    const result = this.#resultOf(partition)
    this.#session.unsent.add(this.#takeBackAll)
    result.share = hosted
    result.delivered = delivered
    result.batches = batchesWith(batches, delivered)
    for (const { first, end: last } of delivered) this.#recordsLeft -= last - first
    for (const { length } of result.batches) this.#bytesLeft -= length
    return true
  }

  async #wait(waitMs: number): Promise<void> {
    const { time, onWanted, shares } = this.#call
    let isOver = false
    let isOffered = false
    let wake = (): void => undefined
    const offered = (): void => {
      isOffered = true
      wake()
    }
    const end = (): void => {
      isOver = true
      wake()
    }
    const hosted = this.#places().flatMap((place) => shares.find(place) ?? [])
    const releases = [onWanted(end), ...hosted.map((share) => share.onOffer(offered))]
    const timer = time.startTimer(waitMs, end)
    try {
      // Records may have come before anybody listened.
      await this.#take()
      while (this.#results.size === 0 && !isOver) {
        if (!isOffered)
          await new Promise<void>((resolve) => {
            wake = resolve
          })
        if (isOver) break
        isOffered = false
        await this.#take()
        // An outdated share makes no more offers, so the wait ends, and the member asks again.
        if (hosted.some((share) => !share.isCurrent)) break
      }
    } finally {
      timer.cancel()
      for (const release of releases) release()
      if (isOffered || this.#results.size > 0) for (const share of hosted) share.offer()
    }
  }

  #places(): SharePlace[] {
    return [...this.#session.partitions.values()].flatMap(({ topicId, partition }) => {
      const topic = this.#call.broker.topicById(topicId)
      return topic === undefined ? [] : [{ topic, partition, group: this.#session.group }]
    })
  }
}

/**
 * Returns the offset range of each batch, and whether consumers may see it. The batches must be in order. The transactions of one
 * producer do not overlap.
 */
function storedBatches(
  batches: readonly Uint8Array[],
  aborted: readonly AbortedTransaction[],
): StoredBatch[] {
  const ahead = Map.groupBy(
    aborted.toSorted((left, right) => right.firstOffset - left.firstOffset),
    ({ producerId }) => producerId,
  )
  return batches.map((batch) => {
    const { baseOffset, lastOffset, isControl, isTransactional, producerId } = readBatchHeader(batch)
    const own = (isTransactional ? ahead.get(producerId) : undefined) ?? []
    while ((own.at(-1)?.lastOffset ?? Infinity) < baseOffset) own.pop()
    const isAborted = (own.at(-1)?.firstOffset ?? Infinity) <= baseOffset
    return { first: baseOffset, end: lastOffset + 1, isHidden: isControl || isAborted }
  })
}

/** The batches with a delivered record. Both lists are in order. */
function batchesWith(batches: readonly Uint8Array[], delivered: readonly DeliveredRecords[]): Uint8Array[] {
  let next = 0
  return batches.filter((batch) => {
    const { baseOffset, lastOffset } = readBatchHeader(batch)
    while ((delivered[next]?.end ?? Infinity) <= baseOffset) next++
    return (delivered[next]?.first ?? Infinity) <= lastOffset
  })
}

function responseWith(
  call: Call,
  { groupId = '' }: ShareFetchRequest,
  { errorCode, text }: Failure,
  results: readonly Result[],
): ShareFetchResponse {
  const responses = byTopic(
    Array.from(results, (result) => ({ topicId: result.topicId, response: partitionResponse(call, result) })),
  )
  const leaders = responses.flatMap(({ partitions }) => partitions.map((each) => each.currentLeader))
  return {
    throttleTimeMs: 0,
    errorCode,
    errorMessage: text,
    acquisitionLockTimeoutMs: lockMsIn(call.broker, groupId, results),
    responses,
    nodeEndpoints: endpointsOf(call, leaders),
  }
}

function partitionResponse(call: Call, result: Result): ShareFetchResponsePartition {
  const { partition, failure, acknowledgeFailure, batches, delivered } = result
  return {
    partitionIndex: partition,
    errorCode: fetchErrorCode(failure),
    errorMessage: failure.text,
    acknowledgeErrorCode: acknowledgeFailure.errorCode,
    acknowledgeErrorMessage: acknowledgeFailure.text,
    currentLeader: leaderFor(call, result, failure),
    records: batches,
    acquiredRecords: delivered.map(({ first, end, count }) => ({
      firstOffset: first,
      lastOffset: end - 1,
      deliveryCount: Math.min(count, deliveryCountMax),
    })),
  }
}
