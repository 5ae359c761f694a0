// The list of metrics in the manual comes from a running cluster, because only a sample shows the labels of a metric.
import assert from 'node:assert/strict'
import test from 'node:test'
import { markdownOf } from '../../bench/table.ts'
import { assertGenerated, cellOf } from '../support/generated.ts'
import { eventually, type ProcessNode } from './harness.ts'
import { scrape, startMonitoredCluster } from './monitored-cluster.ts'

interface Metric {
  readonly name: string
  readonly help: string
  readonly type: string
  readonly labels: Set<string>
  hasSample: boolean
}

/** A metric belongs to the first section whose pattern fits its name. */
const sections: readonly (readonly [title: string, names: RegExp])[] = [
  ['Job queues', /^quorate_jobs/],
  ['Keys and etcd clients', /mvcc|grpc|quota|^quorate_(leases|sessions|range)/],
  ['Topics and Kafka clients', /^kafka_|^quorate_(topic|share|webhook|schema|stream)/],
  ['Redis data and clients', /redis_/],
  ['Disk and log', /disk|wal|scrub|^quorate_(backup|damage|unrepaired|incomplete|low_water|durable)/],
  ['Members and placement', /^etcd_|^quorate_(member|peer|ready|coordinator|term|groups|node|move)/],
  ['Process and security', /./],
]
/** Their first samples need a whole scrub, and a closed port. */
const lateMetrics = ['quorate_scrub_last_pass_timestamp_seconds', 'quorate_peer_unreachable_seconds']

test('the manual lists every metric with its type, its labels and its meaning', {
  skip: process.platform !== 'linux' && 'some metrics need /proc',
}, async (t) => {
  const { cluster, fillStore } = await startMonitoredCluster(t)
  const metrics = new Map<string, Metric>()
  const untilSampled = (nodes: readonly ProcessNode[], except: readonly string[]): Promise<unknown> =>
    eventually('a sample of each metric', async () => {
      collect(metrics, await scrape(nodes))
      const unsampled = [...metrics.values()].filter(
        ({ name, hasSample }) => !hasSample && !except.includes(name),
      )
      assert.deepEqual(unsampled, [])
      return metrics.has('quorate_webhook_deliveries_total') && metrics.has('quorate_redis_shards')
    })

  await fetch(`http://${cluster.node(0).endpoint}/schema-registry/subjects`)
  await fetch(`http://${cluster.node(0).endpoint}/readyz`)
  await fillStore()
  await untilSampled(cluster.nodes, [...lateMetrics, 'etcd_network_peer_sent_failures_total'])
  await cluster.node(2).end('SIGKILL')
  await untilSampled(cluster.nodes.slice(0, 2), lateMetrics)
  metrics.get('quorate_peer_unreachable_seconds')?.labels.add('peer')
  metrics.get('quorate_topic_transaction_age_seconds')?.labels.add('topic')
  assertGenerated('docs/reference/metrics.md', referenceOf([...metrics.values()]))
})

function collect(metrics: Map<string, Metric>, text: string): void {
  const family = /^# HELP (\w+) (.*)\n# TYPE \w+ (\w+)\n((?:\w.*\n)*)/gm
  for (const [, name = '', help = '', type = '', samples = ''] of text.matchAll(family)) {
    const metric = metrics.get(name) ?? { name, help, type, labels: new Set(), hasSample: false }
    metrics.set(name, metric)
    metric.hasSample ||= samples !== ''
    for (const [, label = ''] of samples.matchAll(/[{,](\w+)="/g))
      if (label !== 'le') metric.labels.add(label)
  }
}

function referenceOf(metrics: readonly Metric[]): string {
  const sorted = metrics.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  const bySection = Map.groupBy(sorted, ({ name }) => sections.find(([, names]) => names.test(name))?.[0])
  const code = (name: string): string => `\`${name}\``
  const tables = sections.map(([title]) => {
    const rows = (bySection.get(title) ?? []).map(({ name, type, labels, help }) => [
      code(name),
      type,
      [...labels].sort().map(code).join(', '),
      cellOf(help),
    ])
    return `### ${title}\n\n${markdownOf(['metric', 'type', 'labels', 'meaning'], rows)}`
  })
  return tables.join('\n\n')
}
