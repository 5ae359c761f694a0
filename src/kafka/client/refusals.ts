import { type ErrorCode, isQuorateError, QuorateError } from '../../base/util/index.ts'
import { errorCodes } from '../codec/index.ts'

type Refusal = keyof typeof errorCodes

const names = new Map<number, string>(Object.entries(errorCodes).map(([name, code]) => [code, name]))

/**
 * The refusals that are temporary or that callers distinguish. All others are `invalid-argument`: Kafka refuses the request as it
 * is. After `not-leader` and `no-leader`, the client looks for the leader again.
 */
const refusals: readonly (readonly [Refusal, ErrorCode])[] = [
  ['unknownServerError', 'outcome-unknown'],
  ['offsetOutOfRange', 'offset-out-of-range'],
  ['corruptMessage', 'connection-lost'],
  ['unknownTopicOrPartition', 'topic-not-found'],
  ['unknownTopicId', 'topic-not-found'],
  ['topicAlreadyExists', 'topic-exists'],
  ['leaderNotAvailable', 'no-leader'],
  ['brokerNotAvailable', 'no-leader'],
  ['replicaNotAvailable', 'no-leader'],
  ['notEnoughReplicas', 'no-leader'],
  ['notEnoughReplicasAfterAppend', 'no-leader'],
  ['notLeaderOrFollower', 'not-leader'],
  ['kafkaStorageError', 'not-leader'],
  ['fencedLeaderEpoch', 'not-leader'],
  ['unknownLeaderEpoch', 'not-leader'],
  ['notController', 'not-leader'],
  ['notCoordinator', 'not-leader'],
  ['coordinatorNotAvailable', 'no-leader'],
  ['coordinatorLoadInProgress', 'no-leader'],
  ['offsetNotAvailable', 'no-leader'],
  ['requestTimedOut', 'timeout'],
  ['networkException', 'connection-lost'],
  ['throttlingQuotaExceeded', 'overloaded'],
  ['concurrentTransactions', 'overloaded'],
  ['messageTooLarge', 'request-too-large'],
  ['recordListTooLarge', 'request-too-large'],
  ['unsupportedVersion', 'unimplemented'],
  ['unsupportedSaslMechanism', 'auth-failed'],
  ['saslAuthenticationFailed', 'auth-failed'],
  ['topicAuthorizationFailed', 'permission-denied'],
  ['groupAuthorizationFailed', 'permission-denied'],
  ['clusterAuthorizationFailed', 'permission-denied'],
  ['transactionalIdAuthorizationFailed', 'permission-denied'],
]
const codes = new Map<number, ErrorCode>(refusals.map(([name, code]) => [errorCodes[name], code]))

/** The error for a code in a response; undefined for none. If the server explains it in `text`, that is the message. */
export function refusalOf(errorCode: number, what: string, text?: string): QuorateError | undefined {
  if (errorCode === errorCodes.none) return undefined
  const reason = text ?? `${what}: ${wordsOf(names.get(errorCode) ?? `error ${errorCode}`)}`
  return new QuorateError(codes.get(errorCode) ?? 'invalid-argument', reason)
}

/** Throws the error for a code in a response, if it is one. */
export function check(errorCode: number, what: string, text?: string): void {
  const refusal = refusalOf(errorCode, what, text)
  if (refusal !== undefined) throw refusal
}

/** The words of a name in camel case. */
function wordsOf(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`)
}

/** Whether a retry, perhaps at another node, may succeed. */
export function isRetriableError(error: unknown): error is QuorateError {
  return isQuorateError(error) && error.retriable
}

/**
 * Turns a leader's `topic-not-found` into `not-leader`: it may learn of a topic or a partition later than its client. The next
 * look-up decides whether they exist.
 */
export function leaderFailure(error: QuorateError): QuorateError {
  if (error.code !== 'topic-not-found') return error
  return new QuorateError('not-leader', error.message, { cause: error })
}
