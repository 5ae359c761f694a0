import {
  bytesFromLatin1,
  finish,
  isQuorateError,
  latin1FromBytes,
  type Steps,
  utf8Decode,
  utf8Encode,
} from '../../base/util/index.ts'
import type { AccessLease } from '../../cluster/access-lease/index.ts'
import {
  type AccessControl,
  type AccessKind,
  type Authenticator,
  type Credentials,
  isSamePassword,
  memberUser,
} from '../../cluster/auth/index.ts'
import type { CatalogChange, CatalogReads } from '../../cluster/catalog/index.ts'
import type { Reply } from '../codec/index.ts'
import { noLogin, notAllowed } from './errors.ts'
import { type Need, needsOf } from './needs.ts'
import type { Request } from './request.ts'

/** The users of the cluster and their permissions. Clients of etcd and Kafka have the same ones. */
export interface RedisAccess {
  readonly control: Pick<
    AccessControl,
    'isEnabled' | 'changeCount' | 'user' | 'isRoot' | 'checkInterval' | 'userNames' | 'role'
  >
  readonly authenticator: Pick<Authenticator, 'verifyPassword'>
  /** Default: this node is the only one. */
  readonly lease?: AccessLease | undefined
  /** The program that embeds this node. No change of users concerns it, so it needs no lease. */
  readonly programUser?: string
  /** Undefined on a data member, which has only a copy of the users. */
  readonly writer?: AccessWriter | undefined
}

interface AccessWriter {
  readonly authenticator: Pick<Authenticator, 'hashPassword'>
  /**
   * Changes users and roles at once, and resolves when that holds at every node. `plan` runs again after a concurrent change.
   * Errors: those of `Catalog.update` and of `AccessLease.announce`.
   */
  change(plan: (catalog: CatalogReads) => readonly CatalogChange[]): Promise<void>
}

type Refusal = { readonly error: string }

/** Clients that send only a password mean this user. */
const defaultUser = 'default'
const searchedNeedsMax = 512
const wrongPassword: Reply = { error: 'WRONGPASS invalid username-password pair or user is disabled.' }
const noPassword: Reply = {
  error: [
    'ERR AUTH <password> called without any password configured for the default user.',
    'Are you sure your configuration is correct?',
  ].join(' '),
}

/** The identity of a client and its permissions. */
export class Login {
  readonly access: RedisAccess | undefined
  readonly #certificateName: string | undefined
  #proved: { readonly name: string; readonly credentials: Credentials } | undefined

  /** Without `access`, all requests are allowed. */
  constructor(access: RedisAccess | undefined, certificateName: string | undefined) {
    this.access = access
    this.#certificateName = certificateName
  }

  /** The identity of a client whose own node has checked the login. It expires with the present password. */
  static forwarded(access: RedisAccess | undefined, name: string | undefined): Login {
    const login = new Login(access, name)
    const credentials = name === undefined ? undefined : access?.control.user(name)?.credentials
    if (name !== undefined && credentials !== undefined) login.#proved = { name, credentials }
    return login
  }

  /** Undefined without a login. A login expires when its user is deleted or gets another password. */
  get user(): string | undefined {
    const control = this.access?.control
    if (this.#proved === undefined) {
      const name = this.#certificateName
      return name === undefined || control?.user(name) === undefined ? undefined : name
    }
    const { name, credentials } = this.#proved
    return isSamePassword(control?.user(name)?.credentials, credentials) ? name : undefined
  }

  /** See `AccessControl.changeCount`. */
  get accessCount(): number {
    return this.access?.control.changeCount ?? 0
  }

  /** Whether the permissions at this node may decide about the requests that have arrived. */
  hasLease(): boolean {
    const { access } = this
    if (access?.lease === undefined) return true
    const isProgram = access.programUser !== undefined && access.programUser === this.#certificateName
    return isProgram || access.lease.isHeld()
  }

  /** Resolves when they may, or with the error for the client. */
  async awaitLease(): Promise<Refusal | undefined> {
    try {
      await this.access?.lease?.renewed()
      return undefined
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return { error: `CLUSTERDOWN Nothing was changed: ${error.message}` }
    }
  }

  /** The name as Redis shows it. */
  get shownUser(): string {
    return latin1FromBytes(utf8Encode(this.user ?? defaultUser))
  }

  /** The client must log in before it can do anything. */
  get isMissing(): boolean {
    return this.access?.control.isEnabled === true && this.user === undefined
  }

  /** The client had logged in, and its user was deleted or got another password. */
  get hasExpired(): boolean {
    return this.#proved !== undefined && this.isMissing
  }

  get isAdministrator(): boolean {
    const { user } = this
    const control = this.access?.control
    return control?.isEnabled !== true || (user !== undefined && control.isRoot(user))
  }

  /** Resolves with the error, or undefined on success. Passwords are verified one at a time, in some milliseconds each. */
  async prove(name: string | undefined, sentPassword: string): Promise<Reply | undefined> {
    const user = name === undefined ? defaultUser : utf8Decode(bytesFromLatin1(name))
    const password = utf8Decode(bytesFromLatin1(sentPassword))
    if (user === undefined || password === undefined) return wrongPassword
    // The user that nodes use among themselves has no password.
    const found = user === memberUser ? undefined : this.access?.control.user(user)
    if (found === undefined && this.access?.control.isEnabled !== true) {
      if (name === undefined) return noPassword
      // As in a Redis without passwords.
      return user === defaultUser ? undefined : wrongPassword
    }
    try {
      const credentials = found?.credentials
      const isRight = await this.access?.authenticator.verifyPassword(credentials, { user, password })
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

  /** The error if the client may not make this request. */
  refusalOf(request: Request): Refusal | undefined {
    return finish(this.check(request))
  }

  /** The same, in steps where there can be many keys. */
  check(request: Request): Refusal | undefined | Steps<Refusal | undefined> {
    const control = this.access?.control
    if (control?.isEnabled !== true) return undefined
    const needs = needsOf(request)
    if (needs === 'nothing') return undefined
    const { user } = this
    if (user === undefined) return noLogin
    if (control.isRoot(user)) return undefined
    if (needs === 'root') return notAllowed((request.args[0] ?? '').toLowerCase())
    return this.#checkAll(user, needs)
  }

  /** The key or channel for which a request was refused, if it is among its first ones. */
  deniedNameIn(
    request: Request,
  ): { readonly reason: 'key' | 'channel'; readonly object: string } | undefined {
    const [needs, user] = [needsOf(request), this.user]
    if (typeof needs === 'string' || user === undefined) return undefined
    let left = searchedNeedsMax
    for (const need of needs) {
      if (!this.#has(user, need))
        return { reason: need.of === 'keys' ? 'key' : 'channel', object: latin1FromBytes(need.interval.key) }
      if (--left === 0) break
    }
    return undefined
  }

  *#checkAll(user: string, needs: Iterable<Need>): Steps<Refusal | undefined> {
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
      this.access?.control.checkInterval(user, kind, interval)
      return true
    } catch (error) {
      if (isQuorateError(error, 'permission-denied')) return false
      throw error
    }
  }
}
