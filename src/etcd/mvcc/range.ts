import { assert, compareBytes, emptyBytes, unreachable } from '../../base/util/index.ts'
import { visitThroughCache } from './cached-range.ts'
import {
  type KeyInterval,
  type KeyValue,
  type RangeOperation,
  type RangeResult,
  type RangeSink,
  type Refusal,
  refuse,
  type SortTarget,
} from './contract.ts'
import { countWithin } from './key-counts.ts'
import type { KeySpace } from './key-space.ts'
import {
  boundAfter,
  decodeKey,
  encodeBounds,
  fetchWork,
  type KeyBounds,
  rowCreateRevision,
  rowLease,
  rowVersion,
  sliceWork,
  workOfBytes,
} from './rows.ts'
import { endOfSkip } from './skipped-revisions.ts'
import { sortInSlices } from './sort.ts'
import { noMore, type View, type Visitor, visitBounds } from './view.ts'

/** Refuses a revision that clients cannot read. 0 and below mean the newest one. */
export function checkRevision(keys: KeySpace, revision: number): Refusal | undefined {
  if (revision > keys.revision) {
    return refuse('revision-future', `revision ${revision} is ahead of the newest, ${keys.revision}`)
  }
  if (revision > 0 && revision < keys.compactRevision) {
    return refuse('revision-compacted', `revision ${revision} is older than ${keys.compactRevision}`)
  }
  if (endOfSkip(keys, revision) !== undefined) {
    return refuse('revision-compacted', `revision ${revision} was skipped by a restore`)
  }
  return undefined
}

/** Destination of the pairs of a range. For a sink, the pairs are read without a copy. */
interface Collector {
  readonly pairs: readonly KeyValue[]
  readonly sink: RangeSink | undefined
  add(pair: KeyValue): void
  pair(modRevision: number, sub: number): KeyValue
}

function collectorFor(keys: KeySpace, sink: RangeSink | undefined): Collector {
  if (sink !== undefined) {
    return {
      pairs: [],
      sink,
      add: (pair) => sink.add(pair),
      pair: (modRevision, sub) => keys.peekPair(modRevision, sub),
    }
  }
  const pairs: KeyValue[] = []
  return {
    pairs,
    sink,
    add: (pair) => void pairs.push(pair),
    pair: (modRevision, sub) => keys.pair(modRevision, sub),
  }
}

/**
 * Reads a range whose revision was checked. Works in etcd's order: fetch, filter, sort, limit. A pair goes to the sink
 * as soon as its place in the response is known.
 */
export function* rangeOf(
  view: View,
  operation: RangeOperation,
  sink?: RangeSink,
): Generator<void, RangeResult, void> {
  const bounds = encodeBounds(operation.key, operation.rangeEnd)
  if (bounds === undefined) return readSingle(view, operation, sink)
  const collector = collectorFor(view.keys, sink)
  if (operation.countOnly) return resultOf(collector, yield* countWithin(view, bounds), false)
  const limit = operation.limit > 0 ? operation.limit : Infinity
  const { sortOrder, sortTarget } = operation
  const isInKeyOrder = sortTarget === 'key' && sortOrder !== 'descend'
  if (isInKeyOrder) return yield* inKeyOrder(view, operation, bounds, limit, collector)
  if (sortOrder !== 'none' || hasFilter(operation)) {
    return yield* inSortOrder(view, operation, bounds, limit, collector)
  }
  return yield* cutThenSorted(view, operation, bounds, limit, collector)
}

function resultOf({ pairs }: Collector, count: number, more: boolean): RangeResult {
  return { kind: 'range', pairs, count, more }
}

/**
 * Reads a range with a sort target but without an order. As in etcd, the limit applies before the sort, with one key
 * more than asked for.
 */
function* cutThenSorted(
  view: View,
  operation: RangeOperation,
  bounds: KeyBounds,
  limit: number,
  collector: Collector,
): Generator<void, RangeResult, void> {
  const { sortTarget, keysOnly } = operation
  const candidates: Candidate[] = []
  const add = (pair: KeyValue): void => {
    candidates.push({ rank: rankOf(sortTarget, pair, 0), modRevision: pair.modRevision, sub: 0, pair })
  }
  const unsorted = { ...operation, keysOnly: keysOnly && sortTarget !== 'value' }
  const { count } = yield* inKeyOrder(view, unsorted, bounds, limit + 1, {
    ...collectorFor(view.keys, undefined),
    add,
  })
  yield* addAll(view, operation, yield* firstInOrder(view, candidates, 1, limit), collector)
  return resultOf(collector, count, candidates.length > limit)
}

