import { isQuorateError } from '../../../base/util/index.ts'
import { groupOf, partitionName } from '../../broker/index.ts'
import {
  errorCodes,
  type ProduceRequest,
  type ProduceResponse,
  type ProduceResponsePartition,
  readBatchHeader,
} from '../../codec/index.ts'
import type { AppendResult, TransactionResult } from '../../state/index.ts'
import { hasBacklogLimit } from '../quotas/index.ts'
import {
  type AppendStart,
  type Failure,
  failureOf,
  itemsPerTurn,
  mapInTurns,
  none,
  refusal,
} from '../requests/index.ts'
import { type Call, type Handler, timeoutOf } from './call.ts'
import { endpointsOf, leaderHint, unknownTopic } from './partitions.ts'
import { type AcceptedBatch, ProduceCheck, type RefusedBatch } from './produce-check.ts'
import { type FailureOfPartition, withinBudget } from './produce-shortage.ts'

/** The broker makes one command of batches that have at most this size together. */
const partBytesMax = 1024 * 1024
/** One command has at most this many batches, because it is applied without a pause. */
const partBatchesMax = 4 * itemsPerTurn
/** Other work may run after this many bytes were copied into commands. */
const turnBytesMax = 4 * partBytesMax
/** At most this many errors in a response have a message. A message is many times larger than the partition in the request. */
const explainedErrorsMax = 100

/** A batch that can be appended, and where its response belongs. */
interface CheckedBatch extends AcceptedBatch {
  readonly outcomeAt: number
}

/** From this version on, partitions join a transaction with their first batch (KIP-890). */
const joinVersionMin = 12
/** The first attempt to join waits so long, and each further one twice as long. */
const joinAttemptMs = 2_000

/**
 * Appends record batches as the client sent them. Compressed records stay compressed.
 *
 * All values of `acks` get the same safety: the response follows when a majority has the batches on disk. With 0 there is no
 * response, and then an error ends the connection, as in Kafka. Otherwise the client would continue to send to a node that does
 * not lead.
 */
export const produce: Handler<ProduceRequest, ProduceResponse> = withinBudget(refuseAll, {
  async handle(call, request) {
    const { acks } = request
    const refused =
      acks < -1 || acks > 1 ? refusal('invalidRequiredAcks', `acks is -1, 0 or 1, not ${acks}`) : undefined
    const outcomes: ProduceResponsePartition[] = []
    if (refused === undefined) {
      let batches: readonly CheckedBatch[] = await checkAll(call, request, outcomes)
      if (batches.some(({ topic }) => hasBacklogLimit(topic)))
        batches = await withinBacklog(call, request, batches, outcomes)
      if (batches.some(({ producer }) => producer !== undefined))
        batches = await joinTransactions(call, request, batches, outcomes)
      const split = call.broker.splitOf(batches)
      if (split !== undefined) batches = await afterSplit(call, split, batches)
      const searches = searchesOf(call, batches)
      if (searches.size > 0) batches = await withoutStored(batches, searches, outcomes)
      noteRefusals(call, request, outcomes)
      await appendAll(call, request, batches, outcomes)
    } else
      for (const { partitionData } of request.topicData)
        for (const { index } of partitionData) outcomes.push(failed(index, refused))
    return responseWith(call, request, outcomes)
  },
})

function refuseAll(
  call: Call,
  request: ProduceRequest,
  failureAt: FailureOfPartition,
): ProduceResponse | undefined {
  const outcomes = request.topicData.flatMap(({ name, partitionData }) =>
    partitionData.map(({ index }) => failed(index, failureAt(name, index))),
  )
  noteRefusals(call, request, outcomes)
  return responseWith(call, request, outcomes)
}

