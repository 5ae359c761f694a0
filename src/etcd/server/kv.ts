import { emptyBytes, isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { GrpcCall, GrpcMethod, GrpcUnaryCall, UnaryResponse } from '../../net/grpc/index.ts'
import {
  type DeleteRangeRequest,
  decodeCompactionRequest,
  decodeDeleteRangeRequest,
  decodePutRequest,
  decodeRangeRequest,
  decodeTxnRequest,
  encodeDeleteRangeResponse,
  encodeHeaderResponse,
  encodePutResponse,
  encodeTxnResponse,
  type Compare as MessageCompare,
  type PutRequest,
  type RangeRequest,
  RangeResponseWriter,
  type RequestOp,
  type ResponseHeader,
  type ResponseOp,
  type TxnRequest,
  type TxnResponse,
  TxnResponseWriter,
} from '../codec/index.ts'
import {
  type Compare,
  type CompareResult,
  type CompareTarget,
  checkOperation,
  type DeleteRangeOperation,
  type Operation,
  type OperationLimits,
  type OperationResult,
  type PutOperation,
  type RangeOperation,
  type SortOrder,
  type SortTarget,
  type TransactionOperation,
  type TransactionResult,
} from '../mvcc/index.ts'
import { checkRead } from './access.ts'
import {
  headerAt,
  inSlices,
  isLearner,
  leaseId,
  localRules,
  minRevisionOf,
  propose,
  refusal,
  sessionOf,
  unary,
  waitOptions,
  writeRules,
} from './methods.ts'
import type { EtcdNode } from './node.ts'
import { ReadScheduler } from './read-scheduler.ts'
import { checkBytesRead, checkReadsOfWrite } from './transaction-reads.ts'

/** Wait limit for a physical compaction when the client has no deadline. */
const physicalCompactionWaitMsMax = 60 * 60 * 1000

/** etcdserverpb.KV: ranges, writes, transactions, compaction. */
export function kvService(node: EtcdNode): [string, GrpcMethod][] {
  const scheduler = new ReadScheduler(node.time)
  return [
    // A learner serves serializable ranges only; `range` checks that.
    ['/etcdserverpb.KV/Range', unary(node, localRules, (bytes, call) => range(node, scheduler, bytes, call))],
    ['/etcdserverpb.KV/Put', unary(node, writeRules, (bytes, call) => put(node, bytes, call))],
    [
      '/etcdserverpb.KV/DeleteRange',
      unary(node, writeRules, (bytes, call) => deleteRange(node, bytes, call)),
    ],
    [
      '/etcdserverpb.KV/Txn',
      unary(node, writeRules, (bytes, call) => transact(node, scheduler, bytes, call)),
    ],
    ['/etcdserverpb.KV/Compact', unary(node, writeRules, (bytes, call) => compact(node, bytes, call))],
  ]
}

function range(
  node: EtcdNode,
  scheduler: ReadScheduler,
  bytes: Uint8Array,
  call: GrpcUnaryCall,
): UnaryResponse | Promise<UnaryResponse> {
  const { operation, isSerializable } = checkedRange(node, bytes)
  const ready = waitUntilFresh(node, call, !isSerializable)
  const read = (): UnaryResponse | Promise<UnaryResponse> => readRange(node, scheduler, operation, call)
  // A single key is too little work to schedule.
  if (operation.rangeEnd.length === 0) return ready === undefined ? read() : ready.then(read)
  return scheduler.run(call, waitOptions(node, call).timeoutMs, ready, read)
}

/** Decodes the request of Range and RangeStream, and makes all checks that need no state. */
export function checkedRange(
  node: EtcdNode,
  bytes: Uint8Array,
): { operation: RangeOperation; isSerializable: boolean } {
  const request = decodeRangeRequest(bytes)
  if (!request.serializable && isLearner(node)) {
    throw new QuorateError('learner-unsupported', 'a learner serves serializable ranges only')
  }
  return { operation: checked(rangeOperation(request), node.options), isSerializable: request.serializable }
}

/**
 * Resolves when this member's state is as new as the client needs: linearizable, at the minimum revision, or both.
 * Returns undefined if it already is.
 */
export function waitUntilFresh(
  node: EtcdNode,
  call: GrpcCall,
  isLinearizable: boolean,
): Promise<void> | undefined {
  const revision = minRevisionOf(call.metadata)
  if (revision > node.core.revision) return waitForRevision(node, call, isLinearizable, revision)
  return isLinearizable && !node.group.isUpToDate
    ? node.group.readBarrier(waitOptions(node, call))
    : undefined
}

async function waitForRevision(
  node: EtcdNode,
  call: GrpcCall,
  isLinearizable: boolean,
  revision: number,
): Promise<void> {
  if (isLinearizable) await node.group.readBarrier(waitOptions(node, call))
  if (node.core.revision < revision) {
    await node.group.waitApplied(() => node.core.revision >= revision, waitOptions(node, call))
  }
}

function readRange(
  node: EtcdNode,
  scheduler: ReadScheduler,
  operation: RangeOperation,
  call: GrpcCall,
): UnaryResponse | Promise<UnaryResponse> {
  checkRead(node, call, operation)
  // The header is taken in the same turn as the first slice, so that a watch from the next revision misses nothing.
  const header = headerAt(node, node.core.revision)
  const writer = new RangeResponseWriter(header)
  const slices = node.core.range(operation, writer)
  return inSlices(scheduler, call, slices, ({ more, count }) => writer.finish(more, count))
}

/** Not an async function: puts are frequent, and this saves a promise for each. */
function put(node: EtcdNode, bytes: Uint8Array, call: GrpcCall): Promise<Uint8Array> {
  const operation = checked(putOperation(decodePutRequest(bytes)), node.options)
  checkSize(node, bytes)
  return propose(node, call, 'put', operation, sessionOf(call.metadata)).then(({ revision, result }) =>
    encodePutResponse({ header: headerAt(node, revision), prevKv: result.previous }),
  )
}

async function deleteRange(node: EtcdNode, bytes: Uint8Array, call: GrpcCall): Promise<Uint8Array> {
  const operation = checked(deleteRangeOperation(decodeDeleteRangeRequest(bytes)), node.options)
  checkSize(node, bytes)
  const { revision, result } = await propose(node, call, 'deleteRange', operation, sessionOf(call.metadata))
  const header = headerAt(node, revision)
  return encodeDeleteRangeResponse({ header, deleted: result.deleted, prevKvs: result.previous })
}

async function transact(
  node: EtcdNode,
  scheduler: ReadScheduler,
  bytes: Uint8Array,
  call: GrpcUnaryCall,
): Promise<UnaryResponse> {
  const request = decodeTxnRequest(bytes)
  const operation = checkedTransaction(request, node.options)
  if (isReadOnly(operation)) {
    const ready = waitUntilFresh(node, call, !isSerializable(request))
    const { timeoutMs } = waitOptions(node, call)
    return scheduler.run(call, timeoutMs, ready, () => readTransaction(node, scheduler, operation, call))
  }
  checkSize(node, bytes)
  const checking = checkReadsOfWrite(node, call, operation)
  if (checking !== undefined) await checking
  const { revision, result } = await propose(node, call, 'transaction', operation, sessionOf(call.metadata))
  return encodeTxnResponse(transactionResponse(headerAt(node, revision), result))
}

function readTransaction(
  node: EtcdNode,
  scheduler: ReadScheduler,
  operation: TransactionOperation,
  call: GrpcCall,
): UnaryResponse | Promise<UnaryResponse> {
  checkRead(node, call, operation)
  const header = headerAt(node, node.core.revision)
  const writer = new TxnResponseWriter(innerHeader(header.revision), (bytes) => checkBytesRead(node, bytes))
  const slices = node.core.readTransaction(operation, writer)
  return inSlices(scheduler, call, slices, ({ succeeded }) => writer.finish(header, succeeded))
}

async function compact(node: EtcdNode, bytes: Uint8Array, call: GrpcCall): Promise<Uint8Array> {
  const request = decodeCompactionRequest(bytes)
  if (request.revision < 0) {
    throw new QuorateError('revision-compacted', `${request.revision} is below every revision`)
  }
  const write = { kind: 'compact', revision: request.revision } as const
  const { revision } = await propose(node, call, 'done', write, sessionOf(call.metadata))
  if (request.physical) {
    await node.maintenance
      .compacted(call.timeoutMs ?? physicalCompactionWaitMsMax)
      .catch((error: unknown) => {
        // The compaction itself is committed, so the error must not claim that nothing happened.
        throw isQuorateError(error) ? new QuorateError('outcome-unknown', error.message) : error
      })
  }
  return encodeHeaderResponse({ header: headerAt(node, revision) })
}

export function checkSize(node: EtcdNode, bytes: Uint8Array): void {
  const { requestBytesMax } = node.options
  if (bytes.length <= requestBytesMax) return
  throw new QuorateError('request-too-large', `${bytes.length} bytes, the limit is ${requestBytesMax}`)
}

// ---- from messages to operations -------------------------------------------------------------------------------------

// The position in each list is the value on the wire.
const sortOrders: readonly SortOrder[] = ['none', 'ascend', 'descend']
const sortTargets: readonly SortTarget[] = ['key', 'version', 'create', 'mod', 'value']
const compareTargets: readonly CompareTarget[] = ['version', 'create', 'mod', 'value', 'lease']
const compareResults: readonly CompareResult[] = ['equal', 'greater', 'less', 'notEqual']

function rangeOperation(request: RangeRequest): RangeOperation {
  if (request.key.length === 0) throw new QuorateError('key-empty', 'a range has an empty key')
  const order = sortOrders[request.sortOrder]
  const target = sortTargets[request.sortTarget]
  if (order === undefined || target === undefined) {
    const asked = `order ${request.sortOrder}, target ${request.sortTarget}`
    throw new QuorateError('sort-option-invalid', asked)
  }
  // A negative maximum matches no key. An operation has no negative maximum, so an unreachable minimum replaces it.
  const matchesNothing = request.maxModRevision < 0 || request.maxCreateRevision < 0
  return {
    kind: 'range',
    key: request.key,
    rangeEnd: request.rangeEnd,
    limit: Math.max(request.limit, 0),
    revision: Math.max(request.revision, 0),
    sortOrder: order,
    sortTarget: target,
    keysOnly: request.keysOnly,
    countOnly: request.countOnly,
    modRevisionMin: matchesNothing ? Number.MAX_SAFE_INTEGER : Math.max(request.minModRevision, 0),
    modRevisionMax: Math.max(request.maxModRevision, 0),
    createRevisionMin: Math.max(request.minCreateRevision, 0),
    createRevisionMax: Math.max(request.maxCreateRevision, 0),
  }
}

function putOperation(request: PutRequest): PutOperation {
  return {
    kind: 'put',
    key: request.key,
    value: request.value,
    lease: leaseId(request.lease),
    previous: request.prevKv,
    ignoreValue: request.ignoreValue,
    ignoreLease: request.ignoreLease,
  }
}

function deleteRangeOperation(request: DeleteRangeRequest): DeleteRangeOperation {
  return { kind: 'deleteRange', key: request.key, rangeEnd: request.rangeEnd, previous: request.prevKv }
}

/**
 * If a request has several errors, the client must get the one that etcd reports. So the checks run in etcd's order: the number
 * of operations, the compares, then one operation after the other.
 */
function transactionOperation(request: TxnRequest, limits: OperationLimits): TransactionOperation {
  const { compare, success, failure } = request
  const count = Math.max(compare.length, success.length, failure.length)
  const { transactionOperationsMax } = limits
  if (count > transactionOperationsMax) {
    throw new QuorateError(
      'too-many-operations',
      `${count} operations, the limit is ${transactionOperationsMax} (--max-txn-ops)`,
    )
  }
  const left = { transactionOperationsMax: transactionOperationsMax - count }
  const inner = (one: RequestOp): Operation => operationOf(one, left)
  return {
    kind: 'transaction',
    compare: compare.map(compareOf),
    success: success.map(inner),
    failure: failure.map(inner),
  }
}

export function checkedTransaction(request: TxnRequest, limits: OperationLimits): TransactionOperation {
  return checked(transactionOperation(request, limits), limits)
}

function operationOf(request: RequestOp, limits: OperationLimits): Operation {
  switch (request.kind) {
    case 'requestRange':
      return rangeOperation(request.requestRange)
    case 'requestPut':
      return checked(putOperation(request.requestPut), limits)
    case 'requestDeleteRange':
      return checked(deleteRangeOperation(request.requestDeleteRange), limits)
    case 'requestTxn':
      return transactionOperation(request.requestTxn, limits)
    case 'none':
      throw new QuorateError('key-not-found', 'the transaction has an empty operation')
  }
}

/** Returns the operation, or throws if it is invalid in every state. An invalid operation never reaches the log. */
function checked<T extends Operation>(operation: T, limits: OperationLimits): T {
  const refused = checkOperation(operation, limits)
  if (refused !== undefined) throw refusal(refused)
  return operation
}

function compareOf(message: MessageCompare): Compare {
  if (message.key.length === 0) throw new QuorateError('key-empty', 'a compare has an empty key')
  const target = compareTargets[message.target]
  const result = compareResults[message.result]
  if (target === undefined || result === undefined) {
    const asked = `compare target ${message.target}, result ${message.result}`
    throw new QuorateError('invalid-argument', `${asked}: unknown`)
  }
  return {
    target,
    result,
    key: message.key,
    rangeEnd: message.rangeEnd,
    number: comparedNumber(target, message),
    value: target === 'value' ? message.value : emptyBytes,
    lease: target === 'lease' ? leaseId(message.lease) : 0n,
  }
}

/** The operand for `target`. An operand for another target is ignored and counts as 0. */
function comparedNumber(target: CompareTarget, message: MessageCompare): number {
  if (target === 'version') return message.version
  if (target === 'create') return message.createRevision
  return target === 'mod' ? message.modRevision : 0
}

/** Whether the transaction can run without the log. As in etcd, a nested transaction counts as a write. */
function isReadOnly(operation: TransactionOperation): boolean {
  const isRange = (inner: Operation): boolean => inner.kind === 'range'
  return operation.success.every(isRange) && operation.failure.every(isRange)
}

/** Whether all its ranges are serializable. A transaction without operations is linearizable. */
function isSerializable(request: TxnRequest): boolean {
  const operations = [...request.success, ...request.failure]
  return (
    operations.length > 0 &&
    operations.every((inner) => inner.kind === 'requestRange' && inner.requestRange.serializable)
  )
}

// ---- from results to messages ----------------------------------------------------------------------------------------

/** As in etcd, the header of a response inside a transaction has only a revision. For a nested transaction that is 0. */
function innerHeader(revision: number): ResponseHeader {
  return { clusterId: 0n, memberId: 0n, revision, raftTerm: 0 }
}

export function transactionResponse(header: ResponseHeader, result: TransactionResult): TxnResponse {
  return { header, succeeded: result.succeeded, responses: result.results.map(responseOf) }
}

function responseOf(result: OperationResult): ResponseOp {
  switch (result.kind) {
    case 'range':
      return {
        kind: 'responseRange',
        responseRange: {
          header: innerHeader(result.revision),
          kvs: result.pairs,
          more: result.more,
          count: result.count,
        },
      }
    case 'put':
      return {
        kind: 'responsePut',
        responsePut: {
          header: innerHeader(result.revision),
          prevKv: result.previous,
        },
      }
    case 'deleteRange':
      return {
        kind: 'responseDeleteRange',
        responseDeleteRange: {
          header: innerHeader(result.revision),
          deleted: result.deleted,
          prevKvs: result.previous,
        },
      }
    case 'transaction':
      return { kind: 'responseTxn', responseTxn: transactionResponse(innerHeader(0), result) }
  }
}
