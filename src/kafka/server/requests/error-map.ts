import { type ErrorCode, isQuorateError } from '../../../base/util/index.ts'
import { errorCodes } from '../../codec/index.ts'

/** An error as a Kafka client sees it. */
export interface Failure {
  readonly errorCode: number
  /** The message, for the responses that have a field for it. */
  readonly text: string | undefined
}

type KafkaError = keyof typeof errorCodes

export const none: Failure = { errorCode: errorCodes.none, text: undefined }

export function refusal(code: KafkaError, text: string): Failure {
  return { errorCode: errorCodes[code], text }
}

interface Mapping {
  readonly code: KafkaError
  /** Whether the request was possibly done. Most codes make clients retry a request, and this would do it twice. */
  readonly outcome: 'none' | 'unknown'
}

function notDone(code: KafkaError): Mapping {
  return { code, outcome: 'none' }
}
function maybeDone(code: KafkaError): Mapping {
  return { code, outcome: 'unknown' }
}
/** No method of the broker returns this code, so nothing is known about a request that ends with it. */
const unexpected: Mapping = maybeDone('unknownServerError')

/**
 * The Kafka error of each error code.
 *
 * Clients retry a request by themselves after LEADER_NOT_AVAILABLE, NOT_LEADER_OR_FOLLOWER and KAFKA_STORAGE_ERROR, for which
 * they first look for the new leader, and after REQUEST_TIMED_OUT, for which they only pause. So each temporary error is mapped
 * to one of these.
 */
const mappings = {
  'invalid-argument': notDone('invalidRequest'),
  unimplemented: notDone('unsupportedVersion'),
  cancelled: maybeDone('requestTimedOut'),
  'request-too-large': notDone('messageTooLarge'),
  'placement-refused': notDone('policyViolation'),
  'topic-exists': notDone('topicAlreadyExists'),
  'topic-not-found': notDone('unknownTopicOrPartition'),
  'offset-out-of-range': notDone('offsetOutOfRange'),

  'not-leader': notDone('notLeaderOrFollower'),
  'no-leader': notDone('leaderNotAvailable'),
  'leader-wait-timeout': notDone('leaderNotAvailable'),
  'leader-changed': maybeDone('notLeaderOrFollower'),
  'outcome-unknown': maybeDone('requestTimedOut'),
  timeout: maybeDone('requestTimedOut'),
  'revision-wait-timeout': notDone('requestTimedOut'),
  'change-in-progress': notDone('requestTimedOut'),
  // Another client changed the topics at the same time.
  'catalog-changed': notDone('requestTimedOut'),
  conflict: notDone('requestTimedOut'),
  // The leader has too much to do, so another node would not help.
  overloaded: notDone('requestTimedOut'),
  // This node is stopping, and another one leads soon.
  stopped: notDone('notLeaderOrFollower'),
  // A member whose disk is full hands over its leadership.
  'disk-full': notDone('kafkaStorageError'),
  'disk-failed': maybeDone('kafkaStorageError'),
  'data-damaged': maybeDone('kafkaStorageError'),
  'replica-corrupt': maybeDone('kafkaStorageError'),
  'connect-failed': notDone('leaderNotAvailable'),
  'connection-lost': maybeDone('requestTimedOut'),
  'cluster-version-too-low': notDone('unsupportedVersion'),

  'permission-denied': notDone('clusterAuthorizationFailed'),
  'auth-token-invalid': notDone('saslAuthenticationFailed'),
  'auth-keys-missing': notDone('requestTimedOut'),
  'auth-failed': notDone('saslAuthenticationFailed'),
  // The request can be retried: users or permissions changed while it ran.
  'access-changed': notDone('requestTimedOut'),
  'access-unconfirmed': maybeDone('requestTimedOut'),

  'user-name-empty': unexpected,
  'user-exists': unexpected,
  'user-not-found': unexpected,
  'role-name-empty': unexpected,
  'role-exists': unexpected,
  'role-not-found': unexpected,
  'role-not-granted': unexpected,
  'permission-not-granted': unexpected,
  'permission-not-given': unexpected,
  'root-user-missing': unexpected,
  'root-role-missing': unexpected,
  'auth-not-enabled': unexpected,
  'auth-management-invalid': unexpected,
  'records-pending': unexpected,
  'job-not-found': unexpected,
  'job-failed': unexpected,
  'job-lock-lost': unexpected,
  'key-empty': unexpected,
  'key-not-found': unexpected,
  'value-provided': unexpected,
  'lease-provided': unexpected,
  'too-many-operations': unexpected,
  'duplicate-key': unexpected,
  'sort-option-invalid': unexpected,
  'revision-compacted': unexpected,
  'revision-future': unexpected,
  'lease-not-found': unexpected,
  'lease-exists': unexpected,
  'lease-ttl-too-large': unexpected,
  'session-expired': unexpected,
  'request-number-too-old': unexpected,
  'member-not-found': unexpected,
  'member-exists': unexpected,
  'peer-url-exists': unexpected,
  'member-urls-invalid': unexpected,
  'member-not-learner': unexpected,
  'learner-not-ready': unexpected,
  'too-many-learners': unexpected,
  'not-enough-started-members': unexpected,
  'cluster-unhealthy': unexpected,
  'transferee-invalid': unexpected,
  'learner-unsupported': unexpected,
  'file-not-found': unexpected,
  'file-exists': unexpected,
  'data-locked': unexpected,
  'data-wrong-cluster': unexpected,
  'data-wiped': unexpected,
  'format-unsupported': unexpected,
  'log-released': unexpected,
  'log-index-out-of-range': unexpected,
  'frame-malformed': unexpected,
  'frame-too-large': unexpected,
  'handshake-refused': unexpected,
  'address-in-use': unexpected,
  'address-invalid': unexpected,
  'flag-unknown': unexpected,
  'flag-unsupported': unexpected,
  'flag-invalid': unexpected,
} as const satisfies Record<ErrorCode, Mapping>

/**
 * The error that the client gets. `isRetrySafe` says that doing the request twice has the same effect as once. Other requests
 * with an unknown outcome get UNKNOWN_SERVER_ERROR, which no client retries by itself: its program decides.
 *
 * Rethrows everything that is no QuorateError, because those are bugs.
 */
export function failureOf(error: unknown, isRetrySafe: boolean): Failure {
  if (!isQuorateError(error)) throw error
  const { code, outcome } = mappings[error.code]
  if (outcome === 'none' || isRetrySafe) return refusal(code, error.message)
  return refusal('unknownServerError', `it is unknown whether this was done: ${error.message}`)
}

/**
 * The code for a partition in the response to a Fetch or ShareFetch. Java's consumers throw an IllegalStateException for a
 * code that they do not expect there, even for one that is retriable elsewhere.
 */
export function fetchErrorCode({ errorCode }: Failure): number {
  const isUnexpected = errorCode === errorCodes.requestTimedOut || errorCode === errorCodes.leaderNotAvailable
  return isUnexpected ? errorCodes.notLeaderOrFollower : errorCode
}
