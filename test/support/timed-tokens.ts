import type { Time } from '../../src/base/io/index.ts'
import { QuorateError } from '../../src/base/util/index.ts'
import type { ProviderTokens } from '../../src/cluster/auth/index.ts'

/** A provider without signatures: a token is `USER@EXPIRY`, in milliseconds of the monotonic clock. */
export function timedTokens(time: Pick<Time, 'monotonicMs'>): ProviderTokens {
  const lifeMs = (token: string): number => {
    const leftMs = Number(token.split('@')[1]) - time.monotonicMs()
    if (leftMs <= 0) throw new QuorateError('auth-token-invalid', 'it has expired')
    return leftMs
  }
  const userOf = (token: string): string => {
    lifeMs(token)
    return token.slice(0, token.indexOf('@'))
  }
  return { owns: (token) => token.includes('@'), userOf, logIn: async (token) => userOf(token), lifeMs }
}
