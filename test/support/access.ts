// Access control for tests: passwords are their own credentials, and a token is `user.password`.

import { emptyBytes, QuorateError, utf8Decode, utf8Encode } from '../../src/base/util/index.ts'
import type { AccessLease } from '../../src/cluster/access-lease/index.ts'
import type { AccessControl, Authenticator, Credentials } from '../../src/cluster/auth/index.ts'
import type { NodeAccess } from '../../src/etcd/server/index.ts'

export function testAccess(control: AccessControl): NodeAccess {
  const notForTests = (): never => {
    throw new Error('tests of SCRAM use the real authenticator')
  }
  const authenticator: Authenticator = {
    hashPassword: async (password) => ({
      scramSha256: {
        salt: emptyBytes,
        iterations: 1,
        storedKey: utf8Encode(password),
        serverKey: emptyBytes,
      },
    }),
    verifyPassword: async (credentials, { password }) => passwordOf(credentials) === password,
    issueToken: (user, credentials) => `${user}.${passwordOf(credentials)}`,
    userOfToken(token) {
      const [user = '', password] = token.split('.')
      const known = passwordOf(control.user(user)?.credentials)
      if (known === undefined || known !== password) throw new QuorateError('auth-token-invalid', '')
      return user
    },
    tokenLifeMs: () => 300_000,
    hashForRedis: notForTests,
    verifyScram: notForTests,
    scramVerifier: notForTests,
  }
  return { control, authenticator }
}

/** The lease of a node that a test can cut off. */
export class TestLease implements AccessLease {
  isLost = false

  isHeld(): boolean {
    return !this.isLost
  }

  confirmed(): Promise<void> {
    return this.renewed()
  }

  async renewed(): Promise<void> {
    if (this.isLost) throw new QuorateError('no-leader', 'the lease is lost')
  }

  async announce(): Promise<undefined> {}
}

function passwordOf(credentials: Credentials | undefined): string | undefined {
  return credentials?.scramSha256 && utf8Decode(credentials.scramSha256.storedKey)
}
