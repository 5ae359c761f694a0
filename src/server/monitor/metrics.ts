import { readdirSync } from 'node:fs'
import { openFileCountMax } from '../../base/platform/index.ts'
import type { NodeId } from '../../base/util/index.ts'
import { type CallCounts, callMsBounds, type GrpcStatus, grpcStatus } from '../../net/grpc/index.ts'
import type { Instruments } from './instruments.ts'
import {
  counter,
  doublingBounds,
  type Family,
  gauge,
  histogram,
  histogramSamples,
  type Labels,
  type Sample,
} from './metric-text.ts'
import type { OperationCounts } from './operation-counts.ts'
import type { ProbeCounts } from './probes.ts'
import type { ServerStatus } from './status.ts'

/** The input of /metrics. */
export interface Measured {
  readonly status: ServerStatus
  /** Live keys. Undefined while a snapshot replaces the state. */
  readonly keys: number | undefined
  readonly operations: Pick<OperationCounts, 'puts' | 'deletes' | 'transactions'>
  /** All members, also this one. */
  readonly members: readonly NodeId[]
  readonly instruments: Instruments
  readonly calls: CallCounts
  readonly probes: ProbeCounts
  /** Connections and calls whose delayed requests were dropped. */
  readonly abandonedCount: number
  /** The member that this one connects to at "host:port", if any. */
  memberAt(address: string): NodeId | undefined
}

/**
 * The families of /metrics about the member itself. A metric with the same meaning as in etcd has etcd's name, so that
 * etcd's dashboards and alerts work. Others begin with `quorate_`. docs/reference/metrics.md lists all metrics.
 */
export function nodeFamilies(measured: Measured): Family[] {
  return [
    ...memberFamilies(measured),
    ...probeFamilies(measured),
    ...storageFamilies(measured),
    ...callFamilies(measured.calls),
    ...peerFamilies(measured),
    ...processFamilies(measured),
    counter(
      'quorate_abandoned_clients_total',
      'Clients whose delayed requests were dropped.',
      measured.abandonedCount,
    ),
    ...ownFamilies(measured.status),
    ...gossipFamilies(measured.status),
  ]
}

/** A sample whose information is in its labels; its value is always 1. */
function info(labels: Labels): Sample {
  return { labels, value: 1 }
}

/** No sample for an unknown value. */
function optional(value: number | undefined): Sample[] {
  return value === undefined ? [] : [{ labels: {}, value }]
}

/** etcd's spelling of ids. */
function idText(id: NodeId): string {
  return id.toString(16)
}

function memberFamilies({ status, instruments }: Measured): Family[] {
  const { group, memberId, version, alarms, failedProposals } = status
  const hasLeader = group.leader === 0n ? 0 : 1
  const isLeader = group.role === 'leader' ? 1 : 0
  const waiting = group.queues.waiting?.size ?? 0
  const clusterVersion = version.split('.').slice(0, 2).join('.')
  const activeAlarms = alarms.map(({ memberId: id, kind }) => {
    const type = kind === 'noSpace' ? 'NOSPACE' : 'CORRUPT'
    return info({ server_id: idText(id), alarm_type: type })
  })
  return [
    gauge('etcd_server_has_leader', 'Whether a leader is known.', hasLeader),
    gauge('etcd_server_is_leader', 'Whether this member is the leader.', isLeader),
    gauge('etcd_server_is_learner', 'Whether this member is a learner.', group.isLearner ? 1 : 0),
    counter('etcd_server_leader_changes_seen_total', 'Leader changes seen.', instruments.leaderChanges),
    gauge('etcd_server_proposals_committed_total', 'Commit index of this member.', group.commitIndex),
    gauge('etcd_server_proposals_applied_total', 'Applied index of this member.', group.appliedIndex),
    gauge('etcd_server_proposals_pending', 'Proposals that wait to be applied.', waiting),
    counter('etcd_server_proposals_failed_total', 'Proposals that failed.', failedProposals),
    gauge('etcd_server_id', 'The id of this member.', [info({ server_id: idText(memberId) })]),
    gauge('etcd_server_version', 'Version of the etcd API.', [info({ server_version: version })]),
    gauge('etcd_cluster_version', 'Version of the etcd API without its patch number.', [
      info({ cluster_version: clusterVersion }),
    ]),
    gauge('etcd_debugging_server_alarms', 'Active alarms of all members.', activeAlarms),
  ]
}

