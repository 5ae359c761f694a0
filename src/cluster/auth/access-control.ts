import { type LeaseId, printableBytes, QuorateError } from '../../base/util/index.ts'
import type { CatalogEntry, CatalogReads } from '../catalog/index.ts'
import {
  type AccessEntry,
  accessName,
  decodeAccess,
  decodeRole,
  decodeUser,
  type RoleEntry,
  rolePrefix,
  type UserEntry,
  userPrefix,
} from './entries.ts'
import type { KeyInterval, KeyOperation } from './key-operation.ts'
import { KeyRanges } from './key-ranges.ts'

/** The role with all permissions. It needs no entry. */
export const rootRole = 'root'

export type AccessKind = 'read' | 'write'

/** Returns the keys that are attached to a lease. It may leave some out, like `ConsistentCoreReads.leaseKeys`. */
export type LeaseKeys = (
  lease: LeaseId,
  skipTo: (key: Uint8Array) => Uint8Array | undefined,
) => Iterable<Uint8Array>

interface KnownUser {
  readonly entry: UserEntry
  readonly isRoot: boolean
  readonly read: KeyRanges
  readonly write: KeyRanges
}

const neverHadUsers: AccessEntry = { isEnabled: false, revision: 1, tokenKey: undefined }
/**
 * Stands for an entry `access` that this build cannot read. Access control counts as on, because it may be. There is no token
 * key, so no token is valid.
 */
const unreadable: AccessEntry = { isEnabled: true, revision: Number.MAX_SAFE_INTEGER, tokenKey: undefined }

/**
 * Checks permissions against the local catalog. A user is a name; undefined means an unauthenticated client.
 *
 * The checks throw `permission-denied`, or `user-name-empty` without a user. While access control is off they do nothing.
 */
export class AccessControl {
  readonly #catalog: CatalogReads
  #entry: CatalogEntry | undefined
  #access = neverHadUsers
  /** The highest change count at which access control is known to have been on. */
  #enabledCount = 0
  /** Cache of the users that were looked up since the last change. */
  readonly #users = new Map<string, KnownUser>()

  constructor(catalog: CatalogReads) {
    this.#catalog = catalog
  }

  get isEnabled(): boolean {
    return this.#current().isEnabled || (this.#enabledCount > 0 && this.hasMissedEnabling)
  }

  /** Whether access control was switched on, and the local catalog does not show that yet. It then counts as on. */
  get hasMissedEnabling(): boolean {
    return !this.#current().isEnabled && this.changeCount < this.#enabledCount
  }

  /** Records that another node has access control on at this change count. */
  noteEnabled(changeCount: number): void {
    this.#enabledCount = Math.max(this.#enabledCount, changeCount)
  }

  /** etcd's authRevision. */
  get revision(): number {
    return this.#current().revision
  }

  /**
   * A number that rises with each change of users or permissions, and is the same on all nodes that have that change. The
   * revision alone would not do, because enabling access control keeps it.
   */
  get changeCount(): number {
    const { revision, isEnabled } = this.#current()
    return Math.min(2 * revision + Number(isEnabled), Number.MAX_SAFE_INTEGER)
  }

  /** The key that signs tokens. Undefined before there are users. */
  get tokenKey(): Uint8Array | undefined {
    return this.#current().tokenKey
  }

  /** Grows with each change of users, roles or permissions. It is the version of the catalog entry `access`; 0 without one. */
  get version(): number {
    return this.#catalog.get(accessName)?.version ?? 0
  }

  user(name: string): UserEntry | undefined {
    return this.#known(name)?.entry
  }

  role(name: string): RoleEntry | undefined {
    const entry = this.#catalog.get(rolePrefix + name)
    return entry && decodeRole(entry.value)
  }

  userNames(): readonly string[] {
    return this.#names(userPrefix)
  }

  roleNames(): readonly string[] {
    return this.#names(rolePrefix)
  }

  /** Whether the user exists and has the role root. */
  isRoot(user: string): boolean {
    return this.#known(user)?.isRoot ?? false
  }

  checkAuthenticated(user: string | undefined): void {
    if (this.isEnabled) this.#require(user)
  }

