/**
 * The steps that the methods of all services share, in the order of a call: the client's metadata, checks and errors around a
 * handler, time limits, proposing a write or reading in slices, and the header of the response.
 */

import type { Time } from '../../base/io/index.ts'
import { isQuorateError, type LeaseId, QuorateError } from '../../base/util/index.ts'
import {
  type CallMetadata,
  type GrpcCall,
  GrpcError,
  type GrpcMethod,
  type GrpcStream,
  type GrpcStreamHandlers,
  grpcStatus,
  guardOf,
  type UnaryHandler,
} from '../../net/grpc/index.ts'
import type { CallOptions } from '../../replication/groups/index.ts'
import type { ResponseHeader } from '../codec/index.ts'
import {
  type Applied,
  currentAccessVersion,
  encodeCommand,
  type Operation,
  type Refusal,
  type SessionStamp,
  type WriteCommand,
} from '../mvcc/index.ts'
import { checkResult, checkWrite } from './access.ts'
import { toGrpcError } from './error-map.ts'
import type { LeaderMonitor } from './leader-monitor.ts'
import type { EtcdNode } from './node.ts'

// ---- metadata --------------------------------------------------------------------------------------------------------

/**
 * The gRPC metadata that the services read. Names are lower case, numbers decimal.
 *
 *   quorate-session         lease id of the client's session
 *   quorate-request         number of this request in the session, from 1
 *   quorate-answered-below  the client has received the responses to all requests below this number
 *   quorate-min-revision    read only after this member has applied this revision
 *   hasleader: true         defined by etcd: fail the call, and end open streams, while this member knows no leader
 */
export function sessionOf(metadata: CallMetadata): SessionStamp | undefined {
  const session = metadata.get('quorate-session')
  if (session === undefined) return undefined
  if (!/^-?\d{1,19}$/.test(session)) throw notDecimal('quorate-session')
  const request = counterOf(metadata, 'quorate-request')
  if (request === undefined || request === 0) {
    throw new QuorateError('invalid-argument', 'quorate-session needs quorate-request, a number from 1')
  }
  const answeredBelow = counterOf(metadata, 'quorate-answered-below') ?? 0
  return { session: BigInt.asUintN(64, BigInt(session)), request, answeredBelow }
}

/** Returns the metadata `quorate-min-revision`, or 0 if the client sent none. */
export function minRevisionOf(metadata: CallMetadata): number {
  return counterOf(metadata, 'quorate-min-revision') ?? 0
}

function requiresLeader(metadata: CallMetadata): boolean {
  return metadata.get('hasleader') === 'true'
}

function counterOf(metadata: CallMetadata, name: string): number | undefined {
  const text = metadata.get(name)
  if (text === undefined) return undefined
  const value = /^\d{1,16}$/.test(text) ? Number(text) : Number.NaN
  if (!Number.isSafeInteger(value)) throw notDecimal(name)
  return value
}

function notDecimal(name: string): QuorateError {
  return new QuorateError('invalid-argument', `metadata ${name} is not a decimal number in the valid range`)
}

// ---- checks and errors -----------------------------------------------------------------------------------------------

/** Checks that apply to a method before its handler runs. */
export interface MethodRules {
  readonly kind: 'read' | 'write'
  readonly isServedByLearners: boolean
}
export const readRules: MethodRules = { kind: 'read', isServedByLearners: false }
export const writeRules: MethodRules = { kind: 'write', isServedByLearners: false }
export const localRules: MethodRules = { kind: 'read', isServedByLearners: true }

/** Wraps a handler, so that its QuorateErrors reach the client as etcd's errors. */
export function unary(node: EtcdNode, rules: MethodRules, handle: UnaryHandler): GrpcMethod {
  const fail = (error: unknown): never => {
    throw toGrpcError(error, rules.kind)
  }
  return {
    kind: 'unary',
    handle(request, call) {
      try {
        checkRules(node, rules, call)
        const response = handle(request, call)
        return response instanceof Promise ? response.catch(fail) : response
      } catch (error) {
        return fail(error)
      }
    },
  }
}

/** Opens one stream. `fail` ends the stream with etcd's form of an error. */
export type StreamService = (
  stream: GrpcStream,
  fail: (error: unknown) => void,
) => Partial<GrpcStreamHandlers>

export function streaming(
  node: EtcdNode,
  rules: MethodRules,
  monitor: LeaderMonitor,
  open: StreamService,
): GrpcMethod {
  return { kind: 'stream', handle: (stream) => openStream(node, rules, monitor, open, stream) }
}

/** grpc-go's text for streams differs from its text for unary calls. */
const malformedInStream = 'grpc: failed to unmarshal the received message'

