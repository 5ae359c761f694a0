import { compareBytes, equalBytes, QuorateError } from '../../base/util/index.ts'
import type { CatalogChange, CatalogReads } from '../catalog/index.ts'
import { rootRole } from './access-control.ts'
import { type Credentials, isSamePassword } from './credentials.ts'
import {
  accessName,
  decodeAccess,
  decodeRole,
  decodeUser,
  encodeAccess,
  encodeRole,
  encodeUser,
  type Permission,
  rolePrefix,
  type UserEntry,
  userPrefix,
  withOnlyPassword,
} from './entries.ts'
import type { KeyInterval } from './key-operation.ts'

export const rootUser = 'root'

/** A change of users, roles or permissions that an administrator asks for. */
export type AccessRequest =
  | { readonly kind: 'enable' | 'disable' }
  /** Adds the user root with the role root, and switches access control on. Does nothing if that user exists. */
  | { readonly kind: 'createRoot'; readonly credentials: Credentials }
  | { readonly kind: 'addUser'; readonly user: string; readonly credentials: Credentials | undefined }
  | { readonly kind: 'changePassword'; readonly user: string; readonly credentials: Credentials }
  | { readonly kind: 'deleteUser'; readonly user: string }
  | { readonly kind: 'grantRole' | 'revokeRole'; readonly user: string; readonly role: string }
  | { readonly kind: 'addRole' | 'deleteRole'; readonly role: string }
  | {
      readonly kind: 'grantPermission'
      readonly role: string
      readonly permission: Permission | undefined
    }
  | { readonly kind: 'revokePermission'; readonly role: string; readonly interval: KeyInterval }
  /** Changes of other entries that decide about access, such as the rules for topics. */
  | { readonly kind: 'others'; readonly changes: readonly CatalogChange[] }

export interface AccessPlan {
  /** Changes of the catalog that must happen together. Empty: everything is as requested. */
  readonly changes: readonly CatalogChange[]
  /** False: the same request must be planned again after these changes. */
  readonly isComplete: boolean
}

/** One command changes at most 1,000 entries. */
const usersPerPlanMax = 900

/**
 * Returns how the catalog must change for a request. The errors, and their precedence, are those of etcd.
 *
 * `newTokenKey` becomes the key of tokens if there is none yet, or if the request switches access control on. Every plan expects
 * the current version of the entry `access`, so a concurrent change makes it fail.
 */
export function planAccessChange(
  catalog: CatalogReads,
  request: AccessRequest,
  newTokenKey: Uint8Array,
): AccessPlan {
  const directory = new Directory(catalog, newTokenKey)
  switch (request.kind) {
    case 'enable':
      return directory.enable()
    case 'disable':
      return directory.disable()
    case 'createRoot':
      return directory.createRoot(request.credentials)
    case 'addUser':
      return directory.addUser(request.user, request.credentials)
    case 'changePassword':
      return directory.changePassword(request.user, request.credentials)
    case 'deleteUser':
      return directory.deleteUser(request.user)
    case 'grantRole':
      return directory.grantRole(request.user, request.role)
    case 'revokeRole':
      return directory.revokeRole(request.user, request.role)
    case 'addRole':
      return directory.addRole(request.role)
    case 'deleteRole':
      return directory.deleteRole(request.role)
    case 'grantPermission':
      return directory.grantPermission(request.role, request.permission)
    case 'revokePermission':
      return directory.revokePermission(request.role, request.interval)
    case 'others':
      return directory.change(request.changes)
  }
}

/**
 * Adds verifiers to the bcrypt hash of a user from etcd, unless the user has verifiers or another password by now. The auth
 * revision stays, because a new one would invalidate tokens.
 */
export function verifierChanges(
  catalog: Pick<CatalogReads, 'get'>,
  name: string,
  credentials: Credentials,
): readonly CatalogChange[] {
  const access = catalog.get(accessName)
  const before = catalog.get(userPrefix + name)
  const user = before && decodeUser(before.value)
  if (access === undefined || before === undefined || user?.credentials === undefined) return []
  const isOutdated =
    !isSamePassword(user.credentials, credentials) || user.credentials.scramSha256 !== undefined
  if (isOutdated) return []
  return [
    { name: accessName, value: access.value, expected: access.version },
    {
      name: userPrefix + name,
      value: encodeUser({ ...user, credentials }, before.value),
      expected: before.version,
    },
  ]
}

