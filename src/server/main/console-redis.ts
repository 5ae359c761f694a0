import { isQuorateError, noNode } from '../../base/util/index.ts'
import { GrpcError, grpcStatus } from '../../net/grpc/index.ts'
import { makerOf } from '../../redis/admin-state/index.ts'
import { databaseCount } from '../../redis/commands/index.ts'
import type { KnownDatabase, RedisSource } from '../console/index.ts'
import type { ServedRedis } from '../redis/index.ts'
import type { WiredNode } from '../wiring/index.ts'

/** Redis for the web console. Looking creates no group, and opens no data in a cluster where nobody uses Redis. */
export function redisForConsole(wired: WiredNode): RedisSource {
  const { nodes } = wired.cluster
  return {
    time: wired.platform.time,
    userOf: (token, certificateName) => userOf(wired, token, certificateName),
    databases: () => databasesOf(served(wired)),
    async visit(user, isSharded) {
      const { databases, servers } = served(wired)
      if (isSharded) return servers.sharded.visit(user)
      await databases.replica.open()
      return servers.numbered.visit(user)
    },
    nodeOf: (uniqueId) => nodes.get(makerOf(uniqueId, nodes.list().ids) ?? noNode)?.name ?? '',
  }
}

function served(wired: WiredNode): ServedRedis {
  const redis = wired.served?.redis
  if (redis === undefined) throw new GrpcError(grpcStatus.unavailable, 'This node is still starting.')
  const { replica, consistent, sharded } = redis.databases
  if (replica.opening === undefined && !consistent.exists && sharded.table === undefined)
    throw new GrpcError(grpcStatus.notFound, 'This node serves no Redis clients: see --listen-redis-urls.')
  return redis
}

function databasesOf({ databases: { consistent, sharded } }: ServedRedis): readonly KnownDatabase[] {
  const numbered = Array.from({ length: databaseCount }, (_, number): KnownDatabase => {
    const name = `${number}`
    return number >= consistent.firstDatabase
      ? { name, mode: 'consistent', isUsed: consistent.exists }
      : { name, mode: 'always-writable', isUsed: true }
  })
  if (sharded.table === undefined) return numbered
  return [...numbered, { name: 'sharded', mode: 'consistent', isUsed: true }]
}

/** Returns the user, or undefined without access control. Errors have the texts of the JSON API, which the page knows. */
export function userOf(
  { access }: WiredNode,
  token: string | undefined,
  certificateName: string | undefined,
): string | undefined {
  if (!access.control.isEnabled) return undefined
  if (token === undefined && certificateName === undefined)
    throw new GrpcError(grpcStatus.invalidArgument, 'etcdserver: user name is empty')
  try {
    return token === undefined ? certificateName : access.authenticator.userOfToken(token)
  } catch (error) {
    if (isQuorateError(error, 'auth-keys-missing')) throw new GrpcError(grpcStatus.unavailable, error.message)
    if (!isQuorateError(error, 'auth-token-invalid')) throw error
    throw new GrpcError(grpcStatus.unauthenticated, 'etcdserver: invalid auth token')
  }
}