/** Like `rangeOf`, for an operation without a range end. */
export function readSingle(
  { keys, revision }: Pick<View, 'keys' | 'revision'>,
  operation: RangeOperation,
  sink: RangeSink | undefined,
): RangeResult {
  const { key, countOnly, keysOnly } = operation
  const pair = sink === undefined ? keys.pairAt(key, revision) : keys.peekPairAt(key, revision)
  const pairs: KeyValue[] = []
  if (pair !== undefined && !countOnly && passes(operation, pair)) {
    const shown = keysOnly ? withoutValue(pair) : pair
    if (sink === undefined) pairs.push(shown)
    else sink.add(shown)
  }
  return { kind: 'range', pairs, count: pair === undefined ? 0 : 1, more: false }
}

/** Returns the first `limit` keys that pass the filters. Later keys are counted and not read. */
function* inKeyOrder(
  view: View,
  operation: RangeOperation,
  bounds: KeyBounds,
  limit: number,
  collector: Collector,
): Generator<void, RangeResult, void> {
  const { keys } = view
  const isFiltered = hasFilter(operation)
  let found = 0
  let count = 0
  let beyond: Uint8Array | undefined
  const visit: Visitor = (encodedKey, modRevision, sub, row) => {
    count++
    const isFull = found === limit
    const withValue = !operation.keysOnly && !isFull
    let pair =
      withValue && !isFiltered
        ? collector.pair(modRevision, sub)
        : pairWithoutValue(keys, encodedKey, modRevision, sub, row)
    const work = row === undefined || withValue ? 1 + fetchWork : 2
    if (!passes(operation, pair)) return work
    if (isFull) {
      beyond = encodedKey
      return noMore
    }
    if (withValue && isFiltered) pair = collector.pair(modRevision, sub)
    collector.add(pair)
    found++
    return work + workOfBytes(pair.value.length)
  }
  const { sink } = collector
  if (sink === undefined || isFiltered || operation.keysOnly) yield* visitBounds(view, bounds, visit)
  else {
    const fits = (chunkCount: number): boolean => found + chunkCount <= limit
    const sent = (chunkCount: number): void => {
      found += chunkCount
      count += chunkCount
    }
    yield* visitThroughCache(view, bounds, { visit, sink, fits, sent })
  }
  if (beyond !== undefined) count += yield* countWithin(view, { ...bounds, first: boundAfter(beyond) })
  return resultOf(collector, count, beyond !== undefined)
}

/**
 * A key that waits for its place in the sort order. Until the response is known, only its rank and position are kept, and its
 * pair if that was read already. At most max(2 × limit, 1,024) candidates are kept from one slice to the next.
 */
interface Candidate {
  readonly rank: Rank
  readonly modRevision: number
  readonly sub: number
  /** Set when the whole pair was read already. */
  readonly pair: KeyValue | undefined
}

/** When there are more candidates than this and than twice the limit, they are sorted and cut. */
const candidatesUncut = 1024

/** Returns the first `limit` keys in the requested order, out of all that pass the filters. */
function* inSortOrder(
  view: View,
  operation: RangeOperation,
  bounds: KeyBounds,
  limit: number,
  collector: Collector,
): Generator<void, RangeResult, void> {
  const { keys } = view
  const { sortTarget, keysOnly } = operation
  const direction = operation.sortOrder === 'descend' ? -1 : 1
  const uncutMax = Math.max(2 * limit, candidatesUncut)
  let candidates: Candidate[] = []
  let count = 0
  let passed = 0
  const slices = visitBounds(view, bounds, (encodedKey, modRevision, sub, row) => {
    count++
    const whole = sortTarget === 'value' ? keys.pair(modRevision, sub) : undefined
    const pair = whole ?? pairWithoutValue(keys, encodedKey, modRevision, sub, row)
    if (passes(operation, pair)) {
      passed++
      const kept = keysOnly ? pair : whole
      candidates.push({ rank: rankOf(sortTarget, pair, count), modRevision, sub, pair: kept })
    }
    return whole === undefined && row !== undefined ? 2 : 1 + fetchWork + workOfBytes(pair.value.length)
  })
  for (const _ of slices) {
    if (candidates.length > uncutMax) candidates = yield* firstInOrder(view, candidates, direction, limit)
    yield
  }
  yield* addAll(view, operation, yield* firstInOrder(view, candidates, direction, limit), collector)
  return resultOf(collector, count, passed > limit)
}

