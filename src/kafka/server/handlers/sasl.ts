import { type Entropy, randomU64 } from '../../../base/io/index.ts'
import {
  concatBytes,
  emptyBytes,
  isQuorateError,
  QuorateError,
  utf8Encode,
} from '../../../base/util/index.ts'
import {
  type Credentials,
  isSamePassword,
  memberUser,
  providerFor,
  type ScramMechanism,
  type ScramVerifier,
} from '../../../cluster/auth/index.ts'
import {
  errorCodes,
  type SaslAuthenticateRequest,
  type SaslAuthenticateResponse,
  type SaslHandshakeRequest,
  type SaslHandshakeResponse,
} from '../../codec/index.ts'
import {
  type KafkaAccess,
  type KafkaUsers,
  type Login,
  type Proved,
  plainExchange,
  type SaslExchange,
  scramExchange,
  tokenExchange,
} from '../access/index.ts'
import { type Failure, refusal } from '../requests/index.ts'
import type { Call, Handler } from './call.ts'

/** The size of a decoy's salt, which equals that of the salts of `hashPassword`. */
const saltBytes = 16

type BeginExchange = (access: KafkaAccess, entropy: Entropy) => SaslExchange

const mechanisms: ReadonlyMap<string, BeginExchange> = new Map<string, BeginExchange>([
  ['SCRAM-SHA-256', (access, entropy) => scram(access, entropy, 'SCRAM-SHA-256')],
  ['SCRAM-SHA-512', (access, entropy) => scram(access, entropy, 'SCRAM-SHA-512')],
  ['PLAIN', plain],
  ['OAUTHBEARER', bearer],
])

const withoutKeys = refusal('saslAuthenticationFailed', 'this node lacks the keys of the identity provider')

function plain({ users, authenticator }: KafkaAccess): SaslExchange {
  return plainExchange(async (user, password) => {
    const provider = providerFor(authenticator, user, password)
    if (provider !== undefined) return { user: await provider.logIn(password), by: password }
    const by = credentialsOf(users, user)
    return (await authenticator.verifyPassword(by, { user, password })) ? by && { user, by } : undefined
  })
}

/**
 * Returns the stored password of a user. The members' own user has none, even if somebody has created a user with its name: only
 * a token can log in as that.
 */
function credentialsOf(users: KafkaUsers, user: string): Credentials | undefined {
  return user === memberUser ? undefined : users.user(user)?.credentials
}

function bearer({ authenticator }: KafkaAccess): SaslExchange {
  const { provider } = authenticator
  return tokenExchange((token) =>
    provider?.owns(token) === true ? provider.logIn(token) : userOfToken(authenticator, token),
  )
}

function userOfToken(authenticator: KafkaAccess['authenticator'], token: string): string | undefined {
  try {
    return authenticator.userOfToken(token)
  } catch (error) {
    if (isQuorateError(error, 'auth-token-invalid', 'auth-keys-missing')) return undefined
    throw error
  }
}

function scram(access: KafkaAccess, entropy: Entropy, mechanism: ScramMechanism): SaslExchange {
  const field = mechanism === 'SCRAM-SHA-256' ? 'scramSha256' : 'scramSha512'
  return scramExchange({
    mechanism,
    authenticator: access.authenticator,
    nonce: `${randomU64(entropy).toString(36)}${randomU64(entropy).toString(36)}`,
    verifierOf(user) {
      const credentials = credentialsOf(access.users, user) ?? {}
      // The decoy is computed for existing users too, so that the response time does not reveal whether a user exists.
      const verifierOfNobody = decoy(access, mechanism, user)
      return { credentials, verifier: credentials[field] ?? verifierOfNobody }
    },
  })
}

/**
 * A verifier that no password has, for a user who does not exist. The salt of a real user is the same at each login and on each
 * member, so this one is, too.
 */
function decoy(
  { users, authenticator, scramIterations: iterations }: KafkaAccess,
  mechanism: ScramMechanism,
  user: string,
): ScramVerifier {
  const saltedPassword = concatBytes([users.tokenKey ?? emptyBytes, utf8Encode(user)])
  const verifier = authenticator.scramVerifier(mechanism, { saltedPassword, salt: emptyBytes, iterations })
  return { ...verifier, salt: verifier.serverKey.slice(0, saltBytes) }
}

// ---- handlers -----------------------------------------------------------------------------------------------

/** The client chooses how it will prove who it is. It can do so again later, because a login can end. */
export const saslHandshake: Handler<SaslHandshakeRequest, SaslHandshakeResponse> = {
  async handle({ access, entropy, session, version }, { mechanism }) {
    const begin = access && mechanisms.get(mechanism)
    if (access === undefined || begin === undefined)
      return handshakeResponse(errorCodes.unsupportedSaslMechanism)
    session.exchange = begin(access, entropy)
    session.exchangeVersion = access.users.version
    session.isRaw = version === 0
    return handshakeResponse(errorCodes.none)
  },
  fail: (_, { errorCode }) => handshakeResponse(errorCode),
}