function openStream(
  node: EtcdNode,
  rules: MethodRules,
  monitor: LeaderMonitor,
  open: StreamService,
  stream: GrpcStream,
): void {
  let isOver = false
  let handlers: Partial<GrpcStreamHandlers> = {}
  const close = (): void => {
    if (isOver) return
    isOver = true
    monitor.remove(fail)
    handlers.onClose?.()
  }
  // Closes the service first, so that it sends nothing after the error.
  const fail = (error: unknown): void => {
    const grpcError = toGrpcError(error, rules.kind, malformedInStream)
    if (isOver) return
    close()
    stream.fail(grpcError)
  }
  const attempt = (action: () => void): void => {
    if (isOver) return
    try {
      action()
    } catch (error) {
      fail(error)
    }
  }
  attempt(() => {
    checkRules(node, rules, stream)
    handlers = open(stream, fail)
    if (requiresLeader(stream.metadata)) monitor.add(fail)
  })
  stream.setHandlers({
    onMessage: (message) => attempt(() => handlers.onMessage?.(message)),
    onHalfClose: () => attempt(() => handlers.onHalfClose?.()),
    onDrain: () => attempt(() => handlers.onDrain?.()),
    onClose: close,
  })
}

function checkRules(node: EtcdNode, rules: MethodRules, call: GrpcCall): void {
  if (!rules.isServedByLearners && isLearner(node)) {
    throw new QuorateError('learner-unsupported', 'this member is a learner')
  }
  if (node.group.leader === 0n && requiresLeader(call.metadata)) {
    throw new QuorateError('no-leader', 'this member knows no leader')
  }
}

/**
 * Whether clients know this member as a learner. One that was added as a voter is a learner for Raft until it has caught up. It
 * serves meanwhile, through the leader, because clients do not retry the refusal of a learner.
 */
export function isLearner({ group }: EtcdNode): boolean {
  return (
    group.isLearner &&
    group.members().some(({ id, promoteWhenReady }) => id === group.nodeId && !promoteWhenReady)
  )
}

// ---- time limits, headers and ids ------------------------------------------------------------------------------------

/** Like etcd, a request may take this long plus two election timeouts. */
const requestTimeoutBaseMs = 5000

/** The request timeout, or the client's deadline if that is earlier. */
export function waitOptions(node: EtcdNode, call: GrpcCall): CallOptions {
  const own = requestTimeoutBaseMs + 2 * node.options.electionTimeoutMs
  return { timeoutMs: Math.min(own, call.timeoutMs ?? own) }
}

/**
 * The client's deadline, even if it exceeds the request timeout, for membership changes, which can take long. Without a deadline
 * the request timeout applies, as in etcd.
 */
export function longWaitOptions(node: EtcdNode, call: GrpcCall): CallOptions {
  return { timeoutMs: call.timeoutMs ?? waitOptions(node, call).timeoutMs }
}

/** Returns the header of a response. Pass the revision 0 where etcd omits it, as in the Cluster service. */
export function headerAt(node: EtcdNode, revision: number): ResponseHeader {
  const { group } = node
  return { clusterId: group.clusterId, memberId: group.nodeId, revision, raftTerm: group.term }
}

/** Lease ids are signed on the wire and unsigned in the state machine. */
export function leaseId(id: bigint): LeaseId {
  return id < 0n ? BigInt.asUintN(64, id) : id
}

// ---- writes ----------------------------------------------------------------------------------------------------------

type Outcome = Exclude<Applied['result'], Refusal | { kind: 'doneBefore' }>

/** Limit for the attempts of a write that is refused because permissions have changed since its check. */
const attemptsMax = 10

/**
 * Replicates a write if the client has the permission. Resolves with its revision and result when this member has applied it. If
 * permissions change before that, the write has no effect, and the permission is checked again.
 */
export function propose<Kind extends Outcome['kind']>(
  node: EtcdNode,
  call: GrpcCall,
  kind: Kind,
  write: WriteCommand,
  session?: SessionStamp,
): Promise<{ revision: number; result: Extract<Outcome, { kind: Kind }> }> {
  const guard = guardOf(node.time, call)
  const attempt = (number: number): ReturnType<typeof propose<Kind>> => {
    if (number > 1) guard.delay()
    try {
      checkWrite(node, call, write, session)
    } catch (error) {
      if (number > 1 || !isQuorateError(error, 'permission-denied')) throw error
      // This member may lag behind the grant of the permission.
      return confirmState(node, call).then(() => attempt(number + 1))
    }
    const accessVersion = currentAccessVersion(node.core.catalog)
    node.quota?.reserve(costOf(write))
    const command = encodeCommand({ session, accessVersion, write })
    return node.group.propose(command, { timeoutMs: waitOptions(node, call).timeoutMs, guard }).then(
      ({ result }) => {
        const isOld = result.result.kind === 'refused' && result.result.code === 'access-changed'
        if (isOld && number < attemptsMax) return attempt(number + 1)
        if (session !== undefined) checkResult(node, call, result.result)
        return outcomeOf(result, kind)
      },
      (error: unknown) => {
        node.proposalFailed?.()
        throw error
      },
    )
  }
  return attempt(1)
}

