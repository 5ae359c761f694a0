import { type ErrorCode, QuorateError } from '../../base/util/index.ts'
import {
  compressionCodec,
  errorCodes,
  type ProduceResponsePartition,
  type RecordParts,
} from '../codec/index.ts'
import { type Delivery, OutgoingBatch, type ProducerIdentity, type Receipt } from './outgoing-batch.ts'
import { refusalOf } from './refusals.ts'

/** The default size of a batch. It is below the smallest limit that servers have by default (1 MB). */
const batchBytesDefault = 512 * 1024
/** Servers recognise a retry among the last five batches of a producer. */
const inFlightMax = 5
/** For this long after it has stored a batch, a partition certainly knows the producer. */
const knownMs = 10_000
const backoffMs = { step: 50, max: 500 } as const
/** A batch takes records for this part of its timeout, so that the last one has nearly as much time as the first. */
const openShare = 1 / 20
/** Sequence numbers begin again at 0 after the largest int32. */
const sequenceCount = 2 ** 31
const epochMax = 32_766

/** After these codes, the batch may be stored. A leader that is replaced after the append says that it does not lead. */
const doubtfulCodes: readonly number[] = [
  errorCodes.unknownServerError,
  errorCodes.requestTimedOut,
  errorCodes.networkException,
  errorCodes.notLeaderOrFollower,
  errorCodes.notEnoughReplicasAfterAppend,
  errorCodes.kafkaStorageError,
]
/** The partition does not know the earlier batches of this producer, for example because the topic is a new one. */
const forgottenCodes: readonly number[] = [errorCodes.outOfOrderSequenceNumber, errorCodes.unknownProducerId]
/** The transaction cannot go on, for example because it has timed out. Another one may succeed. */
const abortedCodes: readonly number[] = [
  ...forgottenCodes,
  errorCodes.invalidProducerEpoch,
  errorCodes.producerFenced,
  errorCodes.invalidProducerIdMapping,
  errorCodes.invalidTxnState,
  errorCodes.transactionAbortable,
]
const tooLargeCodes: readonly number[] = [errorCodes.messageTooLarge, errorCodes.recordListTooLarge]
/** After these errors, the request has not left the client. */
const unsentCodes: readonly ErrorCode[] = ['connect-failed', 'no-leader', 'auth-failed', 'unimplemented']
/** These errors are retried, besides the retriable ones. The metadata decides whether a topic still exists. */
const retriedCodes: readonly ErrorCode[] = ['outcome-unknown', 'topic-not-found']

/** What the queues of a publisher have in common. */
export interface QueueOwner {
  /** The id and the epoch of the producer. Undefined if the owner has to get a new id. */
  producer: ProducerIdentity | undefined
  /** The producer is transactional, so only the coordinator changes its epoch. */
  readonly isTransactional: boolean
  /** The memory of all records without an outcome. */
  costBytes: number
  /** Begins to compress a batch, and calls its `setCompressed` later. */
  compress(batch: OutgoingBatch): void
}

export type ProduceOutcome = Pick<
  ProduceResponsePartition,
  'errorCode' | 'errorMessage' | 'baseOffset' | 'recordErrors'
>

/**
 * The batches for one partition: which one is sent next, with which sequence number, and what a response means. It does no I/O.
 *
 * 1. A batch that may be stored is only ever sent again with the same numbers, so the partition recognises it.
 * 2. Several batches are under way only while the partition knows the producer. Otherwise Kafka would take the second one after
 *    it has refused the first.
 * 3. A batch that is given up leaves a gap in the numbers. When no request is under way, the rest gets new ones; those in doubt
 *    cannot, and fail. After any doubt the epoch grows (KIP-360), so a late copy is not stored behind newer records.
 * 4. A record is sent only if its guard allows it. Its neighbours go on without it, unless their batch is in doubt.
 */
