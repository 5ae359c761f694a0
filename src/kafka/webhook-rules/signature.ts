import { concatBytes, latin1FromBytes, utf8Encode } from '../../base/util/index.ts'

/**
 * Signatures as in Standard Webhooks 1.0 (github.com/standard-webhooks/standard-webhooks), so that its libraries verify them.
 * A secret is `whsec_` and the key in base64.
 */

export type Hmac = (key: Uint8Array, message: Uint8Array) => Uint8Array

const prefix = 'whsec_'
const keyBytesMin = 24
const keyBytesMax = 64
/** While one secret replaces another, events have a signature for each. */
const secretsMax = 2

export function secretFromKey(key: Uint8Array): string {
  return `${prefix}${btoa(latin1FromBytes(key))}`
}

/** The keys in a list of secrets with commas between them. Undefined if one is invalid, or if there are too many. */
export function keysFromSecrets(text: string): readonly Uint8Array[] | undefined {
  const secrets = text.split(',')
  const keys = secrets.flatMap((secret) => {
    const isEncoded = /^whsec_(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/.test(secret)
    const key = isEncoded ? atob(secret.slice(prefix.length)) : ''
    return key.length < keyBytesMin || key.length > keyBytesMax
      ? []
      : [Uint8Array.from(key, (character) => character.charCodeAt(0))]
  })
  return secrets.length <= secretsMax && keys.length === secrets.length ? keys : undefined
}

/** Why this is no value for `webhook.secret`. */
export function secretsProblem(text: string): string | undefined {
  if (keysFromSecrets(text) !== undefined) return undefined
  return `a secret is ${prefix} and ${keyBytesMin} to ${keyBytesMax} bytes in base64; two of them have a comma between them`
}

/** The headers that identify and sign an event. `timestamp` is the time of the attempt in seconds since 1970. */
export function signedHeaders(
  id: string,
  timestamp: number,
  body: Uint8Array,
  keys: readonly Uint8Array[],
  hmac: Hmac,
): Readonly<Record<string, string>> {
  const message = concatBytes([utf8Encode(`${id}.${timestamp}.`), body])
  const signatures = keys.map((key) => `v1,${btoa(latin1FromBytes(hmac(key, message)))}`)
  return {
    'webhook-id': id,
    'webhook-timestamp': String(timestamp),
    'webhook-signature': signatures.join(' '),
  }
}
