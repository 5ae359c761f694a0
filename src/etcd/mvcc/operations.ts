/**
 * Puts, deletes and transactions: the checks that need no state, those on the state, and the execution.
 */
import {
  assert,
  compareBytes,
  finish,
  latin1FromBytes,
  present,
  type Steps,
  unreachable,
} from '../../base/util/index.ts'
import { transactionDepthMax } from './command-codec.ts'
import {
  type Compare,
  type DeleteRangeOperation,
  type DeleteRangeResult,
  type KeyInterval,
  type KeyValue,
  type Operation,
  type OperationResult,
  type PutOperation,
  type PutResult,
  type Refusal,
  refuse,
  type TransactionOperation,
  type TransactionResult,
  type TransactionSink,
} from './contract.ts'
import type { KeySpace } from './key-space.ts'
import type { LeaseTable } from './lease-table.ts'
import { checkRevision, rangeOf } from './range.ts'
import { decodeKey, encodeBounds, fetchWork, rowLease, sliceWork, workOfBytes } from './rows.ts'
import { noMore, type View, visitInterval } from './view.ts'

// ---- checks without the state -----------------------------------------------------------------------------

export interface OperationLimits {
  /**
   * Maximum number of compares, success operations and failure operations, each, of one transaction. Nested
   * transactions share what is left.
   */
  readonly transactionOperationsMax: number
}

export const defaultOperationLimits: OperationLimits = { transactionOperationsMax: 128 }
/** No limits, for the check in `apply`. The limit on operations belongs to the API and may differ between members. */
export const noOperationLimits: OperationLimits = { transactionOperationsMax: Number.MAX_SAFE_INTEGER }

/** Checks everything that does not depend on the state. Returns undefined for a valid operation. */
export function checkOperation(operation: Operation, limits: OperationLimits): Refusal | undefined {
  if (operation.kind !== 'transaction') return checkSimple(operation)
  return (
    checkTransaction(operation, limits.transactionOperationsMax, 1) ??
    checkDuplicates(operation.success) ??
    checkDuplicates(operation.failure)
  )
}

function checkSimple(operation: Exclude<Operation, TransactionOperation>): Refusal | undefined {
  if (operation.key.length === 0) return refuse('key-empty', `a ${operation.kind} has an empty key`)
  if (operation.kind !== 'put') return undefined
  if (operation.ignoreValue && operation.value.length > 0) {
    return refuse('value-provided', 'a put that keeps the value brings one')
  }
  if (operation.ignoreLease && operation.lease !== 0n) {
    return refuse('lease-provided', 'a put that keeps the lease brings one')
  }
  return undefined
}

function checkTransaction(
  transaction: TransactionOperation,
  operationsMax: number,
  depth: number,
): Refusal | undefined {
  const { compare, success, failure } = transaction
  const count = Math.max(compare.length, success.length, failure.length)
  if (count > operationsMax) {
    return refuse(
      'too-many-operations',
      `a transaction has ${count} operations, allowed are ${operationsMax} (--max-txn-ops)`,
    )
  }
  if (depth > transactionDepthMax) {
    return refuse('too-many-operations', `a transaction is nested deeper than ${transactionDepthMax}`)
  }
  for (const one of compare) {
    if (one.key.length === 0) return refuse('key-empty', 'a compare has an empty key')
  }
  for (const operations of [success, failure]) {
    for (const operation of operations) {
      const refusal =
        operation.kind === 'transaction'
          ? checkTransaction(operation, operationsMax - count, depth + 1)
          : checkSimple(operation)
      if (refusal !== undefined) return refusal
    }
  }
  return undefined
}

// ---- a transaction must not put a key twice, nor put and delete it ----------------------------------------

/** Keys that a branch puts, and intervals that it deletes. */
interface Footprint {
  readonly puts: Set<string>
  readonly deletes: IntervalSet
}

function checkDuplicates(operations: readonly Operation[]): Refusal | undefined {
  const footprint = footprintOf(operations)
  return footprint === undefined
    ? refuse('duplicate-key', 'a transaction changes one key more than once')
    : undefined
}

/**
 * Returns what the operations put and delete, or undefined when a key is changed twice. The checks have etcd's order and
 * therefore its two gaps: a put in a nested transaction passes together with a delete in a later nested one, and any put passes
 * together with a delete without an upper bound. Such operations are applied in order.
 */