/** Notes the batches of a transaction that were refused without an append. Call it before the next request starts. */
function noteRefusals(
  { broker, session }: Call,
  request: ProduceRequest,
  outcomes: readonly ProduceResponsePartition[],
): void {
  if (request.transactionalId === undefined) return
  let first = 0
  for (const { name, partitionData } of request.topicData) {
    const own = outcomes.slice(first, first + partitionData.length)
    first += own.length
    const topic = broker.topic(name)
    if (topic === undefined) continue
    for (const { index, errorCode } of own)
      session.refusedBatches.note(partitionName(topic, index), errorCode)
  }
}

/** Returns the response, or undefined for acks=0. `outcomes` are in the order of the partitions in the request. */
function responseWith(
  call: Call,
  request: ProduceRequest,
  outcomes: readonly ProduceResponsePartition[],
): ProduceResponse | undefined {
  if (request.acks === 0) {
    const error = outcomes.find(({ errorCode }) => errorCode !== errorCodes.none)
    if (error !== undefined) call.disconnect(`a Produce request with acks=0 failed: ${error.errorMessage}`)
    return undefined
  }
  let errorCount = 0
  const shorten = (response: ProduceResponsePartition): ProduceResponsePartition =>
    response.errorMessage !== undefined && ++errorCount > explainedErrorsMax
      ? { ...response, errorMessage: undefined }
      : response
  let first = 0
  const responses = request.topicData.map(({ name, partitionData }) => {
    const partitionResponses = outcomes.slice(first, first + partitionData.length).map(shorten)
    first += partitionData.length
    return { name, partitionResponses }
  })
  const nodeEndpoints = endpointsOf(
    call,
    outcomes.map(({ currentLeader: leader }) => leader),
  )
  return { responses, throttleTimeMs: 0, nodeEndpoints }
}

/** Checks the batches. Refused ones get their response now. */
async function checkAll(
  call: Call,
  request: ProduceRequest,
  outcomes: ProduceResponsePartition[],
): Promise<CheckedBatch[]> {
  const batches: CheckedBatch[] = []
  const checks = new ProduceCheck(call)
  for (const { name, partitionData } of request.topicData) {
    if (partitionData.length === 0) continue
    const topic = call.broker.topic(name) ?? unknownTopic(name)
    for (const partition of partitionData) {
      const checked = await checks.check(topic, partition)
      if ('errorCode' in checked) outcomes.push(failed(partition.index, checked))
      else {
        batches.push({ ...checked, outcomeAt: outcomes.length })
        // This is a placeholder, which the result of the append replaces.
        outcomes.push(failed(partition.index, noResponse))
      }
    }
  }
  return batches
}

const noResponse = refusal('unknownServerError', 'the batch has no result')

/** Waits while the consumer groups of a topic are too far behind. Batches that are then refused get their response now. */
async function withinBacklog(
  call: Call,
  request: ProduceRequest,
  batches: readonly CheckedBatch[],
  outcomes: ProduceResponsePartition[],
): Promise<readonly CheckedBatch[]> {
  const admitted: CheckedBatch[] = []
  await mapInTurns(call.time, batches, async (batch) => {
    const failure = hasBacklogLimit(batch.topic)
      ? await call.backlogs.admit(call, batch, timeoutOf(request.timeoutMs))
      : undefined
    if (failure === undefined) admitted.push(batch)
    else outcomes[batch.outcomeAt] = failed(batch.partition, failure)
  })
  return admitted
}

/**
 * Finds the transaction of each batch that has one. Batches that may not join it get their response now. A late batch of an
 * earlier transaction is refused either here or by its partition.
 */