const nothingToDo: AccessPlan = { changes: [], isComplete: true }

/** The users and roles in the catalog. Each method plans one request. */
class Directory {
  readonly #catalog: CatalogReads
  readonly #newTokenKey: Uint8Array
  readonly #isEnabled: boolean

  constructor(catalog: CatalogReads, newTokenKey: Uint8Array) {
    this.#catalog = catalog
    this.#newTokenKey = newTokenKey
    this.#isEnabled = this.#access().isEnabled
  }

  enable(): AccessPlan {
    if (this.#isEnabled) return nothingToDo
    if (this.#value(userPrefix + rootUser) === undefined)
      throw new QuorateError('root-user-missing', 'create the user root first')
    if (!this.#user(rootUser).roles.includes(rootRole))
      throw new QuorateError('root-role-missing', 'grant the role root to the user root first')
    return this.#plan([], { isEnabled: true })
  }

  disable(): AccessPlan {
    return this.#isEnabled ? this.#plan([], { isEnabled: false }) : nothingToDo
  }

  createRoot(credentials: Credentials): AccessPlan {
    if (this.#value(userPrefix + rootUser) !== undefined) return nothingToDo
    return this.#plan([this.#putUser(rootUser, { roles: [rootRole], credentials })], { isEnabled: true })
  }

  addUser(user: string, credentials: Credentials | undefined): AccessPlan {
    if (user === '') throw new QuorateError('user-name-empty', 'a user needs a name')
    if (user.startsWith('\0'))
      throw new QuorateError('invalid-argument', 'names with a zero byte at the start belong to the cluster')
    if (this.#value(userPrefix + user) !== undefined)
      throw new QuorateError('user-exists', `there is a user ${user}`)
    return this.#plan([this.#putUser(user, { roles: [], credentials })])
  }

  /** As in etcd, a user who was created without a password stays without. */
  changePassword(user: string, credentials: Credentials): AccessPlan {
    const before = this.#user(user)
    return this.#plan([this.#putUser(user, withOnlyPassword(before, before.credentials && credentials))])
  }

  deleteUser(user: string): AccessPlan {
    if (user === rootUser) this.#refuseWhileEnabled('the user root cannot be deleted')
    this.#user(user)
    return this.#plan([this.#delete(userPrefix + user)])
  }

  grantRole(user: string, role: string): AccessPlan {
    const { roles, credentials } = this.#user(user)
    if (role !== rootRole) this.#role(role)
    if (roles.includes(role)) return nothingToDo
    return this.#plan([this.#putUser(user, { roles: [...roles, role].sort(), credentials })])
  }

  revokeRole(user: string, role: string): AccessPlan {
    if (user === rootUser && role === rootRole)
      this.#refuseWhileEnabled('the user root cannot lose the role root')
    const before = this.#user(user)
    if (!before.roles.includes(role))
      throw new QuorateError('role-not-granted', `${user} does not have the role ${role}`)
    return this.#plan([this.#withoutRole(user, before, role)])
  }

  addRole(role: string): AccessPlan {
    if (role === '') throw new QuorateError('role-name-empty', 'a role needs a name')
    if (this.#value(rolePrefix + role) !== undefined)
      throw new QuorateError('role-exists', `there is a role ${role}`)
    return this.#plan([this.#putRole(role, [])])
  }

  /** Deletes a role, and first takes it from all users. Otherwise they would get any later role of the same name. */
  deleteRole(role: string): AccessPlan {
    if (role === rootRole) this.#refuseWhileEnabled('the role root cannot be deleted')
    this.#role(role)
    const changes: CatalogChange[] = []
    for (const { name, value } of this.#catalog.entries(userPrefix)) {
      const user = decodeUser(value)
      if (user === undefined || !user.roles.includes(role)) continue
      if (changes.length === usersPerPlanMax) return { ...this.#plan(changes), isComplete: false }
      changes.push(this.#withoutRole(name.slice(userPrefix.length), user, role))
    }
    return this.#plan([...changes, this.#delete(rolePrefix + role)])
  }

  grantPermission(role: string, permission: Permission | undefined): AccessPlan {
    if (permission === undefined)
      throw new QuorateError('permission-not-given', 'the request has no permission')
    if (!isValidRange(permission))
      throw new QuorateError('auth-management-invalid', 'the permission has no key, or a range without keys')
    const others = this.#role(role).filter((other) => !isSameInterval(other, permission))
    return this.#plan([this.#putRole(role, [...others, permission])])
  }

  revokePermission(role: string, interval: KeyInterval): AccessPlan {
    const before = this.#role(role)
    const left = before.filter((permission) => !isSameInterval(permission, interval))
    if (left.length === before.length)
      throw new QuorateError('permission-not-granted', `${role} has no permission for exactly this range`)
    return this.#plan([this.#putRole(role, left)])
  }

  change(changes: readonly CatalogChange[]): AccessPlan {
    return this.#plan(changes)
  }

  /** Adds the change of the entry `access`. As in etcd, its revision stays when access control is switched on. */
  #plan(changes: readonly CatalogChange[], { isEnabled = this.#isEnabled } = {}): AccessPlan {
    const before = this.#catalog.get(accessName)
    const access = this.#access()
    const isSwitchedOn = isEnabled && !this.#isEnabled
    const value = encodeAccess(
      {
        isEnabled,
        revision: access.revision + (isSwitchedOn ? 0 : 1),
        // Switching on replaces the key. Copies of a data directory have it, so there must be a way to do that.
        tokenKey: (isSwitchedOn ? undefined : access.tokenKey) ?? this.#newTokenKey,
      },
      before?.value,
    )
    const change = { name: accessName, value, expected: before?.version ?? 0 }
    return { changes: [change, ...changes], isComplete: true }
  }

  #access(): NonNullable<ReturnType<typeof decodeAccess>> {
    const value = this.#value(accessName)
    if (value === undefined) return { isEnabled: false, revision: 1, tokenKey: undefined }
    return decodeAccess(value) ?? unreadable(accessName)
  }

  #user(name: string): UserEntry {
    const value = this.#value(userPrefix + name)
    if (value === undefined) throw new QuorateError('user-not-found', `there is no user ${name}`)
    return decodeUser(value) ?? unreadable(userPrefix + name)
  }

  #role(name: string): readonly Permission[] {
    const value = this.#value(rolePrefix + name)
    if (value === undefined) throw new QuorateError('role-not-found', `there is no role ${name}`)
    return (decodeRole(value) ?? unreadable(rolePrefix + name)).permissions
  }

  #value(name: string): Uint8Array | undefined {
    return this.#catalog.get(name)?.value
  }

  #withoutRole(name: string, { roles, credentials }: UserEntry, role: string): CatalogChange {
    return this.#putUser(name, { roles: roles.filter((other) => other !== role), credentials })
  }

  #putUser(user: string, entry: UserEntry): CatalogChange {
    const name = userPrefix + user
    return { name, value: encodeUser(entry, this.#value(name)), expected: undefined }
  }

  #putRole(role: string, permissions: readonly Permission[]): CatalogChange {
    const name = rolePrefix + role
    return { name, value: encodeRole({ permissions }, this.#value(name)), expected: undefined }
  }

  #delete(name: string): CatalogChange {
    return { name, value: undefined, expected: undefined }
  }

  #refuseWhileEnabled(text: string): void {
    if (this.#isEnabled)
      throw new QuorateError('auth-management-invalid', `while access control is on, ${text}`)
  }
}

/** Refuses to change an entry that this build cannot read, because the change would overwrite its content. */
function unreadable(name: string): never {
  throw new QuorateError('format-unsupported', `this version cannot read the catalog entry ${name}`)
}

/** The range of a permission has at least one key, and no key is empty. */
function isValidRange({ key, rangeEnd }: KeyInterval): boolean {
  if (key.length === 0) return false
  const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0
  return rangeEnd.length === 0 || isOpen || compareBytes(key, rangeEnd) < 0
}

function isSameInterval(left: KeyInterval, right: KeyInterval): boolean {
  return equalBytes(left.key, right.key) && equalBytes(left.rangeEnd, right.rangeEnd)
}
