// Migrates stored data. Up to release 0.3.0, ACL SETUSER could store the patterns of a user as the role `redis-acl/NAME`, which
// also opens etcd keys. Such roles arrive with a data directory, a backup, an import, or from a member that is not upgraded yet.
import { equalBytes } from '../../base/util/index.ts'
import {
  decodeRole,
  decodeUser,
  encodeRole,
  encodeUser,
  type Permission,
  type RedisSelector,
  rolePrefix,
  rootUser,
  userPrefix,
} from '../../cluster/auth/index.ts'
import type { CatalogChange, CatalogReads } from '../../cluster/catalog/index.ts'
import { intervalOf, patternOf } from './key-patterns.ts'
import type { SelectorRule } from './rules.ts'
import { plainRules, selectorWith } from './user-rules.ts'

const patternRolePrefix = 'redis-acl/'
/** A plan migrates at most this many users, so that it fits into one command. */
const usersPerPlanMax = 8

/** Returns the next changes that turn such roles into rules. The result is empty when no user has patterns in a role. */
export function planPatternRoles(catalog: CatalogReads): readonly CatalogChange[] {
  const plans: (readonly CatalogChange[])[] = []
  for (const { name, value } of catalog.entries(rolePrefix + patternRolePrefix)) {
    const changes = planRole(catalog, name.slice(rolePrefix.length), value)
    if (changes.length > 0 && plans.push(changes) === usersPerPlanMax) break
  }
  return plans.flat()
}

function planRole(catalog: CatalogReads, role: string, roleValue: Uint8Array): readonly CatalogChange[] {
  const name = role.slice(patternRolePrefix.length)
  const userValue = catalog.get(userPrefix + name)?.value
  const user = userValue && decodeUser(userValue)
  const permissions = decodeRole(roleValue)?.permissions
  // The user root may do everything, and cannot have rules.
  if (name === rootUser || permissions === undefined || !user?.roles.includes(role)) return []
  const [patterns, others] = [permissions.filter(isPattern), permissions.filter((one) => !isPattern(one))]
  if (patterns.length === 0 && others.length > 0) return []

  const before = user.redis ?? plainRules
  const first = patterns.flatMap(rulesOf).reduce(selectorWith, before.selectors[0])
  const redis = {
    ...before,
    selectors: [first, ...before.selectors.slice(1), ...listenersOf(patterns, first)] as const,
  }
  // The role stays if an administrator has granted it to other users, or has added permissions to it that are no patterns.
  const isShared = catalog
    .entries(userPrefix)
    .some((entry) => entry.name !== userPrefix + name && decodeUser(entry.value)?.roles.includes(role))
  const keepsRole = others.length > 0 && !isShared
  const roles = keepsRole ? user.roles : user.roles.filter((other) => other !== role)
  const left = keepsRole ? encodeRole({ permissions: others }, roleValue) : undefined
  return [
    { name: userPrefix + name, value: encodeUser({ ...user, roles, redis }, userValue), expected: undefined },
    ...(isShared ? [] : [{ name: rolePrefix + role, value: left, expected: undefined }]),
  ]
}

/** Whether ACL SETUSER can have stored the permission: it includes reading, and covers exactly one name or one prefix. */
function isPattern(permission: Permission): boolean {
  const again = intervalOf(patternOf(permission))
  return (
    permission.type !== 'write' &&
    again !== undefined &&
    equalBytes(again.key, permission.key) &&
    equalBytes(again.rangeEnd, permission.rangeEnd)
  )
}

/**
 * Returns the rules for a permission, which stood for a pattern of both keys and channels. A read-only permission gets no rule
 * for channels here, because in Redis such a rule also allows publishing.
 */
function rulesOf(permission: Permission): readonly SelectorRule[] {
  const { type } = permission
  const key: SelectorRule = { kind: 'key', key: { type, pattern: patternOf(permission) } }
  return type === 'read' ? [key] : [key, channelOf(permission)]
}

/** Returns an extra selector that may subscribe, but not publish, to the channels of read-only permissions, if there are any. */
function listenersOf(permissions: readonly Permission[], first: RedisSelector): readonly RedisSelector[] {
  const channels = permissions.filter(({ type }) => type === 'read').map(channelOf)
  const denials = ['-publish', '-spublish'].map((text): SelectorRule => ({ kind: 'command', text }))
  return channels.length === 0 ? [] : [[...channels, ...denials].reduce(selectorWith, first)]
}

function channelOf(permission: Permission): SelectorRule {
  return { kind: 'channel', pattern: patternOf(permission) }
}
