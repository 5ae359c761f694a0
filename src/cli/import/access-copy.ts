import { randomBytes } from 'node:crypto'
import { emptyBytes, isQuorateError } from '../../base/util/index.ts'
import { permissionTypes } from '../../cluster/auth/index.ts'
import type { BackupUser } from '../../etcd/backup/index.ts'
import {
  decodeAuthStatusResponse,
  encodeAuthNameRequest,
  encodeAuthRoleGrantPermissionRequest,
  encodeAuthUserAddRequest,
  encodeAuthUserGrantRoleRequest,
} from '../../etcd/codec/index.ts'
import type { MemberClient } from '../../sdk/client/index.ts'
import type { ImportSource } from './source.ts'

/** The permissions of this role are fixed, so it is not copied. */
const rootRole = 'root'
/** The most names that one line of output lists. */
const namesMax = 10

/**
 * Copies roles and users. Those that the target already has keep their settings and passwords. Returns notes for the operator.
 */
export async function copyAccess(source: ImportSource, target: MemberClient): Promise<readonly string[]> {
  try {
    return await copyUsersAndRoles(source, target)
  } catch (error) {
    // A user other than root may still copy the keys, so a refusal is only a note.
    const isRefused =
      isQuorateError(error, 'invalid-argument') && /permission denied|user name is empty/.test(error.message)
    if (!isRefused) throw error
    return [`Users and roles are not copied: ${error.message}`]
  }
}

async function copyUsersAndRoles(source: ImportSource, target: MemberClient): Promise<readonly string[]> {
  const { users: all, roles } = await source.access()
  if (all.length + roles.length === 0) return []
  // Users with Redis ACL rules are skipped: copied without the rules, they could do all that their roles allow.
  const users = all.filter(({ hasRedisRules }) => hasRedisRules !== true)
  const skipped = all.filter(({ hasRedisRules }) => hasRedisRules).map(({ name }) => name)
  const call = (name: string, request: Uint8Array): Promise<Uint8Array> =>
    target.call(`/etcdserverpb.Auth/${name}`, request)
  for (const { name, permissions } of roles) {
    if (name === rootRole) continue
    await unlessPresent(call('RoleAdd', encodeAuthNameRequest({ name })))
    for (const { type, key, rangeEnd } of permissions) {
      const perm = { permType: permissionTypes.indexOf(type), key, rangeEnd }
      await call('RoleGrantPermission', encodeAuthRoleGrantPermissionRequest({ name, perm }))
    }
  }
  const lost: string[] = []
  for (const user of users) {
    const isNew = await unlessPresent(call('UserAdd', encodeAuthUserAddRequest(addRequestOf(user))))
    if (isNew && user.hasPassword && user.hash === undefined) lost.push(user.name)
    for (const role of user.roles)
      await call('UserGrantRole', encodeAuthUserGrantRoleRequest({ user: user.name, role }))
  }
  const { enabled } = decodeAuthStatusResponse(await call('AuthStatus', emptyBytes))
  return [
    `Users and roles are copied (${users.length} and ${roles.length})${lost.length === 0 ? '.' : lostText(lost)}`,
    ...(skipped.length === 0
      ? []
      : [`Not copied, because only a restore keeps their Redis ACL rules: ${listed(skipped)}`]),
    ...(enabled ? [] : ['Everybody may do everything until you run "quorate auth enable".']),
  ]
}

function lostText(names: readonly string[]): string {
  return `, but not these passwords. Set them with "quorate user passwd NAME": ${listed(names)}`
}

function listed(names: readonly string[]): string {
  return names.slice(0, namesMax).join(', ') + (names.length > namesMax ? ', ...' : '')
}

/** A user who is created without a password can never get one. So an unknown password is replaced by a random one. */
function addRequestOf({
  name,
  hasPassword,
  hash,
}: BackupUser): Parameters<typeof encodeAuthUserAddRequest>[0] {
  const options = { noPassword: !hasPassword }
  if (hash !== undefined) return { name, password: '', options, hashedPassword: btoa(hash) }
  return {
    name,
    password: hasPassword ? randomBytes(32).toString('base64') : '',
    options,
    hashedPassword: '',
  }
}

async function unlessPresent(response: Promise<unknown>): Promise<boolean> {
  try {
    await response
    return true
  } catch (error) {
    if (error instanceof Error && error.message.includes('already exists')) return false
    throw error
  }
}
