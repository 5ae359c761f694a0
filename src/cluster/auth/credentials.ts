import { bytesFromLatin1, equalBytes, latin1FromBytes, QuorateError } from '../../base/util/index.ts'
import type { ProviderTokens } from './provider-tokens.ts'

/**
 * Stored in place of a password: SCRAM verifiers (RFC 5802, section 3). They serve clients that send their
 * password, and Kafka clients that prove with SCRAM that they know it.
 *
 * A user who comes from etcd has only a hash. The first login with the password adds the verifiers.
 */
export interface Credentials {
  /** etcd's hash of the password, such as `$2a$10$...`. With it, etcd can check the password after a restore. */
  readonly bcrypt?: string
  readonly scramSha256?: ScramVerifier
  readonly scramSha512?: ScramVerifier
}

export interface ScramVerifier {
  readonly salt: Uint8Array
  readonly iterations: number
  readonly storedKey: Uint8Array
  readonly serverKey: Uint8Array
}

export type ScramMechanism = 'SCRAM-SHA-256' | 'SCRAM-SHA-512'

/**
 * The user of a member's own clients, such as webhooks. Only a member can issue a token for it: no password leads to one, not
 * even that of a user who was created with this name.
 */
export const memberUser = '\0member'

/** Hashes and checks passwords, and issues and checks tokens. `authenticator` implements it with Node's cryptography. */
export interface Authenticator {
  /** Set with OpenID Connect. `userOfToken` and `tokenLifeMs` then accept the provider's tokens too. */
  readonly provider?: ProviderTokens | undefined
  /**
   * Returns the credentials for a password. It takes up to a second outside the event loop. Error: `overloaded` if too many wait.
   */
  hashPassword(password: string): Promise<Credentials>
  /**
   * Resolves with false for a wrong password. Without credentials the result is false and takes as long as with verifiers, so the
   * time does not reveal whether a user exists. With only a bcrypt hash it takes longer. Error: `overloaded`.
   */
  verifyPassword(credentials: Credentials | undefined, login: PasswordLogin): Promise<boolean>
  /** The SHA-256 of a password in hex, as Redis stores it. */
  hashForRedis(password: Uint8Array): string
  /** Returns the signature of the server if the proof of a SCRAM client is right (RFC 5802, section 3), else undefined. */
  verifyScram(mechanism: ScramMechanism, verifier: ScramVerifier, sent: ScramProof): Uint8Array | undefined
  /** Returns the verifier for a password that a client has salted and hashed. */
  scramVerifier(mechanism: ScramMechanism, salted: SaltedPassword): ScramVerifier
  /**
   * Returns a token that every member accepts until it expires. `credentials` are those that were verified. If the user has
   * others by now, the token is invalid. Error: `auth-failed` if this member issues no tokens.
   */
  issueToken(user: string, credentials: Credentials): string | Promise<string>
  /** Returns the user of a token. Error: `auth-token-invalid`. It runs for each request, so it caches valid tokens. */
  userOfToken(token: string): string
  /** The remaining TTL of a valid token, without extending it. Infinity: it never expires. */
  tokenLifeMs(token: string): number
}

export interface PasswordLogin {
  readonly user: string
  readonly password: string
}

export interface ScramProof {
  readonly authMessage: Uint8Array
  readonly proof: Uint8Array
}

export interface SaltedPassword {
  readonly saltedPassword: Uint8Array
  readonly salt: Uint8Array
  readonly iterations: number
}

// ---- hashes of etcd ---------------------------------------------------------------------------------------

/**
 * The highest cost of a bcrypt hash that is accepted, which takes about a second. etcd's default is 10; each step doubles the
 * work.
 */
const bcryptCostMax = 14

/** Returns undefined for anything but a bcrypt hash, and for one that takes too long to check. */
export function credentialsOfHash(hash: string): Credentials | undefined {
  const [, cost = ''] = /^\$2[aby]\$(\d\d)\$[./A-Za-z0-9]{53}$/.exec(hash) ?? []
  return Number(cost) >= 4 && Number(cost) <= bcryptCostMax ? { bcrypt: hash } : undefined
}

/** Whether two passwords are the same one. A password that is set again counts as another. */
export function isSamePassword(left: Credentials | undefined, right: Credentials | undefined): boolean {
  if (left === undefined || right === undefined) return left === right
  // With a bcrypt hash, only that is compared: verifiers that were added to it later are of the same password.
  if (left.bcrypt !== undefined || right.bcrypt !== undefined) return left.bcrypt === right.bcrypt
  return (
    isSameKey(left.scramSha256?.storedKey, right.scramSha256?.storedKey) &&
    isSameKey(left.scramSha512?.storedKey, right.scramSha512?.storedKey)
  )
}

function isSameKey(left: Uint8Array | undefined, right: Uint8Array | undefined): boolean {
  return left === undefined || right === undefined ? left === right : equalBytes(left, right)
}

// ---- JSON -------------------------------------------------------------------------------------------------

/** The field `credentials` of a user in the catalog. Bytes are in base64. */
export interface CredentialsJson {
  readonly bcrypt?: string
  readonly scramSha256?: VerifierJson
  readonly scramSha512?: VerifierJson
}
interface VerifierJson {
  readonly salt: string
  readonly iterations: number
  readonly storedKey: string
  readonly serverKey: string
}

export function credentialsToJson({ bcrypt, scramSha256, scramSha512 }: Credentials): CredentialsJson {
  return {
    ...(bcrypt !== undefined && { bcrypt }),
    ...(scramSha256 && { scramSha256: verifierToJson(scramSha256) }),
    ...(scramSha512 && { scramSha512: verifierToJson(scramSha512) }),
  }
}

/** Error `data-damaged` for anything that `credentialsToJson` does not return. */
export function credentialsFromJson({ bcrypt, scramSha256, scramSha512 }: CredentialsJson): Credentials {
  const hash = bcrypt === undefined ? {} : credentialsOfHash(String(bcrypt))
  if (hash === undefined)
    throw new QuorateError('data-damaged', 'the credentials of a user have an unknown hash')
  return {
    ...hash,
    ...(scramSha256 && { scramSha256: verifierFromJson(scramSha256) }),
    ...(scramSha512 && { scramSha512: verifierFromJson(scramSha512) }),
  }
}

function verifierToJson({ salt, iterations, storedKey, serverKey }: ScramVerifier): VerifierJson {
  return {
    salt: toBase64(salt),
    iterations,
    storedKey: toBase64(storedKey),
    serverKey: toBase64(serverKey),
  }
}

function verifierFromJson({ salt, iterations, storedKey, serverKey }: VerifierJson): ScramVerifier {
  if (!Number.isSafeInteger(iterations) || iterations < 1)
    throw new QuorateError('data-damaged', 'the credentials of a user have no number of iterations')
  return {
    salt: fromBase64(salt),
    iterations,
    storedKey: fromBase64(storedKey),
    serverKey: fromBase64(serverKey),
  }
}

function toBase64(bytes: Uint8Array): string {
  return btoa(latin1FromBytes(bytes))
}

/** Decodes base64. Its error does not quote the text, which is a secret. */
function fromBase64(text: unknown): Uint8Array {
  if (
    typeof text === 'string' &&
    /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/.test(text)
  )
    return bytesFromLatin1(atob(text))
  throw new QuorateError('data-damaged', 'the credentials of a user are not in base64')
}