export class SendQueue {
  readonly topic: string
  readonly partition: number
  /** The node id of the leader. Undefined if it has to be looked up. */
  leader: number | undefined
  /** Nothing is sent or looked up before this time. */
  retryAtMs = 0
  /** Why the last attempt failed. */
  problem: QuorateError | undefined
  readonly #owner: QueueOwner
  #batches: OutgoingBatch[] = []
  #producer: ProducerIdentity | undefined
  #sequence = 0
  #inFlight = 0
  #failures = 0
  #storedMs = Number.NEGATIVE_INFINITY
  #gap: 'none' | 'same-epoch' | 'new-epoch' = 'none'
  #batchBytesMax = batchBytesDefault
  #lastSize = 0

  constructor(owner: QueueOwner, topic: string, partition: number) {
    this.#owner = owner
    this.topic = topic
    this.partition = partition
  }

  get isEmpty(): boolean {
    return this.#batches.length === 0
  }

  /** Returns whether the open batch can take a record of this size and delivery. If not, that batch is closed. */
  makeRoom({ codec, timeoutMs, batchBytesMax = Infinity }: Delivery, size: number): boolean {
    const last = this.#batches[this.#batches.length - 1]
    if (last?.state !== 'open') return false
    const isSame = last.delivery.codec === codec && last.delivery.timeoutMs === timeoutMs
    if (isSame && last.size + size <= Math.min(batchBytesMax, this.#batchBytesMax)) return true
    this.#close(last)
    return false
  }

  /** Begins a batch. The last one must be closed. */
  begin(delivery: Delivery, nowMs: number): void {
    const expectedBytes = Math.min(256 + Math.ceil(1.125 * this.#lastSize), this.#batchBytesMax + 256)
    const batch = new OutgoingBatch(delivery, nowMs, expectedBytes)
    this.#batches.push(batch)
    this.#owner.costBytes += batch.costBytes
  }

  /** Adds to the open batch. */
  add(record: RecordParts, timestamp: number, receipt: Receipt): void {
    const batch = this.#batches[this.#batches.length - 1] as OutgoingBatch
    const before = batch.costBytes
    batch.add(record, timestamp, receipt)
    this.#owner.costBytes += batch.costBytes - before
  }

  /**
   * Returns the batch to send now, if any. With `takesOpen`, that can be one that has room for more. The caller must report its
   * outcome to `onOutcome`.
   */
  take(nowMs: number, takesOpen: boolean): OutgoingBatch | undefined {
    if (this.#gap !== 'none' || nowMs < this.retryAtMs) return undefined
    const isKnown = nowMs - this.#storedMs < knownMs
    if (!isKnown && this.#inFlight > 0) return undefined
    const index = this.#batches.findIndex((each) => each.state !== 'sent' && !each.isSettled)
    const batch = index < inFlightMax ? this.#batches[index] : undefined
    if (batch?.state === 'open' && takesOpen) this.#close(batch)
    if (batch?.state !== 'ready') return undefined
    this.#producer ??= this.#owner.producer
    if (this.#producer === undefined) {
      this.leader = undefined
      return undefined
    }
    if (batch.sequence === undefined) {
      batch.number(this.#producer, this.#sequence, this.#owner.isTransactional)
      this.#sequence = (this.#sequence + batch.receipts.length) % sequenceCount
    }
    if (batch.guards.size > 0 && !this.#isWanted(batch, nowMs)) return undefined
    batch.state = 'sent'
    batch.wasFirst = index === 0
    this.#inFlight++
    return batch
  }

  /** Handles the outcome of a batch that was sent. An error stands for a request without a response. */
  onOutcome(batch: OutgoingBatch, outcome: ProduceOutcome | QuorateError, nowMs: number): void {
    this.#inFlight--
    if (batch.state === 'sent') {
      batch.state = 'ready'
      for (const guard of batch.guards) guard.delay()
      if (outcome instanceof QuorateError)
        this.#onError(batch, outcome, !unsentCodes.includes(outcome.code), nowMs)
      else this.#onResponse(batch, outcome, nowMs)
    }
    this.#tidy()
  }

  /** Gives up the batches whose time is over. `problem` is that of the topic. */
  expire(nowMs: number, problem: QuorateError | undefined): void {
    for (const batch of this.#batches) {
      const { timeoutMs } = batch.delivery
      const ageMs = nowMs - batch.createdMs
      if (batch.state === 'open' && ageMs >= timeoutMs * openShare) this.#close(batch)
      if (ageMs >= timeoutMs && !batch.isSettled)
        this.#fail(batch, lateError(batch.delivery, problem ?? this.problem))
    }
    this.#tidy()
  }

  failAll(reason: QuorateError): void {
    for (const batch of this.#batches) if (!batch.isSettled) this.#fail(batch, reason)
    this.#tidy()
  }

  /** Whether all clients of a numbered batch still want it. Fails the records of those that do not. */
  #isWanted(batch: OutgoingBatch, nowMs: number): boolean {
    const verdicts = new Map(Array.from(batch.guards, (guard) => [guard, guard.check(nowMs)]))
    const abandoned = new Map<number, QuorateError>()
    let reason: QuorateError | undefined
    for (const [i, { guard }] of batch.receipts.entries()) {
      const verdict = guard && verdicts.get(guard)
      if (verdict !== 'left' && verdict !== 'unseen') continue
      reason ??= new QuorateError('timeout', 'the record was delayed, and a client may have given up')
      abandoned.set(i, reason)
    }
    if (reason === undefined) return ![...verdicts.values()].includes('wait')
    if (batch.isInDoubt) this.#fail(batch, reason)
    else this.#replace(batch, abandoned, () => 0)
    this.#tidy()
    return false
  }

  #close(batch: OutgoingBatch): void {
    this.#lastSize = batch.size
    batch.state = batch.delivery.codec === compressionCodec.none ? 'ready' : 'closed'
    if (batch.state === 'closed') this.#owner.compress(batch)
  }

  #onResponse(batch: OutgoingBatch, outcome: ProduceOutcome, nowMs: number): void {
    const { errorCode, errorMessage, baseOffset } = outcome
    const what = `records for partition ${this.partition} of ${this.topic}`
    const refusal = refusalOf(errorCode, what, errorMessage)
    if (refusal === undefined) {
      this.#settle(batch, 'stored')
      for (const [i, receipt] of batch.receipts.entries()) receipt.stored(this.partition, baseOffset + i)
      this.#storedMs = nowMs
      this.#failures = 0
      this.problem = undefined
      return
    }
    const isAlone = batch.wasFirst && !batch.isInDoubt
    if (isAlone && forgottenCodes.includes(errorCode) && !this.#owner.isTransactional) {
      this.#gap = 'new-epoch'
      this.#retryLater(refusal, nowMs)
    } else if (batch.wasFirst && this.#owner.isTransactional && abortedCodes.includes(errorCode))
      this.#fail(batch, new QuorateError('timeout', `the transaction was aborted: ${refusal.message}`))
    else if (!isAlone || !this.#divide(batch, outcome, refusal))
      this.#onError(batch, refusal, doubtfulCodes.includes(errorCode), nowMs)
  }

  #onError(batch: OutgoingBatch, error: QuorateError, mayBeStored: boolean, nowMs: number): void {
    batch.isInDoubt ||= mayBeStored
    const isRetried = error.retriable || retriedCodes.includes(error.code)
    if (isRetried || batch.wasFirst) this.problem = error
    if (!isRetried && batch.wasFirst) this.#fail(batch, error)
    else if (isRetried || this.#gap === 'none') this.#retryLater(this.problem, nowMs)
  }

  #retryLater(problem: QuorateError | undefined, nowMs: number): void {
    this.problem = problem
    this.leader = undefined
    this.#storedMs = Number.NEGATIVE_INFINITY
    // After a planned change of the leader, the new one is usually there already.
    this.retryAtMs = nowMs + Math.min(backoffMs.step * this.#failures++, backoffMs.max)
  }

  /**
   * Divides a refused batch, so that no record fails because of its neighbours. Returns false if the refusal is about all of
   * them.
   */
  #divide(batch: OutgoingBatch, { errorCode, recordErrors }: ProduceOutcome, refusal: QuorateError): boolean {
    const { receipts } = batch
    const errorOf = (text = refusal.message): QuorateError => new QuorateError(refusal.code, text)
    const wrong = new Map(recordErrors.map((each) => [each.batchIndex, errorOf(each.batchIndexErrorMessage)]))
    const isTooLarge = tooLargeCodes.includes(errorCode) && receipts.length > 1
    if (!isTooLarge && !receipts.some((_, i) => wrong.has(i))) return false
    if (isTooLarge) this.#batchBytesMax = Math.min(this.#batchBytesMax, Math.ceil(batch.size / 2))
    this.#replace(batch, wrong, (i) => Number(isTooLarge && 2 * i >= receipts.length))
    return true
  }

  /** Fails the records with these indices, and moves the others into new batches. The batch must be known not to be stored. */
  #replace(
    batch: OutgoingBatch,
    failed: ReadonlyMap<number, QuorateError>,
    partOf: (index: number) => number,
  ): void {
    const parts = batch.divide((i) => (failed.has(i) ? undefined : partOf(i)))
    this.#settle(batch, 'failed')
    this.#batches.splice(this.#batches.indexOf(batch) + 1, 0, ...parts)
    for (const part of parts) {
      this.#owner.costBytes += part.costBytes
      this.#close(part)
    }
    for (const [i, error] of failed) batch.receipts[i]?.failed(error)
  }

  #fail(batch: OutgoingBatch, reason: QuorateError): void {
    const error = batch.failureOf(reason)
    if (error !== reason) this.#gap = 'new-epoch'
    this.#settle(batch, 'failed')
    for (const receipt of batch.receipts) receipt.failed(error)
  }

  #settle(batch: OutgoingBatch, state: 'stored' | 'failed'): void {
    batch.state = state
    this.#owner.costBytes -= batch.costBytes
    if (state === 'failed' && batch.sequence !== undefined && this.#gap === 'none') this.#gap = 'same-epoch'
  }

  /** Closes a gap in the sequence numbers if it can, and drops the batches that are done. */
  #tidy(): void {
    if (this.#gap !== 'none') {
      if (this.#inFlight > 0) return
      this.#renumber()
    }
    while (this.#batches[0]?.state === 'stored') this.#batches.shift()
    if (this.#batches.some(({ state }) => state === 'failed'))
      this.#batches = this.#batches.filter(({ state }) => state !== 'failed')
  }

  #renumber(): void {
    const reason = new QuorateError('timeout', 'a batch that was sent together with it has failed')
    for (const batch of this.#batches) if (batch.isInDoubt && !batch.isSettled) this.#fail(batch, reason)
    const numbered = this.#batches.filter(({ sequence }) => sequence !== undefined)
    const first = numbered.findIndex(({ state }) => state !== 'stored')
    const isStoredBehind = numbered.findLastIndex(({ state }) => state === 'stored') > first
    this.#sequence = numbered[first]?.sequence ?? this.#sequence
    if ((this.#gap === 'new-epoch' || isStoredBehind) && !this.#owner.isTransactional) this.#beginEpoch()
    this.#batches = this.#batches.filter(({ isSettled }) => !isSettled)
    for (const batch of this.#batches) batch.sequence = undefined
    this.#gap = 'none'
  }

  #beginEpoch(): void {
    const { producerId = -1, producerEpoch = epochMax } = this.#producer ?? {}
    this.#producer = producerEpoch < epochMax ? { producerId, producerEpoch: producerEpoch + 1 } : undefined
    if (this.#producer === undefined && this.#owner.producer?.producerId === producerId)
      this.#owner.producer = undefined
    this.#sequence = 0
    this.#storedMs = Number.NEGATIVE_INFINITY
  }
}

export function lateError({ topic, timeoutMs }: Delivery, problem: QuorateError | undefined): QuorateError {
  const text = `topic ${topic} did not take the record within ${timeoutMs} ms`
  return new QuorateError('timeout', problem === undefined ? text : `${text}: ${problem.message}`, {
    cause: problem,
  })
}
