import type { Logger, Time } from '../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { errorCodes } from '../codec/index.ts'
import {
  type EventCommand,
  type EventLog,
  type EventResult,
  isEnding,
  type Mark,
  type PartitionName,
  type TransactionCommand,
  type TransactionResult,
  type TransactionRow,
} from '../state/index.ts'
import type { JoinTransaction, TransactionStore } from './contract.ts'

/** The part of a partition group that the coordinator uses. */
export interface TransactionGroup {
  readonly log: EventLog
  readonly term: number
  readonly isReady: boolean
  requireReady(): void
  propose<Kind extends EventResult['kind']>(
    command: EventCommand,
    kind: Kind,
    timeoutMs: number,
  ): Promise<Extract<EventResult, { kind: Kind }>>
  /** Resolves when `isReached` returns true. It is called after entries were applied. Error: `revision-wait-timeout`. */
  waitApplied(isReached: () => boolean, timeoutMs: number): Promise<void>
}

export interface TransactionCoordinatorOptions {
  readonly time: Pick<Time, 'monotonicMs'>
  readonly logger: Logger
  /** Undefined: this node does not run it yet. Group 1 has the transactions. */
  group(number: number): TransactionGroup | undefined
}

const firstGroupNumber = 1
const markTimeoutMs = 5_000
/** Partitions in one command. */
const marksMax = 1_000
/** A client waits this long for the markers of its last transaction. So consumers see its end before the client continues. */
const endWaitMs = 1_000

/**
 * Ends transactions with a two-phase commit across partition groups.
 *
 * 1. The first partition group stores the outcome. From then on, it is decided.
 * 2. Each partition of the transaction gets a marker with the outcome, through a command in its partition group.
 * 3. The first partition group stores that this is done, and the offsets of the transaction become visible.
 *
 * The leader of the first partition group does 2 and 3 for all transactions that are decided. So after a failure between any
 * two steps, the next leader continues. Steps that are done twice change nothing.
 */
export class TransactionCoordinator implements TransactionStore {
  readonly #options: TransactionCoordinatorOptions
  /** Numbers of the transactions that are being ended. */
  readonly #busy = new Set<number>()
  /** Since when this node, as the leader, knows each open transaction. A new leader gives each its full time again. */
  #openSinceMs = new Map<number, number>()

  constructor(options: TransactionCoordinatorOptions) {
    this.#options = options
  }

  async change(command: TransactionCommand, timeoutMs: number): Promise<TransactionResult> {
    const group = this.#coordinated()
    const result = await this.#propose(group, { ...command, term: group.term }, timeoutMs)
    if (command.kind === 'endTransaction' && result.errorCode === errorCodes.none) {
      this.#endDecided(group)
      await this.#waitEnded(group, command.transactionalId, Math.min(timeoutMs, endWaitMs))
    }
    return result
  }

  async join(request: JoinTransaction, timeoutMs: number): Promise<TransactionResult> {
    const group = this.#firstGroup()
    const known = group.log.transaction(request.transactionalId)
    if (known !== undefined && this.#hasJoined(known, request))
      return {
        kind: 'transaction',
        errorCode: errorCodes.none,
        producer: known.producer,
        transaction: known.transaction?.number ?? 0,
      }
    return await this.#propose(group, { kind: 'joinTransaction', ...request }, timeoutMs)
  }

  find(transactionalId: string): TransactionRow | undefined {
    return this.#coordinated().log.transaction(transactionalId)
  }

  all(): Iterable<TransactionRow> {
    return this.#coordinated().log.transactions()
  }

  pendingOffsets(group: string): ReadonlySet<PartitionName> {
    return this.#coordinated().log.pendingOffsets(group)
  }

  /** Continues what an earlier coordinator began, and aborts transactions that are open for too long. */
  poll(): void {
    const group = this.#options.group(firstGroupNumber)
    if (group?.isReady !== true) {
      this.#openSinceMs.clear()
      return
    }
    this.#endDecided(group)
    const nowMs = this.#options.time.monotonicMs()
    const open = new Map<number, number>()
    for (const row of group.log.unfinishedTransactions()) {
      const { transaction, timeoutMs } = row
      if (transaction?.phase !== 'open') continue
      const sinceMs = this.#openSinceMs.get(transaction.number) ?? nowMs
      open.set(transaction.number, sinceMs)
      if (nowMs - sinceMs > timeoutMs) this.#once(row, () => this.#expire(group, row))
    }
    this.#openSinceMs = open
  }

  /**
   * Whether this node knows that the partitions have joined the open transaction, so that no command is needed. It may be behind:
   * the transaction may have ended, and the producer may have begun another one. But it leads the partitions, and the next
   * transaction begins only when they have the marker of the last one.
   */
  #hasJoined({ producer, transaction }: TransactionRow, request: JoinTransaction): boolean {
    const { id, epoch } = request.producer
    if (transaction?.phase !== 'open' || producer.id !== id || producer.epoch !== epoch) return false
    return request.partitions.every(
      ({ partition, group }) =>
        transaction.partitions.has(partition) &&
        this.#options.group(group)?.log.acceptsTransaction(partition, id, transaction.number) === true,
    )
  }

