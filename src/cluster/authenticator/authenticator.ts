import { createHash, createHmac } from 'node:crypto'
import type { Time } from '../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import {
  type Authenticator,
  type Credentials,
  memberUser,
  type PasswordLogin,
  type ProviderTokens,
  type SaltedPassword,
  type ScramMechanism,
  type ScramProof,
  type ScramVerifier,
} from '../auth/index.ts'
import { Passwords } from './passwords.ts'
import { isEqual, scramVerifier, verifyScram } from './scram.ts'
import { readWebToken, signWebToken, type WebTokenClaims, type WebTokenKeys } from './web-tokens.ts'

/** Size of the cache of valid tokens. A miss costs one verification, which takes some microseconds. */
const knownTokensMax = 10_000
const bcryptBytes = 72

/**
 * The text whose signature is the claim `login` of a JSON Web Token. It differs from all that a member signs for its own tokens.
 */
const loginContent = 'login'

export interface AuthenticatorOptions {
  readonly users: TokenUsers
  readonly time: Pick<Time, 'monotonicMs' | 'wallMs'>
  /** Iteration count of the password hash. */
  readonly iterations: number
  /** A new password also gets a bcrypt hash, so that etcd can check it after a restore. Default: false. */
  readonly hashesForEtcd?: boolean
  readonly tokenTtlMs: number
  /**
   * `own`: tokens that are signed with the key of the cluster. `none`: users can't log in with a password, except to Kafka. Keys:
   * JSON Web Tokens.
   */
  readonly tokens: 'own' | 'none' | WebTokenKeys
  readonly provider?: ProviderTokens | undefined
  /** Stores verifiers for a user who has only etcd's bcrypt hash, unless the user has another password by now. */
  keepVerifiers(user: string, credentials: Credentials): Promise<void>
}

/** The part of `AccessControl` that tokens depend on. */
interface TokenUsers {
  /** Grows with each change of users and permissions. */
  readonly version: number
  readonly revision: number
  /** The key that the members share. Undefined before there are users. */
  readonly tokenKey: Uint8Array | undefined
  user(name: string): { readonly credentials?: Credentials | undefined } | undefined
}

interface KnownToken {
  readonly user: string
  /** The expiry, on the monotonic clock. */
  expiryMs: number
  /** The version of the users at which it was last verified. */
  version: number
}

/**
 * Creates the authenticator of a member. Its tokens need no log entry, because all members can verify them:
 * `user in base64url | "." | seconds since 1970 | "." | HMAC-SHA-256 in base64url`. The signature covers the verifiers of the
 * password, so a token becomes invalid when the password changes or the user is deleted.
 *
 * As in etcd, each use extends the life of a token, on the member that it was sent to.
 */
export function createAuthenticator(options: AuthenticatorOptions): Authenticator {
  return new NodeAuthenticator(options)
}

class NodeAuthenticator implements Authenticator {
  readonly provider: ProviderTokens | undefined
  readonly #options: AuthenticatorOptions
  readonly #passwords: Passwords
  /** The cache of valid tokens, oldest first. */
  readonly #known = new Map<string, KnownToken>()
  /** The bcrypt hashes to which verifiers are being added. */
  readonly #converted = new Set<string>()

  constructor(options: AuthenticatorOptions) {
    this.provider = options.provider
    this.#options = options
    this.#passwords = new Passwords(options.iterations)
  }