async function joinTransactions(
  call: Call,
  request: ProduceRequest,
  batches: readonly CheckedBatch[],
  outcomes: ProduceResponsePartition[],
): Promise<readonly CheckedBatch[]> {
  const transactional = batches.filter(({ producer }) => producer !== undefined)
  const byProducer = Map.groupBy(transactional, ({ producer }) => `${producer?.id} ${producer?.epoch}`)
  const transactions = new Map<CheckedBatch, number>()
  await mapInTurns(call.time, [...byProducer.values()], async (joining) => {
    const joined = await join(call, request, joining)
    for (const batch of joining) {
      if (typeof joined === 'number') transactions.set(batch, joined)
      else outcomes[batch.outcomeAt] = failed(batch.partition, joined)
    }
  })
  return batches
    .filter((batch) => batch.producer === undefined || transactions.has(batch))
    .map((batch) => ({ ...batch, transaction: transactions.get(batch) }))
}

/** Returns the number of the transaction. The batches are of the same producer. */
async function join(
  call: Call,
  { transactionalId, timeoutMs }: ProduceRequest,
  batches: readonly CheckedBatch[],
): Promise<number | Failure> {
  const producer = batches[0]?.producer
  if (transactionalId === undefined || producer === undefined)
    return refusal('transactionalIdAuthorizationFailed', 'the request has no transactional id')
  const partitions = batches.map(({ topic, partition }) => ({
    partition: partitionName(topic, partition),
    group: groupOf(topic, partition),
  }))
  const canBegin = call.version >= joinVersionMin
  const request = { transactionalId, producer, partitions, canBegin }
  const attempt = (attemptMs: number) => call.broker.transactions.join(request, attemptMs)
  try {
    const { errorCode, transaction } = await joinInAttempts(timeoutOf(timeoutMs), attempt)
    switch (errorCode) {
      case errorCodes.none:
        return transaction
      case errorCodes.producerFenced:
        return refusal('invalidProducerEpoch', 'the producer has a newer epoch')
      case errorCodes.concurrentTransactions:
        // After this code, all clients retry the request.
        return refusal('notEnoughReplicas', 'the last transaction of the producer is still ending')
      case errorCodes.invalidTxnState:
        return { errorCode, text: 'the partition has not joined the transaction' }
      default:
        return { errorCode, text: 'the transactional id belongs to another producer' }
    }
  } catch (error) {
    return failureOf(error, true)
  }
}

/**
 * Repeats the join with growing timeouts, which does no harm. A message to the coordinator or its response can be lost with a
 * connection, and nothing shows that while the coordinator stays the same. A single attempt would hold up the producer for the
 * whole timeout of its request.
 */
async function joinInAttempts(
  timeoutMs: number,
  attempt: (timeoutMs: number) => Promise<TransactionResult>,
): Promise<TransactionResult> {
  let leftMs = timeoutMs
  for (let attemptMs = joinAttemptMs; ; attemptMs *= 2) {
    try {
      return await attempt(Math.min(attemptMs, leftMs))
    } catch (error) {
      leftMs -= attemptMs
      if (leftMs <= 0 || !isQuorateError(error, 'outcome-unknown', 'leader-wait-timeout')) throw error
    }
  }
}

/**
 * Waits for a split, and returns the batches with their new groups. A refusal would cost the client its retry backoff, which is
 * longer than a split. Later requests wait behind this one.
 */
async function afterSplit(
  { broker }: Call,
  split: Promise<unknown>,
  batches: readonly CheckedBatch[],
): Promise<readonly CheckedBatch[]> {
  await split
  return batches.map((batch) => {
    const topic = broker.topic(batch.topic.name)
    return topic?.id === batch.topic.id ? { ...batch, topic } : batch
  })
}

type Searches = ReadonlyMap<CheckedBatch, Promise<number | Failure | undefined>>

/** Looks for the batches that their partitions might not recognise as retries. */
function searchesOf({ broker }: Call, batches: readonly CheckedBatch[]): Searches {
  const searches = new Map<CheckedBatch, Promise<number | Failure | undefined>>()
  for (const batch of batches) {
    const search = batch.isNumbered ? broker.findStored(batch) : undefined
    if (search !== undefined)
      searches.set(
        batch,
        search.catch((error: unknown) => failureOf(error, true)),
      )
  }
  return searches
}