function probeFamilies({ probes }: Measured): Family[] {
  const checks = [...probes.checks.values()]
  const results = checks.map(({ type, name, isOk }) => ({ labels: { type, name }, value: isOk ? 1 : 0 }))
  const counts = checks.flatMap(({ type, name, success, error }) => [
    { labels: { type, name, status: 'success' }, value: success },
    { labels: { type, name, status: 'error' }, value: error },
  ])
  const { success, failure } = probes.health
  return [
    counter('etcd_server_health_success', 'Requests to /health answered with "true".', success),
    counter('etcd_server_health_failures', 'Requests to /health answered with "false".', failure),
    gauge('etcd_server_healthcheck', 'The last result of each check.', results),
    counter('etcd_server_healthchecks_total', 'Results of each check.', counts),
  ]
}

function storageFamilies({ status, keys, operations, instruments }: Measured): Family[] {
  const { core, store, log } = status
  const { counts, sumMs } = log.writeTimes
  const quota = optional(store.quota === 0 ? undefined : store.quota)
  return [
    gauge('etcd_debugging_mvcc_current_revision', 'Revision of the store.', core.revision),
    gauge('etcd_debugging_mvcc_compact_revision', 'Revision of the last compaction.', core.compactRevision),
    gauge('etcd_debugging_mvcc_keys_total', 'Keys that exist.', optional(keys)),
    counter('etcd_mvcc_put_total', 'Puts that this member has applied.', operations.puts),
    counter('etcd_mvcc_delete_total', 'Deletes that this member has applied.', operations.deletes),
    counter(
      'etcd_mvcc_txn_total',
      'Transactions with several operations that this member has applied.',
      operations.transactions,
    ),
    gauge('etcd_debugging_mvcc_watcher_total', 'Open watchers.', core.watchers),
    gauge('etcd_debugging_mvcc_watch_stream_total', 'Open watch streams.', core.watchStreams),
    gauge('etcd_mvcc_db_total_size_in_bytes', 'Size of the store including free pages.', store.total),
    gauge(
      'etcd_mvcc_db_total_size_in_use_in_bytes',
      'Size of the store without free pages and jobs.',
      store.used,
    ),
    gauge('etcd_server_quota_backend_bytes', 'Maximum size of the store; absent without a quota.', quota),
    counter('etcd_disk_wal_fsync_count', 'Durable writes of the log.', log.durableWrites),
    histogram(
      'etcd_disk_wal_fsync_duration_seconds',
      'Durations of durable writes of the log.',
      histogramSamples({ bounds: doublingBounds(0.001, counts.length - 1), counts, sum: sumMs / 1_000 }),
    ),
    histogram(
      'etcd_disk_backend_commit_duration_seconds',
      'Durations of commits of the store.',
      instruments.storeCommitSeconds.samples(),
    ),
  ]
}

/** Go's names of the status codes. Dashboards filter by them. */
const codeNames = new Map<GrpcStatus, string>(
  Object.entries(grpcStatus).map(([name, status]) => [
    status,
    name === 'ok' ? 'OK' : name === 'cancelled' ? 'Canceled' : `${name[0]?.toUpperCase()}${name.slice(1)}`,
  ]),
)

/** Methods with one request and many responses, beside those of the health service. */
const serverStreams = new Set(['Snapshot', 'RangeStream', 'Observe'])
const callSecondsBounds = callMsBounds.map((ms) => ms / 1_000)

function callFamilies({ methods, receivedBytes, sentBytes }: CallCounts): Family[] {
  const labelled = [...methods].map(([path, counts]) => {
    const [, service = '', method = ''] = path.split('/')
    const isServerStream = serverStreams.has(method) || service === 'grpc.health.v1.Health'
    const stream = isServerStream ? 'server_stream' : 'bidi_stream'
    const type = counts.kind === 'unary' ? 'unary' : stream
    return { counts, labels: { grpc_type: type, grpc_service: service, grpc_method: method } }
  })
  const started = labelled.map(({ counts, labels }) => ({ labels, value: counts.started }))
  const handled = labelled.flatMap(({ counts, labels }) =>
    [...counts.ended].map(([status, value]) => ({
      labels: { ...labels, grpc_code: codeNames.get(status) ?? 'Unknown' },
      value,
    })),
  )
  // A histogram has many samples, so methods that nobody calls have none.
  const seconds = labelled
    .filter(({ counts }) => counts.started > 0)
    .flatMap(({ counts: { durations }, labels }) => {
      const { counts, sumMs } = durations
      return histogramSamples({ bounds: callSecondsBounds, counts, sum: sumMs / 1_000 }, labels)
    })
  return [
    counter('grpc_server_started_total', 'Calls started.', started),
    counter('grpc_server_handled_total', 'Calls finished, by status.', handled),
    histogram('grpc_server_handling_seconds', 'Durations of calls.', seconds),
    counter('etcd_network_client_grpc_received_bytes_total', 'Message bytes from clients.', receivedBytes),
    counter('etcd_network_client_grpc_sent_bytes_total', 'Message bytes to clients.', sentBytes),
  ]
}

