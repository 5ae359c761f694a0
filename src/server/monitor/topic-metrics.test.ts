import assert from 'node:assert/strict'
import test from 'node:test'
import { GrowingSum } from './growing-sum.ts'
import { metricText } from './metric-text.ts'
import { streamFamilies } from './stream-metrics.ts'
import type { MeasuredTopics } from './topic-measures.ts'
import { topicFamilies } from './topic-metrics.ts'

const place = { topic: 'orders', partition: 1 }
const measured: MeasuredTopics = {
  traffic: new Map([
    ['orders', { recordsIn: 5, bytesIn: 500, bytesOut: 50, recordsDropped: 0 }],
    ['bills', { recordsIn: 1, bytesIn: 100, bytesOut: 10, recordsDropped: 0 }],
  ]),
  trafficTotal: { recordsIn: 6, bytesIn: 600, bytesOut: 60, recordsDropped: 0 },
  counts: {
    topics: 2,
    partitions: 3,
    consumerGroups: 1,
    kafkaConnections: 0,
    duplicateBatches: 4,
    damagedSegments: 1,
    holds: 1,
    heldBytes: 1,
  },
  offsets: [{ ...place, start: 2, end: 9 }],
  lags: [
    { ...place, group: 'billing', committed: 6, records: 3 },
    { topic: 'orders', partition: 0, group: 'billing', committed: 1, records: 4 },
    { topic: 'mails', partition: 0, group: 'senders', committed: 7, records: 20, held: 5 },
    { topic: 'mails', partition: 1, group: 'senders', committed: 0, records: 1, held: 1 },
  ],
  shareWork: [
    {
      topic: 'mails',
      group: 'senders',
      counts: {
        delivered: 30,
        expired: 3,
        deadLetters: 1,
        acknowledged: { gap: 9, accept: 18, release: 2, reject: 1, renew: 4 },
      },
    },
  ],
  committed: [],
  shareTotal: undefined,
  kafka: undefined,
}

function samplesOf(input: MeasuredTopics, part: string): readonly string[] {
  const lines = metricText(topicFamilies(input)).split('\n')
  return lines.filter((line) => !line.startsWith('#') && line.includes(part))
}

test('the metrics for topics have the names and labels that dashboards for Kafka use', () => {
  assert.deepEqual(samplesOf(measured, 'messagesin'), [
    'kafka_server_brokertopicmetrics_messagesin_total 6',
    'kafka_server_brokertopicmetrics_messagesin_total{topic="orders"} 5',
    'kafka_server_brokertopicmetrics_messagesin_total{topic="bills"} 1',
  ])
  assert.deepEqual(samplesOf(measured, 'kafka_topic_partition'), [
    'kafka_topic_partition_current_offset{topic="orders",partition="1"} 9',
    'kafka_topic_partition_oldest_offset{topic="orders",partition="1"} 2',
  ])
  assert.deepEqual(samplesOf({ ...measured, lags: measured.lags.slice(0, 2) }, 'consumergroup_lag'), [
    'kafka_consumergroup_lag{consumergroup="billing",topic="orders",partition="1"} 3',
    'kafka_consumergroup_lag{consumergroup="billing",topic="orders",partition="0"} 4',
    'kafka_consumergroup_lag_sum{consumergroup="billing",topic="orders"} 7',
  ])
  assert.deepEqual(samplesOf(measured, 'duplicate'), ['quorate_topic_duplicate_batches_total 4'])
})

test('the checkpoints of streams have metrics of their own', () => {
  const checkpoint = (late: number): string =>
    `{"quorateStreams":1,"program":"p","late":${late},"deadLetters":1}`
  const committed = [checkpoint(3), checkpoint(4), '"late":9,"deadLetters":9'].map((metadata) => ({
    group: 'shop',
    partition: 'id-0',
    offset: 0,
    metadata,
  }))
  const families = streamFamilies(committed)
  assert.deepEqual(metricText(families).match(/^q.*/gm), [
    'quorate_stream_late_records_total{program="shop"} 7',
    'quorate_stream_dead_letters_total{program="shop"} 2',
  ])
})

test('a share group has the same lag as a consumer group, and counts what its consumers answer', () => {
  const labels = 'consumergroup="senders",topic="mails"'
  assert.deepEqual(samplesOf(measured, 'senders'), [
    `kafka_consumergroup_current_offset{${labels},partition="0"} 7`,
    `kafka_consumergroup_current_offset{${labels},partition="1"} 0`,
    `kafka_consumergroup_lag{${labels},partition="0"} 20`,
    `kafka_consumergroup_lag{${labels},partition="1"} 1`,
    `kafka_consumergroup_lag_sum{${labels}} 21`,
    `quorate_share_group_held_records{${labels}} 6`,
    `quorate_share_group_deliveries_total{${labels}} 30`,
    `kafka_server_sharegroupmetrics_recordacknowledgements_total{${labels},ackType="Accept"} 18`,
    `kafka_server_sharegroupmetrics_recordacknowledgements_total{${labels},ackType="Release"} 2`,
    `kafka_server_sharegroupmetrics_recordacknowledgements_total{${labels},ackType="Reject"} 1`,
    `kafka_server_sharegroupmetrics_recordacknowledgements_total{${labels},ackType="Renew"} 4`,
    `kafka_server_sharepartitionmetrics_acquisitionlocktimeout_total{${labels}} 3`,
    `kafka_server_sharegroupmetrics_deadletterqueuerecordcount_total{${labels}} 1`,
  ])
})

test('with thousands of partitions, the metrics have only sums', () => {
  const lags = Array.from({ length: 5_000 }, (_, partition) => ({
    topic: 'orders',
    partition,
    group: 'billing',
    committed: 0,
    records: 2,
  }))
  assert.deepEqual(samplesOf({ ...measured, lags, shareWork: [] }, 'consumergroup'), [
    'kafka_consumergroup_lag_sum{consumergroup="billing",topic="orders"} 10000',
  ])
  const shareWork = Array.from({ length: 251 }, () => measured.shareWork).flat()
  const shareTotal = { ...(shareWork[0] ?? assert.fail()).counts, delivered: 7_530 }
  assert.deepEqual(samplesOf({ ...measured, shareWork, shareTotal }, 'deliveries'), [
    'quorate_share_group_deliveries_total 7530',
  ])
})

test('a sum over replicas keeps the counts of those that have gone or have begun again', () => {
  const [sum, first, second] = [new GrowingSum(), {}, {}]
  const totals = (
    [
      [first, 5],
      [second, 2],
      [second, 2],
      [second, 4],
      [second, 1],
    ] as const
  ).map(([source, count]) => {
    sum.observe(source, count)
    return sum.total
  })
  assert.deepEqual(totals, [5, 7, 7, 9, 10])
})
