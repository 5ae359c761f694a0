import { errorCodes } from '../codec/index.ts'
import type { PartitionName, TransactionCommand, TransactionResult } from './contract.ts'
import {
  assertStep,
  changeTransaction,
  isEnding,
  type Moment,
  type Transaction,
  type TransactionalProducer,
} from './transaction-rules.ts'

/** Unused producers expire after this time: Kafka's default. */
const expiryMs = 7 * 24 * 60 * 60 * 1_000

/** Above this number of producers, the least recently used ones expire early. */
const defaultCountMax = 50_000
/** This share of the limit expires at once, because the search for the oldest producers takes a few milliseconds. */
const surplusShare = 1 / 10

/** A transactional producer in the state of its coordinator. */
export interface TransactionRow extends TransactionalProducer {
  readonly kind: 'transaction'
  readonly transactionalId: string
  /** Group clock at its last change. */
  readonly usedMs: number
  /** Number of the last snapshot that has this row. */
  snapshot: number
}

/** All transactional producers. Rows never change: a write replaces the row. */
export class Transactions {
  readonly #rows = new Map<string, TransactionRow>()
  /** The producers with a transaction that is open or ending. */
  readonly #unfinished = new Map<string, TransactionRow>()
  readonly #beforeRemoval: (row: TransactionRow) => void
  readonly #countMax: number

  /** `beforeRemoval` is called before a row is deleted or replaced. */
  constructor(beforeRemoval: (row: TransactionRow) => void, countMax: number = defaultCountMax) {
    this.#beforeRemoval = beforeRemoval
    this.#countMax = countMax
  }

  /** Returns all rows. Rows that are added during the iteration may be among them, removed ones are not. */
  rows(): IterableIterator<TransactionRow> {
    return this.#rows.values()
  }

  get(transactionalId: string): TransactionRow | undefined {
    return this.#rows.get(transactionalId)
  }

  unfinished(): Iterable<TransactionRow> {
    return this.#unfinished.values()
  }

  /** Partitions whose offset for `group` can still be changed by a transaction. */
  pendingOffsets(group: string): ReadonlySet<PartitionName> {
    const pending = new Set<PartitionName>()
    for (const { transaction } of this.#unfinished.values())
      for (const partition of transaction?.offsets.get(group)?.keys() ?? []) pending.add(partition)
    return pending
  }

  /**
   * Applies a command. In the result, `committed` is the transaction whose offsets the caller must commit, if any, and
   * `hasUsedId` says that `moment.freeProducerId` is used up.
   */
  apply(
    command: TransactionCommand,
    moment: Moment,
    stamp: { readonly usedMs: number; readonly snapshot: number },
  ): {
    readonly result: TransactionResult
    readonly committed: Transaction | undefined
    readonly hasUsedId: boolean
  } {
    const { transactionalId } = command
    const before = this.#rows.get(transactionalId)
    const hasRoom = before !== undefined || command.kind !== 'initProducer' || this.#makeRoom()
    const { errorCode, next } = changeTransaction(before, command, moment)
    const hasUsedId = next?.producer.id === moment.freeProducerId
    if (!hasRoom || (hasUsedId && moment.freeProducerId === -1)) {
      const result = refusedTransaction(errorCodes.coordinatorLoadInProgress)
      return { result, committed: undefined, hasUsedId: false }
    }
    if (before !== undefined && next !== undefined) assertStep(before, next)
    if (next !== undefined) this.put({ kind: 'transaction', transactionalId, ...next, ...stamp })
    const now = errorCode === errorCodes.none ? this.#rows.get(transactionalId) : undefined
    const result: TransactionResult = {
      kind: 'transaction',
      errorCode,
      producer: now?.producer,
      transaction: now?.transaction?.number ?? 0,
    }
    const isCommitted =
      next?.transaction?.phase === 'committed' && before?.transaction?.phase === 'committing'
    return { result, committed: isCommitted ? before.transaction : undefined, hasUsedId }
  }

  put(row: TransactionRow): void {
    const before = this.#rows.get(row.transactionalId)
    if (before !== undefined) this.#beforeRemoval(before)
    this.#rows.set(row.transactionalId, row)
    if (isUnfinished(row)) this.#unfinished.set(row.transactionalId, row)
    else this.#unfinished.delete(row.transactionalId)
  }

  remove(row: TransactionRow): void {
    this.#beforeRemoval(row)
    this.#rows.delete(row.transactionalId)
    this.#unfinished.delete(row.transactionalId)
  }

  /** Forgets the producers that were not used for a week. */
  expire(clockMs: number): void {
    this.#forget(clockMs - expiryMs)
  }

  /**
   * Makes room for a new producer by evicting the least recently used ones. Returns false if too many have unfinished
   * transactions; the client then tries again. The choice does not depend on the order of the rows, which differs between
   * replicas after a snapshot.
   */
  #makeRoom(): boolean {
    const surplus = Math.ceil(this.#countMax * surplusShare)
    if (this.#rows.size < this.#countMax + surplus) return true
    if (this.#rows.size - this.#unfinished.size < surplus) return false
    const finished = [...this.#rows.values()].filter((row) => !isUnfinished(row))
    const times = Float64Array.from(finished, ({ usedMs }) => usedMs).sort()
    this.#forget(times[surplus - 1] ?? -1)
    return true
  }

  /** Expires the producers that were last used at this time or earlier, and have no transaction that is unfinished. */
  #forget(usedMs: number): void {
    for (const row of this.#rows.values()) if (row.usedMs <= usedMs && !isUnfinished(row)) this.remove(row)
  }
}

export function refusedTransaction(errorCode: number): TransactionResult {
  return { kind: 'transaction', errorCode, producer: undefined, transaction: 0 }
}

function isUnfinished({ transaction }: TransactionalProducer): boolean {
  return transaction?.phase === 'open' || isEnding(transaction)
}
