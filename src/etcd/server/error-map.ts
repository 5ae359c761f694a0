import { type ErrorCode, errorCodes, QuorateError } from '../../base/util/index.ts'
import { type GrpcCall, GrpcError, type GrpcStatus, grpcStatus } from '../../net/grpc/index.ts'

interface GrpcForm {
  readonly status: GrpcStatus
  /** etcd's text, which clients compare character by character. Undefined: the message of the error. */
  readonly text: string | undefined
  /**
   * Trailer of a failed write. `none`: it is not applied and never will be. `unknown`: it may be applied, now or later.
   * `applied`: it is applied, and something else took too long.
   */
  readonly outcome: 'none' | 'unknown' | 'applied'
}

function notApplied(status: keyof typeof grpcStatus, text?: string): GrpcForm {
  return { status: grpcStatus[status], text, outcome: 'none' }
}
function maybeApplied(status: keyof typeof grpcStatus, text?: string): GrpcForm {
  return { status: grpcStatus[status], text, outcome: 'unknown' }
}

/**
 * The gRPC status and text of each error code. Texts of errors that etcd does not have begin with "quorate: ".
 * Source: etcd api/v3rpc/rpctypes/error.go (3.6).
 */
const grpcForms = {
  'invalid-argument': notApplied('invalidArgument'),
  unimplemented: notApplied('unimplemented'),
  cancelled: notApplied('cancelled', 'etcdserver: request canceled'),
  'request-too-large': notApplied('invalidArgument', 'etcdserver: request is too large'),
  'key-empty': notApplied('invalidArgument', 'etcdserver: key is not provided'),
  'key-not-found': notApplied('invalidArgument', 'etcdserver: key not found'),
  'value-provided': notApplied('invalidArgument', 'etcdserver: value is provided'),
  'lease-provided': notApplied('invalidArgument', 'etcdserver: lease is provided'),
  'too-many-operations': notApplied('invalidArgument', 'etcdserver: too many operations in txn request'),
  'duplicate-key': notApplied('invalidArgument', 'etcdserver: duplicate key given in txn request'),
  'sort-option-invalid': notApplied('invalidArgument', 'etcdserver: invalid sort option'),
  'revision-compacted': notApplied('outOfRange', 'etcdserver: mvcc: required revision has been compacted'),
  'revision-future': notApplied('outOfRange', 'etcdserver: mvcc: required revision is a future revision'),
  'lease-not-found': notApplied('notFound', 'etcdserver: requested lease not found'),
  'lease-exists': notApplied('failedPrecondition', 'etcdserver: lease already exists'),
  'lease-ttl-too-large': notApplied('outOfRange', 'etcdserver: too large lease TTL'),
  // The request may be a retry whose first attempt was applied. The session that remembered it is gone.
  'session-expired': maybeApplied('failedPrecondition', 'quorate: session expired'),
  'request-number-too-old': maybeApplied('outOfRange', 'quorate: request number too old'),
  // Only the node itself changes the catalog, so no client of etcd gets this.
  'catalog-changed': notApplied('failedPrecondition'),

  'topic-exists': notApplied('unknown'),
  'topic-not-found': notApplied('unknown'),
  'offset-out-of-range': notApplied('unknown'),
  // The write is applied, so its status must not be one after which clients retry by themselves.
  'records-pending': { status: grpcStatus.deadlineExceeded, text: undefined, outcome: 'applied' },
  'job-not-found': notApplied('notFound', 'quorate: job not found'),
  'job-failed': notApplied('unknown'),
  'job-lock-lost': notApplied('unknown'),
  'permission-denied': notApplied('permissionDenied', 'etcdserver: permission denied'),
  'user-name-empty': notApplied('invalidArgument', 'etcdserver: user name is empty'),
  'user-exists': notApplied('failedPrecondition', 'etcdserver: user name already exists'),
  'user-not-found': notApplied('failedPrecondition', 'etcdserver: user name not found'),
  'role-name-empty': notApplied('invalidArgument', 'etcdserver: role name is empty'),
  'role-exists': notApplied('failedPrecondition', 'etcdserver: role name already exists'),
  'role-not-found': notApplied('failedPrecondition', 'etcdserver: role name not found'),
  'role-not-granted': notApplied('failedPrecondition', 'etcdserver: role is not granted to the user'),
  'permission-not-granted': notApplied(
    'failedPrecondition',
    'etcdserver: permission is not granted to the role',
  ),
  'permission-not-given': notApplied('invalidArgument', 'etcdserver: permission not given'),
  'root-user-missing': notApplied('failedPrecondition', 'etcdserver: root user does not exist'),
  'root-role-missing': notApplied('failedPrecondition', 'etcdserver: root user does not have root role'),
  'auth-not-enabled': notApplied('failedPrecondition', 'etcdserver: authentication is not enabled'),
  // Clients of etcd authenticate again after this error and after "revision of auth store is old".
  'auth-token-invalid': notApplied('unauthenticated', 'etcdserver: invalid auth token'),
  'auth-keys-missing': notApplied('unavailable'),
  'auth-failed': notApplied(
    'invalidArgument',
    'etcdserver: authentication failed, invalid user ID or password',
  ),
  'auth-management-invalid': notApplied('invalidArgument', 'etcdserver: invalid auth management'),
  'access-changed': notApplied('invalidArgument', 'etcdserver: revision of auth store is old'),
  'access-unconfirmed': maybeApplied('failedPrecondition'),

  // Clients detect the conflicts of their transactions themselves. A server sends this code only for backups and restores.
  conflict: notApplied('aborted'),

  'member-not-found': notApplied('notFound', 'etcdserver: member not found'),
  'member-exists': notApplied('failedPrecondition', 'etcdserver: member ID already exist'),
  'peer-url-exists': notApplied('failedPrecondition', 'etcdserver: Peer URLs already exists'),
  'member-urls-invalid': notApplied('invalidArgument', 'etcdserver: given member URLs are invalid'),
  'member-not-learner': notApplied('failedPrecondition', 'etcdserver: can only promote a learner member'),
  'learner-not-ready': notApplied(
    'failedPrecondition',
    'etcdserver: can only promote a learner member which is in sync with leader',
  ),
  'too-many-learners': notApplied('failedPrecondition', 'etcdserver: too many learner members in cluster'),
  'not-enough-started-members': notApplied(
    'failedPrecondition',
    'etcdserver: re-configuration failed due to not enough started members',
  ),
  'cluster-unhealthy': notApplied('unavailable', 'etcdserver: unhealthy cluster'),
  'transferee-invalid': notApplied('failedPrecondition', 'etcdserver: bad leader transferee'),
  'learner-unsupported': notApplied('failedPrecondition', 'etcdserver: rpc not supported for learner'),
  'change-in-progress': notApplied('unavailable', 'quorate: another membership change is in progress'),
  'placement-refused': notApplied('failedPrecondition'),

  // In etcd only MoveLeader fails with "not leader". Other requests fail because the leader changed while they ran.
  'not-leader': notApplied('unavailable', 'etcdserver: leader changed'),
  'no-leader': notApplied('unavailable', 'etcdserver: no leader'),
  'leader-changed': maybeApplied('unavailable', 'etcdserver: leader changed'),
  'outcome-unknown': maybeApplied('unavailable', 'etcdserver: request timed out'),
  timeout: maybeApplied('unavailable', 'etcdserver: request timed out'),
  'leader-wait-timeout': notApplied('unavailable', 'etcdserver: request timed out'),
  'revision-wait-timeout': notApplied(
    'unavailable',
    'etcdserver: request timed out, waiting for the applied index took too long',
  ),
  overloaded: notApplied('resourceExhausted', 'etcdserver: too many requests'),
  stopped: notApplied('unavailable', 'etcdserver: server stopped'),

  'disk-failed': maybeApplied('unavailable', 'etcdserver: server stopped'),
  'disk-full': notApplied('resourceExhausted', 'etcdserver: mvcc: database space exceeded'),
  'file-not-found': notApplied('unknown'),
  'file-exists': notApplied('unknown'),
  'data-damaged': maybeApplied('dataLoss', 'etcdserver: corrupt cluster'),
  'data-locked': notApplied('unknown'),
  'data-wrong-cluster': notApplied('failedPrecondition', 'etcdserver: cluster ID mismatch'),
  'data-wiped': notApplied('unknown'),
  'format-unsupported': maybeApplied('unknown'),
  'log-released': maybeApplied('unknown'),
  'log-index-out-of-range': maybeApplied('unknown'),
  'replica-corrupt': maybeApplied('dataLoss', 'etcdserver: corrupt cluster'),
  'cluster-version-too-low': notApplied('failedPrecondition', 'etcdserver: not capable'),

  'frame-malformed': notApplied('internal'),
  'frame-too-large': notApplied('resourceExhausted'),
  'handshake-refused': notApplied('unavailable'),
  'connect-failed': notApplied('unavailable'),
  'connection-lost': maybeApplied(
    'unavailable',
    'etcdserver: request timed out, possibly due to connection lost',
  ),
  'address-in-use': notApplied('unknown'),
  'address-invalid': notApplied('unknown'),

  'flag-unknown': notApplied('unknown'),
  'flag-unsupported': notApplied('unknown'),
  'flag-invalid': notApplied('unknown'),
} as const satisfies Record<ErrorCode, GrpcForm>

