import { readPassword } from '../../base/platform/index.ts'
import { emptyBytes, QuorateError } from '../../base/util/index.ts'
import {
  decodeAuthRolesResponse,
  decodeAuthStatusResponse,
  decodeAuthUserListResponse,
  encodeAuthNameRequest,
  encodeAuthUserAddRequest,
  encodeAuthUserChangePasswordRequest,
  encodeAuthUserGrantRoleRequest,
  encodeAuthUserRevokeRoleRequest,
} from '../../etcd/codec/index.ts'
import { invalid } from '../shared/client-arguments.ts'
import type { KeyArguments } from '../shared/key-arguments.ts'
import { printJson, printLine, printResult, printTable } from '../shared/output.ts'
import { askForPassword } from '../shared/typed-password.ts'
import type { AccessCommand, AuthCall } from './auth-calls.ts'
import { permissionsOf, printPermissions, roleNames, rootRole } from './role-commands.ts'

const rootUser = 'root'

export const list: AccessCommand = (args) => {
  args.exactly()
  return async (call) => {
    const rows: { name: string; roles: readonly string[] }[] = []
    for (const name of await userNames(call)) rows.push({ name, roles: await rolesOf(call, name) })
    if (args.isJson) for (const row of rows) printJson(row)
    else
      printTable(
        ['USER', 'ROLES'],
        rows.map(({ name, roles }) => [name, roles.join() || undefined]),
      )
  }
}

export const add: AccessCommand = async (args) => {
  const [name, roles, noPassword] = [args.name('the user'), args.texts('role'), args.has('no-password')]
  const isFromInput = !noPassword && args.text('new-password-file') === undefined
  // etcdctl takes NAME:PASSWORD, which would put the password into the list of users.
  if (name.includes(':') && isFromInput)
    throw invalid('give only the name: the password is asked for. A name with ":" needs --new-password-file')
  if (noPassword && args.text('new-password-file') !== undefined)
    throw invalid('give either --no-password or --new-password-file')
  const password = noPassword ? '' : await newPassword(args, name)
  return async (call) => {
    const known = [rootRole, ...(roles.length > 0 ? await roleNames(call) : [])]
    const unknown = roles.find((role) => !known.includes(role))
    if (unknown !== undefined)
      throw new QuorateError('role-not-found', `there is no role ${unknown}, so the user was not added`)
    await call(
      'UserAdd',
      encodeAuthUserAddRequest({ name, password, options: { noPassword }, hashedPassword: '' }),
    )
    for (const role of roles) await grantRole(call, name, role)
    printResult(args, `added user ${name}`, { name, roles })
  }
}

export const describe: AccessCommand = (args) => {
  const name = args.name('the user')
  return async (call) => {
    const roles = await rolesOf(call, name)
    const permissions = await Promise.all(roles.map((role) => permissionsOf(call, role)))
    if (!args.isJson) printLine(`user ${name}: ${roles.length === 0 ? 'no roles' : roles.join(', ')}`)
    printPermissions(args, { name, roles }, permissions.flat())
  }
}

export const passwd: AccessCommand = async (args) => {
  const name = args.name('the user')
  const password = await newPassword(args, name)
  return async (call) => {
    await call(
      'UserChangePassword',
      encodeAuthUserChangePasswordRequest({ name, password, hashedPassword: '' }),
    )
    printResult(args, `changed the password of user ${name}`, { name })
  }
}

export const grant: AccessCommand = (args) => {
  const [name = '', role = ''] = args.exactly('NAME', 'ROLE')
  return async (call) => {
    await grantRole(call, name, role)
    printResult(args, `user ${name} has the role ${role}`, { name, role })
  }
}

export const revoke: AccessCommand = (args) => {
  const [name = '', role = ''] = args.exactly('NAME', 'ROLE')
  return async (call) => {
    await call('UserRevokeRole', encodeAuthUserRevokeRoleRequest({ name, role }))
    printResult(args, `user ${name} no longer has the role ${role}`, { name, role, isRevoked: true })
  }
}

export const remove: AccessCommand = (args) => {
  const name = args.name('the user')
  return async (call) => {
    await call('UserDelete', encodeAuthNameRequest({ name }))
    printResult(args, `deleted user ${name}`, { name, isDeleted: true })
  }
}

export const authStatus: AccessCommand = (args) => {
  args.exactly()
  return async (call) =>
    printState(args, decodeAuthStatusResponse(await call('AuthStatus', emptyBytes)).enabled)
}

export const enable: AccessCommand = (args) => {
  args.exactly()
  return async (call) => {
    if (!(await userNames(call)).includes(rootUser))
      throw new QuorateError('user-not-found', 'there is no user root: run "quorate user add root" first')
    if (!(await rolesOf(call, rootUser)).includes(rootRole)) await grantRole(call, rootUser, rootRole)
    await call('AuthEnable', emptyBytes)
    printState(args, true)
  }
}

export const disable: AccessCommand = (args) => {
  args.exactly()
  return async (call) => {
    await call('AuthDisable', emptyBytes)
    printState(args, false)
  }
}

function printState(args: KeyArguments, isEnabled: boolean): void {
  printResult(args, `access control is ${isEnabled ? 'on' : 'off'}`, { isEnabled })
}

async function newPassword(args: KeyArguments, user: string): Promise<string> {
  const file = args.text('new-password-file')
  return file === undefined ? await askForPassword(user) : readPassword(file)
}

async function userNames(call: AuthCall): Promise<readonly string[]> {
  return decodeAuthUserListResponse(await call('UserList', emptyBytes)).users
}

async function rolesOf(call: AuthCall, name: string): Promise<readonly string[]> {
  return decodeAuthRolesResponse(await call('UserGet', encodeAuthNameRequest({ name }))).roles
}

async function grantRole(call: AuthCall, user: string, role: string): Promise<void> {
  await call('UserGrantRole', encodeAuthUserGrantRoleRequest({ user, role }))
}
