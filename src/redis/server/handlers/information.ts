// INFO and MEMORY. A figure that Quorate does not have is left out.

import { type Steps, StringSet, stepsOf } from '../../../base/util/index.ts'
import type { CommandStatistics } from '../../admin-rules/index.ts'
import { type DatabaseSize, emptyDataBytes, type MeasuredData } from '../../admin-state/index.ts'
import type { Reply } from '../../codec/index.ts'
import { type SentinelView, sentinelFields } from '../../sentinel/index.ts'
import { type Client, modeAt, type ServerState } from '../clients/index.ts'
import { inList, ok, Request, type Work } from '../requests/index.ts'
import { withAllStatistics } from './command-statistics.ts'
import { modulesOf } from './search-config.ts'
import type { Subcommands } from './subcommands.ts'

/** A field with a list has one line for each item. */
type Fields = Readonly<Record<string, string | number | undefined | readonly string[]>>

/** The average TTL in INFO is estimated from this many keys. */
const ttlSampleCount = 16

interface Section {
  readonly name: string
  /** Set if the section is not among the default ones, so that it must be asked for. */
  readonly isExtra?: true
  read(client: Client): Fields | Steps<Fields>
}

/** The sections of INFO, in the order of the reply. */
const sections: readonly Section[] = [
  { name: 'Server', read: ({ server }) => serverFields(server) },
  { name: 'Clients', read: ({ server }) => clientFields(server) },
  { name: 'Memory', read: ({ server }) => memoryFields(server) },
  { name: 'Persistence', read: ({ server }) => persistenceFields(server) },
  { name: 'Stats', read: statisticsFields },
  { name: 'Replication', read: ({ server }) => replicationFields(server) },
  { name: 'CPU', read: ({ server }) => cpuFields(server) },
  { name: 'Modules', read: moduleFields },
  { name: 'Search', isExtra: true, read: ({ server }) => searchFields(server) },
  {
    name: 'Commandstats',
    isExtra: true,
    read: ({ server }) => commandFields(server.admin.activity.commands),
  },
  { name: 'Errorstats', read: ({ server }) => errorFields(server) },
  { name: 'Latencystats', isExtra: true, read: ({ server }) => latencyFields(server) },
  { name: 'Cluster', read: ({ sharding }) => ({ cluster_enabled: Number(sharding !== undefined) }) },
  { name: 'Keyspace', read: keyspaceFields },
]

/** The subcommands of MEMORY, except USAGE, which is a command on a key. */
export const memorySubcommands: Subcommands = {
  STATS: (client) => inList(memoryStatistics(client)),
  DOCTOR: ({ server }) => [{ verbatim: diagnosisOf(server) }],
  'MALLOC-STATS': () => [{ verbatim: 'Stats not supported for the current allocator' }],
  PURGE: () => [ok],
}

/**
 * INFO. The statistics of commands add up all nodes only if that section alone is asked for. Exporters ask for all sections, and
 * get this node's counters, which do not fall while another node is down.
 */
export function information(client: Client, names: readonly string[]): Work {
  if (names.length !== 1 || !/^commandstats$/i.test(names[0] ?? '')) return describeNode(client, names)
  return withAllStatistics(client, (commands) => ({
    verbatim: textOf('Commandstats', commandFields(commands)),
  }))
}

/** Returns the sections of INFO for this node. It omits the figures that another command would refuse to this user. */
function* describeNode(client: Client, names: readonly string[]): Steps<readonly Reply[]> {
  const wanted = new Set(
    names.length === 0 ? ['default'] : names.map((name) => name.slice(0, 16).toLowerCase()),
  )
  const texts: string[] = []
  const { sentinel } = client.server
  for (const { name, isExtra, read } of sentinel ? sectionsOfSentinel(sentinel.view) : sections) {
    const groups = [name.toLowerCase(), 'all', 'everything', ...(isExtra ? [] : ['default'])]
    if (!groups.some((group) => wanted.has(group))) continue
    texts.push(textOf(name, yield* stepsOf(read(client))))
  }
  return [{ verbatim: texts.join('\r\n') }]
}

function textOf(section: string, fields: Fields): string {
  const lines = Object.entries(fields).flatMap(([field, value = []]) =>
    [value].flat().map((item) => `${field}:${item}\r\n`),
  )
  return `# ${section}\r\n${lines.join('')}`
}

function sectionsOfSentinel(view: SentinelView): readonly Section[] {
  const common = sections.filter(({ name }) => name === 'Server' || name === 'Clients')
  return [...common, { name: 'Sentinel', read: () => sentinelFields(view) }]
}