  checkAdmin(user: string | undefined): void {
    if (this.isEnabled && !this.#require(user).isRoot) throw denied(`${user} does not have the role root`)
  }

  checkInterval(user: string | undefined, kind: AccessKind, interval: KeyInterval): void {
    if (!this.isEnabled) return
    const known = this.#require(user)
    if (!known.isRoot) requireInterval(known, kind, interval)
  }

  /** For a lease: its user must have access to all keys that are attached. */
  checkLease(user: string | undefined, kind: AccessKind, lease: LeaseId, keysOf: LeaseKeys): void {
    if (!this.isEnabled) return
    const known = this.#require(user)
    if (!known.isRoot) requireLease(known, kind, lease, keysOf)
  }

  /** Checks all parts of an operation: for a transaction the compares and both branches, also of nested ones. */
  checkOperation(user: string | undefined, operation: KeyOperation, keysOf: LeaseKeys): void {
    if (!this.isEnabled) return
    const known = this.#require(user)
    if (!known.isRoot) requireOperation(known, operation, keysOf)
  }

  #current(): AccessEntry {
    const entry = this.#catalog.get(accessName)
    // An equal version proves nothing on a data member: the survivor of a forced new cluster may use it again.
    if (entry !== this.#entry) {
      this.#entry = entry
      this.#access = entry === undefined ? neverHadUsers : (decodeAccess(entry.value) ?? unreadable)
      this.#users.clear()
    }
    return this.#access
  }

  #require(name: string | undefined): KnownUser {
    if (name === undefined || name === '')
      throw new QuorateError('user-name-empty', 'the request has no user')
    const known = this.#known(name)
    if (known === undefined) throw denied(`there is no user ${name}`)
    return known
  }

  #known(name: string): KnownUser | undefined {
    this.#current()
    const known = this.#users.get(name)
    if (known !== undefined) return known
    const value = this.#catalog.get(userPrefix + name)?.value
    const entry = value && decodeUser(value)
    if (entry === undefined) return undefined
    const permissions = entry.roles.flatMap((role) => this.role(role)?.permissions ?? [])
    const compiled = {
      entry,
      isRoot: entry.roles.includes(rootRole),
      read: new KeyRanges(permissions.filter(({ type }) => type !== 'write')),
      write: new KeyRanges(permissions.filter(({ type }) => type !== 'read')),
    }
    this.#users.set(name, compiled)
    return compiled
  }

  #names(prefix: string): string[] {
    return this.#catalog.entries(prefix).map(({ name }) => name.slice(prefix.length))
  }
}

function requireOperation(user: KnownUser, operation: KeyOperation, keysOf: LeaseKeys): void {
  switch (operation.kind) {
    case 'range':
      requireInterval(user, 'read', operation)
      return
    case 'put': {
      const { key, lease, previous } = operation
      const interval = { key, rangeEnd: noEnd }
      requireInterval(user, 'write', interval)
      if (previous) requireInterval(user, 'read', interval)
      // A user who attaches a key can also let the lease's other keys expire, by revoking or not renewing it.
      if (lease !== 0n) requireLease(user, 'write', lease, keysOf)
      return
    }
    case 'deleteRange':
      requireInterval(user, 'write', operation)
      if (operation.previous) requireInterval(user, 'read', operation)
      return
    case 'transaction':
      for (const compare of operation.compare) requireInterval(user, 'read', compare)
      for (const inner of operation.success) requireOperation(user, inner, keysOf)
      for (const inner of operation.failure) requireOperation(user, inner, keysOf)
  }
}

const noEnd = new Uint8Array(0)

function requireLease(user: KnownUser, kind: AccessKind, lease: LeaseId, keysOf: LeaseKeys): void {
  const ranges = user[kind]
  if (ranges.hasEverything) return
  // A lease can have very many keys. One of them stands for all that are in the same range.
  for (const key of keysOf(lease, (covered) => ranges.endAfter(covered))) {
    requireInterval(user, kind, { key, rangeEnd: noEnd })
  }
}

function requireInterval(user: KnownUser, kind: AccessKind, interval: KeyInterval): void {
  if (user[kind].covers(interval)) return
  const { key, rangeEnd } = interval
  const range = rangeEnd.length === 0 ? '' : ` to ${printableStart(rangeEnd)}`
  throw denied(`no permission to ${kind} ${printableStart(key)}${range}`)
}

/** Returns the start of a key for an error text, because a key can have more than a million bytes. */
function printableStart(key: Uint8Array): string {
  return printableBytes(key.subarray(0, 100))
}

function denied(text: string): QuorateError {
  return new QuorateError('permission-denied', text)
}
