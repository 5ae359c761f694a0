import type { Time, Timer } from '../../../base/io/index.ts'
import type { WriteGuard } from '../../../base/outages/index.ts'
import {
  afterSteps,
  bytesFromLatin1,
  finish,
  isQuorateError,
  latin1FromBytes,
  present,
  type Steps,
  utf8Decode,
  utf8Encode,
} from '../../../base/util/index.ts'
import type { AccessLease } from '../../../cluster/access-lease/index.ts'
import {
  type AccessControl,
  type Authenticator,
  type Credentials,
  isSamePassword,
  memberUser,
  type ProviderTokens,
  providerFor,
  stillProves,
  type UserEntry,
  watchToken,
} from '../../../cluster/auth/index.ts'
import type { CatalogChange, CatalogReads } from '../../../cluster/catalog/index.ts'
import { hasPassword } from '../../acl/index.ts'
import type { Reply } from '../../codec/index.ts'
import { noLogin, notAllowed, type Request } from '../requests/index.ts'
import type { needsOf } from './needs.ts'
import { type Denial, denialOf, mayAdminister } from './permissions.ts'

/** The users of the cluster and their permissions. Clients of etcd and Kafka have the same ones. */
export interface RedisAccess {
  readonly control: Pick<
    AccessControl,
    'isEnabled' | 'changeCount' | 'user' | 'isRoot' | 'checkInterval' | 'userNames' | 'role'
  >
  readonly authenticator: Pick<Authenticator, 'verifyPassword' | 'hashForRedis' | 'provider'>
  /** Calls `listener` after each change of users or permissions. Returns a function that ends the calls. */
  readonly onChange?: ((listener: () => void) => () => void) | undefined
  /** If true, a client that has logged in may make every request. */
  readonly allowsAll?: boolean
  /** This node's access lease. Without one, the node is taken to be the only one. */
  readonly lease?: AccessLease | undefined
  /** The user of the program that embeds this node. No change of users concerns that program, so it needs no lease. */
  readonly programUser?: string
  /** Changes the users. Undefined on a data member, which refuses that. */
  readonly writer?: AccessWriter | undefined
}

interface AccessWriter {
  readonly authenticator: Pick<Authenticator, 'hashPassword'>
  /**
   * Changes users and roles at once, and resolves when that holds at every node. `plan` runs again after a concurrent change.
   * Errors: those of `Catalog.update` and of `AccessLease.announce`.
   */
  change(
    plan: (catalog: CatalogReads) => readonly CatalogChange[],
    effect: 'forbids',
    guard: WriteGuard | undefined,
  ): Promise<void>
}

type Refusal = { readonly error: string }

/** What a client has proved at its login. The login holds while the user is on, and still has the credentials named here. */
interface Proof {
  readonly name: string
  readonly credentials?: Credentials | undefined
  readonly hashes?: readonly string[] | undefined
  readonly isNopass?: boolean | undefined
  /** Set for a login with the token of an identity provider. */
  readonly token?: { readonly provider: ProviderTokens; readonly text: string }
}

