import { partitionName } from '../../broker/index.ts'
import {
  type AddOffsetsToTxnRequest,
  type AddOffsetsToTxnResponse,
  type AddPartitionsToTxnRequest,
  type AddPartitionsToTxnResponse,
  type EndTxnRequest,
  type EndTxnResponse,
  errorCodes,
  type InitProducerIdRequest,
  type InitProducerIdResponse,
  type TxnOffsetCommitRequest,
  type TxnOffsetCommitResponse,
} from '../../codec/index.ts'
import type { CommittedOffset, ProducerEpoch, TransactionPartition } from '../../state/index.ts'
import { forbidden } from '../access/index.ts'
import { failureOf, mapInTurns } from '../requests/index.ts'
import type { Call, Handler } from './call.ts'
import { commitProblem, commitResponse } from './group-offsets.ts'

/** Clients wait for 30 s by default, and retry the request then. */
const changeTimeoutMs = 20_000
const idTimeoutMs = 10_000
/** The limit in characters, as for topics. It bounds the time that ListTransactions needs to compare an id with a pattern. */
const transactionalIdLengthMax = 249
/** From these versions on, a producer gets a new epoch with each transaction, and partitions join by themselves (KIP-890). */
const newEpochVersion = { endTxn: 5, txnOffsetCommit: 5 } as const
/** The first versions with PRODUCER_FENCED. Earlier ones get INVALID_PRODUCER_EPOCH instead. */
const fencedVersionMin = { initProducerId: 4, addPartitionsToTxn: 2, addOffsetsToTxn: 2, endTxn: 2 } as const

/** Members of both group protocols are checked as in this version of OffsetCommit. Its newer errors get an older code here. */
const offsetCommitVersion = 9

function producerOf({ producerId, producerEpoch }: { producerId: number; producerEpoch: number }) {
  return { id: producerId, epoch: producerEpoch }
}

/** Whether a producer can have this id and epoch. Other values would not fit into a command. */
function isProducer({ id, epoch }: ProducerEpoch): boolean {
  return id >= 0 && Number.isSafeInteger(id) && epoch >= 0
}

function errorFor(call: Call, errorCode: number, fencedMin: number): number {
  return errorCode === errorCodes.producerFenced && call.version < fencedMin
    ? errorCodes.invalidProducerEpoch
    : errorCode
}

// ---- InitProducerId -----------------------------------------------------------------------------------------

/** Gives a producer the id and the epoch with which it numbers its batches. */
export const initProducerId: Handler<InitProducerIdRequest, InitProducerIdResponse> = {
  async handle(call, request) {
    const { transactionalId, transactionTimeoutMs: timeoutMs } = request
    if (transactionalId === undefined) return await idempotentProducer(call)
    if (transactionalId === '' || transactionalId.length > transactionalIdLengthMax)
      return initResponse(errorCodes.invalidRequest)
    if (timeoutMs <= 0 || timeoutMs > call.settings.transactionTimeoutMsMax)
      return initResponse(errorCodes.invalidTransactionTimeout)
    const producer = producerOf(request)
    const known = request.producerId === -1 ? undefined : producer
    if (known !== undefined && !isProducer(known)) return initResponse(errorCodes.invalidRequest)
    const command = { kind: 'initProducer', transactionalId, timeoutMs, known } as const
    const result = await call.broker.transactions.change(command, changeTimeoutMs)
    return {
      ...initResponse(errorFor(call, result.errorCode, fencedVersionMin.initProducerId)),
      producerId: result.producer?.id ?? -1,
      producerEpoch: result.producer?.epoch ?? -1,
    }
  },
  fail: (_, { errorCode }) => initResponse(errorCode),
}

/**
 * Gives an id to a producer without transactions. Every node does that, so its errors must not send the client to a coordinator.
 */
async function idempotentProducer({ broker }: Call): Promise<InitProducerIdResponse> {
  try {
    return {
      ...initResponse(errorCodes.none),
      producerId: await broker.producerId(idTimeoutMs),
      producerEpoch: 0,
    }
  } catch (error) {
    return initResponse(failureOf(error, true).errorCode)
  }
}

function initResponse(errorCode: number): InitProducerIdResponse {
  return { throttleTimeMs: 0, errorCode, producerId: -1, producerEpoch: -1 }
}

// ---- AddPartitionsToTxn, AddOffsetsToTxn --------------------------------------------------------------------

export const addPartitionsToTxn: Handler<AddPartitionsToTxnRequest, AddPartitionsToTxnResponse> = {
  async handle(call, request) {
    const { transactionalId } = request
    const producer = producerOf(request)
    const partitions = new Map<string, TransactionPartition>()
    const refused = new Map<string, number>()
    let isComplete = true
    await mapInTurns(call.time, request.topics, ({ name, partitions: wanted }) => {
      const failure = forbidden(call, 'write', 'topic', name)
      if (failure !== undefined) refused.set(name, failure.errorCode)
      const topic = call.broker.topic(name)
      for (const partition of wanted) {
        const group = topic?.partitions[partition]
        if (topic === undefined || group === undefined) isComplete = false
        else {
          const joining = partitionName(topic, partition)
          partitions.set(joining, { partition: joining, group })
        }
      }
    })
    if (!isProducer(producer)) return partitionsResponse(request, () => errorCodes.invalidProducerIdMapping)
    // All partitions join or none.
    if (!isComplete || refused.size > 0)
      return partitionsResponse(request, (name, partition) => {
        const isKnown = call.broker.topic(name)?.partitions[partition] !== undefined
        const problem = refused.get(name)
        return problem ?? (isKnown ? errorCodes.operationNotAttempted : errorCodes.unknownTopicOrPartition)
      })
    const command = {
      kind: 'joinTransaction',
      transactionalId,
      producer,
      partitions: [...partitions.values()],
      canBegin: true,
    } as const
    const result = await call.broker.transactions.change(command, changeTimeoutMs)
    const errorCode = errorFor(call, result.errorCode, fencedVersionMin.addPartitionsToTxn)
    return partitionsResponse(request, () => errorCode)
  },
  fail: (request, { errorCode }) => partitionsResponse(request, () => errorCode),
}

