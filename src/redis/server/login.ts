import {
  bytesFromLatin1,
  finish,
  isQuorateError,
  latin1FromBytes,
  type Steps,
  utf8Decode,
  utf8Encode,
} from '../../base/util/index.ts'
import {
  type AccessControl,
  type AccessKind,
  type Authenticator,
  type Credentials,
  isSamePassword,
  memberUser,
} from '../../cluster/auth/index.ts'
import type { Reply } from '../codec/index.ts'
import { type Need, needsOf } from './needs.ts'

/** The users of the cluster and their permissions. Clients of etcd and Kafka have the same ones. */
export interface RedisAccess {
  readonly control: Pick<AccessControl, 'isEnabled' | 'user' | 'isRoot' | 'checkInterval'>
  readonly authenticator: Pick<Authenticator, 'verifyPassword'>
}

/** Clients that send only a password mean this user. */
const defaultUser = 'default'
const noLogin: Reply = { error: 'NOAUTH Authentication required.' }
const wrongPassword: Reply = { error: 'WRONGPASS invalid username-password pair or user is disabled.' }
const noPassword: Reply = {
  error: [
    'ERR AUTH <password> called without any password configured for the default user.',
    'Are you sure your configuration is correct?',
  ].join(' '),
}

/** Who a client is, and what it may do. */
export class Login {
  readonly #access: RedisAccess | undefined
  readonly #certificateName: string | undefined
  #proved: { readonly name: string; readonly credentials: Credentials } | undefined

  /** Without `access`, everybody may do everything. */
  constructor(access: RedisAccess | undefined, certificateName: string | undefined) {
    this.#access = access
    this.#certificateName = certificateName
  }

  /** Undefined: the client has not said who it is. A login ends when its user is deleted or gets another password. */
  get user(): string | undefined {
    const control = this.#access?.control
    if (this.#proved === undefined) {
      const name = this.#certificateName
      return name === undefined || control?.user(name) === undefined ? undefined : name
    }
    const { name, credentials } = this.#proved
    return isSamePassword(control?.user(name)?.credentials, credentials) ? name : undefined
  }

  /** The name as Redis shows it. */
  get shownUser(): string {
    return latin1FromBytes(utf8Encode(this.user ?? defaultUser))
  }

  /** The client must log in before it can do anything. */
  get isMissing(): boolean {
    return this.#access?.control.isEnabled === true && this.user === undefined
  }

  /** The client had logged in, and that counts no more. */
  get hasExpired(): boolean {
    return this.#proved !== undefined && this.isMissing
  }

  get isAdministrator(): boolean {
    const { user } = this
    const control = this.#access?.control
    return control?.isEnabled !== true || (user !== undefined && control.isRoot(user))
  }

  /** Undefined: the client has logged in. Takes some milliseconds. Only one password is checked at a time. */
  async prove(name: string | undefined, sentPassword: string): Promise<Reply | undefined> {
    const user = name === undefined ? defaultUser : utf8Decode(bytesFromLatin1(name))
    const password = utf8Decode(bytesFromLatin1(sentPassword))
    if (user === undefined || password === undefined) return wrongPassword
    // No password leads to the user of the members.
    const found = user === memberUser ? undefined : this.#access?.control.user(user)
    if (found === undefined && this.#access?.control.isEnabled !== true) {
      if (name === undefined) return noPassword
      // As in Redis before it has passwords.
      return user === defaultUser ? undefined : wrongPassword
    }
    try {
      const credentials = found?.credentials
      const isRight = await this.#access?.authenticator.verifyPassword(credentials, { user, password })
      if (isRight !== true || credentials === undefined) return wrongPassword
      this.#proved = { name: user, credentials }
      return undefined
    } catch (error) {
      if (isQuorateError(error, 'overloaded')) return { error: `ERR ${error.message}` }
      throw error
    }
  }

  end(): void {
    this.#proved = undefined
  }

  /** Why the client may not make this request. */
  refusalOf(args: readonly string[]): Reply | undefined {
    return finish(this.check(args))
  }

  /** The same, in steps where there can be many keys. */
  check(args: readonly string[]): Reply | undefined | Steps<Reply | undefined> {
    const control = this.#access?.control
    if (control?.isEnabled !== true) return undefined
    const needs = needsOf(args)
    if (needs === 'nothing') return undefined
    const { user } = this
    if (user === undefined) return noLogin
    if (control.isRoot(user)) return undefined
    if (needs === 'root') {
      const name = (args[0] ?? '').toLowerCase()
      return { error: `NOPERM this user has no permissions to run the '${name}' command` }
    }
    return this.#checkAll(user, needs)
  }

  *#checkAll(user: string, needs: Iterable<Need>): Steps<Reply | undefined> {
    for (const need of needs) {
      if (!this.#has(user, need))
        return {
          error: `NOPERM this user has no permissions to access one of the ${need.of} used as arguments`,
        }
      yield
    }
    return undefined
  }

  #has(user: string, { kind, interval }: { kind: AccessKind; interval: Need['interval'] }): boolean {
    try {
      this.#access?.control.checkInterval(user, kind, interval)
      return true
    } catch (error) {
      if (isQuorateError(error, 'permission-denied')) return false
      throw error
    }
  }
}
