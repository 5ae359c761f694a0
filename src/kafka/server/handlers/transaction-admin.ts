import { isQuorateError } from '../../../base/util/index.ts'
import {
  type DescribeProducersRequest,
  type DescribeProducersResponse,
  type DescribeProducersResponsePartition,
  type DescribeTransactionsRequest,
  type DescribeTransactionsResponse,
  type DescribeTransactionsResponseTopic,
  type DescribeTransactionsResponseTransaction,
  errorCodes,
  type ListTransactionsRequest,
  type ListTransactionsResponse,
} from '../../codec/index.ts'
import { compilePattern } from '../../consumer-groups/index.ts'
import type { TransactionRow } from '../../state/index.ts'
import { forbidden } from '../access/index.ts'
import { orRefused } from '../groups/index.ts'
import { failureOf, firstTimes, mapInTurns, mapPartitions } from '../requests/index.ts'
import type { Call, Handler } from './call.ts'
import { ledCoordinators } from './groups.ts'
import { partitionProblem, unknownTopic } from './partitions.ts'

/** Kafka's names for the phases of a transaction. */
const stateNames = {
  open: 'Ongoing',
  committing: 'PrepareCommit',
  aborting: 'PrepareAbort',
  committed: 'CompleteCommit',
  aborted: 'CompleteAbort',
} as const
const noTransaction = 'Empty'
const allStates: readonly string[] = [...Object.values(stateNames), noTransaction, 'Dead']

function stateOf({ transaction }: TransactionRow): string {
  return transaction === undefined ? noTransaction : stateNames[transaction.phase]
}

export const listTransactions: Handler<ListTransactionsRequest, ListTransactionsResponse> = {
  async handle(call, request) {
    const { stateFilters, producerIdFilters, durationFilter, transactionalIdPattern } = request
    const states = new Set(stateFilters.filter((state) => allStates.includes(state)))
    const producerIds = new Set(producerIdFilters)
    const beforeMs = durationFilter < 0 ? undefined : call.time.wallMs() - durationFilter
    const all = (await ledCoordinators(call)).flatMap((number) => [...call.broker.transactions.all(number)])
    const isWanted = await mapInTurns(call.time, all, (row) => {
      const { transaction, producer, transactionalId } = row
      if (forbidden(call, 'describe', 'transactional-id', transactionalId) !== undefined) return false
      if (stateFilters.length > 0 && !states.has(stateOf(row))) return false
      if (producerIds.size > 0 && !producerIds.has(producer.id)) return false
      return beforeMs === undefined || (transaction?.phase === 'open' && transaction.startMs < beforeMs)
    })
    const rows = all.filter((_, i) => isWanted[i])
    const matching = await withPattern(call, rows, transactionalIdPattern ?? '')
    if (matching === undefined) return listResponse(errorCodes.invalidRegularExpression)
    const transactionStates = matching.map((row) => ({
      transactionalId: row.transactionalId,
      producerId: row.producer.id,
      transactionState: stateOf(row),
    }))
    const unknownStateFilters = stateFilters.filter((state) => !allStates.includes(state))
    return { ...listResponse(errorCodes.none), unknownStateFilters, transactionStates }
  },
  fail: (_, { errorCode }) => listResponse(errorCode),
}

/** The rows whose whole id matches the regular expression. Undefined: it is not supported. */
async function withPattern(
  call: Call,
  rows: readonly TransactionRow[],
  pattern: string,
): Promise<readonly TransactionRow[] | undefined> {
  if (pattern === '') return rows
  try {
    const matches = compilePattern(pattern)
    const isMatching = await mapInTurns(call.time, rows, ({ transactionalId }) => matches(transactionalId))
    return rows.filter((_, i) => isMatching[i])
  } catch (error) {
    if (isQuorateError(error, 'invalid-argument')) return undefined
    throw error
  }
}

function listResponse(errorCode: number): ListTransactionsResponse {
  return { throttleTimeMs: 0, errorCode, unknownStateFilters: [], transactionStates: [] }
}