/** Batches that are stored already, or whose search has failed, get their response now. Later requests wait behind this one. */
async function withoutStored(
  batches: readonly CheckedBatch[],
  searches: Searches,
  outcomes: ProduceResponsePartition[],
): Promise<readonly CheckedBatch[]> {
  const unstored: CheckedBatch[] = []
  for (const batch of batches) {
    const found = await searches.get(batch)
    if (found === undefined) unstored.push(batch)
    else if (typeof found !== 'number') outcomes[batch.outcomeAt] = failed(batch.partition, found)
    else
      outcomes[batch.outcomeAt] = {
        ...failed(batch.partition, none),
        baseOffset: found,
        logAppendTimeMs: batch.appendTimeMs,
      }
  }
  return unstored
}

/**
 * Divides the batches into parts that are appended or refused as a whole: those of one partition group, with a limited size.
 * If a part could fail after half of it was done, its client would retry too much.
 */
function partsOf(batches: readonly CheckedBatch[]): CheckedBatch[][] {
  const parts: CheckedBatch[][] = []
  const open = new Map<number, { readonly part: CheckedBatch[]; bytes: number }>()
  for (const batch of batches) {
    const group = groupOf(batch.topic, batch.partition)
    let last = open.get(group)
    if (
      last === undefined ||
      last.bytes + batch.batch.length > partBytesMax ||
      last.part.length >= partBatchesMax
    ) {
      last = { part: [], bytes: 0 }
      open.set(group, last)
      parts.push(last.part)
    }
    last.part.push(batch)
    last.bytes += batch.batch.length
  }
  return parts
}

/** Appends the batches, and replaces their placeholders in `outcomes` by the results. */
async function appendAll(
  call: Call,
  request: ProduceRequest,
  batches: readonly CheckedBatch[],
  outcomes: ProduceResponsePartition[],
): Promise<void> {
  const appending: Promise<void>[] = []
  let startedShare = 0
  for (const part of partsOf(batches)) {
    if (startedShare >= 1) {
      startedShare = 0
      await call.time.yieldTurn()
    }
    const appended = appendPart(call, part, timeoutOf(request.timeoutMs), outcomes)
    // Its error is thrown below. Until then it must not count as unhandled.
    appended.catch(() => undefined)
    appending.push(appended)
    for (const { batch } of part) startedShare += 1 / partBatchesMax + batch.length / turnBytesMax
  }
  // The appends have their order now, so the next request may start.
  call.passOn()
  for (const appended of appending) await appended
}

async function appendPart(
  call: Call,
  appends: readonly CheckedBatch[],
  timeoutMs: number,
  outcomes: ProduceResponsePartition[],
): Promise<void> {
  const start = startOf(call, appends)
  try {
    let results = await call.broker.append(appends, timeoutMs)
    if (results.some(skipsNumbers))
      results = await Promise.all(
        results.map((result, i) => retryEarly(call, appends[i] as CheckedBatch, result, timeoutMs)),
      )
    for (const [i, { errorCode, baseOffset, startOffset }] of results.entries()) {
      const batch = appends[i]
      if (batch === undefined) continue
      outcomes[batch.outcomeAt] = {
        ...failed(batch.partition, inPipeline(call, batch, outcomeOf(errorCode, batch), start)),
        baseOffset,
        logAppendTimeMs: batch.appendTimeMs,
        logStartOffset: startOffset,
      }
    }
  } catch (error) {
    for (const batch of appends) {
      const { topic, partition, outcomeAt, isNumbered } = batch
      const failure = inPipeline(call, batch, failureOf(error, isNumbered), start)
      const isElsewhere = failure.errorCode === errorCodes.notLeaderOrFollower
      outcomes[outcomeAt] = {
        ...failed(partition, failure),
        currentLeader: isElsewhere ? leaderHint(call, topic, partition) : undefined,
      }
    }
  }
}

