import { type GrpcError, type GrpcStatus, grpcStatus } from '../../../net/grpc/index.ts'
import { ServerRefusal } from './server-interface.ts'

/**
 * The errors of an etcd server that the simulated clients know: the exact text, which real clients compare, the gRPC status,
 * and a code for the simulation. The list is deliberately separate from the table of module etcd, so that a test can find a
 * difference.
 */
const known: Readonly<Record<string, readonly [keyof typeof grpcStatus, string]>> = {
  'etcdserver: request canceled': ['cancelled', 'cancelled'],
  'etcdserver: request is too large': ['invalidArgument', 'request-too-large'],
  'etcdserver: key not found': ['invalidArgument', 'key-not-found'],
  'etcdserver: duplicate key given in txn request': ['invalidArgument', 'duplicate-key'],
  'etcdserver: mvcc: required revision has been compacted': ['outOfRange', 'revision-compacted'],
  'etcdserver: mvcc: required revision is a future revision': ['outOfRange', 'revision-future'],
  'etcdserver: requested lease not found': ['notFound', 'lease-not-found'],
  'etcdserver: lease already exists': ['failedPrecondition', 'lease-exists'],
  'quorate: session expired': ['failedPrecondition', 'session-expired'],
  'quorate: request number too old': ['outOfRange', 'request-number-too-old'],
  'etcdserver: member not found': ['notFound', 'member-not-found'],
  'etcdserver: Peer URLs already exists': ['failedPrecondition', 'peer-url-exists'],
  'etcdserver: can only promote a learner member': ['failedPrecondition', 'member-not-learner'],
  'etcdserver: can only promote a learner member which is in sync with leader': [
    'failedPrecondition',
    'learner-not-ready',
  ],
  'etcdserver: too many learner members in cluster': ['failedPrecondition', 'too-many-learners'],
  'etcdserver: re-configuration failed due to not enough started members': [
    'failedPrecondition',
    'not-enough-started-members',
  ],
  'etcdserver: unhealthy cluster': ['unavailable', 'cluster-unhealthy'],
  'etcdserver: bad leader transferee': ['failedPrecondition', 'transferee-invalid'],
  'etcdserver: rpc not supported for learner': ['failedPrecondition', 'learner-unsupported'],
  'quorate: another membership change is in progress': ['unavailable', 'change-in-progress'],
  'etcdserver: not leader': ['failedPrecondition', 'not-leader'],
  'etcdserver: leader changed': ['unavailable', 'leader-changed'],
  'etcdserver: no leader': ['unavailable', 'no-leader'],
  'etcdserver: request timed out': ['unavailable', 'timeout'],
  'etcdserver: request timed out, waiting for the applied index took too long': [
    'unavailable',
    'revision-wait-timeout',
  ],
  'etcdserver: request timed out, possibly due to connection lost': ['unavailable', 'connection-lost'],
  'etcdserver: too many requests': ['resourceExhausted', 'overloaded'],
  'etcdserver: server stopped': ['unavailable', 'stopped'],
  'etcdserver: mvcc: database space exceeded': ['resourceExhausted', 'disk-full'],
  'etcdserver: corrupt cluster': ['dataLoss', 'data-damaged'],
  'etcdserver: not capable': ['failedPrecondition', 'cluster-version-too-low'],
  'etcdserver: permission denied': ['permissionDenied', 'permission-denied'],
  'etcdserver: user name is empty': ['invalidArgument', 'user-name-empty'],
  'etcdserver: user name already exists': ['failedPrecondition', 'user-exists'],
  'etcdserver: user name not found': ['failedPrecondition', 'user-not-found'],
  'etcdserver: role is not granted to the user': ['failedPrecondition', 'role-not-granted'],
  'etcdserver: invalid auth token': ['unauthenticated', 'auth-token-invalid'],
  'etcdserver: role name already exists': ['failedPrecondition', 'role-exists'],
  'etcdserver: permission is not granted to the role': ['failedPrecondition', 'permission-not-granted'],
  'etcdserver: authentication is not enabled': ['failedPrecondition', 'auth-not-enabled'],
  'etcdserver: authentication failed, invalid user ID or password': ['invalidArgument', 'auth-failed'],
  'etcdserver: revision of auth store is old': ['invalidArgument', 'access-changed'],
  'mutex: session is expired': ['unknown', 'lock-lost'],
  'election: not leader': ['unknown', 'lock-lost'],
}
/** Response to a retried numbered request whose first response is no longer stored. */
const doneBefore = /^quorate: done before, at revision \d+ or earlier; its answer was too large to keep$/
const doneBeforeCode = 'done-before'
const unconfirmed = /^quorate: the change is stored, but these members have not confirmed it/
/** Errors that etcd does not have. */
const ownWords = /^quorate: /

/** Prefix of the code for an error that a client of etcd would not know. */
export const unlistedCode = 'unlisted'

/** Converts a gRPC error. A failed read never had an effect; the error of a write must say whether it may have had one. */
export function refusalOf(error: GrpcError, kind: 'read' | 'write'): ServerRefusal {
  const { message, status } = error
  const stated = error.trailers.get('quorate-outcome')
  const outcome = kind === 'read' || stated === 'none' ? 'none' : 'unknown'
  const code = codeOf(status, message)
  // `applied`: a transaction has changed its keys, and its records follow.
  const isKnown = stated === 'none' || stated === 'unknown' || stated === 'applied'
  const isStated = kind === 'read' || isKnown || code === doneBeforeCode
  return new ServerRefusal(
    isStated ? code : `${unlistedCode} without an outcome: ${message}`,
    outcome,
    message,
  )
}

function codeOf(status: GrpcStatus, text: string): string {
  const row = known[text]
  if (row !== undefined && grpcStatus[row[0]] === status) return row[1]
  if (doneBefore.test(text) && status === grpcStatus.failedPrecondition) return doneBeforeCode
  if (unconfirmed.test(text) && status === grpcStatus.failedPrecondition) return 'access-unconfirmed'
  return row === undefined && ownWords.test(text) ? 'own-words' : `${unlistedCode} ${status} ${text}`
}