/** The reply to ROLE. */
export function roleOf({ sentinel, followed }: ServerState): Reply {
  if (sentinel !== undefined) return ['sentinel', [sentinel.view.name]]
  const master = followed()
  if (master === undefined) return ['master', 0, []]
  return ['slave', master.host, master.port, master.isUp ? 'connected' : 'connect', 0]
}

export function modeOf({ consistent, sentinel }: ServerState): string {
  if (sentinel !== undefined) return 'sentinel'
  return consistent?.sharding === undefined ? 'standalone' : 'cluster'
}

function serverFields(server: ServerState): Fields {
  const { admin, startedMs, nowMs, port } = server
  const uptimeSeconds = Math.max(0, Math.floor((nowMs() - startedMs) / 1_000))
  return {
    redis_version: server.redisVersion(),
    redis_mode: modeOf(server),
    os: admin.options.process?.().system,
    arch_bits: 64,
    process_id: admin.options.process?.().id,
    run_id: admin.runId,
    tcp_port: port(),
    server_time_usec: Math.floor(nowMs() * 1_000),
    uptime_in_seconds: uptimeSeconds,
    uptime_in_days: Math.floor(uptimeSeconds / 86_400),
    hz: admin.settings.text('hz'),
    configured_hz: admin.settings.text('hz'),
  }
}

function clientFields({ admin, budget, counts, clients, tracking }: ServerState): Fields {
  return {
    connected_clients: counts.connections,
    maxclients: Math.min(
      admin.settings.current.clientCountMax,
      budget.connectionCountMax ?? Number.POSITIVE_INFINITY,
    ),
    tracking_clients: tracking.table.readerCount,
    pubsub_clients: [...clients].filter(({ subscriptions }) => subscriptions.count > 0).length,
    watching_clients: [...clients].filter(({ status }) => status.watchedCount > 0).length,
    blocked_clients: [...clients].filter(({ link }) => link.describe?.().isBlocked).length,
    total_blocking_keys: countAwaitedKeys(clients),
  }
}

/** Counts the keys on which clients are blocked. Like the other figures of clients, it covers only this node's connections. */
function countAwaitedKeys(clients: Iterable<Client>): number {
  const keys = new StringSet()
  for (const { link, databaseNumber } of clients) {
    const request = link.describe?.().blocked
    for (const key of request?.blockingPop?.keys ?? request?.keys ?? []) keys.add(`${databaseNumber} ${key}`)
  }
  return keys.size
}

/** `used_memory` is what `maxmemory` limits. Without that setting, the limit is the budget of the node. */
function memoryFields({ admin, budget, counts, memory, scripts }: ServerState): Fields {
  const { usedBytes, peakBytes, peakMs } = admin.memory()
  const { maxmemory, policy } = admin.settings.current
  const process = memory()
  const { machineBytes } = admin.options.process?.() ?? {}
  const budgetBytes = Number.isFinite(budget.memoryBytesMax) ? Math.floor(budget.memoryBytesMax) : 0
  return {
    ...withHuman('used_memory', usedBytes),
    ...withHuman('used_memory_rss', process.residentBytes),
    ...withHuman('used_memory_peak', peakBytes),
    used_memory_peak_time: Math.floor(peakMs / 1_000),
    used_memory_peak_perc: percentage(usedBytes, peakBytes),
    used_memory_overhead: emptyDataBytes,
    used_memory_dataset: usedBytes - emptyDataBytes,
    used_memory_dataset_perc: percentage(usedBytes - emptyDataBytes, usedBytes),
    ...(machineBytes !== undefined && withHuman('total_system_memory', machineBytes)),
    used_memory_search_indexes: admin.limits.consistent?.data.indexBytes?.(),
    number_of_cached_scripts: scripts.compiled.scriptCount,
    used_memory_vm_functions: scripts.compiled.libraryBytes,
    ...withHuman('maxmemory', maxmemory || budgetBytes),
    maxmemory_policy: policy,
    allocator_allocated: process.usedBytes,
    allocator_resident: process.residentBytes,
    mem_fragmentation_ratio:
      process.usedBytes === 0 ? undefined : (process.residentBytes / process.usedBytes).toFixed(2),
    mem_fragmentation_bytes: process.residentBytes - process.usedBytes,
    mem_clients_normal: counts.heldBytes,
    // A deleted value leaves `used_memory` at once, although its pages return later.
    lazyfree_pending_objects: 0,
    lazyfreed_objects: 0,
  }
}

