// The files in packaging/monitoring, with promtool, and with a Prometheus that scrapes three nodes:
//   node --test --test-force-exit test/clients/production/monitoring.ts
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { stringify } from 'yaml'
import { eventually, planCluster, temporaryDirectory } from '../../processes/harness.ts'
import { scrape, startMonitoredCluster } from '../../processes/monitored-cluster.ts'
import { serveAllProtocols } from '../../processes/released.ts'
import { freeStep } from '../../support/ports.ts'
import { Prometheus } from '../../support/prometheus.ts'
import { folder, missingFor, panelQueries, ruleQueries, rules } from './promql.ts'

const deadlineMs = 120_000
const host = '127.0.0.1'

/** For each alert that the cluster below does not raise: series, a sample each minute, for which it fires after seven hours. */
const causes: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  ProcessDown: { 'quorate_process_up process="kafka-1"': '0+0' },
  NodeNotScraped: {
    'quorate_member_state state="alive",member="a"': '1+0',
    'quorate_member_state state="alive",member="b"': '1+0',
    up: '1+0',
  },
  NodeNotReady: { 'quorate_ready check="disk"': '0+0' },
  NodeSick: { 'quorate_node_sick cause="memory"': '1+0' },
  NodeRestarts: { process_start_time_seconds: '0+60' },
  ProcessRestarts: { 'quorate_process_restarts_total process="redis-1"': '0+1' },
  PeerUnreachable: { 'quorate_peer_unreachable_seconds peer="n2"': '5+60' },
  ClockWrong: { quorate_clock_seconds: '3+60' },
  MixedReleases: { quorate_member_releases: '2+0' },
  TransactionStuck: { 'quorate_topic_transaction_age_seconds topic="a"': '0+60' },
  TlsFilesUnusable: { quorate_tls_files_unusable: '1+0' },
  ProviderUnreachable: { quorate_oidc_fetch_failing: '1+0' },
  ShortOfCpu: { quorate_loop_lag_seconds_max: '0.5+0' },
  ShortOfMemory: { quorate_memory_budget_used_ratio: '0.7+0', redis_evicted_keys_total: '5+0' },
  ShortOfFiles: { process_open_fds: '900+0', process_max_fds: '1000+0' },
  WritesRefused: { quorate_write_shortage: '2+0' },
  DiskLow: { quorate_disk_free_bytes: '150+0', quorate_disk_reserve_bytes: '100+0' },
  DiskFillsUp: { quorate_disk_free_bytes: '10000-10', quorate_disk_reserve_bytes: '100+0' },
  DiskSlow: {
    'etcd_disk_wal_fsync_duration_seconds_bucket le="0.128"': '0+90',
    'etcd_disk_wal_fsync_duration_seconds_bucket le="+Inf"': '0+100',
  },
  DiskDamagesFiles: { quorate_damage_reports_total: '0+1' },
  DamageNotRepaired: { quorate_unrepaired_files: '1+0', quorate_incomplete_logs: '0+0' },
  MovesStalled: { 'quorate_moves state="running"': '1+0', quorate_moved_bytes_total: '7+0' },
  FrequentElections: { etcd_server_leader_changes_seen_total: '0+1' },
  KeysNearQuota: {
    etcd_mvcc_db_total_size_in_use_in_bytes: '90+0',
    etcd_server_quota_backend_bytes: '100+0',
  },
  EtcdCallsFail: {
    'grpc_server_handled_total grpc_type="unary",grpc_code="OK"': '0+9',
    'grpc_server_handled_total grpc_type="unary",grpc_code="Unavailable"': '0+1',
  },
  KafkaRequestsFail: { 'kafka_network_requestmetrics_errors_total error="KAFKA_STORAGE_ERROR"': '0+1' },
  ConsumersFallBehind: { kafka_consumergroup_lag_sum: '0+100' },
  UnreadRecordsDropped: { 'quorate_topic_dropped_records_total topic="a"': '0+1' },
  DeadLetters: { kafka_server_sharegroupmetrics_deadletterqueuerecordcount_total: '0+1' },
  DeadJobs: { quorate_jobs_dead_letters: '1+0' },
  JobsWithoutWorkers: {
    'quorate_jobs_waiting queue="a",priority="high"': '1+0',
    'quorate_jobs_waiting queue="a",priority="normal"': '0+0',
    'quorate_jobs_workers queue="a"': '0+0',
    'quorate_jobs_due_schedules queue="b"': '1+0',
    'quorate_jobs_workers queue="b"': '0+0',
    'quorate_jobs_waiting queue="c",priority="normal"': '1+0',
    'quorate_jobs_workers queue="c"': '1+0',
  },
  JobsNearQuota: { quorate_jobs_used_bytes: '81+0', quorate_jobs_quota_bytes: '100+0' },
  StreamRecordsLate: { quorate_stream_late_records_total: '0+1' },
  StreamDeadLetters: { quorate_stream_dead_letters_total: '0+1' },
  WebhookFails: { quorate_webhook_failing: '1+0' },
  RedisNearMaxmemory: { redis_memory_used_bytes: '95+0', redis_memory_max_bytes: '100+0' },
  RedisClientsTurnedAway: { redis_rejected_connections_total: '0+1', redis_evicted_clients_total: '0+0' },
  BackupOld: { quorate_backup_age_seconds: '10+60' },
  CertificateExpiresNow: { quorate_certificate_expiry_timestamp_seconds: '86400+0' },
}
/** The causes that raise their alert more than once. */
const alertCounts: Readonly<Record<string, number>> = { JobsWithoutWorkers: 2 }
/** What the cluster raises, in the order of its troubles. Its backup store is absent from the start. */
const raised = {
  atFirst: ['AccessControlOff', 'BackupFailing', 'CertificateExpires'],
  atQuota: ['Alarm'],
  withOneDown: ['MemberLost', 'NodeDown', 'ReplicasMissing'],
  withTwoDown: ['GroupsWithoutLeader', 'NoLeader', 'RedisWithoutLeader'],
  withAllDown: ['NoNodeResponds'],
}
/** A busy machine can raise these. */
const ofSlowMachines = [
  'ShortOfCpu',
  'DiskSlow',
  'DiskLow',
  'DiskFillsUp',
  'FrequentElections',
  'KafkaRequestsFail',
  'EtcdCallsFail',
  'BackupOld',
  'ClockWrong',
]

