// Translates ACL SETUSER and ACL DELUSER into changes of the catalog.
import { equalBytes } from '../../base/util/index.ts'
import { decodeUser, encodeUser, type RedisRules, rootUser, userPrefix } from '../../cluster/auth/index.ts'
import type { CatalogChange, CatalogReads } from '../../cluster/catalog/index.ts'
import type { Reply } from '../codec/index.ts'
import type { Rule } from './rules.ts'
import { excessOf, type HashedPassword, hasPassword, userAfter } from './user-rules.ts'

export interface UserPlan {
  /** The changes, which must be committed together. Empty if the request is refused or changes nothing. */
  readonly changes: readonly CatalogChange[]
  readonly reply: Reply
}

/** Plans ACL SETUSER. `passwords` has the hashes of each password that a rule names. */
export function planSetUser(
  catalog: CatalogReads,
  name: string,
  rules: readonly Rule[],
  passwords: ReadonlyMap<string, HashedPassword>,
): UserPlan {
  const stored = catalog.get(userPrefix + name)?.value
  const user = stored && decodeUser(stored)
  if (stored !== undefined && user === undefined) return refuse('This version cannot read the user')
  const roles = user?.roles ?? []
  if (roles.length > 0 && rules.some(isReset))
    return refuse("A reset would leave the permissions of the user's roles: see quorate user revoke")

  const after = userAfter(user, rules, passwords)
  if ('error' in after) return { changes: [], reply: after }
  const { credentials, ...redis } = after
  const excess = excessOf(redis)
  if (excess !== undefined) return { changes: [], reply: excess }
  const isRoot = name === rootUser
  if (isRoot && (!isUnrestricted(redis) || (hasPassword(user?.credentials) && !hasPassword(credentials))))
    return refuse("The 'root' user is always on, has one password, and may run all commands")

  // Root stores no rules, because it may use all keys anyway. A user without rules gets none unless it needs them, so that an
  // import into etcd's model can still copy it.
  const [{ keys, channels }] = redis.selectors
  const isPlain = user?.redis === undefined && isUnrestricted(redis) && keys.length + channels.length === 0
  const value = encodeUser({ roles, credentials, ...(!isRoot && !isPlain && { redis }) }, stored)
  const isSame = stored !== undefined && equalBytes(stored, value)
  return {
    changes: isSame ? [] : [{ name: userPrefix + name, value, expected: undefined }],
    reply: { status: 'OK' },
  }
}

/** Deletes the users that exist, and counts them. */
export function planDeleteUsers(catalog: CatalogReads, names: readonly string[]): UserPlan {
  if (names.includes(rootUser)) return refuse("The 'root' user cannot be removed")
  const changes = [...new Set(names)]
    .map((name) => ({ name: userPrefix + name, value: undefined, expected: undefined }))
    .filter(({ name }) => catalog.get(name) !== undefined)
  return { changes, reply: changes.length }
}

/** Whether the login and the commands are those of a user without rules. */
function isUnrestricted({ isOn, isNopass, hashes, selectors }: RedisRules): boolean {
  const [{ commands }, ...others] = selectors
  return isOn && !isNopass && hashes.length === 0 && others.length === 0 && commands.join() === '+@all'
}

function isReset({ kind }: Rule): boolean {
  return kind === 'resetkeys' || kind === 'resetchannels'
}

function refuse(reason: string): UserPlan {
  return { changes: [], reply: { error: `ERR ${reason}` } }
}