function percentage(part: number, whole: number): string {
  return `${((100 * part) / whole).toFixed(2)}%`
}

/**
 * The section Persistence. Each write is durable before its reply, so the fields, which health checks read, report a fresh save.
 * Clients wait until `loading` is 0.
 */
function persistenceFields({ local: { peers }, budget, nowMs }: ServerState): Fields {
  const status = budget.shortage('redis')?.resource === 'disk' ? 'err' : 'ok'
  return {
    loading: Number(peers.isLoading()),
    async_loading: 0,
    rdb_changes_since_last_save: 0,
    rdb_bgsave_in_progress: 0,
    rdb_last_save_time: Math.floor(nowMs() / 1_000),
    rdb_last_bgsave_status: status,
    aof_enabled: 1,
    aof_rewrite_in_progress: 0,
    aof_last_write_status: status,
  }
}

function statisticsFields(client: Client): Fields {
  const { admin, channels, tracking } = client.server
  return {
    total_connections_received: admin.total('connectionsAccepted'),
    total_commands_processed: admin.total('commands'),
    instantaneous_ops_per_sec: Math.round(admin.perSecond('commands')),
    total_net_input_bytes: admin.total('bytesReceived'),
    total_net_output_bytes: admin.total('bytesSent'),
    instantaneous_input_kbps: (admin.perSecond('bytesReceived') / 1_024).toFixed(2),
    instantaneous_output_kbps: (admin.perSecond('bytesSent') / 1_024).toFixed(2),
    rejected_connections: admin.total('connectionsRefused'),
    expired_keys: admin.total('expired'),
    evicted_keys: admin.total('evicted'),
    evicted_clients: admin.total('connectionsOverfull'),
    keyspace_hits: admin.total('hits'),
    keyspace_misses: admin.total('misses'),
    total_error_replies: admin.total('errors'),
    tracking_total_keys: tracking.table.keyCount,
    tracking_total_items: tracking.table.itemCount,
    tracking_total_prefixes: tracking.table.prefixCount,
    ...(isAllowed(client, 'PUBSUB', 'NUMPAT') && {
      pubsub_channels: channels.nameCount('channels'),
      pubsub_patterns: channels.nameCount('patterns'),
      pubsubshard_channels: channels.nameCount('shardChannels'),
    }),
  }
}

/** Every node takes writes, so by default clients see a master. The last fields are about the consistent databases. */
function replicationFields({ admin, followed }: ServerState): Fields {
  const master = followed()
  const { role, term, appliedIndex = 0 } = admin.options.groupStatus?.() ?? {}
  return {
    role: master === undefined ? 'master' : 'slave',
    ...(master && {
      master_host: master.host,
      master_port: master.port,
      master_link_status: master.isUp ? 'up' : 'down',
      slave_read_only: 0,
    }),
    connected_slaves: 0,
    master_repl_offset: appliedIndex,
    raft_role: role,
    raft_term: term,
  }
}

function moduleFields(client: Client): Fields {
  const lines = modulesOf(client).map(
    ({ name, version }) => `name=${name},ver=${version},api=1,filters=0,usedby=[],using=[],options=[]`,
  )
  return { module: lines }
}

function searchFields({ admin }: ServerState): Fields {
  return withHuman('search_used_memory_indexes', admin.limits.consistent?.data.indexBytes?.() ?? 0)
}

function cpuFields({ admin }: ServerState): Fields {
  const { systemMs, userMs } = admin.options.process?.() ?? {}
  const seconds = (ms: number | undefined): string | undefined =>
    ms === undefined ? ms : (ms / 1_000).toFixed(6)
  return { used_cpu_sys: seconds(systemMs), used_cpu_user: seconds(userMs) }
}

function commandFields(commands: ReadonlyMap<string, CommandStatistics>): Fields {
  const used = [...commands].filter(([, { calls, rejected }]) => calls + rejected > 0)
  return Object.fromEntries(
    used.map(([name, { calls, totalMs, rejected, failed }]) => {
      const times = `usec=${Math.round(totalMs * 1_000)},usec_per_call=${((totalMs * 1_000) / (calls || 1)).toFixed(2)}`
      return [`cmdstat_${name}`, `calls=${calls},${times},rejected_calls=${rejected},failed_calls=${failed}`]
    }),
  )
}

function errorFields({ admin }: ServerState): Fields {
  return Object.fromEntries(
    [...admin.activity.errors].map(([code, count]) => [`errorstat_${code}`, `count=${count}`]),
  )
}

