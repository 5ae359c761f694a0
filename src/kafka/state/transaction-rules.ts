import { assert, unreachable } from '../../base/util/index.ts'
import { errorCodes } from '../codec/index.ts'
import type { CommittedOffset, PartitionName, ProducerEpoch, TransactionCommand } from './contract.ts'

/**
 * The rules of transactions: what a command does to one transactional producer.
 *
 *   open -> committing -> committed        open -> aborting -> aborted
 *
 * 1. The step to `committing` or `aborting` decides the outcome. Nothing changes it later.
 * 2. The next transaction begins only when the last one has its markers in all partitions.
 * 3. Only the present epoch of a producer can change its transaction.
 * 4. A client that got no response can retry its request, and gets the same response. So `previous` is what it had before.
 * 5. A request that a coordinator got has no effect under the next one. The client has retried it there, and has perhaps begun
 *    another transaction.
 */
export interface TransactionalProducer {
  readonly producer: ProducerEpoch
  /**
   * The id and the epoch that the client had before its last request that gave it a new epoch. Undefined if it had none, or if
   * the epoch was not raised at this client's request.
   */
  readonly previous: ProducerEpoch | undefined
  readonly timeoutMs: number
  /** The open transaction, or the last one. Undefined: there was none in this epoch. */
  readonly transaction: Transaction | undefined
}

export interface Transaction {
  /** The number grows from one transaction to the next, also across different producers with the same slot. */
  readonly number: number
  readonly phase: TransactionPhase
  /** Wall clock of the coordinator when it began. */
  readonly startMs: number
  /** The id and the epoch that the markers carry. The epoch is that of the batches, or the next one. */
  readonly producer: ProducerEpoch
  /** The partitions of the transaction, each with the number of its partition group. Empty once it is complete. */
  readonly partitions: ReadonlyMap<PartitionName, number>
  /** The offsets of the transaction, by consumer group. Empty once it is complete. */
  readonly offsets: ReadonlyMap<string, ReadonlyMap<PartitionName, CommittedOffset>>
}

export const transactionPhases = ['open', 'committing', 'aborting', 'committed', 'aborted'] as const
export type TransactionPhase = (typeof transactionPhases)[number]

export interface Change {
  readonly errorCode: number
  /** The new state. Undefined: it stays as it is. */
  readonly next: TransactionalProducer | undefined
}

/** The context that the state machine adds to a command. */
export interface Moment {
  /** Number for a transaction that begins now. */
  readonly number: number
  readonly timeMs: number
  /** An id that no producer has. It is used up if the new state has it. -1: there is none at the moment. */
  readonly freeProducerId: number
  /** The term of the log entry with the command. */
  readonly term: number
}

/** Clients cannot have a larger epoch. The marker of the last transaction may have the one after it. */
const epochMax = 32_766

const unchanged: Change = { errorCode: errorCodes.none, next: undefined }

export function changeTransaction(
  before: TransactionalProducer | undefined,
  command: TransactionCommand,
  moment: Moment,
): Change {
  if (command.term !== undefined && command.term !== moment.term) return refused(errorCodes.notCoordinator)
  if (command.kind === 'initProducer') return initProducer(before, command, moment)
  if (command.kind === 'expireTransaction' || command.kind === 'completeTransaction') {
    const { transaction } = before ?? {}
    if (before === undefined || transaction?.number !== command.transaction) return unchanged
    if (command.kind === 'completeTransaction') return complete(before, transaction)
    return transaction.phase === 'open' ? changed(expire(before, transaction, moment)) : unchanged
  }
  if (before === undefined || before.producer.id !== command.producer.id) {
    const isRetry = command.kind === 'endTransaction' && isSame(before?.previous, command.producer)
    if (before === undefined || !isRetry) return refused(errorCodes.invalidProducerIdMapping)
  }
  if (command.kind === 'endTransaction') return end(before, command, moment)
  if (before.producer.epoch !== command.producer.epoch) return refused(errorCodes.producerFenced)
  if (isEnding(before.transaction)) return refused(errorCodes.concurrentTransactions)
  const open = before.transaction?.phase === 'open' ? before.transaction : undefined
  if (open === undefined && !command.canBegin) return refused(errorCodes.invalidTxnState)
  const transaction = open ?? newTransaction(before.producer, moment)
  switch (command.kind) {
    case 'joinTransaction': {
      const missing = command.partitions.filter(({ partition }) => !transaction.partitions.has(partition))
      if (missing.length === 0 && open !== undefined) return unchanged
      if (!command.canBegin) return refused(errorCodes.invalidTxnState)
      const partitions = new Map(transaction.partitions)
      for (const { partition, group } of missing) partitions.set(partition, group)
      return changed({ ...before, transaction: { ...transaction, partitions } })
    }
    case 'addOffsets': {
      const ofGroup = new Map(transaction.offsets.get(command.group))
      for (const offset of command.offsets) ofGroup.set(offset.partition, offset)
      const offsets = new Map(transaction.offsets).set(command.group, ofGroup)
      return changed({ ...before, transaction: { ...transaction, offsets } })
    }
    default:
      return unreachable(command, 'a command has a kind')
  }
}

/** For each phase of an unfinished transaction, the phases that may follow. */
const nextPhases: Partial<Record<TransactionPhase, readonly TransactionPhase[]>> = {
  open: ['open', 'committing', 'aborting'],
  committing: ['committed'],
  aborting: ['aborted'],
}

