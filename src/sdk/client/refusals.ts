/** The retry policy, and the error for the caller. A write is retried only if the server has certainly not applied it. */
import { type ErrorCode, QuorateError } from '../../base/util/index.ts'
import { codeOfText } from '../../etcd/server/index.ts'
import { grpcStatus } from '../../net/grpc/index.ts'
import type { CallEnd, Refusal } from './call-end.ts'

/** `elsewhere`: retry the call, preferably at another member. `login`: retry it with a new token. */
export type NextStep = 'elsewhere' | 'login' | 'fail'

/** Transient errors: another member can serve the call, or the same one a little later. */
const transient: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'no-leader',
  'not-leader',
  'leader-changed',
  'leader-wait-timeout',
  'revision-wait-timeout',
  'timeout',
  'outcome-unknown',
  'stopped',
  'disk-failed',
  'connection-lost',
  'learner-unsupported',
])

/** Errors that a new login cures. `user-name-empty` means that the cluster had no users when the client logged in. */
export const needsLogin: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'auth-token-invalid',
  'access-changed',
  'user-name-empty',
])

export function nextStep(end: CallEnd, isWrite: boolean): NextStep {
  if (end.kind === 'lost') return isWrite && end.mayHaveRun ? 'fail' : 'elsewhere'
  const code = codeOf(end)
  if (needsLogin.has(code)) return 'login'
  return transient.has(code) && !(isWrite && mayBeApplied(end)) ? 'elsewhere' : 'fail'
}

/** Returns the error for the caller of a failed call. `member` is the address of the server, for the message. */
export function errorOf(end: CallEnd, isWrite: boolean, member: string): QuorateError {
  const reason =
    end.kind === 'lost' ? end.text : (end.detail ?? end.text.replace(/^(etcdserver|quorate): /, ''))
  if (end.kind === 'status' && end.outcome === 'applied') return new QuorateError('records-pending', reason)
  const isUnknown = isWrite && (end.kind === 'lost' ? end.mayHaveRun : mayBeApplied(end))
  if (isUnknown) {
    const text = `the write may have happened or not; read before you repeat it (${member}: ${reason})`
    return new QuorateError('outcome-unknown', text)
  }
  return new QuorateError(end.kind === 'lost' ? 'connection-lost' : codeOf(end), `${reason} (${member})`)
}

/** Statuses that prove that a write has changed nothing: it was refused before or while it was applied. */
const decided: ReadonlySet<number> = new Set([
  grpcStatus.invalidArgument,
  grpcStatus.notFound,
  grpcStatus.permissionDenied,
  grpcStatus.resourceExhausted,
  grpcStatus.failedPrecondition,
  grpcStatus.outOfRange,
  grpcStatus.unimplemented,
  grpcStatus.unauthenticated,
])

function mayBeApplied(end: Refusal): boolean {
  if (end.outcome !== undefined) return end.outcome !== 'none'
  // etcd says "leader changed" and "server stopped" also when the write is already on its way.
  return !decided.has(end.status) && codeOfText(end.text, undefined) !== 'no-leader'
}

const codesOfStatuses: ReadonlyMap<number, ErrorCode> = new Map<number, ErrorCode>([
  [grpcStatus.cancelled, 'timeout'],
  [grpcStatus.deadlineExceeded, 'timeout'],
  [grpcStatus.permissionDenied, 'permission-denied'],
  [grpcStatus.unauthenticated, 'auth-token-invalid'],
  [grpcStatus.unimplemented, 'unimplemented'],
  [grpcStatus.resourceExhausted, 'overloaded'],
  [grpcStatus.unavailable, 'connection-lost'],
  [grpcStatus.dataLoss, 'data-damaged'],
])

function codeOf({ status, text, outcome }: Refusal): ErrorCode {
  // grpc-go refuses such a request before etcd sees it.
  if (text.includes('message larger than max')) return 'request-too-large'
  // Of Quorate's errors with the status UNKNOWN, a client can cause only this one.
  if (status === grpcStatus.unknown && outcome === 'none') return 'topic-not-found'
  return codeOfText(text, outcome) ?? codesOfStatuses.get(status) ?? 'invalid-argument'
}
