import type { Logger, Time } from '../../../base/io/index.ts'
import { assert, isQuorateError } from '../../../base/util/index.ts'
import { errorCodes } from '../../codec/index.ts'
import {
  isEnding,
  type Mark,
  refusedTransaction,
  type TransactionCommand,
  type TransactionResult,
  type TransactionRow,
} from '../../state/index.ts'
import { type AddOffsets, type JoinTransaction, type TransactionStore, topicIdOf } from '../contract/index.ts'
import type { ConfirmedTopics } from '../metadata/index.ts'
import type { Ask, Coordinators, GroupAccess, Replica } from '../partitions/index.ts'
import { JoinedPartitions } from './joined-partitions.ts'
import type { ProducerIds } from './producer-ids.ts'

export interface TransactionCoordinatorOptions {
  readonly time: Pick<Time, 'monotonicMs'>
  readonly logger: Logger
  readonly groups: GroupAccess
  readonly coordinators: Coordinators
  readonly producerIds: Pick<ProducerIds, 'grant'>
  /** Whether a backup holds back the markers of this transaction for a moment. */
  isHeld(coordinator: number, transaction: number): boolean
  confirmTopics(timeoutMs: number): Promise<ConfirmedTopics>
}

const markTimeoutMs = 5_000
/** One command has at most this many markers. */
const marksMax = 1_000
/** A client waits this long for the markers of its last transaction. So consumers see its end before the client continues. */
const endWaitMs = 1_000

/**
 * Ends transactions with a two-phase commit across partition groups.
 *
 * 1. The group with the slot of the transactional id stores the outcome. From then on, it is decided.
 * 2. Each partition of the transaction gets a marker with the outcome, through a command in its partition group.
 * 3. If the slots are spread, the coordinator of each consumer group with staged offsets gets the outcome.
 * 4. The group of step 1 stores that this is done. If it has all slots, the offsets become visible now.
 *
 * Its leader does 2 to 4 for all transactions that are decided. So after a failure between any two steps, the next leader
 * continues. Steps that are done twice change nothing.
 */
export class TransactionCoordinator implements TransactionStore {
  readonly #options: TransactionCoordinatorOptions
  readonly #askCoordinator: Ask<TransactionCommand, TransactionResult>
  readonly #joined = new JoinedPartitions()
  /** Numbers of the transactions that are being ended. */
  readonly #busy = new Set<number>()
  /** Since when this node, as the leader, knows each open transaction. A new leader gives each its full time again. */
  #openSinceMs = new Map<number, number>()