/** Checks rules 1 and 2 for a change that is about to be stored, and that the producer stays fenced. */
export function assertStep(before: TransactionalProducer, next: TransactionalProducer): void {
  if (next.producer.id === before.producer.id)
    assert(next.producer.epoch >= before.producer.epoch, 'the epoch of a producer never falls')
  const allowed = before.transaction && nextPhases[before.transaction.phase]
  if (allowed === undefined) return
  const { transaction } = next
  assert(transaction !== undefined, 'an unfinished transaction is not forgotten')
  assert(
    transaction.number === before.transaction?.number,
    'a transaction begins when the last one has ended',
  )
  assert(allowed.includes(transaction.phase), 'the outcome of a transaction is decided once')
}

export function isEnding(transaction: Transaction | undefined): boolean {
  return transaction?.phase === 'committing' || transaction?.phase === 'aborting'
}

function initProducer(
  before: TransactionalProducer | undefined,
  { known, timeoutMs }: Extract<TransactionCommand, { kind: 'initProducer' }>,
  moment: Moment,
): Change {
  if (before === undefined) {
    const producer = { id: moment.freeProducerId, epoch: 0 }
    return changed({ producer, previous: undefined, timeoutMs, transaction: undefined })
  }
  const isRetry = isSame(known, before.previous)
  if (known !== undefined && !isRetry && !isSame(known, before.producer))
    return refused(errorCodes.producerFenced)
  if (isEnding(before.transaction)) return refused(errorCodes.concurrentTransactions)
  const isLate = isRetry && known !== undefined
  if (before.transaction?.phase === 'open') {
    // This is a delayed request: the client has since begun a transaction with its new epoch.
    if (isLate) return refused(errorCodes.producerFenced)
    // The client retries its request, and gets its epoch when the markers are written.
    const next = { ...expire(before, before.transaction, moment), previous: known }
    return { errorCode: errorCodes.concurrentTransactions, next }
  }
  if (isLate) return unchanged
  const producer = nextEpoch(before.producer, moment)
  return changed({ producer, previous: known, timeoutMs, transaction: undefined })
}

function newTransaction(producer: ProducerEpoch, { number, timeMs }: Moment): Transaction {
  return { number, phase: 'open', startMs: timeMs, producer, partitions: new Map(), offsets: new Map() }
}

function end(
  before: TransactionalProducer,
  command: Extract<TransactionCommand, { kind: 'endTransaction' }>,
  moment: Moment,
): Change {
  const { producer, isCommitted, hasNewEpoch } = command
  const { transaction } = before
  const isDone = transaction?.phase === (isCommitted ? 'committed' : 'aborted')
  const isUnderWay = transaction?.phase === (isCommitted ? 'committing' : 'aborting')
  if (!isSame(producer, before.producer)) {
    if (!hasNewEpoch || !isSame(producer, before.previous)) return refused(errorCodes.producerFenced)
    return isDone || isUnderWay ? unchanged : refused(errorCodes.invalidTxnState)
  }
  if (transaction?.phase === 'open') {
    const phase = isCommitted ? 'committing' : 'aborting'
    if (!hasNewEpoch) return changed({ ...before, transaction: { ...transaction, phase } })
    return changed({
      ...before,
      producer: nextEpoch(producer, moment),
      previous: producer,
      transaction: { ...transaction, phase, producer: markerEpoch(producer) },
    })
  }
  if (hasNewEpoch) {
    if (isEnding(transaction)) return refused(errorCodes.concurrentTransactions)
    if (isCommitted) return refused(errorCodes.invalidTxnState)
    // No transaction is open, but a request that begins one may be in flight. The new epoch fences it.
    const empty: Transaction = { ...newTransaction(producer, moment), phase: 'aborted' }
    return changed({
      ...before,
      producer: nextEpoch(producer, moment),
      previous: producer,
      transaction: empty,
    })
  }
  return isDone || isUnderWay ? unchanged : refused(errorCodes.invalidTxnState)
}

/** Aborts the open transaction. Its producer needs a new epoch to continue. */
function expire(
  before: TransactionalProducer,
  transaction: Transaction,
  moment: Moment,
): TransactionalProducer {
  return {
    ...before,
    producer: nextEpoch(before.producer, moment),
    previous: undefined,
    transaction: { ...transaction, phase: 'aborting', producer: markerEpoch(before.producer) },
  }
}

function complete(before: TransactionalProducer, transaction: Transaction): Change {
  if (!isEnding(transaction)) return unchanged
  const phase = transaction.phase === 'committing' ? 'committed' : 'aborted'
  const ended: Transaction = { ...transaction, phase, partitions: new Map(), offsets: new Map() }
  return changed({ ...before, transaction: ended })
}

function nextEpoch({ id, epoch }: ProducerEpoch, { freeProducerId }: Moment): ProducerEpoch {
  return epoch < epochMax ? { id, epoch: epoch + 1 } : { id: freeProducerId, epoch: 0 }
}

function markerEpoch({ id, epoch }: ProducerEpoch): ProducerEpoch {
  return { id, epoch: epoch + 1 }
}

function isSame(left: ProducerEpoch | undefined, right: ProducerEpoch | undefined): boolean {
  return left?.id === right?.id && left?.epoch === right?.epoch
}

function changed(next: TransactionalProducer): Change {
  return { errorCode: errorCodes.none, next }
}

function refused(errorCode: number): Change {
  return { errorCode, next: undefined }
}
