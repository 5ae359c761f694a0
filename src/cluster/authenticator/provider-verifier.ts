import type { Time } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import { type ProviderTokens, usersOfClaims } from '../auth/index.ts'
import type { KeySet, ProviderKeys, PublishedKey } from './provider-keys.ts'
import { signatureProblem } from './provider-signature.ts'
import { decodePart } from './web-tokens.ts'

export interface ProviderSettings {
  readonly issuer: string
  /** The accepted audiences. A token must be for one of them. */
  readonly audiences: readonly string[]
  readonly userClaims: readonly string[]
  /** For `ProviderKeys`. */
  readonly tokenFile?: string
}

export interface ProviderVerifierOptions extends ProviderSettings {
  readonly keys: Pick<ProviderKeys, 'current' | 'problem' | 'refresh'>
  readonly users: { readonly version: number; user(name: string): object | undefined }
  readonly time: Pick<Time, 'wallMs'>
}

type Claims = Readonly<Record<string, unknown>>

interface Verified {
  readonly user: string
  readonly expiryMs: number
  /** The result is valid only for these keys and this version of the users. */
  readonly keys: KeySet
  readonly version: number
}

/** The longest token. It equals the longest argument that a Redis client may send before its login. */
const tokenLengthMax = 16 * 1024
const cachedLengthMax = 8 * 1024 * 1024
/** The allowance for the claim `nbf`, because the provider's clock may be ahead. The expiry gets no allowance. */
const clockSkewSeconds = 60
const causeLengthMax = 300
/** Google also issues tokens whose issuer lacks the scheme. */
const issuerAliases: ReadonlyMap<string, string> = new Map([
  ['https://accounts.google.com', 'accounts.google.com'],
])
/** A header `typ` that names another purpose than access, such as `logout+jwt` and `secevent+jwt` (RFC 8725, section 3.11). */
const otherType = /(?<!\bat)\+jwt$/i
/** Keycloak's values of the claim `typ` for tokens that are not for access. Its access tokens have Bearer. */
const otherKeycloakTypes: readonly unknown[] = ['ID', 'Serialized-ID', 'Refresh', 'Offline', 'Logout']
/** The event that marks a logout token, whose header `typ` is optional (OpenID Connect Back-Channel Logout). */
const logoutEvent = 'http://schemas.openid.net/event/backchannel-logout'

/** Verifies JSON Web Tokens with the provider's published keys, so a request never waits for the provider. */
export class ProviderVerifier implements ProviderTokens {
  readonly #options: ProviderVerifierOptions
  /** The verified tokens, oldest first. */
  readonly #cache = new Map<string, Verified>()
  #cachedLength = 0

  constructor(options: ProviderVerifierOptions) {
    this.#options = options
  }

  /**
   * Tells a provider's token from ours: the second part of a member's own token is a number, and a JSON Web Token in etcd's
   * format has the claim `revision`.
   */
  owns(token: string): boolean {
    if (this.#cache.has(token)) return true
    const [, payload = ''] = token.split('.', 2)
    const claims = payload.startsWith('e') ? decodePart(payload) : undefined
    return claims !== undefined && (claims.revision === undefined || claims.iss === this.#options.issuer)
  }

  userOf(token: string): string {
    return this.#valid(token).user
  }

  async logIn(token: string): Promise<string> {
    if (this.#keysOf(token).length === 0) await this.#options.keys.refresh()
    return this.userOf(token)
  }

  lifeMs(token: string): number {
    return this.#valid(token).expiryMs - this.#options.time.wallMs()
  }

  #valid(token: string): Verified {
    const { keys, users, time } = this.#options
    let verified = this.#cache.get(token)
    if (verified?.keys !== keys.current || verified.version !== users.version) {
      verified = this.#verify(token)
      this.#remember(token, verified)
    }
    if (verified.expiryMs <= time.wallMs()) throw refused('it has expired')
    return verified
  }

  #verify(token: string): Verified {
    const { keys, users, userClaims } = this.#options
    const claims = this.#claimsOf(token)
    if (typeof claims.exp !== 'number' || !Number.isFinite(claims.exp)) throw refused('it has no expiry')
    if (isLogoutToken(claims)) throw refused('it is a logout token')
    const type = otherTypeOf(token, claims)
    if (type !== undefined) throw refused(`it has the type ${type}, and is no access token`)
    // Its holder must prove that it has a key or certificate, and no protocol here checks that proof.
    if (claims.cnf !== undefined && claims.cnf !== null) throw refused('it is bound to a key (claim cnf)')
    const names = usersOfClaims(claims, userClaims)
    const user = names.find((name) => users.user(name) !== undefined)
    if (user === undefined) {
      const cause =
        names.length === 0
          ? `it has none of the claims ${userClaims.join(', ')}`
          : `there is no user ${names.join(' or ')}`
      throw refused(`${noteOnOmitted(claims, userClaims)}${cause}`)
    }
    return { user, expiryMs: claims.exp * 1_000, keys: keys.current, version: users.version }
  }

  #claimsOf(token: string): Claims {
    const { audiences, keys, time } = this.#options
    const named = this.#keysOf(token)
    if (named.length === 0) {
      void keys.refresh()
      if (keys.problem === undefined && keys.current.keys.length > 0) throw refused('its key is unknown')
      throw new QuorateError(
        'auth-keys-missing',
        'this node cannot fetch the keys of the provider; see its log',
      )
    }
    const problem = signatureProblem(token, named)
    if (problem !== undefined) throw refused(problem)
    const claims = decodePart(token.split('.')[1] ?? '') ?? {}
    const given = [claims.aud].flat().filter((audience) => typeof audience === 'string')
    if (!given.some((audience) => audiences.includes(audience)))
      throw refused(`its audience is ${given.join(', ') || 'missing'}, not ${audiences.join(' or ')}`)
    const { nbf = 0 } = claims
    if (typeof nbf !== 'number' || nbf - clockSkewSeconds > time.wallMs() / 1_000)
      throw refused('it is not valid yet (claim nbf)')
    return claims
  }