function footprintOf(operations: readonly Operation[]): Footprint | undefined {
  const puts = new Set<string>()
  const deletes = new IntervalSet()
  for (const operation of operations) if (operation.kind === 'deleteRange') deletes.add(operation)
  for (const operation of operations) {
    if (operation.kind !== 'transaction') continue
    const success = footprintOf(operation.success)
    const failure = footprintOf(operation.failure)
    if (success === undefined || failure === undefined) return undefined
    for (const key of success.puts) if (puts.has(key) || deletes.covers(key)) return undefined
    for (const key of failure.puts) {
      // Only one branch runs, so both may put the same key.
      if ((puts.has(key) && !success.puts.has(key)) || deletes.covers(key)) return undefined
    }
    for (const key of success.puts) puts.add(key)
    for (const key of failure.puts) puts.add(key)
    deletes.addAll(success.deletes)
    deletes.addAll(failure.deletes)
  }
  for (const operation of operations) {
    if (operation.kind !== 'put') continue
    const key = latin1FromBytes(operation.key)
    if (puts.has(key) || deletes.covers(key)) return undefined
    puts.add(key)
  }
  return { puts, deletes }
}

/** Half-open interval of keys, as strings with one character per byte. */
interface TextInterval {
  readonly first: string
  readonly end: string
}

class IntervalSet {
  #intervals: TextInterval[] = []
  /** The intervals sorted by `first` and merged where they touch. Computed when needed. */
  #merged: TextInterval[] | undefined

  add(interval: KeyInterval): void {
    const { key, rangeEnd } = interval
    const first = latin1FromBytes(key)
    if (rangeEnd.length === 0) this.#push({ first, end: `${first}\0` })
    // A delete without an upper bound is ignored here. Its `rangeEnd` is a zero byte, which etcd takes for an empty
    // interval.
    else if (compareBytes(key, rangeEnd) < 0) this.#push({ first, end: latin1FromBytes(rangeEnd) })
  }

  addAll(other: IntervalSet): void {
    for (const interval of other.#intervals) this.#push(interval)
  }

  covers(key: string): boolean {
    if (this.#intervals.length === 0) return false
    this.#merged ??= mergeIntervals(this.#intervals)
    const merged = this.#merged
    let low = 0
    let high = merged.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((merged[middle] as TextInterval).first <= key) low = middle + 1
      else high = middle
    }
    const last = merged[low - 1]
    return last !== undefined && key < last.end
  }

  #push(interval: TextInterval): void {
    this.#intervals.push(interval)
    this.#merged = undefined
  }
}

function mergeIntervals(intervals: readonly TextInterval[]): TextInterval[] {
  const sorted = [...intervals].sort((left, right) => (left.first < right.first ? -1 : 1))
  const merged: TextInterval[] = []
  for (const next of sorted) {
    const last = merged[merged.length - 1]
    if (last === undefined || last.end < next.first) merged.push(next)
    else if (next.end > last.end) merged[merged.length - 1] = { first: last.first, end: next.end }
  }
  return merged
}

// ---- compares, all evaluated before the first write -------------------------------------------------------

/**
 * The chosen branch of each transaction, true for success. The outer transaction comes first, then the nested ones of
 * its branch in order.
 */
export type Path = boolean[]

/**
 * Evaluates the compares of a transaction and its nested ones, all on the same state, and returns the chosen branches.
 */
export function* choosePath(view: View, transaction: TransactionOperation): Generator<void, Path, void> {
  let succeeded = true
  for (const compare of transaction.compare) {
    if (!(yield* evaluate(view, compare))) {
      succeeded = false
      break
    }
  }
  const path = [succeeded]
  for (const operation of branchOf(transaction, succeeded)) {
    if (operation.kind === 'transaction') path.push(...(yield* choosePath(view, operation)))
  }
  return path
}

function branchOf(transaction: TransactionOperation, succeeded: boolean): readonly Operation[] {
  return succeeded ? transaction.success : transaction.failure
}

/** Evaluates one compare. On a range it must be true for all keys. An empty range counts as one missing key. */
function* evaluate(view: View, compare: Compare): Generator<void, boolean, void> {
  if (compare.rangeEnd.length === 0)
    return isTrueFor(compare, view.keys.peekPairAt(compare.key, view.revision))
  let isEmpty = true
  let all = true
  yield* visitInterval(view, compare, (_encodedKey, modRevision, sub) => {
    isEmpty = false
    const pair = view.keys.peekPair(modRevision, sub)
    all = isTrueFor(compare, pair)
    return all ? fetchWork + workOfBytes(pair.value.length) : noMore
  })
  // A scan that is shorter than a slice never pauses, but a transaction can have many. So a pause follows each one.
  yield
  view.resumed()
  return isEmpty ? isTrueFor(compare, undefined) : all
}

