import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { effectOf } from '../../cluster/access-lease/index.ts'
import {
  type AccessRequest,
  type Credentials,
  credentialsOfHash,
  type Permission,
  permissionTypes,
  planAccessChange,
  providerFor,
} from '../../cluster/auth/index.ts'
import { type GrpcCall, type GrpcMethod, guardOf } from '../../net/grpc/index.ts'
import {
  type AuthUserAddRequest,
  type AuthUserChangePasswordRequest,
  decodeAuthenticateRequest,
  decodeAuthNameRequest,
  decodeAuthRoleGrantPermissionRequest,
  decodeAuthRoleRequest,
  decodeAuthRoleRevokePermissionRequest,
  decodeAuthUserAddRequest,
  decodeAuthUserChangePasswordRequest,
  decodeAuthUserGrantRoleRequest,
  decodeAuthUserRevokeRoleRequest,
  encodeAuthenticateResponse,
  encodeAuthRoleGetResponse,
  encodeAuthRolesResponse,
  encodeAuthStatusResponse,
  encodeAuthUserListResponse,
  encodeHeaderResponse,
  type ResponseHeader,
} from '../codec/index.ts'
import { checkUser } from './access.ts'
import { catalogOf } from './catalog.ts'
import { warnCaller } from './error-map.ts'
import { catchUp } from './method-rules.ts'
import { headerAt, readRules, unary, waitOptions, writeRules } from './methods.ts'
import type { EtcdNode, NodeAccess } from './node.ts'

const tokenKeyBytes = 32

type Read = (access: NodeAccess, request: Uint8Array, call: GrpcCall) => Uint8Array | Promise<Uint8Array>
type Plan = (access: NodeAccess, request: Uint8Array) => AccessRequest | Promise<AccessRequest>

/**
 * etcdserverpb.Auth: users, roles and permissions, which the catalog stores. All reads are linearizable, as in etcd. Only
 * UserGet and RoleGet check their caller here, because users may ask about themselves.
 */
export function authService(node: EtcdNode): [string, GrpcMethod][] {
  const header = (): ResponseHeader => headerAt(node, node.core.revision)
  const read = (name: string, response: Read): [string, GrpcMethod] => [
    `/etcdserverpb.Auth/${name}`,
    unary(node, readRules, async (request, call) => {
      await node.group.readBarrier(waitOptions(node, call))
      return response(accessOf(node), request, call)
    }),
  ]
  const change = (name: string, plan: Plan): [string, GrpcMethod] => [
    `/etcdserverpb.Auth/${name}`,
    unary(node, writeRules, async (request, call) => {
      const access = accessOf(node)
      await changeAccess(node, access, call, await plan(access, request))
      return encodeHeaderResponse({ header: header() })
    }),
  ]
  return [
    read('AuthStatus', ({ control }) =>
      encodeAuthStatusResponse({
        header: header(),
        enabled: control.isEnabled,
        authRevision: control.revision,
      }),
    ),
    [
      '/etcdserverpb.Auth/Authenticate',
      unary(node, readRules, async (request, call) => {
        const token = await authenticate(node, accessOf(node), request, call)
        return encodeAuthenticateResponse({ header: header(), token })
      }),
    ],
    read('UserGet', ({ control }, request, call) => {
      const { name } = decodeAuthNameRequest(request)
      checkUser(node, call, (_, user) => {
        if (user === undefined || user !== name) control.checkAdmin(user)
      })
      const entry = control.user(name)
      if (entry === undefined) throw new QuorateError('user-not-found', `there is no user ${name}`)
      return encodeAuthRolesResponse({ header: header(), roles: entry.roles })
    }),
    read('RoleGet', ({ control }, request, call) => {
      const { role } = decodeAuthRoleRequest(request)
      checkUser(node, call, (_, user) => {
        if (user === undefined || !control.user(user)?.roles.includes(role)) control.checkAdmin(user)
      })
      const entry = control.role(role)
      if (entry === undefined) throw new QuorateError('role-not-found', `there is no role ${role}`)
      const permissions = role === 'root' ? [everything] : entry.permissions
      const perm = permissions.map(({ type, key, rangeEnd }) => ({
        permType: permissionTypes.indexOf(type),
        key,
        rangeEnd,
      }))
      return encodeAuthRoleGetResponse({ header: header(), perm })
    }),
    read('UserList', ({ control }) =>
      encodeAuthUserListResponse({ header: header(), users: control.userNames() }),
    ),
    read('RoleList', ({ control }) =>
      encodeAuthRolesResponse({ header: header(), roles: control.roleNames() }),
    ),
    change('AuthEnable', () => ({ kind: 'enable' })),
    change('AuthDisable', () => ({ kind: 'disable' })),
    change('UserAdd', (access, request) => userToAdd(access, decodeAuthUserAddRequest(request))),
    change('UserChangePassword', (access, request) =>
      passwordToChange(access, decodeAuthUserChangePasswordRequest(request)),
    ),
    change('UserDelete', (_, request) => ({ kind: 'deleteUser', user: decodeAuthNameRequest(request).name })),
    change('UserGrantRole', (_, request) => {
      const { user, role } = decodeAuthUserGrantRoleRequest(request)
      return { kind: 'grantRole', user, role }
    }),
    change('UserRevokeRole', (_, request) => {
      const { name, role } = decodeAuthUserRevokeRoleRequest(request)
      return { kind: 'revokeRole', user: name, role }
    }),
    change('RoleAdd', (_, request) => ({ kind: 'addRole', role: decodeAuthNameRequest(request).name })),
    change('RoleDelete', (_, request) => ({ kind: 'deleteRole', role: decodeAuthRoleRequest(request).role })),
    change('RoleGrantPermission', (_, request) => {
      const { name, perm } = decodeAuthRoleGrantPermissionRequest(request)
      return { kind: 'grantPermission', role: name, permission: perm && permissionOf(perm) }
    }),
    change('RoleRevokePermission', (_, request) => {
      const { role, key, rangeEnd } = decodeAuthRoleRevokePermissionRequest(request)
      return { kind: 'revokePermission', role, interval: { key, rangeEnd } }
    }),
  ]
}

