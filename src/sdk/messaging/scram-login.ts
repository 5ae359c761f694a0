import { randomBytes } from 'node:crypto'
import { QuorateError } from '../../base/util/index.ts'
import type { ScramMechanism } from '../../cluster/auth/index.ts'
import { isEqual, proveScram, saltPassword } from '../../cluster/authenticator/index.ts'
import type { ClientLogin } from '../../kafka/client/index.ts'

/**
 * Fewer iterations would let an eavesdropper brute-force the password (RFC 7677, section 4). More would only keep this client
 * busy: Kafka's limit is 16,384.
 */
const [iterationsMin, iterationsMax] = [4_096, 1_000_000]

/** Proves that the user knows the password without sending it, and that the server knows it, too (RFC 5802, RFC 7677). */
export function scramLogin(
  mechanism: ScramMechanism,
  user: string,
  password: string,
  nonce: string = randomBytes(24).toString('base64'),
): ClientLogin {
  const bare = `n=${user.replaceAll('=', '=3D').replaceAll(',', '=2C')},r=${nonce}`
  return {
    mechanism,
    begin() {
      let expected: Uint8Array | undefined
      let isBegun = false
      return async (received) => {
        if (!isBegun) {
          isBegun = true
          return Buffer.from(`n,,${bare}`)
        }
        const text = Buffer.from(received).toString()
        if (expected !== undefined) {
          const signature = Buffer.from(/^v=(.*)$/.exec(text)?.[1] ?? '', 'base64')
          if (isEqual(signature, expected)) return undefined
          throw new QuorateError(
            'auth-failed',
            'the server does not know the password: it may be another one',
          )
        }
        const [, serverNonce = '', salt = '', count = ''] = /^r=([^,]+),s=([^,]+),i=(\d+)/.exec(text) ?? []
        const iterations = Number(count)
        if (!serverNonce.startsWith(nonce))
          throw new QuorateError('auth-failed', `the answer of the server does not belong to ${mechanism}`)
        if (iterations < iterationsMin || iterations > iterationsMax) {
          const limits = `this client accepts ${iterationsMin} to ${iterationsMax}`
          throw new QuorateError('auth-failed', `the server asks for ${count} iterations; ${limits}`)
        }
        const salted = await saltPassword(mechanism, password, {
          salt: Buffer.from(salt, 'base64'),
          iterations,
        })
        const withoutProof = `c=biws,r=${serverNonce}`
        const authMessage = Buffer.from(`${bare},${text},${withoutProof}`)
        const { proof, signature } = proveScram(mechanism, salted, authMessage)
        expected = signature
        return Buffer.from(`${withoutProof},p=${Buffer.from(proof).toString('base64')}`)
      }
    },
  }
}