  async hashPassword(password: string): Promise<Credentials> {
    const verifiers = await this.#passwords.hash(password)
    const isForEtcd = this.#options.hashesForEtcd === true && isUnique(password)
    return isForEtcd ? { ...(await this.#passwords.hashForEtcd(password)), ...verifiers } : verifiers
  }

  async verifyPassword(credentials: Credentials | undefined, login: PasswordLogin): Promise<boolean> {
    const isRight = await this.#passwords.verify(credentials, login.password)
    const { bcrypt, scramSha256, scramSha512 } = credentials ?? {}
    const hasOnlyHash = bcrypt !== undefined && scramSha256 === undefined && scramSha512 === undefined
    if (isRight && hasOnlyHash && isUnique(login.password)) this.#addVerifiers(login, bcrypt)
    return isRight
  }

  /** Adds verifiers to the user's bcrypt hash in the background. If that fails, the next login tries again. */
  #addVerifiers({ user, password }: PasswordLogin, bcrypt: string): void {
    if (this.#converted.has(bcrypt)) return
    this.#converted.add(bcrypt)
    this.#passwords
      .hash(password)
      .then((verifiers) => this.#options.keepVerifiers(user, { bcrypt, ...verifiers }))
      .catch((error: unknown) => {
        if (!isQuorateError(error)) throw error
      })
      .finally(() => this.#converted.delete(bcrypt))
  }

  hashForRedis(password: Uint8Array): string {
    return createHash('sha256').update(password).digest('hex')
  }

  verifyScram(mechanism: ScramMechanism, verifier: ScramVerifier, sent: ScramProof): Uint8Array | undefined {
    return verifyScram(mechanism, verifier, sent)
  }

  scramVerifier(mechanism: ScramMechanism, salted: SaltedPassword): ScramVerifier {
    return scramVerifier(mechanism, salted)
  }

  issueToken(user: string, credentials: Credentials): string | Promise<string> {
    const { users, time, tokens, tokenTtlMs } = this.#options
    const seconds = Math.floor(time.wallMs() / 1_000)
    if (tokens === 'own' || isMember(user, credentials)) {
      const content = `${Buffer.from(user).toString('base64url')}.${seconds}`
      return `${content}.${this.#signature(content, user, credentials)}`
    }
    if (tokens === 'none' || tokens.signKey === undefined)
      throw new QuorateError('auth-failed', 'this member issues no tokens')
    const { signKey } = tokens
    // No token is issued if the password has changed since it was verified: another program that reads the token may ignore
    // `login`.
    if (!isEqual(keysOf(users.user(user)?.credentials ?? {}), keysOf(credentials)))
      throw new QuorateError('auth-failed', 'the password has changed')
    const exp = seconds + Math.ceil(tokenTtlMs / 1_000)
    const login = this.#signature(loginContent, user, credentials)
    return signWebToken({ ...tokens, signKey }, { username: user, revision: users.revision, login, exp })
  }

  userOfToken(token: string): string {
    if (this.provider?.owns(token) === true) return this.provider.userOf(token)
    const nowMs = this.#options.time.monotonicMs()
    const known = this.#knownToken(token, nowMs)
    // Use extends only the tokens that members sign. Their own clients have such tokens even when users get JSON Web Tokens.
    if (this.#options.tokens === 'own' || known.user === memberUser)
      known.expiryMs = nowMs + this.#options.tokenTtlMs
    return known.user
  }

  tokenLifeMs(token: string): number {
    if (this.provider?.owns(token) === true) return this.provider.lifeMs(token)
    const nowMs = this.#options.time.monotonicMs()
    return this.#knownToken(token, nowMs).expiryMs - nowMs
  }

  /** Returns what is known of a valid token, and verifies it again if the users have changed. Error: `auth-token-invalid`. */
  #knownToken(token: string, nowMs: number): KnownToken {
    const { users } = this.#options
    let known = this.#known.get(token)
    if (known !== undefined && known.expiryMs <= nowMs) {
      this.#known.delete(token)
      known = undefined
    }
    if (known?.version !== users.version) {
      const verified = this.#verify(token, nowMs, known)
      this.#known.delete(token)
      if (verified === undefined)
        throw new QuorateError('auth-token-invalid', 'the token has expired or is not valid')
      known = verified
      this.#remember(token, known)
    }
    return known
  }

  #remember(token: string, known: KnownToken): void {
    for (const oldest of this.#known.keys()) {
      if (this.#known.size < knownTokensMax) break
      this.#known.delete(oldest)
    }
    this.#known.set(token, known)
  }

  /** Verifies a token, and returns undefined if it is invalid. `known` is the cached result of an earlier verification. */
  #verify(token: string, nowMs: number, known: KnownToken | undefined): KnownToken | undefined {
    const { users, time, tokens, tokenTtlMs } = this.#options
    const { version } = users
    const startMs = nowMs - time.wallMs()
    const member = this.#readOwnToken(token)
    if (member !== undefined && (tokens === 'own' || member.user === memberUser)) {
      const expiryMs = known?.expiryMs ?? startMs + member.seconds * 1_000 + tokenTtlMs
      return expiryMs > nowMs ? { user: member.user, expiryMs, version } : undefined
    }
    if (typeof tokens === 'string') return undefined
    const claims = readWebToken(tokens, token)
    if (claims === undefined || claims.username === memberUser || !this.#isCurrent(claims)) return undefined
    const { exp = Number.POSITIVE_INFINITY, nbf = 0 } = claims
    const expiryMs = startMs + exp * 1_000
    return expiryMs > nowMs && startMs + nbf * 1_000 <= nowMs
      ? { user: claims.username, expiryMs, version }
      : undefined
  }

  /**
   * Whether the claims of a JSON Web Token still hold. As in etcd, any change of users invalidates a token from another issuer.
   * Only a new password invalidates one of ours.
   */
  #isCurrent({ username, revision, login }: WebTokenClaims): boolean {
    const { users } = this.#options
    if (login === undefined) return revision >= users.revision
    const credentials = users.user(username)?.credentials
    if (credentials === undefined) return false
    return isEqual(Buffer.from(login), Buffer.from(this.#signature(loginContent, username, credentials)))
  }

  /** Returns the content of a token that a member has signed, for a user who still has the same password. */
  #readOwnToken(token: string): { readonly user: string; readonly seconds: number } | undefined {
    const [name = '', seconds = '', signature = '', ...others] = token.split('.')
    if (others.length > 0 || !/^\d{1,12}$/.test(seconds)) return undefined
    const user = Buffer.from(name, 'base64url').toString()
    const credentials = user === memberUser ? {} : this.#options.users.user(user)?.credentials
    if (credentials === undefined) return undefined
    const expected = this.#signature(`${name}.${seconds}`, user, credentials)
    return isEqual(Buffer.from(signature), Buffer.from(expected))
      ? { user, seconds: Number(seconds) }
      : undefined
  }

  #signature(content: string, user: string, credentials: Credentials): string {
    const { tokenKey } = this.#options.users
    if (tokenKey === undefined) throw new QuorateError('auth-token-invalid', 'the cluster has no users')
    const hmac = createHmac('sha256', tokenKey).update(`${content}.`)
    // A user who was created with the name of the members must not get their tokens.
    return hmac.update(isMember(user, credentials) ? 'member' : keysOf(credentials)).digest('base64url')
  }
}

/**
 * Whether no other password has the same hash in bcrypt, which uses only 72 bytes and repeats a shorter password with a zero byte
 * between the copies. Verifiers that were made from such another password would lock the user out.
 */
function isUnique(password: string): boolean {
  return Buffer.byteLength(password) <= bcryptBytes && !password.includes('\0')
}

/** Whether a member wants a token for its own clients. */
function isMember(user: string, credentials: Credentials): boolean {
  return user === memberUser && keysOf(credentials).length === 0
}

/**
 * Returns bytes that identify a password. They differ for any two passwords, and for any two users, because their salts differ.
 * They stay the same when verifiers are added to a bcrypt hash.
 */
function keysOf({ bcrypt, scramSha256, scramSha512 }: Credentials): Uint8Array {
  if (bcrypt !== undefined) return Buffer.from(bcrypt)
  return Buffer.concat([scramSha256, scramSha512].flatMap((verifier) => verifier?.storedKey ?? []))
}