/** Returns the first `limit` candidates by rank. Equal ranks stay in key order, so the response is the same on every replica. */
function* firstInOrder(
  view: View,
  candidates: readonly Candidate[],
  direction: 1 | -1,
  limit: number,
): Generator<void, Candidate[], void> {
  const sorted = yield* sortInSlices(
    candidates,
    (left, right) => direction * compareRanks(left.rank, right.rank),
    ({ rank }) => (typeof rank === 'number' ? 0 : 1 + workOfBytes(rank.length)),
  )
  view.resumed()
  if (sorted.length > limit) sorted.length = limit
  return sorted
}

function* addAll(
  view: View,
  operation: RangeOperation,
  candidates: readonly Candidate[],
  collector: Collector,
): Generator<void, void, void> {
  let work = sliceWork
  for (const { modRevision, sub, pair } of candidates) {
    const whole = pair ?? collector.pair(modRevision, sub)
    collector.add(operation.keysOnly ? withoutValue(whole) : whole)
    work -= fetchWork + workOfBytes(whole.value.length)
    if (work > 0) continue
    work = sliceWork
    yield
    view.resumed()
  }
}

function pairWithoutValue(
  keys: KeySpace,
  encodedKey: Uint8Array,
  modRevision: number,
  sub: number,
  row: Uint8Array | undefined,
): KeyValue {
  if (row === undefined) return withoutValue(keys.pair(modRevision, sub))
  return {
    key: decodeKey(encodedKey),
    value: emptyBytes,
    createRevision: rowCreateRevision(row),
    modRevision,
    version: rowVersion(row),
    lease: rowLease(row),
  }
}

function withoutValue(pair: KeyValue): KeyValue {
  return pair.value.length === 0 ? pair : { ...pair, value: emptyBytes }
}

function hasFilter(operation: RangeOperation): boolean {
  const { modRevisionMin, modRevisionMax, createRevisionMin, createRevisionMax } = operation
  return modRevisionMin !== 0 || modRevisionMax !== 0 || createRevisionMin !== 0 || createRevisionMax !== 0
}

function passes(operation: RangeOperation, pair: KeyValue): boolean {
  const { modRevisionMin, modRevisionMax, createRevisionMin, createRevisionMax } = operation
  return (
    (modRevisionMax === 0 || pair.modRevision <= modRevisionMax) &&
    (modRevisionMin === 0 || pair.modRevision >= modRevisionMin) &&
    (createRevisionMax === 0 || pair.createRevision <= createRevisionMax) &&
    (createRevisionMin === 0 || pair.createRevision >= createRevisionMin)
  )
}

/** Sort key of a candidate. */
type Rank = number | Uint8Array

/** Returns the sort key of a pair. `place` is its position in key order. */
function rankOf(target: SortTarget, pair: KeyValue, place: number): Rank {
  switch (target) {
    case 'key':
      return place
    case 'version':
      return pair.version
    case 'create':
      return pair.createRevision
    case 'mod':
      return pair.modRevision
    case 'value':
      return pair.value
    default:
      return unreachable(target, 'a range has a sort target')
  }
}

function compareRanks(left: Rank, right: Rank): number {
  if (typeof left === 'number' && typeof right === 'number') return left - right
  assert(typeof left !== 'number' && typeof right !== 'number', 'all sort keys of a range have one type')
  return compareBytes(left, right)
}

const zeroByte = Uint8Array.of(0)

export const everyKey: KeyInterval = { key: zeroByte, rangeEnd: zeroByte }

/** A range without limit, filters and sorting: all pairs of the interval at the present revision, in key order. */
export function plainRange({ key, rangeEnd }: KeyInterval): RangeOperation {
  return {
    kind: 'range',
    key,
    rangeEnd,
    limit: 0,
    revision: 0,
    sortOrder: 'none',
    sortTarget: 'key',
    keysOnly: false,
    countOnly: false,
    modRevisionMin: 0,
    modRevisionMax: 0,
    createRevisionMin: 0,
    createRevisionMax: 0,
  }
}