function latencyFields({ admin }: ServerState): Fields {
  const { percentiles, tracksLatency } = admin.settings.current
  const tracked = [...admin.activity.commands].filter(
    ([, { trackedCount }]) => tracksLatency && trackedCount > 0,
  )
  return Object.fromEntries(
    tracked.map(([name, statistics]) => [
      `latency_percentiles_usec_${name}`,
      percentiles.map((percent) => `p${percent}=${statistics.percentile(percent).toFixed(3)}`).join(),
    ]),
  )
}

function* keyspaceFields(client: Client): Steps<Fields> {
  const fields: Record<string, string> = {}
  for (const { data, database, keys, expiring, expiringHashes = 0 } of isAllowed(client, 'DBSIZE')
    ? yield* sizesOf(client.server)
    : []) {
    const ttlMs = expiring === 0 ? 0 : yield* averageTtlMs(data, database, client.server.nowMs())
    fields[`db${database}`] = `keys=${keys},expires=${expiring},avg_ttl=${ttlMs},subexpiry=${expiringHashes}`
  }
  return fields
}

/**
 * Returns the sizes of all databases.
 * While database 0 is converted, both modes have a copy; only the one that clients use counts.
 */
function* sizesOf(server: ServerState): Steps<readonly (DatabaseSize & { data: MeasuredData })[]> {
  const { limits, allLimits } = server.admin
  const sizes: (DatabaseSize & { data: MeasuredData })[] = []
  for (const limit of allLimits) {
    for (const size of yield* limit.data.sizes())
      if (limit === limits[modeAt(server, size.database).name]) sizes.push({ ...size, data: limit.data })
  }
  return sizes.sort((one, other) => one.database - other.database)
}

function* averageTtlMs(data: MeasuredData, database: number, nowMs: number): Steps<number> {
  const sampled = yield* data.sample('expiring', ttlSampleCount, undefined, database)
  const ttls = sampled.map(({ expiresAt }) => expiresAt - nowMs).filter((ttlMs) => ttlMs > 0)
  return Math.round(ttls.reduce((sum, ttlMs) => sum + ttlMs, 0) / (ttls.length || 1))
}

function* memoryStatistics(client: Client): Steps<Reply> {
  const { admin, counts, memory } = client.server
  const { usedBytes, peakBytes } = admin.memory()
  const dataBytes = usedBytes - emptyDataBytes
  const process = memory()
  const keyCount = (yield* sizesOf(client.server)).reduce((sum, { keys }) => sum + keys, 0)
  const fields = {
    'peak.allocated': peakBytes,
    'total.allocated': usedBytes,
    'clients.normal': counts.heldBytes,
    'overhead.total': emptyDataBytes,
    ...(isAllowed(client, 'DBSIZE') && {
      'keys.count': keyCount,
      'keys.bytes-per-key': Math.floor(dataBytes / (keyCount || 1)),
    }),
    'dataset.bytes': dataBytes,
    'dataset.percentage': { double: (100 * dataBytes) / usedBytes },
    'peak.percentage': { double: (100 * usedBytes) / peakBytes },
    'allocator.allocated': process.usedBytes,
    'allocator.resident': process.residentBytes,
    ...(process.usedBytes > 0 && { fragmentation: { double: process.residentBytes / process.usedBytes } }),
    'fragmentation.bytes': process.residentBytes - process.usedBytes,
  }
  return { map: Object.entries(fields).flat() }
}

function diagnosisOf({ admin, budget }: ServerState): string {
  const problems = [
    ...(budget.shortage('redis')?.resource === 'memory'
      ? ['A node is near its memory budget: see /status.']
      : []),
    ...(admin.allLimits.some((limit) => limit.isExceeded() && !limit.canEvict())
      ? ['The data exceeds maxmemory, and no key may be evicted, so writes are refused.']
      : []),
  ]
  return `${problems.join('\n') || 'No memory problem was found.'}\n`
}

function isAllowed({ login }: Client, ...args: readonly string[]): boolean {
  return login.refusalOf(Request.derived(args)) === undefined
}

function withHuman(name: string, bytes: number): Fields {
  const exponent = Math.min(Math.floor(Math.log2(Math.max(1, bytes)) / 10), 5)
  const human =
    exponent === 0 ? `${bytes}B` : `${(bytes / 1_024 ** exponent).toFixed(2)}${'KMGTP'[exponent - 1]}`
  return { [name]: bytes, [`${name}_human`]: human }
}