export const describeTransactions: Handler<DescribeTransactionsRequest, DescribeTransactionsResponse> = {
  async handle(call, { transactionalIds }) {
    const describeOne = (transactionalId: string): DescribeTransactionsResponseTransaction => {
      const row = call.broker.transactions.find(transactionalId)
      if (row === undefined) return undescribed(transactionalId, errorCodes.transactionalIdNotFound)
      const { transaction, producer, timeoutMs } = row
      return {
        ...undescribed(transactionalId, errorCodes.none),
        transactionState: stateOf(row),
        transactionTimeoutMs: timeoutMs,
        transactionStartTimeMs: transaction?.phase === 'open' ? transaction.startMs : -1,
        producerId: producer.id,
        producerEpoch: producer.epoch,
        topics: topicsOf(call, row),
      }
    }
    const transactionStates = await mapInTurns(call.time, transactionalIds, (id) =>
      orRefused(
        () => describeOne(id),
        ({ errorCode }) => undescribed(id, errorCode),
      ),
    )
    return { throttleTimeMs: 0, transactionStates }
  },
  fail: ({ transactionalIds }, { errorCode }) => ({
    throttleTimeMs: 0,
    transactionStates: transactionalIds.map((id) => undescribed(id, errorCode)),
  }),
}

function undescribed(transactionalId: string, errorCode: number): DescribeTransactionsResponseTransaction {
  return {
    errorCode,
    transactionalId,
    transactionState: '',
    transactionTimeoutMs: 0,
    transactionStartTimeMs: -1,
    producerId: -1,
    producerEpoch: -1,
    topics: [],
  }
}

/** Returns the topics of the transaction that the client may describe, with their partitions. */
function topicsOf(call: Call, { transaction }: TransactionRow): DescribeTransactionsResponseTopic[] {
  const byTopic = new Map<string, number[]>()
  for (const name of transaction?.partitions.keys() ?? []) {
    const [topicId = '', partition] = name.split('-')
    const topic = call.broker.topicById(topicId)?.name
    if (topic === undefined || forbidden(call, 'describe', 'topic', topic) !== undefined) continue
    const partitions = byTopic.get(topic) ?? []
    partitions.push(Number(partition))
    byTopic.set(topic, partitions)
  }
  return Array.from(byTopic, ([topic, partitions]) => ({ topic, partitions }))
}

export const describeProducers: Handler<DescribeProducersRequest, DescribeProducersResponse> = {
  async handle(call, request) {
    const isFirst = firstTimes()
    const results = await mapPartitions(
      call.time,
      request.topics,
      (topic) => topic.partitionIndexes,
      ({ name }, partition) => (isFirst(name, partition) ? producersOf(call, name, partition) : undefined),
    )
    return {
      throttleTimeMs: 0,
      topics: results.map(({ topic, partitions }) => ({ name: topic.name, partitions })),
    }
  },
  fail: (request, { errorCode, text }) => ({
    throttleTimeMs: 0,
    topics: request.topics.map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((partitionIndex) => ({
        partitionIndex,
        errorCode,
        errorMessage: text,
        activeProducers: [],
      })),
    })),
  }),
}

function producersOf(call: Call, name: string, partitionIndex: number): DescribeProducersResponsePartition {
  const topic = call.broker.topic(name)
  const response = {
    partitionIndex,
    errorCode: errorCodes.none,
    errorMessage: undefined,
    activeProducers: [],
  }
  const problem = topic === undefined ? unknownTopic(name) : partitionProblem(call, topic, partitionIndex, -1)
  if (topic === undefined || problem !== undefined)
    return {
      ...response,
      errorCode: problem?.errorCode ?? errorCodes.unknownTopicOrPartition,
      errorMessage: problem?.text,
    }
  try {
    const activeProducers = call.broker.producers(topic, partitionIndex).map((producer) => ({
      producerId: producer.id,
      producerEpoch: producer.epoch,
      lastSequence: producer.lastSequence,
      lastTimestamp: -1,
      coordinatorEpoch: -1,
      currentTxnStartOffset: producer.transactionStart ?? -1,
    }))
    return { ...response, activeProducers }
  } catch (error) {
    const { errorCode, text } = failureOf(error, true)
    return { ...response, errorCode, errorMessage: text }
  }
}