/** A read barrier before a write. Its errors say that the write has had no effect. */
function confirmState(node: EtcdNode, call: GrpcCall): Promise<unknown> {
  return node.group.readBarrier(waitOptions(node, call)).catch((error: unknown) => {
    throw isQuorateError(error, 'timeout') ? new QuorateError('leader-wait-timeout', error.message) : error
  })
}

function outcomeOf<Kind extends Outcome['kind']>(
  { revision, result }: Applied,
  kind: Kind,
): { revision: number; result: Extract<Outcome, { kind: Kind }> } {
  if (result.kind === 'refused') throw refusal(result)
  if (result.kind === 'doneBefore') {
    const text = `quorate: done before, at revision ${revision} or earlier; its answer was too large to keep`
    throw new GrpcError(grpcStatus.failedPrecondition, text)
  }
  if (!isOfKind(result, kind)) {
    // The client used one request number for two different requests.
    throw new QuorateError('invalid-argument', 'the request number belongs to another request')
  }
  return { revision, result }
}

function isOfKind<Kind extends Outcome['kind']>(
  result: Outcome,
  kind: Kind,
): result is Extract<Outcome, { kind: Kind }> {
  return result.kind === kind
}

export function refusal(refused: Refusal): QuorateError {
  return new QuorateError(refused.code, refused.detail)
}

/** etcd's estimates of the overhead of a key and the size of a lease. Source: server/storage/quota.go (3.6). */
const keyBytes = 256
const leaseBytes = 64

/**
 * Bytes that a write may add to the store, for the quota. 0 for writes that free space, such as deletions and compactions.
 * For a transaction, the cost of its more expensive branch.
 */
export function costOf(write: WriteCommand): number {
  switch (write.kind) {
    case 'leaseGrant':
      return leaseBytes
    case 'put':
    case 'transaction':
      return costOfOperation(write)
    case 'catalogTransaction':
      return write.additions.reduce(
        (cost, { value }) => cost + keyBytes + value.length,
        costOfOperation(write.transaction),
      )
    case 'jobs':
      return write.keys === undefined ? 0 : costOf({ kind: 'catalogTransaction', ...write.keys })
    default:
      return 0
  }
}

function costOfOperation(operation: Operation): number {
  if (operation.kind === 'put') return keyBytes + operation.key.length + operation.value.length
  if (operation.kind !== 'transaction') return 0
  return Math.max(costOfBranch(operation.success), costOfBranch(operation.failure))
}

function costOfBranch(operations: readonly Operation[]): number {
  return operations.reduce((cost, operation) => cost + costOfOperation(operation), 0)
}

// ---- reads -----------------------------------------------------------------------------------------------------------

type Turns = Pick<Time, 'yieldTurn'>

/**
 * Runs a read of the state machine in slices and passes the result to `then`. Between two slices it yields to other work
 * with `turns`. Most reads are a single slice; they finish here, without a promise.
 *
 * The first slice runs synchronously, so a value that must match the read, like the revision of the header, has to be taken
 * before the call.
 */
export function inSlices<Result extends object, Response>(
  turns: Turns,
  call: GrpcCall,
  work: Generator<void, Result | Refusal, void>,
  then: (result: Result) => Response,
): Response | Promise<Response> {
  const first = work.next()
  return first.done ? then(orThrow(first.value)) : remainingSlices(turns, call, work, then)
}

async function remainingSlices<Result extends object, Response>(
  turns: Turns,
  call: GrpcCall,
  work: Generator<void, Result | Refusal, void>,
  then: (result: Result) => Response,
): Promise<Response> {
  for (;;) {
    await turns.yieldTurn()
    if (call.isCancelled) work.throw(new QuorateError('cancelled', 'the client cancelled the call'))
    const slice = work.next()
    if (slice.done) return then(orThrow(slice.value))
  }
}

/** Returns the result of a read, or throws its refusal. */
export function orThrow<Result extends object>(result: Result | Refusal): Result {
  if (isRefusal(result)) throw refusal(result)
  return result
}

function isRefusal(result: object): result is Refusal {
  return 'kind' in result && result.kind === 'refused'
}