/** Evaluates a compare on one key. For a missing key all numbers are 0, and a compare of the value is always false. */
function isTrueFor(compare: Compare, pair: KeyValue | undefined): boolean {
  if (pair === undefined && compare.target === 'value') return false
  const order = orderOf(compare, pair)
  switch (compare.result) {
    case 'equal':
      return order === 0
    case 'notEqual':
      return order !== 0
    case 'greater':
      return order > 0
    case 'less':
      return order < 0
    default:
      return unreachable(compare.result, 'a compare has a result')
  }
}

function orderOf(compare: Compare, pair: KeyValue | undefined): number {
  switch (compare.target) {
    case 'version':
      return (pair?.version ?? 0) - compare.number
    case 'create':
      return (pair?.createRevision ?? 0) - compare.number
    case 'mod':
      return (pair?.modRevision ?? 0) - compare.number
    case 'value':
      return pair === undefined ? 0 : compareBytes(pair.value, compare.value)
    case 'lease': {
      const left = BigInt.asIntN(64, pair?.lease ?? 0n)
      const right = BigInt.asIntN(64, compare.lease)
      return left < right ? -1 : left > right ? 1 : 0
    }
    default:
      return unreachable(compare.target, 'a compare has a target')
  }
}

// ---- checks on the state, all made before the first write -------------------------------------------------

/**
 * Checks a put outside of a transaction. As in etcd, it checks the lease first, and a put in a transaction checks the
 * key first.
 */
export function validatePut(
  keys: KeySpace,
  leases: LeaseTable,
  operation: PutOperation,
): Refusal | undefined {
  return checkLease(leases, operation) ?? checkKept(keys, operation, [])
}

function checkLease(leases: LeaseTable, operation: PutOperation): Refusal | undefined {
  if (operation.lease === 0n || leases.has(operation.lease)) return undefined
  return refuse('lease-not-found', 'a put names a lease that does not exist')
}

/**
 * Checks that the key exists when the put keeps its value or lease. `deletes` are the earlier deletes of the same
 * transaction.
 */
function checkKept(
  keys: KeySpace,
  operation: PutOperation,
  deletes: readonly KeyInterval[],
): Refusal | undefined {
  const { key, ignoreValue, ignoreLease } = operation
  if (!ignoreValue && !ignoreLease) return undefined
  if (keys.liveRow(key) !== undefined && !deletes.some((one) => covers(one, key))) return undefined
  return refuse('key-not-found', 'a put keeps value or lease of a key that does not exist')
}

function covers({ key: first, rangeEnd }: KeyInterval, key: Uint8Array): boolean {
  if (rangeEnd.length === 0) return compareBytes(first, key) === 0
  const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0
  return compareBytes(first, key) <= 0 && (isOpen || compareBytes(key, rangeEnd) < 0)
}

/**
 * Checks the chosen branches. `leases` is undefined for a read-only transaction. As in etcd, all puts are checked
 * before any range, so a transaction with two faults has one defined response.
 *
 * A put cannot keep the value or lease of a key that the same transaction deletes before it. etcd panics there, each
 * time it applies the command.
 */
export function validatePath(
  keys: KeySpace,
  leases: LeaseTable | undefined,
  transaction: TransactionOperation,
  path: Path,
): Refusal | undefined {
  const deletes: KeyInterval[] = []
  const checkWrite = (operation: Operation): Refusal | undefined => {
    if (operation.kind === 'range') return undefined
    if (leases === undefined) return writesInRead
    if (operation.kind === 'deleteRange') deletes.push(operation)
    if (operation.kind !== 'put') return undefined
    return checkKept(keys, operation, deletes) ?? checkLease(leases, operation)
  }
  const checkRead = (operation: Operation): Refusal | undefined =>
    operation.kind === 'range' ? checkRevision(keys, operation.revision) : undefined
  return (
    validateBranch(transaction, path.values(), checkWrite) ??
    validateBranch(transaction, path.values(), checkRead)
  )
}

/** Returns the first refusal on the chosen path. Consumes `path` in its order. */
function validateBranch(
  transaction: TransactionOperation,
  path: Iterator<boolean>,
  check: (operation: Operation) => Refusal | undefined,
): Refusal | undefined {
  for (const operation of branchOf(transaction, nextOf(path))) {
    const refusal =
      check(operation) ??
      (operation.kind === 'transaction' ? validateBranch(operation, path, check) : undefined)
    if (refusal !== undefined) return refusal
  }
  return undefined
}

const writesInRead: Refusal = refuse('invalid-argument', 'a read-only transaction must not write')

function nextOf(path: Iterator<boolean>): boolean {
  return present(path.next().value as boolean | undefined, 'the path has a branch for each transaction')
}

// ---- execution --------------------------------------------------------------------------------------------