function partitionsResponse(
  { topics }: AddPartitionsToTxnRequest,
  errorOf: (topic: string, partition: number) => number,
): AddPartitionsToTxnResponse {
  const resultsByTopic = topics.map(({ name, partitions }) => ({
    name,
    resultsByPartition: partitions.map((partitionIndex) => ({
      partitionIndex,
      partitionErrorCode: errorOf(name, partitionIndex),
    })),
  }))
  return { throttleTimeMs: 0, resultsByTopic }
}

/** Only begins the transaction. The transaction learns of the consumer group with TxnOffsetCommit, which has the offsets. */
export const addOffsetsToTxn: Handler<AddOffsetsToTxnRequest, AddOffsetsToTxnResponse> = {
  async handle(call, request) {
    const { transactionalId } = request
    const producer = producerOf(request)
    if (!isProducer(producer)) return { throttleTimeMs: 0, errorCode: errorCodes.invalidProducerIdMapping }
    const command = {
      kind: 'joinTransaction',
      transactionalId,
      producer,
      partitions: [],
      canBegin: true,
    } as const
    const result = await call.broker.transactions.change(command, changeTimeoutMs)
    const errorCode = errorFor(call, result.errorCode, fencedVersionMin.addOffsetsToTxn)
    return { throttleTimeMs: 0, errorCode }
  },
  fail: (_, { errorCode }) => ({ throttleTimeMs: 0, errorCode }),
}

// ---- TxnOffsetCommit ----------------------------------------------------------------------------------------

export const txnOffsetCommit: Handler<TxnOffsetCommitRequest, TxnOffsetCommitResponse> = {
  async handle(call, request) {
    const { broker, groups, version } = call
    const { transactionalId, groupId, memberId, groupInstanceId, generationId } = request
    const producer = producerOf(request)
    if (!isProducer(producer)) return commitResponse(request, () => errorCodes.invalidProducerIdMapping)
    // Older clients do not say which member they are.
    const isMember = generationId >= 0 || memberId !== '' || groupInstanceId !== undefined
    const member = { groupId, memberId, groupInstanceId, generationId }
    const checkMember = (): number => {
      if (!isMember) return errorCodes.none
      const code = groups.use(groupId, (all, nowMs) => all.checkCommit(offsetCommitVersion, member, nowMs))
      const isUnknown = code === errorCodes.staleMemberEpoch || code === errorCodes.groupIdNotFound
      return isUnknown ? errorCodes.illegalGeneration : code
    }
    const refused = checkMember()
    if (refused !== errorCodes.none) return commitResponse(request, () => refused)
    // The last offset counts if the request repeats a partition.
    const offsets = new Map<string, CommittedOffset>()
    const response = commitResponse(request, (name, partition) => {
      const topic = broker.topic(name)
      if (partition.committedOffset < 0) return errorCodes.offsetOutOfRange
      const errorCode = commitProblem(topic, partition)
      if (topic === undefined || errorCode !== errorCodes.none) return errorCode
      const committed = partitionName(topic, partition.partitionIndex)
      offsets.set(committed, {
        partition: committed,
        offset: partition.committedOffset,
        leaderEpoch: Math.max(partition.committedLeaderEpoch, -1),
        metadata: partition.committedMetadata ?? '',
      })
      return errorCode
    })
    if (offsets.size === 0) return response
    const canBegin = version >= newEpochVersion.txnOffsetCommit
    const added = { transactionalId, producer, canBegin, group: groupId, offsets: [...offsets.values()] }
    const errorCode = await broker.transactions.addOffsets(added, checkMember, changeTimeoutMs)
    if (errorCode === errorCodes.none) return response
    const code = errorCode === errorCodes.producerFenced ? errorCodes.invalidProducerEpoch : errorCode
    return commitResponse(request, () => code)
  },
  fail: (request, { errorCode }) => commitResponse(request, () => errorCode),
}

// ---- EndTxn -------------------------------------------------------------------------------------------------

export const endTxn: Handler<EndTxnRequest, EndTxnResponse> = {
  async handle(call, request) {
    const { transactionalId, committed: isCommitted } = request
    const producer = producerOf(request)
    if (!isProducer(producer)) return endResponse(errorCodes.invalidProducerIdMapping)
    const hasNewEpoch = call.version >= newEpochVersion.endTxn
    const command = { kind: 'endTransaction', transactionalId, producer, isCommitted, hasNewEpoch } as const
    const result = await call.broker.transactions.change(command, changeTimeoutMs)
    return {
      ...endResponse(errorFor(call, result.errorCode, fencedVersionMin.endTxn)),
      producerId: result.producer?.id ?? -1,
      producerEpoch: result.producer?.epoch ?? -1,
    }
  },
  fail: (_, { errorCode }) => endResponse(errorCode),
}

function endResponse(errorCode: number): EndTxnResponse {
  return { throttleTimeMs: 0, errorCode, producerId: -1, producerEpoch: -1 }
}