function handshakeResponse(errorCode: number): SaslHandshakeResponse {
  return { errorCode, mechanisms: [...mechanisms.keys()] }
}

export const saslAuthenticate: Handler<SaslAuthenticateRequest, SaslAuthenticateResponse> = {
  async handle(call, { authBytes }) {
    const response = await proceed(call, authBytes)
    if (!('errorCode' in response)) return authenticateResponse(response.bytes, undefined, response.lifeMs)
    // A failure that may be temporary closes the connection without a response. Clients take every error in this response as
    // final, but connect again after a close.
    if (response === withoutKeys) call.endConnection(`its login has failed: ${response.text}`)
    else if (await mayBeOutdated(call))
      call.endConnection('its login has failed, and the users here may be outdated')
    else call.endAfterResponse(`its login has failed: ${response.text}`)
    return authenticateResponse(emptyBytes, response)
  },
  fail: (_, failure) => authenticateResponse(emptyBytes, failure),
}

/** Whether a login may have failed only because this node lacked a new user or password. */
async function mayBeOutdated({ access, session }: LoginCall): Promise<boolean> {
  if (access?.lease === undefined || session.exchangeVersion === undefined) return false
  try {
    await access.lease.confirmed()
    return access.users.version !== session.exchangeVersion
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return true
  }
}

/**
 * Returns the response. The client must authenticate again within `lifeMs` (KIP-368); with 0, its login does not end by itself.
 */
function authenticateResponse(
  authBytes: Uint8Array,
  failure: Failure | undefined,
  lifeMs = 0,
): SaslAuthenticateResponse {
  return {
    errorCode: failure?.errorCode ?? errorCodes.none,
    errorMessage: failure?.text,
    authBytes,
    sessionLifetimeMs: lifeMs,
  }
}

/** Responds to a message without a header. Error `frame-malformed`: the client must lose its connection, as in Kafka. */
export async function serveRaw(call: LoginCall, message: Uint8Array): Promise<Uint8Array> {
  const response = await proceed(call, message)
  if ('errorCode' in response)
    throw new QuorateError('frame-malformed', `the login has failed: ${response.text}`)
  return response.bytes
}

type LoginCall = Pick<Call, 'access' | 'session'>

/** Takes the next step of the login that has begun. */
async function proceed(
  { access, session }: LoginCall,
  message: Uint8Array,
): Promise<{ readonly bytes: Uint8Array; readonly lifeMs?: number } | Failure> {
  const { exchange } = session
  if (access === undefined || exchange === undefined)
    return refusal('illegalSaslState', 'SaslHandshake comes before SaslAuthenticate')
  const step = await exchange.next(message).catch((error: unknown) => {
    if (isQuorateError(error, 'auth-keys-missing')) return withoutKeys
    if (!isQuorateError(error, 'auth-token-invalid')) throw error
    return refusal('saslAuthenticationFailed', error.message)
  })
  const isOver = 'errorCode' in step || step.proved !== undefined
  if (isOver) {
    session.exchange = undefined
    session.isRaw = false
  }
  if ('errorCode' in step) return step
  const { response, proved } = step
  if (proved === undefined) return { bytes: response }
  if (session.login !== undefined && session.login.user !== proved.user)
    return refusal('saslAuthenticationFailed', 'a connection cannot change its user')
  session.login = loginOf(access, proved)
  return { bytes: response, lifeMs: lifeOf(access, proved) }
}

/**
 * Returns the lifetime of a login in milliseconds: that of its token, or 0 for a password. A password is valid until it changes,
 * which nobody can foresee; the client then connects anew.
 */
function lifeOf({ authenticator }: KafkaAccess, { by }: Proved): number {
  const lifeMs = typeof by === 'string' ? authenticator.tokenLifeMs(by) : Number.POSITIVE_INFINITY
  return Number.isFinite(lifeMs) ? Math.max(Math.floor(lifeMs), 1) : 0
}

/** A login holds until its token ends, the password changes or the user is deleted. */
function loginOf({ users, authenticator }: KafkaAccess, { user, by, host }: Proved): Login {
  if (typeof by === 'string') return { user, host, isValid: () => userOfToken(authenticator, by) === user }
  let version: number | undefined
  return {
    user,
    isValid() {
      if (users.version === version) return true
      if (!isSamePassword(credentialsOf(users, user), by)) return false
      version = users.version
      return true
    },
  }
}