/** Returns the error code for a text of etcd, for clients. `outcome` chooses among the codes that share a text. */
export function codeOfText(text: string, outcome: string | undefined): ErrorCode | undefined {
  const codes = codesOfTexts.get(text)
  return codes?.find((code) => grpcForms[code].outcome === outcome) ?? codes?.[0]
}

const codesOfTexts: ReadonlyMap<string | undefined, readonly ErrorCode[]> = Map.groupBy(
  errorCodes,
  (code) => grpcForms[code].text,
)

const detailLengthMax = 256

/**
 * The error that the client receives. The trailer `quorate-detail` has the facts that etcd's fixed texts omit, such as
 * limits, revisions and ids. Failed writes also have the trailer `quorate-outcome`. Malformed messages get grpc-go's text.
 *
 * Rethrows everything that is neither a QuorateError nor a GrpcError: those are bugs.
 */
export function toGrpcError(
  error: unknown,
  kind: 'read' | 'write',
  malformedText = 'grpc: error unmarshalling request',
): GrpcError {
  if (error instanceof GrpcError) return error
  if (!(error instanceof QuorateError)) throw error
  const form: GrpcForm = grpcForms[error.code]
  const trailers = new Map<string, string>()
  if (kind === 'write') trailers.set('quorate-outcome', form.outcome)
  if (error.code === 'frame-malformed') {
    return new GrpcError(form.status, `${malformedText}: ${error.message}`, trailers)
  }
  if (form.text === undefined) return new GrpcError(form.status, `quorate: ${error.message}`, trailers)
  if (error.message !== '') trailers.set('quorate-detail', headerText(error.message))
  return new GrpcError(form.status, form.text, trailers)
}

/** Sets the trailer `quorate-warning` on a call that succeeds although its node could not check a precondition. */
export function warnCaller(call: Pick<GrpcCall, 'setTrailer'>, warning: string | undefined): void {
  if (warning !== undefined) call.setTrailer('quorate-warning', headerText(warning))
}

/** Trailers may only contain printable ASCII. */
function headerText(text: string): string {
  return text.slice(0, detailLengthMax).replace(/[^\x20-\x7e]/g, '?')
}
