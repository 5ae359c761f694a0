import { emptyBytes, QuorateError } from '../../base/util/index.ts'
import { permissionTypes } from '../../cluster/auth/index.ts'
import {
  decodeAuthRoleGetResponse,
  decodeAuthRolesResponse,
  encodeAuthNameRequest,
  encodeAuthRoleGrantPermissionRequest,
  encodeAuthRoleRequest,
  encodeAuthRoleRevokePermissionRequest,
} from '../../etcd/codec/index.ts'
import type { KeyArguments } from '../shared/key-arguments.ts'
import { printJson, printResult, printTable } from '../shared/output.ts'
import type { AccessCommand, AuthCall } from './auth-calls.ts'
import { type KeyRange, rangeJson, rangeOf, rangeText } from './permissions.ts'

interface RolePermission extends KeyRange {
  readonly role: string
  readonly type: string | undefined
}

/** This role may do everything, even if it was never added. */
export const rootRole = 'root'

export const list: AccessCommand = (args) => {
  args.exactly()
  return async (call) => {
    const roles = await roleNames(call)
    if (args.isJson) for (const name of roles) printJson({ name })
    else
      printTable(
        ['ROLE'],
        roles.map((name) => [name]),
      )
  }
}

export const add: AccessCommand = (args) => {
  const name = args.name('the role')
  return async (call) => {
    await call('RoleAdd', encodeAuthNameRequest({ name }))
    printResult(args, `added role ${name}`, { name })
  }
}

export const describe: AccessCommand = (args) => {
  const name = args.name('the role')
  return async (call) => printPermissions(args, { name }, await permissionsOf(call, name))
}

export const remove: AccessCommand = (args) => {
  const name = args.name('the role')
  return async (call) => {
    await call('RoleDelete', encodeAuthRoleRequest({ role: name }))
    printResult(args, `deleted role ${name}`, { name, isDeleted: true })
  }
}

export const grant: AccessCommand = (args) => {
  const [name = '', word = ''] = args.names
  const permType = permissionTypes.map(String).indexOf(word.toLowerCase())
  if (permType < 0)
    throw new QuorateError('flag-invalid', 'a permission has the form ROLE read|write|readwrite KEY [END]')
  const [type, range] = [permissionTypes[permType], rangeIn(args, 'ROLE', 'TYPE')]
  return async (call) => {
    await call(
      'RoleGrantPermission',
      encodeAuthRoleGrantPermissionRequest({ name, perm: { permType, ...range } }),
    )
    const verb = type === 'readwrite' ? 'read and write' : type
    printResult(args, `role ${name} may ${verb} ${rangeText(range)}`, {
      role: name,
      type,
      ...rangeJson(range),
    })
  }
}

export const revoke: AccessCommand = (args) => {
  const [[role = ''], range] = [args.names, rangeIn(args, 'ROLE')]
  return async (call) => {
    await call('RoleRevokePermission', encodeAuthRoleRevokePermissionRequest({ role, ...range }))
    const json = { role, ...rangeJson(range), isRevoked: true }
    printResult(args, `revoked the permission of role ${role} for ${rangeText(range)}`, json)
  }
}

export async function roleNames(call: AuthCall): Promise<readonly string[]> {
  return decodeAuthRolesResponse(await call('RoleList', emptyBytes)).roles
}

export async function permissionsOf(call: AuthCall, role: string): Promise<readonly RolePermission[]> {
  if (role === rootRole) return [{ role, type: 'readwrite', key: emptyBytes, rangeEnd: Uint8Array.of(0) }]
  const { perm } = decodeAuthRoleGetResponse(await call('RoleGet', encodeAuthRoleRequest({ role })))
  return perm.map(({ permType, key, rangeEnd }) => ({ role, type: permissionTypes[permType], key, rangeEnd }))
}

/** Prints permissions. With `--json`, the fields of `owner` are part of the object. */
export function printPermissions(args: KeyArguments, owner: object, all: readonly RolePermission[]): void {
  if (args.isJson)
    printJson({
      ...owner,
      permissions: all.map((each) => ({ role: each.role, type: each.type, ...rangeJson(each) })),
    })
  else
    printTable(
      ['ROLE', 'MAY', 'KEYS'],
      all.map((each) => [each.role, each.type, rangeText(each)]),
    )
}

/** Reads the key range from the arguments. `before` names the arguments that precede it. */
function rangeIn(args: KeyArguments, ...before: readonly string[]): KeyRange {
  const hasEnd = args.names.length > before.length + 1
  const [key = '', end] = args.exactly(...before, 'KEY', ...(hasEnd ? ['END'] : [])).slice(before.length)
  return rangeOf({ key, end, isPrefix: args.has('prefix'), isFromKey: args.has('from-key') })
}
