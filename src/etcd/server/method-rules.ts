import { assert, isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { GrpcCall, GrpcMethod, GrpcServices } from '../../net/grpc/index.ts'
import { checkUser, StreamUser } from './access.ts'
import { toGrpcError } from './error-map.ts'
import { longWaitOptions, waitOptions } from './methods.ts'
import type { EtcdNode } from './node.ts'

/**
 * The permission that a method needs:
 * - `everyone`: none, not even a user;
 * - `users`: any user, unless the service finds that the request needs more;
 * - `root`: the role root. This member may lag behind, so it first confirms that it knows all changes of users;
 * - `localRoot`: the role root, for a call that concerns only this member. It works without a majority, see `requireRoot`;
 * - `checked`: the service decides, because the permission depends on the request.
 */
type MethodRule = 'everyone' | 'users' | 'root' | 'localRoot' | 'checked'

const methodsByRule: Readonly<Record<MethodRule, readonly string[]>> = {
  everyone: ['etcdserverpb.Auth/Authenticate'],
  users: [
    'etcdserverpb.Cluster/MemberList',
    'etcdserverpb.Lease/LeaseGrant',
    'etcdserverpb.Lease/LeaseRevoke',
    'etcdserverpb.Lease/LeaseTimeToLive',
    'etcdserverpb.Lease/LeaseLeases',
    'etcdserverpb.Maintenance/Status',
    'etcdserverpb.Maintenance/Alarm',
    'quorate.Members/View',
    'quorate.Placement/View',
  ],
  root: [
    'etcdserverpb.Auth/AuthEnable',
    'etcdserverpb.Auth/AuthDisable',
    'etcdserverpb.Auth/AuthStatus',
    'etcdserverpb.Auth/UserAdd',
    'etcdserverpb.Auth/UserList',
    'etcdserverpb.Auth/UserDelete',
    'etcdserverpb.Auth/UserChangePassword',
    'etcdserverpb.Auth/UserGrantRole',
    'etcdserverpb.Auth/UserRevokeRole',
    'etcdserverpb.Auth/RoleAdd',
    'etcdserverpb.Auth/RoleList',
    'etcdserverpb.Auth/RoleDelete',
    'etcdserverpb.Auth/RoleGrantPermission',
    'etcdserverpb.Auth/RoleRevokePermission',
    'etcdserverpb.Cluster/MemberAdd',
    'etcdserverpb.Cluster/MemberRemove',
    'etcdserverpb.Cluster/MemberUpdate',
    'etcdserverpb.Cluster/MemberPromote',
    'etcdserverpb.Maintenance/MoveLeader',
    'etcdserverpb.Maintenance/Downgrade',
    'quorate.Members/Expect',
    'quorate.Placement/Drain',
    'quorate.Placement/Cancel',
    'quorate.Placement/Configure',
    'quorate.Backup/RestoreTopic',
    'quorate.Backup/RestoreQueue',
  ],
  localRoot: [
    'etcdserverpb.Maintenance/Defragment',
    'etcdserverpb.Maintenance/Hash',
    'etcdserverpb.Maintenance/HashKV',
    'quorate.Log/Read',
    'quorate.Members/Check',
  ],
  checked: [
    'etcdserverpb.Auth/UserGet',
    'etcdserverpb.Auth/RoleGet',
    'etcdserverpb.KV/Range',
    'etcdserverpb.KV/RangeStream',
    'etcdserverpb.KV/Put',
    'etcdserverpb.KV/DeleteRange',
    'etcdserverpb.KV/Txn',
    'etcdserverpb.KV/Compact',
    'etcdserverpb.Watch/Watch',
    'etcdserverpb.Lease/LeaseKeepAlive',
    'etcdserverpb.Maintenance/Snapshot',
    'quorate.Records/Transact',
    'quorate.Records/TransactTimed',
    ...['Write', 'Work', 'Watch', 'Get', 'List', 'Inspect', 'Children', 'Describe'].map(
      (name) => `quorate.Jobs/${name}`,
    ),
    'quorate.Backup/Open',
    'quorate.Backup/Read',
    'quorate.Backup/Redis',
    // These make calls to the services above for their clients.
    'v3lockpb.Lock/Lock',
    'v3lockpb.Lock/Unlock',
    'v3electionpb.Election/Campaign',
    'v3electionpb.Election/Proclaim',
    'v3electionpb.Election/Leader',
    'v3electionpb.Election/Observe',
    'v3electionpb.Election/Resign',
  ],
}

const methodRules: ReadonlyMap<string, MethodRule> = new Map(
  Object.entries(methodsByRule).flatMap(([rule, paths]) =>
    paths.map((path): [string, MethodRule] => [`/${path}`, rule as MethodRule]),
  ),
)

/** Applies the rule of each method. A method without a rule fails an assertion when the node starts. */
export function guardMethods(
  node: EtcdNode,
  methods: readonly (readonly [path: string, method: GrpcMethod])[],
): GrpcServices {
  return new Map(methods.map(([path, method]) => [path, guarded(node, path, method)]))
}

function guarded(node: EtcdNode, path: string, method: GrpcMethod): GrpcMethod {
  const rule = methodRules.get(path)
  assert(rule !== undefined, () => `${path} has an access rule`)
  if (rule === 'everyone' || rule === 'checked') return method
  assert(method.kind === 'unary', () => `${path} is a stream, which its service checks`)
  if (rule === 'users') {
    return {
      ...method,
      handle(request, call) {
        checkInGrpc(() => checkUser(node, call, (control, user) => control.checkAuthenticated(user)))
        return method.handle(request, call)
      },
    }
  }
  return {
    ...method,
    async handle(request, call) {
      await requireRoot(node, call, rule === 'localRoot').catch(failInGrpc)
      return method.handle(request, call)
    },
  }
}

function checkInGrpc(check: () => void): void {
  try {
    check()
  } catch (error) {
    failInGrpc(error)
  }
}

function failInGrpc(error: unknown): never {
  throw toGrpcError(error, 'write')
}

/**
 * Resolves if the client has the role root now. This member may lag behind, so it first confirms its state with a majority.
 *
 * `isLocal`: the call concerns only this member. Without a majority, this member's own state decides, so that its data can still
 * be saved. A client who has lost the role may then pass, but the member has nothing that is newer than that loss.
 */
export async function requireRoot(node: EtcdNode, call: GrpcCall, isLocal = false): Promise<void> {
  if (node.access === undefined) return
  if (isLocal) await catchUp(node, call)
  else {
    await node.group.readBarrier(longWaitOptions(node, call)).catch((error: unknown) => {
      // Unlike `timeout`, this code tells the client that nothing was changed.
      throw isQuorateError(error, 'timeout') ? new QuorateError('leader-wait-timeout', error.message) : error
    })
  }
  checkUser(node, call, (control, user) => control.checkAdmin(user))
}

/** Returns a check for long streams, which throws once the client has lost the role root. See `StreamUser` for token expiry. */
export function rootCheck({ access }: EtcdNode, call: GrpcCall): () => void {
  if (access === undefined) return () => undefined
  const user = new StreamUser(access, call)
  const check = (): void => {
    if (access.control.isEnabled) access.control.checkAdmin(user.name)
  }
  check()
  return check
}

/** Resolves with true when this member knows all changes, and with false if it cannot ask a majority. */
export async function catchUp(node: EtcdNode, call: GrpcCall): Promise<boolean> {
  if (node.group.leader === 0n) return false
  try {
    await node.group.readBarrier(waitOptions(node, call))
    return true
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return false
  }
}
