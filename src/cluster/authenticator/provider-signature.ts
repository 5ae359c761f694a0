// Checks the signature of a provider's token. docs/internals/design/dependencies.md says why no library does it.
import { createPublicKey } from 'node:crypto'
import { messageOf } from '../../base/util/index.ts'
import type { PublishedKey } from './provider-keys.ts'
import { decodePart, isSigned, webTokenMethods } from './web-tokens.ts'

/** The `kty` of a JSON Web Key. A published key is no secret, so the methods with a shared secret are missing. */
const keyTypes: ReadonlyMap<string, string> = new Map([
  ['rsa', 'RSA'],
  ['ec', 'EC'],
  ['ed25519', 'OKP'],
])
/** Some providers pad the parts, although RFC 7515 does not. */
const tokenForm = /^(([\w-]+={0,2})\.[\w-]+={0,2})\.([\w-]+={0,2})$/

/** Undefined if the signature is valid. `keys` are those with the token's key id, which keys of several algorithms may share. */
export function signatureProblem(token: string, keys: readonly PublishedKey[]): string | undefined {
  const [, signed, header = '', signature = ''] = tokenForm.exec(token) ?? []
  if (signed === undefined) return 'it does not consist of three parts in base64url'
  const alg = decodePart(header)?.alg
  if (typeof alg !== 'string') return 'it names no algorithm'
  // Ed25519 is the newer name of EdDSA with that curve.
  const method = webTokenMethods.find(({ name }) => name === (alg === 'Ed25519' ? 'EdDSA' : alg))
  const keyType = method && keyTypes.get(method.keyType)
  if (method === undefined || keyType === undefined) return `its algorithm ${alg} is not supported`
  const key = keys.find(
    (each) => each.kty === keyType && (each.alg || alg) === alg && (each.use || 'sig') === 'sig',
  )
  if (key === undefined) return `its key is not for ${alg}`
  try {
    const publicKey = createPublicKey({ key: { ...key }, format: 'jwk' })
    const isValid = isSigned(method, publicKey, Buffer.from(signed), Buffer.from(signature, 'base64url'))
    return isValid ? undefined : 'its signature is wrong'
  } catch (error) {
    return `its key is unusable: ${messageOf(error)}`
  }
}
