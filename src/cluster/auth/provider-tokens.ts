/** The tokens of an OpenID Connect provider, and the rule that maps their claims to users. */
import { isQuorateError } from '../../base/util/index.ts'

/** A client that knows only passwords sends this name, and the token as its password. */
export const tokenLoginName = 'oidc'

/**
 * Verifies the provider's tokens. Errors have the code `auth-token-invalid`, and name the cause. With `auth-keys-missing`, the
 * token may be valid: this node cannot get the provider's keys, so the client should try later or elsewhere.
 */
export interface ProviderTokens {
  /** Whether the token has the form of a provider's. It may be invalid. */
  owns(token: string): boolean
  /** Returns the user of a valid token. It runs for each request, so it never waits. */
  userOf(token: string): string
  /** Like `userOf`, but first fetches the provider's keys if the token's key is unknown. */
  logIn(token: string): Promise<string>
  lifeMs(token: string): number
}

/** Returns the provider if the password of this login is one of its tokens, else undefined. */
export function providerFor(
  { provider }: { readonly provider?: ProviderTokens | undefined },
  name: string,
  password: string,
): ProviderTokens | undefined {
  return name === tokenLoginName && provider?.owns(password) === true ? provider : undefined
}

/** Whether the token with which `user` has logged in is still valid for that user. */
export function stillProves(provider: ProviderTokens, token: string, user: string): boolean {
  try {
    return provider.userOf(token) === user
  } catch (error) {
    if (isQuorateError(error, 'auth-token-invalid', 'auth-keys-missing')) return false
    throw error
  }
}

/**
 * Returns the names of the users that a token can stand for; the first that exists counts. Each is `CLAIM=VALUE`, so no account
 * at the provider can become `root` or another user with a password. The values of a list are sorted, because providers promise
 * no order.
 */
export function usersOfClaims(claims: Readonly<Record<string, unknown>>, names: readonly string[]): string[] {
  return names.flatMap((name) => {
    // An unverified address does not count, because many providers let their users enter any.
    if (name === 'email' && claims.email_verified !== true) return []
    const value = claims[name] ?? claimAt(claims, name.split('.'))
    const texts = [value].flat().filter((each) => typeof each === 'string' && each !== '')
    return texts.sort().map((text) => `${name}=${text}`)
  })
}

/**
 * Returns the nested claim at the path `words`. A dot can separate two names, or belong to one such as `kubernetes.io`. Shorter
 * names are tried first.
 */
function claimAt(value: unknown, words: readonly string[]): unknown {
  if (words.length === 0) return value
  if (typeof value !== 'object' || value === null) return undefined
  for (let count = 1; count <= words.length; count++) {
    const found = claimAt(Reflect.get(value, words.slice(0, count).join('.')), words.slice(count))
    if (found !== undefined) return found
  }
  return undefined
}