test('promtool accepts the rules, and each fires for its cause', (t) => {
  execFileSync('promtool', ['check', 'config', join(folder, 'prometheus.yaml')])
  const tested = [...Object.keys(causes), ...Object.values(raised).flat()].map((name) => `Quorate${name}`)
  assert.deepEqual(rules.map(({ alert }) => alert).sort(), tested.sort())
  // Each cause is in a cluster of its own.
  const input_series = Object.entries(causes).flatMap(([name, series]) =>
    Object.entries(series).map(([selector, values]) => {
      const [metric, labels = ''] = selector.split(' ')
      return { series: `${metric}{job="quorate-${name}",instance="n1",${labels}}`, values: `${values}x420` }
    }),
  )
  const promql_expr_test = Object.keys(causes).map((name) => ({
    expr: `count(ALERTS{alertname="Quorate${name}",alertstate="firing",job="quorate-${name}"})`,
    eval_time: '7h',
    exp_samples: [{ labels: '{}', value: alertCounts[name] ?? 1 }],
  }))
  testRules(t, { input_series, promql_expr_test })
})

test('a dead cluster raises its critical alert beside a live one', (t) => {
  testRules(t, {
    input_series: [
      { series: 'up{job="quorate-shop",instance="n1"}', values: '0+0x30' },
      { series: 'up{job="quorate-staging",instance="n1"}', values: '0+0x30' },
      { series: 'up{job="quorate-staging",instance="n2"}', values: '1+0x30' },
    ],
    promql_expr_test: [
      {
        expr: 'count by (job) (ALERTS{severity="critical",alertstate="firing"})',
        eval_time: '30m',
        exp_samples: [{ labels: '{job="quorate-shop"}', value: 1 }],
      },
    ],
  })
})

test('a cache that evicts in a role process raises no alert at its replicas, and hides none of other nodes', (t) => {
  const ofNode = (instance: string): [string, string] => [
    `quorate_memory_budget_used_ratio{job="quorate",instance="${instance}"}`,
    '0.7+0',
  ]
  const ofReplica = (instance: string, evictions: number): [string, string][] => {
    const labels = `{job="quorate",instance="${instance}",process="redis-1"}`
    return [
      ofNode(instance),
      [`redis_memory_used_bytes${labels}`, '99+0'],
      [`redis_memory_max_bytes${labels}`, '100+0'],
      [`redis_evicted_keys_total${labels}`, `0+${evictions}`],
    ]
  }
  const series = [...ofReplica('leader', 1000), ...ofReplica('follower', 0), ofNode('broker')]
  testRules(t, {
    input_series: series.map(([series, values]) => ({ series, values: `${values}x40` })),
    promql_expr_test: [
      {
        expr: 'count by (instance) (ALERTS{alertstate="firing",instance!=""})',
        eval_time: '40m',
        exp_samples: [{ labels: '{instance="broker"}', value: 1 }],
      },
    ],
  })
})

