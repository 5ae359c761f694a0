import { assert, compareBytes, hexFromBytes } from '../../../src/base/util/index.ts'
import type {
  Batch,
  KeyRange,
  Pair,
  StoreBackend,
  TableName,
} from '../../../src/replication/tables/contract.ts'

/**
 * A test that every backend must pass. It is a generator that yields the promises it waits for, because this module is pure and
 * has no async functions. test/support/store-conformance.ts runs it.
 */
export interface ConformanceCase {
  readonly name: string
  run(medium: ConformanceMedium): Steps<void>
}

/** A new and empty place for a backend. */
export interface ConformanceMedium {
  open(): Promise<StoreBackend>
  /** Opens the backend again after a crash. If a test cannot cause one, after a close. */
  reopen(): Promise<StoreBackend>
  /** Lets the backend continue for one turn of its scheduler. */
  turn(): Promise<void>
  /** Observes a promise that the test does not wait for. It may never settle, or reject because of a crash. */
  follow(promise: Promise<void>): { readonly done: boolean }
}

export type Steps<T> = Generator<Promise<unknown>, T, unknown>

export function* wait<T>(promise: Promise<T>): Steps<T> {
  return (yield promise) as T
}

/** A batch that sets the value of every key to the key itself. */
export function puts(table: TableName, keys: readonly Uint8Array[]): Batch {
  return [{ table, changes: keys.map((key) => ({ key, value: key })) }]
}

export function keysOf(pairs: Iterable<Pair>): string[] {
  return Array.from(pairs, (pair) => hexFromBytes(pair.key))
}

/** The keys of a sorted list that lie in the range, in its direction. */
export function expectedKeys(keys: readonly Uint8Array[], range: KeyRange): string[] {
  const { first, end, limit = keys.length } = range
  const inside = keys.filter(
    (key) =>
      (first === undefined || compareBytes(first, key) <= 0) &&
      (end === undefined || compareBytes(key, end) < 0),
  )
  if (range.reverse === true) inside.reverse()
  return inside.slice(0, limit).map(hexFromBytes)
}

export function describeRange(range: KeyRange): string {
  const { first, end, reverse, limit } = range
  const bound = (key: Uint8Array | undefined): string => (key === undefined ? '*' : `"${hexFromBytes(key)}"`)
  return `[${bound(first)}, ${bound(end)})${reverse === true ? ' reverse' : ''} limit ${limit ?? '-'}`
}

export function assertSame(actual: readonly string[], expected: readonly string[], what: string): void {
  const same = actual.length === expected.length && actual.every((text, i) => text === expected[i])
  assert(same, `${what}: expected ${shorten(expected)}, found ${shorten(actual)}`)
}

export function shorten(texts: readonly string[]): string {
  return `${texts.length} [${texts
    .slice(0, 20)
    .map((text) => text.slice(0, 40))
    .join(' ')}]`
}
