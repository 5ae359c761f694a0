/**
 * The limit for what the ranges and compares of one transaction read. A small request can name the same keys hundreds of times.
 * Its response would fill the memory, and if it writes, every member would do all of that in one turn, again after each restart.
 * A transaction that reads no key more than twice is always within the limit.
 */
import { assert, QuorateError } from '../../base/util/index.ts'
import type { GrpcCall } from '../../net/grpc/index.ts'
import {
  everyKey,
  type KeyValue,
  plainRange,
  type RangeOperation,
  type RangeResult,
  type RangeSink,
  type TransactionOperation,
} from '../mvcc/index.ts'
import { checkWrite } from './access.ts'
import { inSlices } from './methods.ts'
import type { EtcdNode } from './node.ts'

/** Every transaction may read this much, however small the store is. */
const bytesAllowed = 256 * 1024 * 1024
const keysAllowed = 100_000
/** Above those amounts, a transaction may read the whole store this many times. */
const storeReadsMax = 2
/** Up to this many reads of single keys are not measured: even at the default size limit, they stay within `bytesAllowed`. */
const uncountedKeysMax = 128

/** Throws `request-too-large` if a transaction that has read `bytes` is over the limit. */
export function checkBytesRead(node: EtcdNode, bytes: number): void {
  if (bytes > bytesAllowed && bytes > storeReadsMax * node.maintenance.sizes().inUse)
    throw tooMuch(`${bytes} bytes`)
}

/**
 * Measures the reads of a writing transaction on this member, in slices, before it goes into the log. Returns undefined if it has
 * too few reads to exceed the limit. Errors: `request-too-large`, and those of `checkWrite`.
 */
export function checkReadsOfWrite(
  node: EtcdNode,
  call: GrpcCall,
  transaction: TransactionOperation,
): Promise<void> | undefined {
  const { intervals, keys } = countReads(transaction)
  if (intervals <= storeReadsMax && keys <= uncountedKeysMax) return undefined
  checkWrite(node, call, transaction)
  return Promise.resolve(inSlices(node.time, call, measure(node, transaction, nothing), () => undefined))
}

function countReads({ compare, success, failure }: TransactionOperation): {
  intervals: number
  keys: number
} {
  const count = { intervals: 0, keys: 0 }
  for (const part of [...compare, ...success, ...failure]) {
    if (!('kind' in part) || part.kind === 'range') count[part.rangeEnd.length > 0 ? 'intervals' : 'keys']++
    else if (part.kind === 'transaction') {
      const inner = countReads(part)
      count.intervals += inner.intervals
      count.keys += inner.keys
    }
  }
  return count
}

interface Amount {
  readonly keys: number
  readonly bytes: number
}
const nothing: Amount = { keys: 0, bytes: 0 }

/** Returns `before` plus what the compares and the larger branch read. */
function* measure(
  node: EtcdNode,
  transaction: TransactionOperation,
  before: Amount,
): Generator<void, Amount, void> {
  let compared = before
  for (const compare of transaction.compare)
    compared = yield* measureRange(node, plainRange(compare), compared)
  let most = compared
  for (const branch of [transaction.success, transaction.failure]) {
    let sum = compared
    for (const operation of branch) {
      if (operation.kind === 'range') sum = yield* measureRange(node, operation, sum)
      else if (operation.kind === 'transaction') sum = yield* measure(node, operation, sum)
    }
    most = { keys: Math.max(most.keys, sum.keys), bytes: Math.max(most.bytes, sum.bytes) }
  }
  return most
}

function* measureRange(node: EtcdNode, range: RangeOperation, before: Amount): Generator<void, Amount, void> {
  const counter = new PairCounter()
  // With a filter, a range does not use the cache, which holds encoded pairs.
  const result = yield* node.core.range({ ...range, modRevisionMin: range.modRevisionMin || 1 }, counter)
  yield
  // The transaction itself reports a refusal, if its branch is chosen.
  if (result.kind === 'refused') return before
  const keys = before.keys + (visitsAllKeys(range) ? result.count : counter.count)
  const bytes = before.bytes + counter.size
  checkBytesRead(node, bytes)
  if (keys > keysAllowed && keys > storeReadsMax * (yield* countAllKeys(node))) throw tooMuch(`${keys} keys`)
  return { keys, bytes }
}

function visitsAllKeys(range: RangeOperation): boolean {
  const { modRevisionMin, modRevisionMax, createRevisionMin, createRevisionMax } = range
  const isFiltered = modRevisionMin + modRevisionMax + createRevisionMin + createRevisionMax > 0
  return !range.countOnly && (isFiltered || range.sortTarget !== 'key' || range.sortOrder === 'descend')
}

function* countAllKeys({ core }: EtcdNode): Generator<void, number, void> {
  return ((yield* core.range({ ...plainRange(everyKey), countOnly: true })) as RangeResult).count
}

class PairCounter implements RangeSink {
  count = 0
  size = 0

  add({ key, value }: KeyValue): void {
    this.count++
    this.size += key.length + value.length
  }

  copy(): Uint8Array {
    assert(false, 'a range with a filter does not fill the cache')
  }

  addBytes(): void {
    assert(false, 'a range with a filter does not read the cache')
  }
}

function tooMuch(amount: string): QuorateError {
  const text = `the transaction reads at least ${amount}, more than ${storeReadsMax} times the whole store`
  return new QuorateError('request-too-large', text)
}