/** Clients that send only a password mean this user. */
const defaultUser = 'default'
/** A client that has not logged in is the default user too, if that user needs no password. */
const anonymous: Proof = { name: defaultUser, isNopass: true }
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
  #proved: Proof | undefined

  /** Without `access`, all requests are allowed. */
  constructor(access: RedisAccess | undefined, certificateName: string | undefined) {
    this.access = access
    this.#certificateName = certificateName
  }

  /** Returns the login of a client whose own node has checked it. It expires when the user loses any of its current passwords. */
  static forwarded(access: RedisAccess | undefined, name: string | undefined): Login {
    const login = new Login(access, name)
    if (name === undefined) return login
    const { credentials, redis } = access?.control.user(name) ?? {}
    const { hashes, isNopass } = redis ?? {}
    login.#proved = {
      name,
      hashes,
      isNopass,
      credentials: hasPassword(credentials) ? credentials : undefined,
    }
    return login
  }

  /**
   * The client's user, or undefined without a login.
   * A login ends with its token or password, and when its user is deleted or switched off.
   */
  get user(): string | undefined {
    const control = this.access?.control
    const proof = this.#proved
    if (proof !== undefined) return holds(proof, control?.user(proof.name)) ? proof.name : undefined
    const name = this.#certificateName
    const certified = name === undefined ? undefined : control?.user(name)
    if (certified !== undefined) return certified.redis?.isOn === false ? undefined : name
    return control?.isEnabled === true && holds(anonymous, control.user(defaultUser))
      ? defaultUser
      : undefined
  }

  /** See `AccessControl.changeCount`. */
  get accessCount(): number {
    return this.access?.control.changeCount ?? 0
  }

  /** Whether this node holds the access lease, so that its permissions are recent enough for the requests that have arrived. */
  hasLease(): boolean {
    const { access } = this
    if (access?.lease === undefined) return true
    const isProgram = access.programUser !== undefined && access.programUser === this.#certificateName
    return isProgram || access.lease.isHeld()
  }

  /** Resolves when this node holds the access lease, or with the error for the client if it cannot get it. */
  awaitLease(): Promise<Refusal | undefined> {
    return refusalAfter(this.access?.lease?.renewed())
  }

  /** The user's name as Redis shows it. */
  get shownUser(): string {
    return latin1FromBytes(utf8Encode(this.user ?? defaultUser))
  }

  /** Whether access control is on. If not, every request is allowed. */
  get isChecked(): boolean {
    return this.access?.control.isEnabled === true
  }

  /** Whether the client must log in before it can do anything. */
  get isMissing(): boolean {
    return this.isChecked && this.user === undefined
  }

  /** Whether the client had logged in, and that login no longer holds. */
  get hasExpired(): boolean {
    return this.#proved !== undefined && this.isMissing
  }

  get isAdministrator(): boolean {
    const { user } = this
    const control = this.access?.control
    return control?.isEnabled !== true || (user !== undefined && control.isRoot(user))
  }

  /** Whether the client may run an administrative command or subcommand, which needs the role root or a rule that allows it. */
  mayAdminister(name: string): boolean {
    const { user } = this
    const control = this.access?.control
    return control?.isEnabled !== true || (user !== undefined && mayAdminister(control, user, name))
  }

  /** Logs in, and resolves with the error or undefined. Passwords are verified one at a time, in some milliseconds each. */
  async prove(name: string | undefined, sentPassword: string): Promise<Reply | undefined> {
    const { accessCount } = this
    const refusal = await this.#prove(name, sentPassword)
    if (refusal === undefined) return undefined
    // This node may not know a new user or password yet, and clients take WRONGPASS as final. So it catches up before it refuses.
    const unconfirmed = await refusalAfter(this.access?.lease?.confirmed())
    return unconfirmed ?? (this.accessCount === accessCount ? refusal : await this.#prove(name, sentPassword))
  }

  async #prove(name: string | undefined, sentPassword: string): Promise<Reply | undefined> {
    const user = name === undefined ? defaultUser : utf8Decode(bytesFromLatin1(name))
    if (user === undefined) return wrongPassword
    const provider = this.access && providerFor(this.access.authenticator, user, sentPassword)
    if (provider !== undefined) return await this.#proveToken(provider, sentPassword)
    // The user that nodes use among themselves has no password.
    const found = user === memberUser ? undefined : this.access?.control.user(user)
    if (found === undefined && this.access?.control.isEnabled !== true) {
      if (name === undefined) return noPassword
      // As in a Redis without passwords, the default user accepts any password.
      return user === defaultUser ? undefined : wrongPassword
    }
    try {
      const proof = await this.#proofOf(user, found, bytesFromLatin1(sentPassword))
      if (proof === undefined || !holds(proof, found)) return wrongPassword
      this.#proved = proof
      return undefined
    } catch (error) {
      if (isQuorateError(error, 'overloaded')) return { error: `ERR ${error.message}` }
      throw error
    }
  }

  /** Calls `ended` when the token of this login ends. Returns the timer for that, or undefined if the login has no token. */
  watchToken(time: Pick<Time, 'startTimer'>, ended: () => void): Timer | undefined {
    const token = this.#proved?.token
    return token && watchToken(token.provider, token.text, time, ended)
  }

  end(): void {
    this.#proved = undefined
  }

  /** The error if the client may not make this request. */
  refusalOf(request: Request): Refusal | undefined {
    return finish(this.check(request))
  }

  /** Like `refusalOf`, but with steps, because a request can have many keys. */
  check(request: Request, findNeeds?: typeof needsOf): Refusal | undefined | Steps<Refusal | undefined> {
    const control = this.access?.control
    if (control?.isEnabled !== true) return undefined
    const { flags, kind } = request.command
    if (flags.has('noLogin')) return undefined
    const { user } = this
    if (user === undefined) return noLogin
    if (this.access?.allowsAll === true) return undefined
    const hasRules = control.user(user)?.redis !== undefined
    if (!hasRules && control.isRoot(user)) return undefined
    // An unknown command fails anyway, and libraries that try a new command expect that error rather than NOPERM.
    if (kind === 'unknown') return hasRules ? undefined : notAllowed((request.args[0] ?? '').toLowerCase())
    return afterSteps(denialOf(control, user, request, findNeeds), refusalFor)
  }

  /** The key or channel for which a request was refused, if it is among its first ones. */
  deniedNameIn(
    request: Request,
  ): { readonly reason: 'key' | 'channel'; readonly object: string } | undefined {
    const { access, user } = this
    if (access === undefined || user === undefined || request.command.kind === 'unknown') return undefined
    const steps = denialOf(access.control, user, request)
    let step = steps.next()
    for (let count = 1; step.done !== true && count < searchedNeedsMax; count++) step = steps.next()
    if (step.done !== true || typeof step.value !== 'object') return undefined
    return { reason: step.value.of === 'keys' ? 'key' : 'channel', object: step.value.name }
  }

  async #proveToken(provider: ProviderTokens, token: string): Promise<Reply | undefined> {
    try {
      const name = await provider.logIn(token)
      const proof = { name, token: { provider, text: token } }
      if (!holds(proof, this.access?.control.user(name))) return wrongPassword
      this.#proved = proof
      return undefined
    } catch (error) {
      // The provider's keys are not known yet, so the error is not WRONGPASS, which clients take as final.
      if (isQuorateError(error, 'auth-keys-missing')) return { error: `TRYAGAIN ${error.message}` }
      if (!isQuorateError(error, 'auth-token-invalid')) throw error
      return { error: `WRONGPASS ${error.message}` }
    }
  }

  /** Checks a password. Resolves with the proof, or undefined if the password is wrong. Error: `overloaded`. */
  async #proofOf(name: string, user: UserEntry | undefined, sent: Uint8Array): Promise<Proof | undefined> {
    const { authenticator } = present(this.access, 'there are users')
    const { credentials, redis } = user ?? {}
    if (redis?.isNopass === true) return { name, isNopass: true }
    const hash = redis && authenticator.hashForRedis(sent)
    if (hash !== undefined && redis?.hashes.includes(hash)) return { name, hashes: [hash] }
    const password = utf8Decode(sent)
    const isRight =
      password !== undefined && (await authenticator.verifyPassword(credentials, { user: name, password }))
    return isRight && credentials !== undefined ? { name, credentials } : undefined
  }
}

async function refusalAfter(leaseRound: Promise<void> | undefined): Promise<Refusal | undefined> {
  try {
    await leaseRound
    return undefined
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return { error: `CLUSTERDOWN Nothing was changed: ${error.message}` }
  }
}

function holds({ name, credentials, hashes, isNopass, token }: Proof, user: UserEntry | undefined): boolean {
  if (user === undefined || user.redis?.isOn === false) return false
  if (token !== undefined && !stillProves(token.provider, token.text, name)) return false
  if (credentials !== undefined && !isSamePassword(user.credentials, credentials)) return false
  if (isNopass === true && user.redis?.isNopass !== true) return false
  return hashes === undefined || hashes.every((hash) => user.redis?.hashes.includes(hash))
}

export function refusalFor(denial: Denial | undefined): Refusal | undefined {
  if (denial === undefined) return undefined
  if (typeof denial === 'string') return notAllowed(denial)
  return { error: `NOPERM this user has no permissions to access one of the ${denial.of} used as arguments` }
}