export function executePut(keys: KeySpace, operation: PutOperation): PutResult {
  const { key, previous, ignoreValue, ignoreLease } = operation
  let { value, lease } = operation
  let old: KeyValue | undefined
  if (previous || ignoreValue) {
    old = keys.pairAt(key, keys.newest)
    if (ignoreValue) value = present(old, 'the key exists: it was checked').value
  }
  if (ignoreLease) lease = rowLease(present(keys.liveRow(key), 'the key exists: it was checked'))
  keys.put(key, value, lease)
  return { kind: 'put', previous: previous ? old : undefined, revision: keys.newest }
}

/** Number of keys that a delete lists at once. A list of all keys could take more memory than the deletes themselves. */
export const deletesPerSlice = 1024

export function* executeDelete(keys: KeySpace, operation: DeleteRangeOperation): Steps<DeleteRangeResult> {
  const previous: KeyValue[] = []
  let deleted = 0
  const bounds = encodeBounds(operation.key, operation.rangeEnd)
  for (let isOver = false; !isOver;) {
    if (bounds !== undefined && keys.changes >= keys.directDeletesMax) {
      yield* keys.deleteMany(bounds, undefined, (old) => {
        deleted++
        if (operation.previous) previous.push(keys.pairOfRow(old))
      })
      break
    }
    const countMax = Math.min(deletesPerSlice, keys.directDeletesMax)
    const slice = firstLiveKeys(keys, operation, countMax)
    for (const key of slice) {
      if (deleted++ > 0) yield
      if (operation.previous) {
        previous.push(present(keys.pairAt(key, keys.newest), 'a deleted key existed'))
      }
      keys.delete(key)
    }
    isOver = slice.length < countMax
  }
  return { kind: 'deleteRange', deleted, previous, revision: keys.newest }
}

function firstLiveKeys(keys: KeySpace, interval: KeyInterval, countMax: number): Uint8Array[] {
  if (interval.rangeEnd.length === 0) {
    return keys.liveRow(interval.key) === undefined ? [] : [interval.key]
  }
  const found: Uint8Array[] = []
  const search = visitInterval(currentView(keys), interval, (encodedKey) => {
    found.push(decodeKey(encodedKey))
    return found.length < countMax ? 1 : noMore
  })
  finish(search)
  return found
}

/** The state inside a command. It includes the writes of the command's earlier operations. */
export function currentView(keys: KeySpace): View {
  return { keys, revision: keys.newest, resumed: () => undefined }
}

/** Executes the chosen branches. All checks have passed before. */
export function executeTransaction(
  keys: KeySpace,
  transaction: TransactionOperation,
  path: Path,
): Steps<TransactionResult> {
  return executeBranch(keys, transaction, path.values())
}

function* executeBranch(
  keys: KeySpace,
  transaction: TransactionOperation,
  path: Iterator<boolean>,
): Steps<TransactionResult> {
  const succeeded = nextOf(path)
  const results: OperationResult[] = []
  for (const operation of branchOf(transaction, succeeded)) {
    switch (operation.kind) {
      case 'range': {
        const revision = operation.revision > 0 ? operation.revision : keys.newest
        const view = { ...currentView(keys), revision }
        results.push({ ...(yield* rangeOf(view, operation)), revision: keys.newest })
        break
      }
      case 'put':
        results.push(executePut(keys, operation))
        break
      case 'deleteRange':
        results.push(yield* executeDelete(keys, operation))
        break
      case 'transaction':
        results.push(yield* executeBranch(keys, operation, path))
        break
      default:
        unreachable(operation, 'an operation has a kind')
    }
  }
  return { kind: 'transaction', succeeded, results, revision: keys.newest }
}

/** Executes a read-only transaction, whose path was validated. */
export function* readBranch(
  view: View,
  transaction: TransactionOperation,
  path: Path,
  sink: TransactionSink | undefined,
): Generator<void, TransactionResult, void> {
  const succeeded = path[0] === true
  const results: OperationResult[] = []
  let work = 0
  for (const operation of branchOf(transaction, succeeded)) {
    assert(operation.kind === 'range', 'a read-only transaction holds only ranges')
    const revision = operation.revision > 0 ? operation.revision : view.revision
    const result = yield* rangeOf({ ...view, revision }, operation, sink)
    // A range that is shorter than a slice never pauses, but a transaction can have many. So their work is added up here.
    work += result.count * fetchWork + workOfBytes(sink?.size ?? 0)
    sink?.endRange(result)
    results.push({ ...result, revision: view.revision })
    if (work < sliceWork) continue
    work = 0
    yield
    view.resumed()
  }
  return { kind: 'transaction', succeeded, results, revision: view.revision }
}
