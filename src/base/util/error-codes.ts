/**
 * All expected failures. Codes are public: new ones may be added, existing ones are never renamed.
 * - `retry`: the same call may succeed later without a change by the caller.
 * - `deterministic`: every replica refuses in the same way. The refusal is a result of the state machine, not a fault
 *   of one node.
 */
export const codes = {
  // The request cannot be served as it is.
  'invalid-argument': { retry: false, deterministic: true },
  unimplemented: { retry: false, deterministic: true },
  cancelled: { retry: false, deterministic: false },
  'request-too-large': { retry: false, deterministic: true },
  'key-empty': { retry: false, deterministic: true },
  'key-not-found': { retry: false, deterministic: true },
  'value-provided': { retry: false, deterministic: true },
  'lease-provided': { retry: false, deterministic: true },
  'too-many-operations': { retry: false, deterministic: true },
  'duplicate-key': { retry: false, deterministic: true },
  'sort-option-invalid': { retry: false, deterministic: true },
  'revision-compacted': { retry: false, deterministic: true },
  'revision-future': { retry: false, deterministic: true },
  'lease-not-found': { retry: false, deterministic: true },
  'lease-exists': { retry: false, deterministic: true },
  'lease-ttl-too-large': { retry: false, deterministic: true },
  'session-expired': { retry: false, deterministic: true },
  'request-number-too-old': { retry: false, deterministic: true },
  'catalog-changed': { retry: false, deterministic: true },
  'topic-exists': { retry: false, deterministic: true },
  'topic-not-found': { retry: false, deterministic: true },
  'offset-out-of-range': { retry: false, deterministic: true },
  /** The transaction has committed, and its records are not yet in their topics. */
  'records-pending': { retry: false, deterministic: false },
  /** No job has a status under this id. */
  'job-not-found': { retry: false, deterministic: true },
  /** The job is a dead letter or cancelled, so it has no result. */
  'job-failed': { retry: false, deterministic: true },
  /** The run of a job has lost its lock, so it can change nothing. Another run may have the job by now. */
  'job-lock-lost': { retry: false, deterministic: true },
  // Users, roles and permissions.
  'permission-denied': { retry: false, deterministic: true },
  /** The user name is empty, or a request that needs a user has none. */
  'user-name-empty': { retry: false, deterministic: true },
  'user-exists': { retry: false, deterministic: true },
  'user-not-found': { retry: false, deterministic: true },
  'role-name-empty': { retry: false, deterministic: true },
  'role-exists': { retry: false, deterministic: true },
  'role-not-found': { retry: false, deterministic: true },
  'role-not-granted': { retry: false, deterministic: true },
  'permission-not-granted': { retry: false, deterministic: true },
  'permission-not-given': { retry: false, deterministic: true },
  'root-user-missing': { retry: false, deterministic: true },
  'root-role-missing': { retry: false, deterministic: true },
  'auth-not-enabled': { retry: false, deterministic: true },
  'auth-token-invalid': { retry: false, deterministic: false },
  'auth-keys-missing': { retry: true, deterministic: false },
  'auth-failed': { retry: false, deterministic: false },
  /** The change would lock everyone out, or its range of keys is invalid. */
  'auth-management-invalid': { retry: false, deterministic: true },
  /** Users, roles or permissions have changed since the request was checked. */
  'access-changed': { retry: true, deterministic: true },
  /** A change of users or permissions is stored, and some members may still act without it. */
  'access-unconfirmed': { retry: false, deterministic: false },
  /** Concurrent writers kept changing the keys that a transaction had read. */
  conflict: { retry: true, deterministic: false },
  // Membership.
  'member-not-found': { retry: false, deterministic: true },
  'member-exists': { retry: false, deterministic: true },
  'peer-url-exists': { retry: false, deterministic: true },
  'member-urls-invalid': { retry: false, deterministic: true },
  'member-not-learner': { retry: false, deterministic: true },
  'learner-not-ready': { retry: true, deterministic: false },
  'too-many-learners': { retry: false, deterministic: true },
  'not-enough-started-members': { retry: true, deterministic: false },
  'cluster-unhealthy': { retry: true, deterministic: false },
  'transferee-invalid': { retry: false, deterministic: false },
  'learner-unsupported': { retry: false, deterministic: false },
  'change-in-progress': { retry: true, deterministic: false },
  /** The nodes cannot hold the replicas as asked, or the request would endanger some. */
  'placement-refused': { retry: false, deterministic: false },
  // Leadership, and outcomes that may be unknown.
  'not-leader': { retry: true, deterministic: false },
  'no-leader': { retry: true, deterministic: false },
  'leader-changed': { retry: true, deterministic: false },
  'outcome-unknown': { retry: false, deterministic: false },
  timeout: { retry: true, deterministic: false },
  'leader-wait-timeout': { retry: true, deterministic: false },
  'revision-wait-timeout': { retry: true, deterministic: false },
  overloaded: { retry: true, deterministic: false },
  stopped: { retry: true, deterministic: false },
  // Disk and data.
  'disk-failed': { retry: false, deterministic: false },
  'disk-full': { retry: true, deterministic: false },
  'file-not-found': { retry: false, deterministic: false },
  'file-exists': { retry: false, deterministic: false },
  'data-damaged': { retry: false, deterministic: false },
  'data-locked': { retry: false, deterministic: false },
  'data-wrong-cluster': { retry: false, deterministic: false },
  'data-wiped': { retry: false, deterministic: false },
  'format-unsupported': { retry: false, deterministic: false },
  'log-released': { retry: false, deterministic: false },
  'log-index-out-of-range': { retry: false, deterministic: false },
  'replica-corrupt': { retry: false, deterministic: false },
  'cluster-version-too-low': { retry: false, deterministic: false },
  // Wire and network.
  'frame-malformed': { retry: false, deterministic: false },
  'frame-too-large': { retry: false, deterministic: false },
  'handshake-refused': { retry: false, deterministic: false },
  'connect-failed': { retry: true, deterministic: false },
  'connection-lost': { retry: true, deterministic: false },
  'address-in-use': { retry: false, deterministic: false },
  'address-invalid': { retry: false, deterministic: false },
  // Configuration.
  'flag-unknown': { retry: false, deterministic: false },
  'flag-unsupported': { retry: false, deterministic: false },
  'flag-invalid': { retry: false, deterministic: false },
} as const

export type ErrorCode = keyof typeof codes

/** All codes in the order of the list above, for tables and documents that must be complete. */
export const errorCodes: readonly ErrorCode[] = Object.keys(codes) as ErrorCode[]