function skipsNumbers({ errorCode }: AppendResult): boolean {
  return errorCode === errorCodes.unknownProducerId || errorCode === errorCodes.outOfOrderSequenceNumber
}

/**
 * Returns the final result for a batch that skips sequence numbers. If the first batch of a producer does not begin with 0, an
 * earlier one is still on its way, and the client is told to send this one again. In a topic that was deleted and created again,
 * the batch gets a second attempt instead: see `EarlyBatches`.
 */
async function retryEarly(
  { broker, session, time }: Call,
  batch: CheckedBatch,
  result: AppendResult,
  timeoutMs: number,
): Promise<AppendResult> {
  if (!skipsNumbers(result)) return result
  const { producerId, baseSequence: sequence } = readBatchHeader(batch.batch)
  const line = `${partitionName(batch.topic, batch.partition)} ${producerId}`
  const isUnknown = result.errorCode === errorCodes.unknownProducerId
  const outOfOrder = { ...result, errorCode: errorCodes.outOfOrderSequenceNumber }
  if (!(isUnknown ? batch.topic.isSuccessor : session.earlyBatches.has(line))) return outOfOrder
  try {
    const [again = outOfOrder] = await session.earlyBatches.retry(time, { line, sequence }, (anySequence) =>
      broker.append([{ ...batch, anySequence }], timeoutMs),
    )
    return skipsNumbers(again) ? outOfOrder : again
  } catch (error) {
    return { ...failureOf(error, batch.isNumbered), baseOffset: -1, startOffset: -1 }
  }
}

/**
 * Returns what `RefusedBatches` needs to know about the start of an append, or undefined if no batch belongs to a transaction.
 * All batches are in one group, and so have one leader epoch.
 */
function startOf({ broker, session }: Call, appends: readonly CheckedBatch[]): AppendStart | undefined {
  const batch = appends.find(({ producer }) => producer !== undefined)
  if (batch === undefined) return undefined
  return {
    leaderEpoch: broker.leaderOf(batch.topic, batch.partition).epoch,
    count: session.refusedBatches.count,
  }
}

/** The outcome of a batch, given those before it on this connection. Only a transaction needs `RefusedBatches`. */
function inPipeline(
  { session }: Call,
  { topic, partition, producer }: CheckedBatch,
  outcome: Failure,
  start: AppendStart | undefined,
): Failure {
  const { refusedBatches } = session
  if (producer === undefined || start === undefined) return outcome
  return refusedBatches.follows(partitionName(topic, partition), outcome.errorCode, start)
    ? refusal('notEnoughReplicas', 'an earlier batch of the producer must be sent again first')
    : outcome
}

/** The error code of an append and its explanation, as the client gets them. */
function outcomeOf(errorCode: number, { producer }: CheckedBatch): Failure {
  // A node that does not yet know the end of the last transaction took it for the present one. The client sends the batch again,
  // and then it joins the right transaction, or is refused for good.
  if (errorCode === errorCodes.invalidTxnState && producer !== undefined)
    return refusal('notEnoughReplicas', 'this node did not know the transaction of the batch yet')
  return { errorCode, text: textOf(errorCode) }
}

function textOf(errorCode: number): string | undefined {
  switch (errorCode) {
    case errorCodes.none:
      return undefined
    case errorCodes.invalidTxnState:
      return 'the producer has an open transaction, and the batch does not belong to it'
    case errorCodes.policyViolation:
      return 'the partition has too many active producers, or too many aborted transactions whose records it still keeps'
    default:
      return 'the batch does not follow the last one of its producer'
  }
}

function failed(
  index: number,
  { errorCode, text, recordErrors = [] }: RefusedBatch,
): ProduceResponsePartition {
  return {
    index,
    errorCode,
    baseOffset: -1,
    logAppendTimeMs: -1,
    logStartOffset: -1,
    recordErrors,
    errorMessage: text,
    currentLeader: undefined,
  }
}
