import { emptyBytes, keyAfter, QuorateError } from '../../base/util/index.ts'
import {
  type DeleteRangeOperation,
  type KeyInterval,
  leaseTtlSecondsMax,
  type PutOperation,
  plainRange,
  type RangeOperation,
} from '../../etcd/mvcc/index.ts'
import type { DeleteOptions, Key, ListOptions, PutOptions, ReadOptions, WatchOptions } from '../api/index.ts'
import {
  abortSignal,
  booleanValue,
  bound,
  bytes,
  callFields,
  describe,
  invalid,
  optional,
  optionalBytes,
  optionalLease,
  readFields,
  wholeNumber,
} from '../arguments/index.ts'
import { ttlSecondsOf } from '../recipes/index.ts'
import { intervalOf, keyFields, orderOf, sortFields } from './operations.ts'
import type { WaitOptions } from './requests.ts'

/**
 * The arguments of the calls of a `KeyStore`, checked and copied. An embedded node and a client of a cluster read them alike.
 * Errors: `invalid-argument`, `key-empty`.
 */
export interface Reading {
  readonly wait: WaitOptions
  readonly serializable: boolean
  readonly range: RangeOperation
}

export function readPut(
  key: Key,
  value: Key,
  options: PutOptions | undefined,
): { readonly wait: WaitOptions; readonly put: PutOperation; readonly ttlSeconds: number | undefined } {
  const { signal, timeoutMs, ttlSeconds: ttl, ...rest } = readFields('put', options, putFields)
  const ttlSeconds = ttl === undefined ? undefined : ttlSecondsOf('put', options ?? {})
  const given = { key: bytes(key, 'put: key'), value: bytes(value, 'put: value'), ...rest }
  return { wait: { signal, timeoutMs }, put: { kind: 'put', ...given, ignoreValue: false }, ttlSeconds }
}

export function readGet(key: Key, options: ReadOptions | undefined): Reading {
  const { signal, timeoutMs, serializable, revision } = readFields('get', options, readOptionFields)
  const interval = { key: bytes(key, 'get: key'), rangeEnd: emptyBytes }
  return { wait: { signal, timeoutMs }, serializable, range: { ...plainRange(interval), revision } }
}

export function readList(prefix: Key, options: ListOptions | undefined): Reading {
  const given = readFields('list', options, listFields)
  const { signal, timeoutMs, serializable, limit, keysOnly, revision, sortTarget } = given
  const sortOrder = orderOf(given.sortOrder, sortTarget)
  const { key, rangeEnd } = listInterval(bytes(prefix, 'list: prefix'), given.rangeEnd)
  const isPage = given.after.length > 0
  if (isPage && (sortTarget !== 'key' || sortOrder === 'descend')) {
    throw invalid('list: after works only if the list is ordered by ascending keys')
  }
  const interval = { key: isPage ? keyAfter(given.after) : key, rangeEnd }
  const range = { ...plainRange(interval), limit, keysOnly, revision, sortOrder, sortTarget }
  return { wait: { signal, timeoutMs }, serializable, range }
}

export function readCount(
  prefix: Key,
  options: (ReadOptions & { readonly rangeEnd?: Key | undefined }) | undefined,
): Reading {
  const given = readFields('count', options, { rangeEnd: optionalBytes, ...readOptionFields })
  const { signal, timeoutMs, serializable, revision } = given
  const interval = listInterval(bytes(prefix, 'count: prefix'), given.rangeEnd)
  return {
    wait: { signal, timeoutMs },
    serializable,
    range: { ...plainRange(interval), revision, countOnly: true },
  }
}

export function readDelete(
  key: Key,
  options: DeleteOptions | undefined,
): { readonly wait: WaitOptions; readonly deletion: DeleteRangeOperation } {
  const given = readFields('delete', options, { ...keyFields, previous: booleanValue, ...callFields })
  const { signal, timeoutMs, previous } = given
  const interval = intervalOf('delete', { ...given, key: bytes(key, 'delete: key') })
  return { wait: { signal, timeoutMs }, deletion: { kind: 'deleteRange', ...interval, previous } }
}

export function readWatch(
  key: Key,
  options: WatchOptions | undefined,
): {
  readonly interval: KeyInterval
  /** The first revision to watch, or 0 for only new changes. */
  readonly fromRevision: number
  readonly previous: boolean
  readonly signal: AbortSignal | undefined
} {
  const { signal, fromRevision, previous, ...keys } = readFields('watch', options, watchFields)
  const interval = intervalOf('watch', { ...keys, key: bytes(key, 'watch: key') })
  if (interval.key.length === 0)
    throw new QuorateError('key-empty', 'watch: key is empty; to watch all keys, set prefix: true')
  return { interval, fromRevision, previous, signal }
}

/** As in etcd, a TTL that is too short gets the minimum of the server. Errors: `invalid-argument`, `lease-ttl-too-large`. */
export function readLeaseSeconds(given: unknown, name: string): number {
  if (typeof given !== 'number' || !Number.isInteger(given)) {
    throw invalid(`${name} must be a whole number of seconds, not ${describe(given)}`)
  }
  if (given > leaseTtlSecondsMax) {
    throw new QuorateError('lease-ttl-too-large', `${name} is ${given}, the limit is ${leaseTtlSecondsMax}`)
  }
  return Math.max(given, 1)
}

/** The range from `key` to `rangeEnd`, or all keys with the prefix `key` if `rangeEnd` is empty. */
function listInterval(key: Uint8Array, rangeEnd: Uint8Array): KeyInterval {
  return intervalOf('list', { key, rangeEnd, prefix: rangeEnd.length === 0 })
}

const putFields = {
  ttlSeconds: (given: unknown) => given,
  lease: optionalLease,
  ignoreLease: booleanValue,
  previous: booleanValue,
  ...callFields,
}
const readOptionFields = { revision: wholeNumber, serializable: booleanValue, ...callFields }
const listFields = {
  limit: bound,
  after: optionalBytes,
  rangeEnd: optionalBytes,
  keysOnly: booleanValue,
  ...sortFields,
  ...readOptionFields,
}
const watchFields = {
  ...keyFields,
  fromRevision: wholeNumber,
  previous: booleanValue,
  signal: optional(abortSignal),
}
