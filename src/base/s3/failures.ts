import { type ErrorCode, messageOf, systemCodeOf } from '../util/index.ts'

interface Failure {
  /** Only `connect-failed` is worth a retry. */
  readonly code: ErrorCode
  readonly text: string
}

const textLengthMax = 300
/** The HTTP statuses below 500 that are worth a retry: a timeout, a conflict with another operation, and a rate limit. */
const transientStatuses: ReadonlySet<number> = new Set([408, 409, 429])

/**
 * Known failures, by the name of the error. Their texts replace those of servers and credential helpers, which can contain a
 * credential.
 */
const knownFailures: ReadonlyMap<string, Failure> = new Map<string, Failure>([
  ['NoSuchBucket', { code: 'address-invalid', text: 'the bucket does not exist' }],
  ['NoSuchKey', { code: 'file-not-found', text: 'the object is missing' }],
  ['InvalidAccessKeyId', { code: 'auth-failed', text: 'the store does not know the access key' }],
  ['SignatureDoesNotMatch', { code: 'auth-failed', text: 'the secret access key is wrong' }],
  ['ExpiredToken', { code: 'auth-failed', text: 'the session token has expired' }],
  ['InvalidToken', { code: 'auth-failed', text: 'the session token is invalid' }],
  [
    'AuthorizationHeaderMalformed',
    { code: 'auth-failed', text: 'the region or the form of the access key is wrong' },
  ],
  [
    'CredentialsProviderError',
    {
      code: 'auth-failed',
      text: 'found no usable credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or check the profile or role',
    },
  ],
  // The client corrects its clock for the next attempt.
  ['RequestTimeTooSkewed', { code: 'connect-failed', text: "this clock differs from the store's" }],
  ['RequestTimeout', { code: 'connect-failed', text: 'the request was sent too slowly' }],
  ['ConditionalRequestConflict', { code: 'connect-failed', text: 'others write the object too' }],
])

/** The HTTP status of a failed request. Undefined without a response. */
export function statusOf(error: unknown): number | undefined {
  return (error as { $metadata?: { httpStatusCode?: number } } | undefined)?.$metadata?.httpStatusCode
}

export function nameOf(error: unknown): string {
  return error instanceof Error ? error.name : ''
}

export function failureOf(error: unknown): Failure {
  const name = nameOf(error)
  const known = knownFailures.get(name)
  if (known !== undefined) return { ...known, text: `${known.text} (${name})` }
  const status = statusOf(error)
  if (status === 401 || status === 403)
    return { code: 'permission-denied', text: `the credentials lack the permission (${name})` }
  if (systemCodeOf(error) === 'ERR_INVALID_URL')
    return { code: 'address-invalid', text: 'the endpoint must be a URL such as https://HOST:PORT' }
  const message = messageOf(error).replace(/\n.*/s, '').slice(0, textLengthMax)
  if (status === undefined) return { code: 'connect-failed', text: `the store is unreachable: ${message}` }
  // A response can break off, or report an error, after its status 200.
  const isTransient = status < 300 || transientStatuses.has(status) || (status >= 500 && status !== 501)
  return {
    code: isTransient ? 'connect-failed' : 'invalid-argument',
    text: `the store answered with status ${status} (${name}: ${message})`,
  }
}
