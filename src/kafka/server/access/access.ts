import type { WriteGuard } from '../../../base/outages/index.ts'
import type { AccessLease } from '../../../cluster/access-lease/index.ts'
import {
  type AclClient,
  type AclRules,
  type Authenticator,
  authorize,
  memberUser,
  type UserEntry,
} from '../../../cluster/auth/index.ts'
import type { CatalogChange, CatalogReads } from '../../../cluster/catalog/index.ts'
import { ipOf } from './client-address.ts'
import type { ClientSession } from './client-session.ts'
import { everything, type Permissions } from './permissions.ts'

/** The users of the cluster and the rules for topics. Clients of etcd have the same users. */
export interface KafkaAccess {
  readonly users: KafkaUsers
  readonly authenticator: Authenticator
  /** The iteration count for new passwords. */
  readonly scramIterations: number
  /** The catalog, in which the access rules (ACLs) are stored. */
  readonly catalog: CatalogReads
  /** Returns the current rules, ready to be used. */
  rules(): AclRules
  /** The lease under which this node may trust its copy of users and rules. Default: none, as for the only node of a cluster. */
  readonly lease?: AccessLease | undefined
  /**
   * Changes users or rules, and resolves when that holds at every node. `plan` is called again if another writer has changed them
   * meanwhile. Errors: those of `Catalog.update`, of `plan` and of `AccessLease.announce`.
   */
  change(
    plan: (catalog: CatalogReads) => readonly CatalogChange[],
    effect?: 'allows' | 'forbids',
    guard?: WriteGuard,
  ): Promise<void>
}

/** The part of `AccessControl` that is used here. */
export interface KafkaUsers {
  /** Whether access control is on, so that clients need permissions. */
  readonly isEnabled: boolean
  /** Grows with each change of users and rules. */
  readonly version: number
  /** A secret of the members. Undefined before there are users. */
  readonly tokenKey: Uint8Array | undefined
  user(name: string): UserEntry | undefined
  userNames(): readonly string[]
  /** Whether the user may do everything. */
  isRoot(name: string): boolean
}

const nothing: Permissions = { allows: () => false, allowsAny: () => false }

export interface Caller {
  readonly access: KafkaAccess | undefined
  readonly session: ClientSession
  readonly remote: string
}

export interface ConnectedCaller extends Caller {
  endConnection(cause: string): void
}

/**
 * The current permissions of the client. `Call.permissions` is as of the start of the request, and some requests wait for a long
 * time.
 */
export function currentPermissions(caller: Caller): Permissions {
  const { access, session } = caller
  if (access === undefined || !access.users.isEnabled) return everything
  if (session.login?.isValid() === false) return nothing
  return session.login?.user === memberUser ? everything : authorize(access, clientOf(caller))
}

/**
 * Returns the current permissions of a client whose request has waited. If its login has ended meanwhile, its connection is
 * closed, so that it logs in again. An error about permissions would make it give up instead.
 */
export function permissionsAfterWait(call: ConnectedCaller): Permissions {
  const problem = call.session.problem(call.access)
  if (problem !== undefined) call.endConnection(`it waited for an answer, but ${problem}`)
  return currentPermissions(call)
}

/** Whether the client has yet to log in before it may write. Until then it gets little memory. */
export function isUnauthenticated(caller: Caller): boolean {
  const { access, session } = caller
  if (session.login !== undefined || session.certificateName !== undefined) return false
  if (session.isLoginRequired) return true
  if (access?.users.isEnabled !== true) return false
  // The result is cached for each version of the rules, because the search goes through all rules and this runs for each request.
  const { version } = access.users
  if (session.writing?.version !== version)
    session.writing = { version, isAllowed: currentPermissions(caller).allowsAny('write', 'topic') }
  return !session.writing.isAllowed
}

/** The principal and the host that the ACLs see. */
export function clientOf({ access, session: { login, certificateName }, remote }: Caller): AclClient {
  // A certificate counts only while its user exists, because it stays valid after that user is deleted.
  const isKnown = certificateName !== undefined && access?.users.user(certificateName) !== undefined
  return { user: login?.user ?? (isKnown ? certificateName : undefined), host: login?.host ?? ipOf(remote) }
}