/** The permission that etcd reports for the role root. */
const everything: Permission = { type: 'readwrite', key: new Uint8Array(0), rangeEnd: new Uint8Array(1) }

function accessOf({ access }: EtcdNode): NodeAccess {
  if (access === undefined) throw new QuorateError('unimplemented', 'this member has no users')
  return access
}

/**
 * Resolves when the change holds at every node. If users or permissions change at the same time, the request is checked again and
 * retried.
 */
async function changeAccess(
  node: EtcdNode,
  { control, lease }: NodeAccess,
  call: GrpcCall,
  request: AccessRequest,
): Promise<void> {
  const options = waitOptions(node, call)
  const tokenKey = new Uint8Array(tokenKeyBytes)
  node.entropy.fill(tokenKey)
  const catalog = catalogOf(node.group, node.core, node.time)
  const guard = guardOf(node.time, call)
  for (let isDone = false; !isDone;) {
    const plan = () => {
      checkUser(node, call, (_, user) => control.checkAdmin(user))
      const { changes, isComplete } = planAccessChange(catalog, request, tokenKey)
      return { changes, accessVersion: control.version, value: isComplete }
    }
    isDone = await catalog.update(options.timeoutMs, plan, guard)
  }
  warnCaller(call, await lease?.announce(effectOf(request)))
}

/**
 * Returns a token for a name and password. This works without a majority too, so that administrators can save the data of the
 * last member. Other members refuse the token if the password has changed there.
 */
async function authenticate(
  node: EtcdNode,
  access: NodeAccess,
  request: Uint8Array,
  call: GrpcCall,
): Promise<string> {
  const login = decodeAuthenticateRequest(request)
  const { control } = access
  const isCurrent = await catchUp(node, call)
  // A restored cluster has no key for tokens until its first leader has made one.
  const isReady = (): boolean => !control.isEnabled || control.tokenKey !== undefined
  if (!isReady()) await node.group.waitApplied(isReady, waitOptions(node, call))
  try {
    return await tokenFor(access, login)
  } catch (error) {
    // This member may lag behind a new user or password, so it tries again after a read barrier.
    if (isCurrent || !isQuorateError(error, 'auth-failed', 'auth-not-enabled')) throw error
    await node.group.readBarrier(waitOptions(node, call))
    return tokenFor(access, login)
  }
}

/** Returns a token. A wrong password, an unknown user and one without a password give the same error after the same time. */
async function tokenFor(
  { control, authenticator }: NodeAccess,
  { name, password }: { readonly name: string; readonly password: string },
): Promise<string> {
  if (!control.isEnabled) throw new QuorateError('auth-not-enabled', 'access control is off')
  const provider = providerFor(authenticator, name, password)
  if (provider !== undefined) {
    await provider.logIn(password).catch((error: unknown) => {
      if (!isQuorateError(error, 'auth-token-invalid')) throw error
      // `invalid-argument` keeps the provider's reason, which etcd's fixed text for an invalid token would hide.
      throw new QuorateError('invalid-argument', error.message)
    })
    return password
  }
  const credentials = control.user(name)?.credentials
  const isRight = await authenticator.verifyPassword(credentials, { user: name, password })
  if (credentials === undefined || !isRight) throw new QuorateError('auth-failed', '')
  return authenticator.issueToken(name, credentials)
}

async function userToAdd(
  access: NodeAccess,
  { name, password, hashedPassword, options }: AuthUserAddRequest,
): Promise<AccessRequest> {
  const credentials = options?.noPassword ? undefined : await newCredentials(access, password, hashedPassword)
  return { kind: 'addUser', user: name, credentials }
}

async function passwordToChange(
  access: NodeAccess,
  { name, password, hashedPassword }: AuthUserChangePasswordRequest,
): Promise<AccessRequest> {
  // As in etcd, an empty password locks the user out.
  const isLocked = password === '' && hashedPassword === ''
  const credentials = isLocked ? {} : await newCredentials(access, password, hashedPassword)
  return { kind: 'changePassword', user: name, credentials }
}

/** Returns the credentials for a password or for its hash in base64. As in etcd, the password wins if a client sends both. */
async function newCredentials(
  { authenticator }: NodeAccess,
  password: string,
  hashedPassword: string,
): Promise<Credentials> {
  if (password !== '' || hashedPassword === '') return authenticator.hashPassword(password)
  const credentials = credentialsOfHash(textFromBase64(hashedPassword))
  if (credentials !== undefined) return credentials
  throw new QuorateError(
    'invalid-argument',
    'hashedPassword is no bcrypt hash in base64 with a cost from 4 to 14',
  )
}

/** Returns an empty string if `text` is not base64. */
function textFromBase64(text: string): string {
  try {
    return atob(text)
  } catch {
    return ''
  }
}

function permissionOf({
  permType,
  key,
  rangeEnd,
}: {
  permType: number
  key: Uint8Array
  rangeEnd: Uint8Array
}): Permission {
  const type = permissionTypes[permType]
  if (type === undefined)
    throw new QuorateError('invalid-argument', `there is no permission type ${permType}`)
  return { type, key, rangeEnd }
}
