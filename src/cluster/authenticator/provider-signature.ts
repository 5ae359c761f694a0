// Checks the signature of a provider's token. docs/internals/design/dependencies.md says why no library does it.
import { createPublicKey, type webcrypto } from 'node:crypto'
import { messageOf } from '../../base/util/index.ts'
import type { PublishedKey } from './provider-keys.ts'
import { decodePart, isSigned, webTokenMethods } from './web-tokens.ts'

/** The `kty` of a JSON Web Key for each key type of Node. `secret` is missing, because a published key is no secret. */
const keyTypes: ReadonlyMap<string, string> = new Map([
  ['rsa', 'RSA'],
  ['ec', 'EC'],
  ['ed25519', 'OKP'],
])
/** The `crv` of the keys for each algorithm that has one (RFC 7518, section 3.4, and RFC 8037). */
const curves: ReadonlyMap<string, readonly string[]> = new Map([
  ['ES256', ['P-256']],
  ['ES384', ['P-384']],
  ['ES512', ['P-521']],
  ['EdDSA', ['Ed25519', 'Ed448']],
  ['Ed25519', ['Ed25519']],
])
/** The most keys that are tried for one token. Each costs the check of a signature, which a client without a login can cause. */
const triedKeysMax = 8
/** Matches the three parts of a token. It allows padding, which some providers add although RFC 7515 has none. */
const tokenForm = /^(([\w-]+={0,2})\.[\w-]+={0,2})\.([\w-]+={0,2})$/

/** Returns why the signature is invalid, or undefined. `keys` are those with the token's key id, which several may share. */
export function signatureProblem(token: string, keys: readonly PublishedKey[]): string | undefined {
  const [, signed, header = '', signature = ''] = tokenForm.exec(token) ?? []
  if (signed === undefined) return 'it does not consist of three parts in base64url'
  const alg = decodePart(header)?.alg
  if (typeof alg !== 'string') return 'it names no algorithm'
  // Ed25519 is the newer name of EdDSA with that curve.
  const method = webTokenMethods.find(({ name }) => name === (alg === 'Ed25519' ? 'EdDSA' : alg))
  const keyType = method && keyTypes.get(method.keyType)
  if (method === undefined || keyType === undefined) return `its algorithm ${alg} is not supported`
  const fitting = keys.filter(
    (each) => each.kty === keyType && (each.alg || alg) === alg && isOnCurve(each, alg) && mayVerify(each),
  )
  let problem = `its key is not for ${alg}`
  for (const key of fitting.slice(0, triedKeysMax)) {
    try {
      const publicKey = createPublicKey({ key: key as webcrypto.JsonWebKey, format: 'jwk' })
      if (isSigned(method, publicKey, Buffer.from(signed), Buffer.from(signature, 'base64url')))
        return undefined
      problem = 'its signature is wrong'
    } catch (error) {
      problem = `its key is unusable: ${messageOf(error)}`
    }
  }
  return problem
}

function isOnCurve({ crv = '' }: PublishedKey, alg: string): boolean {
  return curves.get(alg)?.includes(crv) ?? true
}

/** Whether the key is meant for verifying signatures (RFC 7517, sections 4.2 and 4.3). */
function mayVerify({ use, key_ops: operations }: PublishedKey): boolean {
  return (use || 'sig') === 'sig' && (!Array.isArray(operations) || operations.includes('verify'))
}