/** Runs one group of promtool's unit tests, whose series have a sample each minute. */
function testRules(t: TestContext, group: { input_series: object[]; promql_expr_test: object[] }): void {
  const tests = [{ interval: '1m', ...group }]
  const file = join(temporaryDirectory(t), 'tests.yaml')
  writeFileSync(
    file,
    stringify({ rule_files: [join(folder, 'alerts.yaml')], evaluation_interval: '5m', tests }),
  )
  execFileSync('promtool', ['test', 'rules', file], { stdio: 'inherit' })
}

/** Only such a node has the label `process`. */
async function metricsOfRoleProcesses(t: TestContext): Promise<string> {
  const node = (await planCluster(t, 1, ['--redis-mode=consistent', '--processes=kafka=1,redis=1'])).node(0)
  const { kafkaPort, shardPort } = await serveAllProtocols(node, undefined, true)
  const step = await freeStep([node.peerPort, kafkaPort, shardPort], 3)
  node.flags = [...node.flags, `--process-port-step=${step}`]
  await node.startReady()
  return await scrape([node])
}

test('the dashboard shows a real cluster, and alerts fire when it fails', async (t) => {
  const { cluster, load, fillStore } = await startMonitoredCluster(t)
  const targets = cluster.nodes.map(({ metricsPort }) => `${host}:${metricsPort}`)
  const prometheus = await Prometheus.start(t, { targets, scrapeSeconds: 5, delay: '2s' })
  const firing = async (): Promise<string[]> => {
    const alerts = await prometheus.query('count by (alertname) (ALERTS{alertstate="firing"})')
    return alerts.map(({ metric }) => metric.alertname?.replace('Quorate', '') ?? '').sort()
  }
  const until = (what: string, check: () => Promise<void>) =>
    eventually(what, () => check().then(() => true), deadlineMs)
  const expectAlerts = (names: readonly string[]) =>
    until(names.join(), async () => {
      const now = await firing()
      assert.deepEqual(
        names.filter((name) => !now.includes(name)),
        [],
      )
    })

  await until('data in every panel', async () => {
    await load()
    for (const { title, expression } of panelQueries)
      assert.ok(
        (await prometheus.query(expression)).some(({ value }) => Number.isFinite(Number(value[1]))),
        `${title}: ${expression}`,
      )
  })
  await until('quiet alerts', async () =>
    assert.deepEqual(
      (await firing()).filter((name) => !ofSlowMachines.includes(name)),
      raised.atFirst,
    ),
  )

  await fillStore()
  await expectAlerts(raised.atQuota)
  // These need a closed port and an open transaction, as in test/quiet-failures.
  const ofFailures =
    'quorate_peer_unreachable_seconds{peer="a"} 5\nquorate_topic_transaction_age_seconds{topic="a"} 5\n'
  const metrics = (await scrape(cluster.nodes)) + (await metricsOfRoleProcesses(t)) + ofFailures
  assert.deepEqual(
    [...ruleQueries, ...panelQueries].flatMap((each) => missingFor(each, metrics)),
    [],
  )
  const wrong = { title: 'wrong', expression: 'sum by (a) (up{b="1"} + c)', template: '{{job}}' }
  assert.deepEqual(missingFor(wrong, metrics), ['wrong: up{b}', 'wrong: c', 'wrong: a', 'wrong: job'])

  await cluster.node(0).end('SIGKILL')
  await expectAlerts(raised.withOneDown)
  await until('new leaders', async () =>
    assert.deepEqual(
      (await firing()).filter((name) => raised.withTwoDown.includes(name)),
      [],
    ),
  )
  await cluster.node(1).end('SIGKILL')
  await expectAlerts(raised.withTwoDown)
  await cluster.node(2).end('SIGKILL')
  await expectAlerts(raised.withAllDown)
})
