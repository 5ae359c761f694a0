import { latin1FromBytes, QuorateError, utf8Encode } from '../../../base/util/index.ts'
import type { Authenticator, Credentials } from '../../../cluster/auth/index.ts'

interface Users {
  user(name: string): { readonly credentials?: Credentials | undefined } | undefined
}

export const rootPassword = 'secret'
/** The load of a run always sends this token. A server ignores it until access control is on. */
export const rootToken: string = `root:${rootPassword}`

/**
 * An authenticator without cryptography, which is too slow for a simulation. It stores a password as it is. Token:
 * `user:password`.
 */
export function plainAuthenticator(users: Users): Authenticator {
  const noScram = (): never => {
    throw new QuorateError('unimplemented', 'the simulator has no SCRAM')
  }
  return {
    async hashPassword(password) {
      const key = utf8Encode(password)
      return { scramSha256: { salt: key, iterations: 1, storedKey: key, serverKey: key } }
    },
    verifyPassword: async (credentials, { password }) => passwordOf(credentials) === password,
    hashForRedis: latin1FromBytes,
    verifyScram: noScram,
    scramVerifier: noScram,
    issueToken: (user, credentials) => `${user}:${passwordOf(credentials)}`,
    userOfToken(token) {
      const [user = '', password = ''] = token.split(':')
      if (passwordOf(users.user(user)?.credentials) === password) return user
      throw new QuorateError('auth-token-invalid', 'the token is not valid')
    },
    tokenLifeMs: () => Number.POSITIVE_INFINITY,
  }
}

function passwordOf(credentials: Credentials | undefined): string | undefined {
  return credentials?.scramSha256 && latin1FromBytes(credentials.scramSha256.storedKey)
}
