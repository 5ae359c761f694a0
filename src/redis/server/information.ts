import type { NodeBudget } from '../../base/io/index.ts'
import type { Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import type { RedisCounts } from './counts.ts'
import type { Session } from './session.ts'

/** Clients look for features by the version of Redis. */
export const redisVersion = '7.0.0'

/** What sessions know about the server. */
export interface ServerFacts {
  readonly startedMs: number
  readonly counts: Readonly<RedisCounts>
  keyCount(): Steps<number>
  /** Of the whole process. */
  memory(): { readonly usedBytes: number; readonly residentBytes: number }
}

/** Clients wait until `loading` is 0. What another command would refuse to tell this user is left out. */
export function* information({ options }: Session, names: readonly string[]): Steps<readonly Reply[]> {
  const { facts, nowMs, login, channels, budget, store } = options
  const wanted = new Set(names.map((name) => name.slice(0, 16).toLowerCase()))
  const isAll = wanted.size === 0 || ['all', 'default', 'everything'].some((name) => wanted.has(name))
  const isAllowed = (...args: readonly string[]): boolean => login.refusalOf(args) === undefined
  const keys = (isAll || wanted.has('keyspace')) && isAllowed('DBSIZE') ? yield* facts.keyCount() : 0
  const { counts } = facts
  const uptimeSeconds = Math.floor((nowMs() - facts.startedMs) / 1_000)
  const sections: Readonly<Record<string, () => Readonly<Record<string, string | number>>>> = {
    Server: () => ({
      redis_version: redisVersion,
      redis_mode: 'standalone',
      uptime_in_seconds: uptimeSeconds,
      uptime_in_days: Math.floor(uptimeSeconds / 86_400),
    }),
    Clients: () => ({ connected_clients: counts.connections }),
    Memory: () => {
      const { usedBytes, residentBytes } = facts.memory()
      const policy = { maxmemory: memoryLimitOf(budget), maxmemory_policy: 'noeviction' }
      return { used_memory: usedBytes, used_memory_rss: residentBytes, ...policy }
    },
    Persistence: () => ({ loading: Number(store.isLoading === true), aof_enabled: 1 }),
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
