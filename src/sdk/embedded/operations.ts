import { emptyBytes, QuorateError } from '../../base/util/index.ts'
import {
  type Compare,
  type DeleteRangeOperation,
  type KeyInterval,
  type Operation,
  type PutOperation,
  type RangeOperation,
  type TransactionOperation,
  transactionDepthMax,
} from '../../etcd/mvcc/index.ts'
import type { TopicRecord } from '../../kafka/broker/index.ts'
import {
  booleanValue,
  bound,
  bytes,
  describe,
  integer,
  invalid,
  listOf,
  oneOf,
  optional,
  optionalBytes,
  optionalLease,
  type Reader,
  readFields,
  wholeNumber,
} from '../arguments/index.ts'
import { topicRecord } from './records.ts'

// ---- key ranges --------------------------------------------------------------------------------------------------

const zeroByte = Uint8Array.of(0)

export const keyFields: { readonly prefix: Reader<boolean>; readonly rangeEnd: Reader<Uint8Array> } = {
  prefix: booleanValue,
  rangeEnd: optionalBytes,
}

/** Converts `prefix` and `rangeEnd` to a key range of the state machine. `what` is the name of the call in errors. */
export function intervalOf(
  what: string,
  { key, prefix, rangeEnd }: KeyInterval & { readonly prefix: boolean },
): KeyInterval {
  if (prefix && rangeEnd.length > 0) {
    throw invalid(`${what} has both prefix and rangeEnd; use only one of them`)
  }
  if (prefix) return prefixInterval(key)
  const isFromStart = key.length === 0 && rangeEnd.length > 0
  return { key: isFromStart ? zeroByte : key, rangeEnd }
}

/** The range of all keys with this prefix. An empty prefix selects all keys. */
export function prefixInterval(prefix: Uint8Array): KeyInterval {
  const last = prefix.findLastIndex((byte) => byte < 0xff)
  if (prefix.length === 0) return { key: zeroByte, rangeEnd: zeroByte }
  if (last < 0) return { key: prefix, rangeEnd: zeroByte }
  const rangeEnd = new Uint8Array(prefix.subarray(0, last + 1))
  rangeEnd[last] = (rangeEnd[last] as number) + 1
  return { key: prefix, rangeEnd }
}

// ---- operations --------------------------------------------------------------------------------------------------

type SortFields = {
  readonly sortOrder: Reader<RangeOperation['sortOrder'] | undefined>
  readonly sortTarget: Reader<RangeOperation['sortTarget']>
}
export const sortFields: SortFields = {
  sortOrder: optional(oneOf(['none', 'ascend', 'descend'])),
  sortTarget: oneOf(['key', 'version', 'create', 'mod', 'value']),
}

/** Returns the order, or its default: `none` for keys, which are stored in order, and `ascend` for other targets. */
export function orderOf(
  order: RangeOperation['sortOrder'] | undefined,
  target: RangeOperation['sortTarget'],
): RangeOperation['sortOrder'] {
  return order ?? (target === 'key' ? 'none' : 'ascend')
}

function rangeOperation(what: string, given: unknown): RangeOperation {
  const { prefix, sortOrder, ...range } = readFields(what, given, {
    kind: oneOf(['range']),
    key: bytes,
    ...keyFields,
    ...sortFields,
    limit: bound,
    revision: bound,
    keysOnly: booleanValue,
    countOnly: booleanValue,
    modRevisionMin: bound,
    modRevisionMax: wholeNumber,
    createRevisionMin: bound,
    createRevisionMax: wholeNumber,
  })
  return {
    ...range,
    ...intervalOf(what, { ...range, prefix }),
    sortOrder: orderOf(sortOrder, range.sortTarget),
  }
}

function putOperation(what: string, given: unknown): PutOperation {
  const { value, ...put } = readFields(what, given, {
    kind: oneOf(['put']),
    key: bytes,
    value: optional(bytes),
    lease: optionalLease,
    previous: booleanValue,
    ignoreValue: booleanValue,
    ignoreLease: booleanValue,
  })
  if (value === undefined && !put.ignoreValue) throw invalid(`${what} has no value`)
  return { ...put, value: value ?? emptyBytes }
}

function deleteOperation(what: string, given: unknown): DeleteRangeOperation {
  const { prefix, ...operation } = readFields(what, given, {
    kind: oneOf(['deleteRange']),
    key: bytes,
    ...keyFields,
    previous: booleanValue,
  })
  return { ...operation, ...intervalOf(what, { ...operation, prefix }) }
}

function compareOf(given: unknown, what: string): Compare {
  const { prefix, value, ...compare } = readFields(what, given, {
    key: bytes,
    ...keyFields,
    target: (target, name) => {
      if (target === undefined)
        throw invalid(`${name} is missing; it is one of version, create, mod, value, lease`)
      return compareTarget(target, name)
    },
    result: oneOf(['equal', 'greater', 'less', 'notEqual']),
    number: integer,
    value: optional(bytes),
    lease: optionalLease,
  })
  if (compare.target === 'value' && value === undefined) {
    throw invalid(`${what} has no value; to check for a missing key, compare its version with 0`)
  }
  return { ...compare, ...intervalOf(what, { ...compare, prefix }), value: value ?? emptyBytes }
}

const compareTarget = oneOf(['version', 'create', 'mod', 'value', 'lease'])

/** Reads a transaction and fills in all defaults. */
export function transactionOperation(given: unknown): {
  readonly transaction: TransactionOperation
  readonly records: readonly TopicRecord[]
} {
  if (given === undefined)
    throw invalid('the transaction is missing; it is an object with compare, success and failure')
  const { records, ...transaction } = readFields('the transaction', given, {
    ...transactionFields(1),
    records: listOf(topicRecord),
  })
  return { transaction, records }
}

function innerTransaction(what: string, given: unknown, depth: number): TransactionOperation {
  if (depth > transactionDepthMax) {
    throw new QuorateError('too-many-operations', `${what} is nested deeper than ${transactionDepthMax}`)
  }
  return readFields(what, given, transactionFields(depth))
}

type TransactionReaders = {
  readonly [Field in keyof TransactionOperation]: Reader<TransactionOperation[Field]>
}

function transactionFields(depth: number): TransactionReaders {
  const operations = listOf((operation, name) => operationOf(operation, name, depth))
  return {
    kind: oneOf(['transaction']),
    compare: listOf(compareOf),
    success: operations,
    failure: operations,
  }
}

function operationOf(given: unknown, what: string, depth: number): Operation {
  const kind = typeof given === 'object' && given !== null && 'kind' in given ? given.kind : undefined
  switch (kind) {
    case 'range':
      return rangeOperation(what, given)
    case 'put':
      return putOperation(what, given)
    case 'deleteRange':
      return deleteOperation(what, given)
    case 'transaction':
      return innerTransaction(what, given, depth + 1)
    default:
      throw invalid(
        `${what} must have the kind range, put, deleteRange or transaction, not ${describe(kind)}`,
      )
  }
}

/** Whether the transaction only reads and so needs no log entry. */
export function isReadOnly({ success, failure }: TransactionOperation): boolean {
  return [...success, ...failure].every((operation) => operation.kind === 'range')
}
