import { errorCodes } from '../codec/index.ts'
import type { ConsumerGroups, GroupRow, OffsetRow } from './consumer-groups.ts'
import type {
  CommittedOffset,
  CoordinatorCommand,
  EventResult,
  PartitionName,
  TransactionCommand,
} from './contract.ts'
import { slotCount, slotOf, slottedNumber } from './slots.ts'
import { StagedOffsets, type StagedRow } from './staged-offsets.ts'
import { refusedTransaction, type TransactionRow, Transactions } from './transactions.ts'

/** The slots that a partition group owns, and its producer ids. The row exists once a split has spread the slots. */
export interface SlotsRow {
  readonly kind: 'slots'
  readonly slots: ReadonlySet<number>
  /**
   * The next unused id for transactional producers. The first group has reserved the ids up to `producerIdEnd` for this group.
   */
  readonly nextProducerId: number
  readonly producerIdEnd: number
  /** Number of the last snapshot that has this row. */
  snapshot: number
}

export type CoordinatorRow = OffsetRow | GroupRow | TransactionRow | StagedRow | SlotsRow

/** The place of a command in the log, and the part of the state that is kept outside. */
interface CommandContext {
  readonly entry: { readonly index: number; readonly term: number; readonly timeMs: number }
  readonly head: { readonly clockMs: number; nextProducerId: number }
  /** Number of the last snapshot that was opened. */
  readonly snapshot: number
}

const done: EventResult = { kind: 'done' }
const moved: EventResult = { kind: 'moved' }

/**
 * The consumer groups and transactions that a partition group coordinates.
 *
 * The first group has all slots until a split takes some. Until then, a transaction keeps its offsets itself, and the entry that
 * completes it commits them. Afterwards they are staged with their consumer group, which gets the outcome as a partition does.
 */
export class CoordinatorState {
  readonly transactions: Transactions
  readonly #groups: ConsumerGroups
  readonly #staged: StagedOffsets
  readonly #beforeRemoval: (row: CoordinatorRow) => void
  #share: SlotsRow | undefined

  /** `beforeRemoval` is called before a row is deleted or replaced. */
  constructor(groups: ConsumerGroups, beforeRemoval: (row: CoordinatorRow) => void) {
    this.transactions = new Transactions(beforeRemoval)
    this.#groups = groups
    this.#staged = new StagedOffsets(beforeRemoval)
    this.#beforeRemoval = beforeRemoval
  }

  /**
   * The slots that this group owns; the same object until the next split. Undefined before the slots are spread: the first group
   * then owns all, and any other group none.
   */
  get slots(): ReadonlySet<number> | undefined {
    return this.#share?.slots
  }

  /** Whether a command that gives a producer a new id must wait for `grantProducerIds`. */
  get needsProducerIds(): boolean {
    return this.#share !== undefined && this.#share.nextProducerId >= this.#share.producerIdEnd
  }

  /** Whether a split has given away this consumer group or transactional id. */
  hasGivenAway(id: string): boolean {
    return this.#share !== undefined && !this.#share.slots.has(slotOf(id))
  }