function peerFamilies({ status, members, instruments, memberAt }: Measured): Family[] {
  const { peerReceivedBytes, peerSentBytes, failedDials, roundTripSeconds } = instruments
  // A member can have several addresses, but there may be only one sample per member.
  const failuresOf = new Map<NodeId, number>()
  for (const [address, count] of failedDials) {
    const id = memberAt(address)
    if (id !== undefined) failuresOf.set(id, (failuresOf.get(id) ?? 0) + count)
  }
  const failures = [...failuresOf].map(([id, value]) => ({ labels: { To: idText(id) }, value }))
  const known = members.map((id) => info({ Local: idText(status.memberId), Remote: idText(id) }))
  const roundTrips = [...roundTripSeconds].flatMap(([id, seconds]) => seconds.samples({ To: idText(id) }))
  return [
    gauge('etcd_network_known_peers', 'The members of the cluster.', known),
    histogram(
      'etcd_network_peer_round_trip_time_seconds',
      'Round-trip time from this member to the leader.',
      roundTrips,
    ),
    counter('etcd_network_peer_received_bytes_total', 'Bytes from other members.', peerReceivedBytes),
    counter('etcd_network_peer_sent_bytes_total', 'Bytes to other members.', peerSentBytes),
    counter('etcd_network_peer_sent_failures_total', 'Failed connection attempts, by member.', failures),
  ]
}

function processFamilies({ status }: Measured): Family[] {
  const { memory } = status
  const { user, system } = process.cpuUsage()
  return [
    gauge('process_resident_memory_bytes', 'Resident memory.', memory.residentBytes),
    counter('process_cpu_seconds_total', 'CPU time.', (user + system) / 1e6),
    ...fileDescriptorFamilies(),
    gauge('process_start_time_seconds', 'Start time in seconds since 1970.', performance.timeOrigin / 1_000),
  ]
}

/** Only on systems with /proc; empty on others. */
function fileDescriptorFamilies(): Family[] {
  try {
    const open = readdirSync('/proc/self/fd').length
    const bound = openFileCountMax()
    // etcd has both under two names.
    return [
      gauge('process_open_fds', 'Open files and connections.', open),
      gauge('process_max_fds', 'Limit of open files and connections.', bound),
      gauge('os_fd_used', 'Open files and connections.', open),
      gauge('os_fd_limit', 'Limit of open files and connections.', bound),
    ]
  } catch {
    return []
  }
}

function gossipFamilies({ members: { coordinator, members } }: ServerStatus): Family[] {
  const suspicions = members.map(({ id, suspicionHundredths }) => {
    return { labels: { member: idText(id) }, value: suspicionHundredths / 100 }
  })
  const states = members.map(({ id, state }) => info({ member: idText(id), state }))
  const known = coordinator === 0n ? [] : [info({ member: idText(coordinator) })]
  return [
    gauge('quorate_member_suspicion', 'How unlikely the silence of a member is: 1 in 10^value.', suspicions),
    gauge('quorate_member_state', 'The state of each member, as this one sees it.', states),
    gauge('quorate_coordinator', 'The member that has run for the longest time.', known),
  ]
}

function ownFamilies({ group, log, core, loopLagMs }: ServerStatus): Family[] {
  const queues = Object.entries(group.queues)
  const sizes = queues.map(([queue, { size }]) => ({ labels: { queue }, value: size }))
  const bounds = queues.map(([queue, { bound }]) => ({ labels: { queue }, value: bound }))
  const { lowWaterMark, durableAppliedIndex } = group
  const lastWriteSeconds = log.lastWriteMs / 1_000
  return [
    gauge('quorate_term', 'Raft term.', group.term),
    gauge('quorate_wal_bytes', 'Bytes of the write-ahead log.', log.bytes),
    gauge('quorate_wal_segments', 'Segments of the write-ahead log.', log.segments),
    counter('quorate_wal_records_total', 'Records written to the log.', log.recordsWritten),
    gauge('quorate_wal_last_write_seconds', 'Duration of the last durable write.', lastWriteSeconds),
    gauge('quorate_low_water_mark', 'Entries up to this index are only in snapshots.', lowWaterMark),
    gauge('quorate_durable_applied_index', 'Last index durable in the store.', durableAppliedIndex),
    gauge('quorate_leases', 'Active leases.', core.leases),
    gauge('quorate_sessions', 'Active sessions.', core.sessions),
    gauge('quorate_range_cache_bytes', 'Bytes in the cache for large ranges.', core.rangeCacheBytes),
    gauge(
      'quorate_loop_lag_seconds_max',
      'Longest event loop lag in the last 30 to 60 seconds.',
      loopLagMs.max / 1_000,
    ),
    gauge('quorate_queue_size', 'Size of a queue.', sizes),
    gauge('quorate_queue_bound', 'Maximum size of a queue.', bounds),
  ]
}
