// Translates ACL SETUSER and ACL DELUSER into changes of the catalog.
import { equalBytes } from '../../base/util/index.ts'
import {
  decodeRole,
  decodeUser,
  encodeRole,
  encodeUser,
  type Permission,
  type RedisRules,
  rolePrefix,
  rootUser,
  userPrefix,
} from '../../cluster/auth/index.ts'
import type { CatalogChange, CatalogReads } from '../../cluster/catalog/index.ts'
import type { Reply } from '../codec/index.ts'
import { asPatterns, asPermissions } from './own-role.ts'
import type { Refusal, Rule } from './rules.ts'
import { excessOf, type HashedPassword, hasPassword, userAfter } from './user-rules.ts'

export interface UserPlan {
  /** They must happen together. A refusal has none. */
  readonly changes: readonly CatalogChange[]
  readonly reply: Reply
}

/** What a user may do in Redis: by its own role, and by stored rules. */
interface Grants {
  readonly permissions: readonly Permission[]
  readonly redis: RedisRules | undefined
}

const ownRolePrefix = 'redis-acl/'

/** `passwords` has each password that a rule names. */
export function planSetUser(
  catalog: CatalogReads,
  name: string,
  rules: readonly Rule[],
  passwords: ReadonlyMap<string, HashedPassword>,
): UserPlan {
  const role = ownRolePrefix + name
  const userValue = catalog.get(userPrefix + name)?.value
  const roleValue = catalog.get(rolePrefix + role)?.value
  const user = userValue && decodeUser(userValue)
  const others = user?.roles.filter((other) => other !== role) ?? []
  const hasRole = user?.roles.includes(role) === true
  // A role that a deleted user has left behind does not count.
  const before = hasRole && roleValue !== undefined ? decodeRole(roleValue)?.permissions : []
  if (before === undefined || (userValue !== undefined && user === undefined))
    return refuse('This version cannot read the user or its role')
  if (others.length > 0 && rules.some(isReset))
    return refuse("A reset would leave the permissions of the user's other roles: see quorate user revoke")

  const after = userAfter(user, rules, passwords)
  if ('error' in after) return { changes: [], reply: after }
  const { credentials, ...sum } = after
  const grants = grantsAfter({ permissions: before, redis: user?.redis }, rules, sum)
  if ('error' in grants) return { changes: [], reply: grants }
  const { permissions, redis } = grants
  if (
    name === rootUser &&
    (redis !== undefined || (hasPassword(user?.credentials) && !hasPassword(credentials)))
  )
    return refuse("The 'root' user is always on, has one password, and may run all commands")

  const usesRole = hasRole || permissions.length > 0
  const roles = usesRole ? [...others, role].sort() : others
  const entry = { roles, credentials, ...(redis && { redis }) }
  const userChanges = put(userPrefix + name, userValue, encodeUser(entry, userValue))
  const roleChanges = usesRole
    ? put(rolePrefix + role, roleValue, encodeRole({ permissions }, roleValue))
    : []
  if (roleChanges.length > 0 && rolesOfOthers(catalog, [name]).has(role))
    return refuse("Another user has this user's role too, and would change with it: see quorate user revoke")
  return { changes: [...userChanges, ...roleChanges], reply: { status: 'OK' } }
}

/** Deletes the users that exist, and counts them. Their own roles go too, unless other users have them. */
export function planDeleteUsers(catalog: CatalogReads, names: readonly string[]): UserPlan {
  if (names.includes(rootUser)) return refuse("The 'root' user cannot be removed")
  const found = [...new Set(names)].filter((name) => catalog.get(userPrefix + name) !== undefined)
  const kept = rolesOfOthers(catalog, found)
  const roles = found.map((name) => ownRolePrefix + name).filter((role) => !kept.has(role))
  const changes = [...found.map((name) => userPrefix + name), ...roles.map((role) => rolePrefix + role)]
    .filter((name) => catalog.get(name) !== undefined)
    .map((name) => ({ name, value: undefined, expected: undefined }))
  return { changes, reply: found.length }
}

/** Divides `sum`, the result of the rules, between the role and stored rules. */
function grantsAfter(before: Grants, rules: readonly Rule[], sum: RedisRules): Grants | Refusal {
  const unless = (reset: Rule['kind']): readonly Permission[] =>
    rules.some(({ kind }) => kind === reset) ? [] : before.permissions
  const kept = { keys: unless('resetkeys'), channels: unless('resetchannels') }
  const permissions = before.redis === undefined ? asPermissions(sum, kept) : undefined
  if (permissions !== undefined) return { permissions, redis: undefined }
  if (!rules.some(isReset)) return excessOf(sum) ?? { ...before, redis: sum }
  // The role cannot keep only its keys or only its channels.
  const first = asPatterns(sum.selectors[0], kept)
  if (first === undefined)
    return {
      error: "ERR The user's role has a range that no pattern describes: reset both keys and channels",
    }
  const redis: RedisRules = { ...sum, selectors: [first, ...sum.selectors.slice(1)] }
  return excessOf(redis) ?? { permissions: [], redis }
}

function isReset({ kind }: Rule): boolean {
  return kind === 'resetkeys' || kind === 'resetchannels'
}

function refuse(reason: string): UserPlan {
  return { changes: [], reply: { error: `ERR ${reason}` } }
}

function rolesOfOthers(catalog: CatalogReads, names: readonly string[]): ReadonlySet<string> {
  const excluded = new Set(names.map((name) => userPrefix + name))
  const others = catalog.entries(userPrefix).filter(({ name }) => !excluded.has(name))
  return new Set(others.flatMap(({ value }) => decodeUser(value)?.roles ?? []))
}

function put(name: string, before: Uint8Array | undefined, value: Uint8Array): readonly CatalogChange[] {
  return before !== undefined && equalBytes(before, value) ? [] : [{ name, value, expected: undefined }]
}
