import { createHmac, randomBytes } from 'node:crypto'
import { isQuorateError, messageOf } from '../../base/util/index.ts'
import {
  authorize,
  type Credentials,
  clusterName,
  isSamePassword,
  providerFor,
} from '../../cluster/auth/index.ts'
import type { KafkaAccess } from '../../kafka/server/index.ts'
import { type Caller, errorCodes, Refusal } from '../../schemas/registry/index.ts'

export type RegistryAccess = Pick<KafkaAccess, 'users' | 'authenticator' | 'rules'>

/** The client as the access rules see it. */
export interface RegistryClient {
  readonly user: string | undefined
  /** Its IP address. */
  readonly host: string
}

const knownMax = 1_000

/** Returns the caller for the registry's rules. Each check uses the permissions of that moment. */
export function callerOf(access: RegistryAccess, client: RegistryClient): Caller {
  return {
    user: client.user,
    allows: (operation, topic) =>
      authorize(access, client).allows(
        operation,
        topic === undefined ? 'cluster' : 'topic',
        topic ?? clusterName,
      ),
  }
}

/** Finds the users of requests. It caches password checks, which are slow by design, because each request has the password. */
export class Logins {
  readonly #access: RegistryAccess
  readonly #secret = randomBytes(32)
  /** Checks that run or have succeeded, by a hash of user and password. */
  readonly #known = new Map<string, { credentials: Credentials | undefined; isRight: Promise<boolean> }>()

  constructor(access: RegistryAccess) {
    this.#access = access
  }

  /** Refuses a wrong login, and an anonymous client without any permission. */
  async clientOf(header: string, certificateName: string | undefined, host: string): Promise<RegistryClient> {
    const { users } = this.#access
    if (!users.isEnabled) return { user: undefined, host }
    if (header !== '') return { user: await this.#userOf(header), host }
    if (certificateName !== undefined && users.user(certificateName)) return { user: certificateName, host }
    const anonymous = { user: undefined, host }
    if (authorize(this.#access, anonymous).allowsAny('describe', 'topic')) return anonymous
    throw new Refusal(errorCodes.unauthenticated, 'Log in with the name and password of a user')
  }

  async #userOf(header: string): Promise<string> {
    const [, basic] = /^basic +(.*)$/i.exec(header) ?? []
    if (basic === undefined) return this.#userOfToken(header.replace(/^bearer +/i, ''))
    const [user = '', ...rest] = Buffer.from(basic, 'base64').toString().split(':')
    const password = rest.join(':')
    if (providerFor(this.#access.authenticator, user, password) !== undefined)
      return this.#userOfToken(password)
    if (await this.#isRight(user, password)) return user
    throw new Refusal(errorCodes.unauthenticated, 'The user name or the password is wrong')
  }

  async #userOfToken(token: string): Promise<string> {
    const { authenticator } = this.#access
    const { provider } = authenticator
    try {
      return provider?.owns(token) === true ? await provider.logIn(token) : authenticator.userOfToken(token)
    } catch (error) {
      if (!isQuorateError(error, 'auth-token-invalid')) throw error
      throw new Refusal(errorCodes.unauthenticated, messageOf(error).replace(/^the/, 'The'))
    }
  }

  async #isRight(user: string, password: string): Promise<boolean> {
    const { users, authenticator } = this.#access
    const credentials = users.user(user)?.credentials
    const key = createHmac('sha256', this.#secret).update(`${user}:${password}`).digest('base64')
    let check = this.#known.get(key)
    if (check === undefined || !isSamePassword(check.credentials, credentials)) {
      if (this.#known.size >= knownMax) this.#known.delete(this.#known.keys().next().value ?? '')
      check = { credentials, isRight: authenticator.verifyPassword(credentials, { user, password }) }
      this.#known.set(key, check)
    }
    let isRight = false
    try {
      isRight = (await check.isRight) && credentials !== undefined
      return isRight
    } finally {
      if (!isRight) this.#known.delete(key)
    }
  }
}