  constructor(options: TransactionCoordinatorOptions) {
    this.#options = options
    this.#askCoordinator = options.groups.define(
      'transaction',
      (group, command: TransactionCommand, timeoutMs) => this.#propose(group, command, timeoutMs),
    )
  }

  async change(command: TransactionCommand, timeoutMs: number): Promise<TransactionResult> {
    const group = this.#options.coordinators.requireLed(command.transactionalId)
    const result = await this.#propose(group, { ...command, term: group.term }, timeoutMs)
    if (command.kind === 'endTransaction' && result.errorCode === errorCodes.none) {
      this.#endDecided(group)
      const { number = 0 } = group.log.transaction(command.transactionalId)?.transaction ?? {}
      // While a backup holds the markers back, the response waits longer: the producer must not act on an outcome that the backup
      // lacks.
      const waitMs = this.#options.isHeld(group.number, number) ? timeoutMs : Math.min(timeoutMs, endWaitMs)
      await this.#waitEnded(group, command.transactionalId, waitMs)
    }
    return result
  }

  async addOffsets(request: AddOffsets, checkMember: () => number, timeoutMs: number): Promise<number> {
    const { coordinators } = this.#options
    const { transactionalId, group: consumers, offsets } = request
    const group = coordinators.requireLed(consumers)
    const { term } = group
    if (group.log.coordinator.slots === undefined)
      return (await this.change({ kind: 'addOffsets', ...request }, timeoutMs)).errorCode
    // First the transaction notes the consumer group, so that it will tell that group's coordinator its outcome.
    const naming = { kind: 'addOffsets', ...request, offsets: [] } as const
    const { errorCode, transaction } = await this.#askCoordinator(
      coordinators.numberOf(transactionalId),
      naming,
      timeoutMs,
    )
    const refused = errorCode === errorCodes.none ? checkMember() : errorCode
    if (refused !== errorCodes.none) return refused
    const stage = {
      kind: 'stageOffsets',
      group: consumers,
      transactionalId,
      transaction,
      term,
      offsets,
    } as const
    return (await group.propose(stage, 'transaction', timeoutMs)).errorCode
  }

  async join(request: JoinTransaction, timeoutMs: number): Promise<TransactionResult> {
    const { groups, coordinators } = this.#options
    const { transactionalId, producer } = request
    const number = coordinators.numberOf(transactionalId)
    const row = groups.local(number)?.log.transaction(transactionalId)
    const transaction =
      this.#joinedIn(row, request) ?? this.#joinedIn(this.#joined.get(transactionalId), request)
    if (transaction !== undefined) return { ...refusedTransaction(errorCodes.none), producer, transaction }
    const result = await this.#askCoordinator(number, { kind: 'joinTransaction', ...request }, timeoutMs)
    if (result.errorCode === errorCodes.none && groups.led(number) === undefined)
      this.#joined.add(request, result.transaction)
    return result
  }

  find(transactionalId: string): TransactionRow | undefined {
    return this.#options.coordinators.requireLed(transactionalId).log.transaction(transactionalId)
  }

  all(coordinator: number): Iterable<TransactionRow> {
    return this.#options.coordinators.requireWhole(coordinator).log.transactions()
  }

  /** Continues what an earlier coordinator began, and aborts transactions that are open for too long. */
  poll(): void {
    const nowMs = this.#options.time.monotonicMs()
    const open = new Map<number, number>()
    for (const group of this.#options.coordinators.led()) {
      this.#endDecided(group)
      for (const row of group.log.unfinishedTransactions()) {
        const { transaction, timeoutMs } = row
        if (transaction?.phase !== 'open') continue
        const sinceMs = this.#openSinceMs.get(transaction.number) ?? nowMs
        open.set(transaction.number, sinceMs)
        if (nowMs - sinceMs > timeoutMs) this.#once(row, () => this.#expire(group, row))
      }
    }
    this.#openSinceMs = open
  }

  /**
   * Returns the number of the open transaction if this node knows that the partitions have joined it, so that no command is
   * needed. `known` may be stale: the transaction may have ended, and the producer may have begun another one. That is safe,
   * because this node leads the partitions, and the next transaction begins only when they have the marker of the last one.
   */
  #joinedIn(known: ReturnType<JoinedPartitions['get']>, request: JoinTransaction): number | undefined {
    const { id, epoch } = request.producer
    const { producer, transaction } = known ?? {}
    if (transaction?.phase !== 'open' || producer?.id !== id || producer.epoch !== epoch) return undefined
    const hasJoined = request.partitions.every(
      ({ partition, group }) =>
        transaction.partitions.has(partition) &&
        this.#options.groups.local(group)?.log.acceptsTransaction(partition, id, transaction.number) === true,
    )
    return hasJoined ? transaction.number : undefined
  }

  /**
   * Proposes a command, and proposes it again once the last transaction of the producer has ended. `initProducer` is not
   * repeated, so its client must ask again: the client may have abandoned this request and got its epoch with another one, which
   * a second attempt here would fence.
   */
  async #propose(group: Replica, command: TransactionCommand, timeoutMs: number): Promise<TransactionResult> {
    const { time, producerIds } = this.#options
    const untilMs = time.monotonicMs() + timeoutMs
    const leftMs = (): number => Math.max(1, untilMs - time.monotonicMs())
    const isNewEpoch = command.kind === 'initProducer'
    // Ids are fetched in advance only for a new producer. Any other command needs one only after 32,766 epochs.
    const isNewId = isNewEpoch && group.log.transaction(command.transactionalId) === undefined
    if (isNewId && group.log.coordinator.needsProducerIds) await producerIds.grant(group, leftMs())
    for (;;) {
      const result = await group.propose(command, 'transaction', leftMs())
      if (result.errorCode === errorCodes.coordinatorLoadInProgress && group.log.coordinator.needsProducerIds)
        await producerIds.grant(group, leftMs())
      if (result.errorCode !== errorCodes.concurrentTransactions) return result
      this.#endDecided(group)
      const waitMs = isNewEpoch ? Math.min(leftMs(), endWaitMs) : leftMs()
      const hasEnded = await this.#waitEnded(group, command.transactionalId, waitMs)
      if (isNewEpoch || !hasEnded) return result
    }
  }

  /** Returns whether the transaction has ended in time. */
  async #waitEnded(group: Replica, transactionalId: string, timeoutMs: number): Promise<boolean> {
    try {
      await group.waitApplied(() => !isEnding(group.log.transaction(transactionalId)?.transaction), timeoutMs)
      return true
    } catch (error) {
      if (isQuorateError(error, 'revision-wait-timeout')) return false
      throw error
    }
  }

  #endDecided(group: Replica): void {
    if (!group.isReady) return
    for (const row of group.log.unfinishedTransactions()) {
      const { transaction } = row
      if (isEnding(transaction) && !this.#options.isHeld(group.number, transaction?.number ?? 0))
        this.#once(row, () => this.#end(group, row))
    }
  }

  async #end(group: Replica, { transactionalId, transaction }: TransactionRow): Promise<void> {
    assert(transaction !== undefined && isEnding(transaction), 'markers follow the decision')
    const { groups, coordinators } = this.#options
    const { number, phase, producer } = transaction
    const staging = group.log.coordinator.slots === undefined ? [] : [...transaction.offsets.keys()]
    const byGroup = new Map<number, Mark[]>()
    for (const [partition, joinedIn] of transaction.partitions) {
      const isCommitted = phase === 'committing'
      const mark = { partition, transaction: number, isCommitted, producer, coordinatorEpoch: group.term }
      const groupNumber = groups.groupOf(partition) ?? joinedIn
      const marks = byGroup.get(groupNumber)
      if (marks === undefined) byGroup.set(groupNumber, [mark])
      else marks.push(mark)
    }
    await Promise.all(Array.from(byGroup, ([groupNumber, marks]) => this.#mark(groupNumber, marks)))
    const ended = { transactionalId, transaction: number }
    for (const consumers of staging) {
      const settle = {
        kind: 'settleOffsets',
        ...ended,
        group: consumers,
        isCommitted: phase === 'committing',
      } as const
      await groups.propose(coordinators.numberOf(consumers), settle, 'done', markTimeoutMs)
    }
    const complete = { kind: 'completeTransaction', ...ended } as const
    await group.propose(
      staging.length > 0 ? { ...complete, hasSettled: true } : complete,
      'transaction',
      markTimeoutMs,
    )
  }

  async #mark(groupNumber: number, marks: readonly Mark[]): Promise<void> {
    const { groups, confirmTopics } = this.#options
    try {
      for (let i = 0; i < marks.length; i += marksMax)
        await groups.propose(
          groupNumber,
          { kind: 'mark', marks: marks.slice(i, i + marksMax) },
          'done',
          markTimeoutMs,
        )
    } catch (error) {
      // The partitions of deleted topics are left out in a second attempt: nobody knows where a split has put them, and they need
      // no marker.
      const isKnown = ({ partition }: Mark): boolean => groups.groupOf(partition) !== undefined
      const unknown = marks.filter((mark) => !isKnown(mark))
      if (!isQuorateError(error, 'not-leader') || unknown.length === 0) throw error
      const topics = await confirmTopics(markTimeoutMs)
      if (!unknown.every(({ partition }) => topics.isDeleted(topicIdOf(partition)))) throw error
      await this.#mark(
        groupNumber,
        marks.filter((mark) => !unknown.includes(mark)),
      )
    }
  }

  async #expire(group: Replica, row: TransactionRow): Promise<void> {
    const { transactionalId, transaction, timeoutMs } = row
    if (transaction === undefined) return
    const command = { kind: 'expireTransaction', transactionalId, transaction: transaction.number } as const
    const { errorCode } = await this.#propose(group, command, markTimeoutMs)
    if (errorCode === errorCodes.none)
      this.#options.logger.log('info', 'transaction-expired', { transactionalId, timeoutMs })
  }

  /**
   * Runs `work` unless other work for this transaction is under way. After a failure, `poll` tries again, here or on the next
   * leader.
   */
  #once({ transactionalId, transaction }: TransactionRow, work: () => Promise<void>): void {
    const { number } = transaction ?? {}
    if (number === undefined || this.#busy.has(number)) return
    this.#busy.add(number)
    work().then(
      () => this.#busy.delete(number),
      (error: unknown) => {
        this.#busy.delete(number)
        if (!isQuorateError(error)) throw error
        const cause = error.message
        this.#options.logger.log('debug', 'transaction-not-ended', { transactionalId, cause })
      },
    )
  }
}