  #firstGroup(): TransactionGroup {
    const group = this.#options.group(firstGroupNumber)
    if (group === undefined) throw new QuorateError('not-leader', 'there is no partition group yet')
    return group
  }

  #coordinated(): TransactionGroup {
    const group = this.#firstGroup()
    group.requireReady()
    return group
  }

  /**
   * While the last transaction of the producer is ending, the command waits. Only a client that wants a new epoch must ask again.
   * It may have abandoned this request and got its epoch with another one. A second attempt here would take that away.
   */
  async #propose(
    group: TransactionGroup,
    command: TransactionCommand,
    timeoutMs: number,
  ): Promise<TransactionResult> {
    const { time } = this.#options
    const untilMs = time.monotonicMs() + timeoutMs
    const leftMs = (): number => Math.max(1, untilMs - time.monotonicMs())
    for (;;) {
      const result = await group.propose(command, 'transaction', leftMs())
      if (result.errorCode !== errorCodes.concurrentTransactions) return result
      this.#endDecided(group)
      const isNewEpoch = command.kind === 'initProducer'
      const waitMs = isNewEpoch ? Math.min(leftMs(), endWaitMs) : leftMs()
      const hasEnded = await this.#waitEnded(group, command.transactionalId, waitMs)
      if (isNewEpoch || !hasEnded) return result
    }
  }

  /** Returns whether the transaction has ended in time. */
  async #waitEnded(group: TransactionGroup, transactionalId: string, timeoutMs: number): Promise<boolean> {
    try {
      await group.waitApplied(() => !isEnding(group.log.transaction(transactionalId)?.transaction), timeoutMs)
      return true
    } catch (error) {
      if (isQuorateError(error, 'revision-wait-timeout')) return false
      throw error
    }
  }

  #endDecided(group: TransactionGroup): void {
    if (!group.isReady) return
    for (const row of group.log.unfinishedTransactions())
      if (isEnding(row.transaction)) this.#once(row, () => this.#end(group, row))
  }

  async #end(group: TransactionGroup, { transactionalId, transaction }: TransactionRow): Promise<void> {
    if (transaction === undefined) return
    const { number, phase, producer } = transaction
    const byGroup = new Map<number, Mark[]>()
    for (const [partition, groupNumber] of transaction.partitions) {
      const isCommitted = phase === 'committing'
      const mark = { partition, transaction: number, isCommitted, producer, coordinatorEpoch: group.term }
      const marks = byGroup.get(groupNumber)
      if (marks === undefined) byGroup.set(groupNumber, [mark])
      else marks.push(mark)
    }
    await Promise.all(Array.from(byGroup, ([groupNumber, marks]) => this.#mark(groupNumber, marks)))
    await group.propose(
      { kind: 'completeTransaction', transactionalId, transaction: number },
      'transaction',
      markTimeoutMs,
    )
  }

  async #mark(groupNumber: number, marks: readonly Mark[]): Promise<void> {
    const group = this.#options.group(groupNumber)
    if (group === undefined)
      throw new QuorateError('not-leader', `this node does not run partition group ${groupNumber}`)
    for (let i = 0; i < marks.length; i += marksMax)
      await group.propose({ kind: 'mark', marks: marks.slice(i, i + marksMax) }, 'done', markTimeoutMs)
  }

  async #expire(group: TransactionGroup, row: TransactionRow): Promise<void> {
    const { transactionalId, transaction, timeoutMs } = row
    if (transaction === undefined) return
    const command = { kind: 'expireTransaction', transactionalId, transaction: transaction.number } as const
    await group.propose(command, 'transaction', markTimeoutMs)
    this.#options.logger.log('info', 'transaction-expired', { transactionalId, timeoutMs })
  }

  /** Does one thing at a time for a transaction. After a failure, `poll` tries again, here or on the next leader. */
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
