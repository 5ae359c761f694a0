/**
 * Converts operations to requests of the etcd API, and its responses to results. The reverse is in etcd/server. Results get
 * copies of the bytes, because those of a message are a view of a whole socket chunk.
 */
import { copyBytes, emptyBytes, type LeaseId, QuorateError } from '../../base/util/index.ts'
import {
  type Compare as CompareMessage,
  compareResult,
  compareTarget,
  type DeleteRangeRequest,
  type Event,
  eventType,
  type KeyValue as KeyValueMessage,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  type ResponseOp,
  sortOrder,
  sortTarget,
  type TransactRequest,
  type TxnRequest,
  type TxnResponse,
} from '../../etcd/codec/index.ts'
import type {
  Compare,
  DeleteRangeOperation,
  KeyValue,
  Operation,
  OperationResult,
  PutOperation,
  RangeOperation,
  TransactionOperation,
  TransactionResult,
  WatchEvent,
} from '../../etcd/mvcc/index.ts'
import type { TopicRecord } from '../embedded/index.ts'

// ---- requests ----------------------------------------------------------------------------------------------------

export function rangeRequest(range: RangeOperation, serializable: boolean): RangeRequest {
  return {
    key: range.key,
    rangeEnd: range.rangeEnd,
    limit: range.limit,
    revision: range.revision,
    sortOrder: sortOrder[range.sortOrder],
    sortTarget: sortTarget[range.sortTarget],
    serializable,
    keysOnly: range.keysOnly,
    countOnly: range.countOnly,
    minModRevision: range.modRevisionMin,
    maxModRevision: range.modRevisionMax,
    minCreateRevision: range.createRevisionMin,
    maxCreateRevision: range.createRevisionMax,
  }
}

export function putRequest(put: PutOperation): PutRequest {
  return {
    key: put.key,
    value: put.value,
    lease: signedId(put.lease),
    prevKv: put.previous,
    ignoreValue: put.ignoreValue,
    ignoreLease: put.ignoreLease,
  }
}

export function deleteRequest({ key, rangeEnd, previous }: DeleteRangeOperation): DeleteRangeRequest {
  return { key, rangeEnd, prevKv: previous }
}

export function transactionRequest({ compare, success, failure }: TransactionOperation): TxnRequest {
  return {
    compare: compare.map(compareMessage),
    success: success.map(operationMessage),
    failure: failure.map(operationMessage),
  }
}

export function transactRequest(
  transaction: TransactionOperation,
  records: readonly TopicRecord[],
): TransactRequest {
  return {
    txn: transactionRequest(transaction),
    records: records.map(({ topic, partition, key, value, timestamp, headers = [] }) => ({
      topic,
      partition,
      key,
      value,
      timestamp,
      headers: headers.map((header) => ({ name: header.key, value: header.value ?? emptyBytes })),
    })),
  }
}

function compareMessage({ target, result, key, rangeEnd, number, value, lease }: Compare): CompareMessage {
  return {
    result: compareResult[result],
    target: compareTarget[target],
    key,
    rangeEnd,
    version: target === 'version' ? number : 0,
    createRevision: target === 'create' ? number : 0,
    modRevision: target === 'mod' ? number : 0,
    value,
    lease: signedId(lease),
  }
}

function operationMessage(operation: Operation): RequestOp {
  switch (operation.kind) {
    case 'range':
      return { kind: 'requestRange', requestRange: rangeRequest(operation, false) }
    case 'put':
      return { kind: 'requestPut', requestPut: putRequest(operation) }
    case 'deleteRange':
      return { kind: 'requestDeleteRange', requestDeleteRange: deleteRequest(operation) }
    case 'transaction':
      return { kind: 'requestTxn', requestTxn: transactionRequest(operation) }
  }
}

/** Lease ids are signed on the wire. */
export function signedId(id: LeaseId): bigint {
  return BigInt.asIntN(64, id)
}

// ---- results -----------------------------------------------------------------------------------------------------

export function revisionOf(header: { readonly revision: number } | undefined): number {
  if (header === undefined) throw new QuorateError('frame-malformed', 'an answer has no revision')
  return header.revision
}

export function pairOf(message: KeyValueMessage): KeyValue {
  return {
    key: copyBytes(message.key),
    value: copyBytes(message.value),
    createRevision: message.createRevision,
    modRevision: message.modRevision,
    version: message.version,
    lease: message.lease < 0n ? BigInt.asUintN(64, message.lease) : message.lease,
  }
}

export function transactionResult(response: TxnResponse, revision: number): TransactionResult {
  const results = response.responses.map((inner) => operationResult(inner, revision))
  return { kind: 'transaction', succeeded: response.succeeded, results, revision }
}

/** `revision` is that of the outer transaction. It replaces the revisions that etcd omits in nested responses. */
function operationResult(response: ResponseOp, revision: number): OperationResult {
  switch (response.kind) {
    case 'responseRange': {
      const { header, kvs, count, more } = response.responseRange
      return { kind: 'range', pairs: kvs.map(pairOf), count, more, revision: header?.revision || revision }
    }
    case 'responsePut': {
      const { header, prevKv } = response.responsePut
      const previous = prevKv === undefined ? undefined : pairOf(prevKv)
      return { kind: 'put', previous, revision: header?.revision || revision }
    }
    case 'responseDeleteRange': {
      const { header, deleted, prevKvs } = response.responseDeleteRange
      const previous = prevKvs.map(pairOf)
      return { kind: 'deleteRange', deleted, previous, revision: header?.revision || revision }
    }
    case 'responseTxn':
      return transactionResult(response.responseTxn, revision)
    case 'none':
      throw new QuorateError('frame-malformed', 'the answer to a transaction lacks a result')
  }
}

export function eventOf({ type, kv, prevKv }: Event): WatchEvent {
  if (kv === undefined) throw new QuorateError('frame-malformed', 'an event has no key')
  return {
    kind: type === eventType.put ? 'put' : 'delete',
    pair: pairOf(kv),
    previous: prevKv === undefined ? undefined : pairOf(prevKv),
  }
}
