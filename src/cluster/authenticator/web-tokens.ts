// JSON Web Tokens on node:crypto. docs/internals/design/dependencies.md says which tests the libraries fail.
import { constants, createHmac, type KeyObject, sign, verify } from 'node:crypto'
import { isEqual } from './scram.ts'

/** A signature method of JSON Web Tokens (RFC 7518, section 3.1; RFC 8037 for EdDSA). */
export interface WebTokenMethod {
  readonly name: string
  /** Type of the keys in Node. `secret` is one key for both directions. */
  readonly keyType: 'secret' | 'rsa' | 'ec' | 'ed25519'
  /** The curve of an `ec` key in OpenSSL. */
  readonly curve?: string
  /** The name of the hash in Node. Undefined if the method has its own, as EdDSA does. */
  readonly hash: string | undefined
  readonly options?: object
}

const pss = {
  padding: constants.RSA_PKCS1_PSS_PADDING,
  saltLength: constants.RSA_PSS_SALTLEN_DIGEST,
}
const curves = { 256: 'prime256v1', 384: 'secp384r1', 512: 'secp521r1' } as const

export const webTokenMethods: readonly WebTokenMethod[] = [
  ...([256, 384, 512] as const).flatMap((size): WebTokenMethod[] => {
    const hash = `sha${size}`
    const ec = { curve: curves[size], options: { dsaEncoding: 'ieee-p1363' } }
    return [
      { name: `HS${size}`, keyType: 'secret', hash },
      { name: `RS${size}`, keyType: 'rsa', hash },
      { name: `PS${size}`, keyType: 'rsa', hash, options: pss },
      { name: `ES${size}`, keyType: 'ec', hash, ...ec },
    ]
  }),
  { name: 'EdDSA', keyType: 'ed25519', hash: undefined },
]

export interface WebTokenKeys {
  readonly method: WebTokenMethod
  /** Undefined: tokens come from elsewhere, and are only verified here. */
  readonly signKey: KeyObject | undefined
  readonly verifyKey: KeyObject
}

/** The claims that etcd reads. */
export interface WebTokenClaims {
  readonly username: string
  /** The revision of the users at which the token was issued. */
  readonly revision: number
  /** A signature by which a member can tell whether the user still has the same password. Only tokens of this program have it. */
  readonly login?: string | undefined
  /** The expiry, in seconds since 1970. Undefined: the token never expires. */
  readonly exp?: number | undefined
  readonly nbf?: number | undefined
}

export async function signWebToken(
  { method, signKey }: WebTokenKeys & { readonly signKey: KeyObject },
  claims: WebTokenClaims,
): Promise<string> {
  const signed = `${encode({ alg: method.name, typ: 'JWT' })}.${encode(claims)}`
  return `${signed}.${(await signatureOf(method, signKey, Buffer.from(signed))).toString('base64url')}`
}

/** Returns the claims of a token with a valid signature. The caller checks the times. */
export function readWebToken({ method, verifyKey }: WebTokenKeys, token: string): WebTokenClaims | undefined {
  const [header = '', payload = '', signature = '', ...others] = token.split('.')
  const { alg, crit } = decodePart(header) ?? {}
  // The method comes from the configuration. A token must not choose it.
  if (others.length > 0 || alg !== method.name) return undefined
  // `crit` lists extensions that the reader must understand, and this reader knows none (RFC 7515, section 4.1.11).
  if (crit !== undefined) return undefined
  const signed = Buffer.from(`${header}.${payload}`)
  if (!isSigned(method, verifyKey, signed, Buffer.from(signature, 'base64url'))) return undefined
  const { username, revision, login, exp, nbf } = decodePart(payload) ?? {}
  if (typeof username !== 'string' || typeof revision !== 'number') return undefined
  if (login !== undefined && typeof login !== 'string') return undefined
  return isTime(exp) && isTime(nbf) ? { username, revision, login, exp, nbf } : undefined
}

function signatureOf(method: WebTokenMethod, key: KeyObject, signed: Buffer): Promise<Buffer> {
  const { hash, options } = method
  if (method.keyType === 'secret') return Promise.resolve(hmac(method, key, signed))
  return new Promise((resolve, reject) => {
    // With a callback, the work runs outside the event loop: a signature with an RSA key takes a millisecond.
    sign(hash, signed, { key, ...options }, (error, signature) => {
      if (error === null) resolve(signature)
      else reject(error)
    })
  })
}

export function isSigned(method: WebTokenMethod, key: KeyObject, signed: Buffer, signature: Buffer): boolean {
  if (method.keyType === 'secret') return isEqual(hmac(method, key, signed), signature)
  return verify(method.hash, signed, { key, ...method.options }, signature)
}

function hmac({ hash = '' }: WebTokenMethod, key: KeyObject, signed: Buffer): Buffer {
  return createHmac(hash, key).update(signed).digest()
}

function isTime(claim: unknown): claim is number | undefined {
  return claim === undefined || typeof claim === 'number'
}

function encode(value: object): string {
  return Buffer.from(JSON.stringify(value)).toString('base64url')
}

/** Decodes the header or the payload of a token without verifying it. Undefined unless it is a JSON object. */
export function decodePart(part: string): Record<string, unknown> | undefined {
  try {
    const value: unknown = JSON.parse(Buffer.from(part, 'base64url').toString())
    return typeof value === 'object' && value !== null && !Array.isArray(value) ? { ...value } : undefined
  } catch {
    return undefined
  }
}