  /**
   * Returns the keys with the token's key id. Empty if it is unknown, so that a fetch may help. Throws for a token that no key
   * could make valid.
   */
  #keysOf(token: string): PublishedKey[] {
    const { issuer, keys } = this.#options
    if (token.length > tokenLengthMax) throw refused(`it has more than ${tokenLengthMax} characters`)
    const [header = '', payload = '', signature = ''] = token.split('.', 3)
    const { kid, crit } = decodePart(header) ?? {}
    if (signature === '') throw refused('it is not signed')
    const { iss } = decodePart(payload) ?? {}
    if (iss !== issuer && iss !== (issuerAliases.get(issuer) ?? issuer))
      throw refused(`its issuer is not ${issuer}`)
    if (typeof kid !== 'string') throw refused('it names no key')
    if (crit !== undefined) throw refused('it has the header crit')
    return keys.current.keys.filter((key) => key.kid === kid)
  }

  #remember(token: string, verified: Verified): void {
    if (!this.#cache.has(token)) this.#cachedLength += token.length
    this.#cache.set(token, verified)
    for (const oldest of this.#cache.keys()) {
      if (this.#cachedLength <= cachedLengthMax) break
      this.#cache.delete(oldest)
      this.#cachedLength -= oldest.length
    }
  }
}

/** Whether it is a logout token. The provider signs those with the same keys, and for the same audience and subject. */
function isLogoutToken({ events }: Claims): boolean {
  return typeof events === 'object' && events !== null && logoutEvent in events
}

/** Returns the type of a token that the provider has made for another purpose than access. */
function otherTypeOf(token: string, claims: Claims): string | undefined {
  const { typ } = decodePart(token.slice(0, token.indexOf('.'))) ?? {}
  if (typeof typ === 'string' && otherType.test(typ)) return typ
  return otherKeycloakTypes.includes(claims.typ) ? String(claims.typ) : undefined
}

/**
 * Returns a hint for the error text if the provider has left out a claim that names users. Entra ID does so with the groups of a
 * person who has more than 200, and lists that claim in `_claim_names`.
 */
function noteOnOmitted(claims: Claims, userClaims: readonly string[]): string {
  const omitted = userClaims.find((name) => Object.hasOwn(Object(claims._claim_names), name))
  return omitted === undefined
    ? ''
    : `the provider has left out the claim ${omitted}, as it does with too many values, and `
}

/**
 * Returns the error for a refused token. The cause is shortened and made printable, because it can quote the token's claims, and
 * goes into replies and logs.
 */
function refused(cause: string): QuorateError {
  const text = cause.slice(0, causeLengthMax).replace(/[^ -~]/g, '?')
  return new QuorateError('auth-token-invalid', `the token is refused: ${text}`)
}