  /** Partitions whose committed offset can still be changed by a transaction. */
  pendingOffsets(group: string): ReadonlySet<PartitionName> {
    return this.#share === undefined
      ? this.transactions.pendingOffsets(group)
      : new Set(this.#staged.partitionsOf(group))
  }

  /** The rows besides those of `ConsumerGroups`. */
  *rows(): Generator<CoordinatorRow, void, void> {
    yield* this.transactions.rows()
    yield* this.#staged.rows()
    if (this.#share !== undefined) yield this.#share
  }

  put(row: TransactionRow | StagedRow | SlotsRow): void {
    if (row.kind === 'transaction') this.transactions.put(row)
    else if (row.kind === 'staged') this.#staged.put(row)
    else {
      if (this.#share !== undefined) this.#beforeRemoval(this.#share)
      this.#share = row
    }
  }

  expire(clockMs: number): void {
    this.transactions.expire(clockMs)
    this.#staged.expire(clockMs)
  }

  apply(command: CoordinatorCommand, context: CommandContext): EventResult {
    const { head, snapshot } = context
    if (command.kind === 'reserveProducerIds') {
      const first = head.nextProducerId
      head.nextProducerId += command.count
      return { kind: 'producerIds', first }
    }
    if (command.kind === 'grantProducerIds') {
      const { first: nextProducerId, count } = command
      // A command that arrives twice must not give the same ids again.
      if (this.#share !== undefined && nextProducerId >= this.#share.producerIdEnd)
        this.put({ ...this.#share, nextProducerId, producerIdEnd: nextProducerId + count, snapshot })
      return done
    }
    if (command.kind === 'addOffsets' || !('group' in command))
      return this.#changeTransaction(command, context)
    if (this.hasGivenAway(command.group)) return moved
    switch (command.kind) {
      case 'commitOffsets':
        this.#commit(command.group, command.offsets, context)
        return done
      case 'deleteOffsets':
        this.#groups.deleteOffsets(command.group, command.partitions)
        return done
      case 'expireOffsets':
        this.#groups.expire(command.group, head.clockMs, command.unusedMs)
        return done
      case 'saveGroup':
        this.#groups.save(command.group, command.state?.slice(), { savedMs: head.clockMs, snapshot })
        return done
      case 'stageOffsets': {
        if (command.term !== context.entry.term) return refusedTransaction(errorCodes.notCoordinator)
        const isStaged = this.#staged.stage(command, command.offsets, { usedMs: head.clockMs, snapshot })
        if (!isStaged) return refusedTransaction(errorCodes.invalidTxnState)
        return { ...refusedTransaction(errorCodes.none), transaction: command.transaction }
      }
      case 'settleOffsets': {
        const offsets = this.#staged.settle(command, { usedMs: head.clockMs, snapshot })
        if (command.isCommitted) this.#commit(command.group, offsets, context)
        return done
      }
    }
  }

  /** Gives away `slots`, and returns the rows of the group that gets them. Without slots, nothing changes. */
  split(slots: readonly number[], { head, snapshot }: Omit<CommandContext, 'entry'>): CoordinatorRow[] {
    if (slots.length === 0) return []
    const noIds = { kind: 'slots', nextProducerId: 0, producerIdEnd: 0 } as const
    const before = this.#share ?? { ...noIds, slots: new Set(Array(slotCount).keys()) }
    if (this.#share === undefined) this.#stageAll({ usedMs: head.clockMs, snapshot })
    const given = new Set(slots.filter((slot) => before.slots.has(slot)))
    this.put({ ...before, slots: new Set([...before.slots].filter((slot) => !given.has(slot))), snapshot })
    const rows: CoordinatorRow[] = [{ ...noIds, slots: given, snapshot: 0 }]
    for (const group of [...this.#groups.names()].filter((name) => this.hasGivenAway(name))) {
      for (const row of this.#groups.offsetsOf(group)) rows.push({ ...row, snapshot: 0 })
      this.#groups.deleteOffsets(group, undefined)
    }
    for (const row of [...this.#groups.saved(), ...this.#staged.rows(), ...this.transactions.rows()]) {
      if (!this.hasGivenAway(row.kind === 'transaction' ? row.transactionalId : row.group)) continue
      rows.push({ ...row, snapshot: 0 })
      if (row.kind === 'transaction') this.transactions.remove(row)
      else if (row.kind === 'staged') this.#staged.remove(row)
      else this.#groups.save(row.group, undefined, row)
    }
    return rows
  }

  /** Stages the offsets of all unfinished transactions. Each transaction keeps only the names of its consumer groups. */
  #stageAll(stamp: { readonly usedMs: number; readonly snapshot: number }): void {
    for (const row of [...this.transactions.unfinished()]) {
      const { transactionalId, transaction } = row
      if (transaction === undefined) continue
      for (const [group, offsets] of transaction.offsets)
        this.#staged.stage(
          { group, transactionalId, transaction: transaction.number },
          offsets.values(),
          stamp,
        )
      const offsets = new Map(Array.from(transaction.offsets.keys(), (group) => [group, new Map()]))
      this.transactions.put({ ...row, transaction: { ...transaction, offsets }, snapshot: stamp.snapshot })
    }
  }

  #changeTransaction(command: TransactionCommand, context: CommandContext): EventResult {
    const { entry, head, snapshot } = context
    const { transactionalId } = command
    const share = this.#share
    if (share !== undefined && (this.hasGivenAway(transactionalId) || this.#predatesSplit(command)))
      return moved
    const freeProducerId = (share ?? head).nextProducerId
    const number = share === undefined ? entry.index : slottedNumber(slotOf(transactionalId), entry.index)
    const moment = { number, timeMs: entry.timeMs, term: entry.term }
    const { result, committed, hasUsedId } = this.transactions.apply(
      command,
      { ...moment, freeProducerId: this.needsProducerIds ? -1 : freeProducerId },
      { usedMs: head.clockMs, snapshot },
    )
    if (hasUsedId && share === undefined) head.nextProducerId++
    else if (hasUsedId && share !== undefined)
      this.put({ ...share, nextProducerId: freeProducerId + 1, snapshot })
    for (const [group, offsets] of committed?.offsets ?? []) this.#commit(group, offsets.values(), context)
    return result
  }

  /** Whether the command was proposed for the rules before a split, under which a transaction keeps its own offsets. */
  #predatesSplit(command: TransactionCommand): boolean {
    if (command.kind === 'addOffsets') return command.offsets.length > 0
    if (command.kind !== 'completeTransaction' || command.hasSettled === true) return false
    return (this.transactions.get(command.transactionalId)?.transaction?.offsets.size ?? 0) > 0
  }

  #commit(group: string, offsets: Iterable<CommittedOffset>, { head, snapshot }: CommandContext): void {
    const stamp = { committedMs: head.clockMs, snapshot }
    for (const offset of offsets) this.#groups.commit(group, offset, stamp)
  }
}
