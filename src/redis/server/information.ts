import type { NodeBudget } from '../../base/io/index.ts'
import type { Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import type { Client } from './client.ts'
import { Request } from './request.ts'

/** Clients detect features by the version of Redis. */
export const redisVersion = '7.0.0'

/** INFO. It omits the figures that another command would refuse to this user. Clients wait until `loading` is 0. */
export function* information({ server, login }: Client, names: readonly string[]): Steps<readonly Reply[]> {
  const { counts, channels, budget, peers } = server
  const wanted = new Set(names.map((name) => name.slice(0, 16).toLowerCase()))
  const isAll = wanted.size === 0 || ['all', 'default', 'everything'].some((name) => wanted.has(name))
  const isAllowed = (...args: readonly string[]): boolean => login.refusalOf(new Request(args)) === undefined
  const keys = (isAll || wanted.has('keyspace')) && isAllowed('DBSIZE') ? yield* server.keyCount() : 0
  const uptimeSeconds = Math.floor((server.nowMs() - server.startedMs) / 1_000)
  const sections: Readonly<Record<string, () => Readonly<Record<string, string | number>>>> = {
    Server: () => ({
      redis_version: redisVersion,
      redis_mode: 'standalone',
      uptime_in_seconds: uptimeSeconds,
      uptime_in_days: Math.floor(uptimeSeconds / 86_400),
    }),
    Clients: () => ({ connected_clients: counts.connections }),
    Memory: () => {
      const { usedBytes, residentBytes } = server.memory()
      const policy = { maxmemory: memoryLimitOf(budget), maxmemory_policy: 'noeviction' }
      return { used_memory: usedBytes, used_memory_rss: residentBytes, ...policy }
    },
    Persistence: () => ({ loading: Number(peers.isLoading()), aof_enabled: 1 }),
    Stats: () => ({
      total_connections_received: counts.connectionsAccepted,
      total_commands_processed: counts.commands,
      total_net_input_bytes: counts.bytesReceived,
      total_net_output_bytes: counts.bytesSent,
      rejected_connections: counts.connectionsRefused,
      total_error_replies: counts.errors,
      ...(isAllowed('PUBSUB', 'NUMPAT') && {
        pubsub_channels: channels.channelCount,
        pubsub_patterns: channels.patternCount,
      }),
    }),
    Replication: () => ({ role: 'master', connected_slaves: 0 }),
    Cluster: () => ({ cluster_enabled: 0 }),
    Keyspace: () => (keys === 0 ? {} : { db0: `keys=${keys},expires=0,avg_ttl=0` }),
  }
  const text = Object.entries(sections)
    .filter(([name]) => isAll || wanted.has(name.toLowerCase()))
    .map(([name, read]) => `# ${name}\r\n${linesOf(read())}`)
    .join('\r\n')
  return [{ verbatim: text }]
}

/** `maxmemory`, which is 0 without a limit. */
export function memoryLimitOf({ memoryBytesMax }: NodeBudget): number {
  return Number.isFinite(memoryBytesMax) ? Math.floor(memoryBytesMax) : 0
}

function linesOf(fields: Readonly<Record<string, string | number>>): string {
  return Object.entries(fields)
    .map(([name, value]) => `${name}:${value}\r\n`)
    .join('')
}
