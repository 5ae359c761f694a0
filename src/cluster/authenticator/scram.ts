import { createHash, createHmac, pbkdf2, timingSafeEqual } from 'node:crypto'
import { promisify } from 'node:util'
import type { SaltedPassword, ScramMechanism, ScramProof, ScramVerifier } from '../auth/index.ts'

/**
 * The functions of SCRAM (RFC 5802, section 3; RFC 7677), for servers and clients. As in Kafka, a password is used as it is,
 * without SASLprep.
 */
const algorithms = {
  'SCRAM-SHA-256': { hash: 'sha256', bytes: 32 },
  'SCRAM-SHA-512': { hash: 'sha512', bytes: 64 },
} as const

const derive = promisify(pbkdf2)

/** Computes SCRAM's SaltedPassword, which takes milliseconds in the thread pool. */
export async function saltPassword(
  mechanism: ScramMechanism,
  password: string,
  { salt, iterations }: Pick<ScramVerifier, 'salt' | 'iterations'>,
): Promise<SaltedPassword> {
  const { hash, bytes } = algorithms[mechanism]
  return { saltedPassword: await derive(password, salt, iterations, bytes, hash), salt, iterations }
}

/** Returns the verifier that a server stores. */
export function scramVerifier(
  mechanism: ScramMechanism,
  { saltedPassword, salt, iterations }: SaltedPassword,
): ScramVerifier {
  const clientKey = hmac(mechanism, saltedPassword, 'Client Key')
  const serverKey = hmac(mechanism, saltedPassword, 'Server Key')
  return { salt, iterations, storedKey: hashOf(mechanism, clientKey), serverKey }
}

/** Returns the proof of a client, and the signature with which the server must respond. */
export function proveScram(
  mechanism: ScramMechanism,
  salted: SaltedPassword,
  authMessage: Uint8Array,
): { readonly proof: Uint8Array; readonly signature: Uint8Array } {
  const { storedKey, serverKey } = scramVerifier(mechanism, salted)
  const clientKey = hmac(mechanism, salted.saltedPassword, 'Client Key')
  return {
    proof: xor(clientKey, hmac(mechanism, storedKey, authMessage)),
    signature: hmac(mechanism, serverKey, authMessage),
  }
}

/** Returns the signature of the server, or undefined if the client does not know the password. */
export function verifyScram(
  mechanism: ScramMechanism,
  { storedKey, serverKey }: ScramVerifier,
  { authMessage, proof }: ScramProof,
): Uint8Array | undefined {
  const clientSignature = hmac(mechanism, storedKey, authMessage)
  if (proof.length !== clientSignature.length) return undefined
  return isEqual(hashOf(mechanism, xor(proof, clientSignature)), storedKey)
    ? hmac(mechanism, serverKey, authMessage)
    : undefined
}

/** Compares in constant time, wherever the bytes differ. */
export function isEqual(left: Uint8Array, right: Uint8Array): boolean {
  return left.length === right.length && timingSafeEqual(left, right)
}

/** Returns the XOR of two arrays of the same length. */
function xor(left: Uint8Array, right: Uint8Array): Uint8Array {
  return left.map((byte, i) => byte ^ (right[i] as number))
}

function hmac(mechanism: ScramMechanism, key: Uint8Array, message: Uint8Array | string): Uint8Array {
  return new Uint8Array(createHmac(algorithms[mechanism].hash, key).update(message).digest())
}

function hashOf(mechanism: ScramMechanism, bytes: Uint8Array): Uint8Array {
  return new Uint8Array(createHash(algorithms[mechanism].hash).update(bytes).digest())
}
