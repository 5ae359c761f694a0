import type { TrafficCounts } from '../../kafka/broker/index.ts'
import { errorCodes } from '../../kafka/codec/index.ts'
import type { ShareWork } from '../../kafka/server/index.ts'
import type { WebhookCounts } from '../../kafka/webhooks/index.ts'
import type { OpenTransaction } from '../checkup/index.ts'
import type { Family, Labels, Sample } from './metric-text.ts'
import type { ConsumerLag, MeasuredTopics, PartitionOffsets } from './topic-measures.ts'

/**
 * With more samples than this, a family has only its sums. Rendering a thousand takes about a millisecond, in which nothing else
 * runs.
 */
const samplesMax = 1_000
/** The types of acknowledgement, each with Kafka's spelling for the label. */
const ackTypes = [
  ['accept', 'Accept'],
  ['release', 'Release'],
  ['reject', 'Reject'],
  ['renew', 'Renew'],
] as const

/**
 * The metrics for topics, with the names under which dashboards look for them: those of Kafka's JMX exporter (`kafka_server_...`,
 * `kafka_network_...`) and of kafka_exporter (`kafka_topic_...`, `kafka_consumergroup_...`).
 */
export function topicFamilies(measured: MeasuredTopics): readonly Family[] {
  const { counts, offsets, lags } = measured
  const partitionOf = ({ topic, partition }: PartitionOffsets | ConsumerLag) => ({
    topic,
    partition: String(partition),
  })
  const ofPartitions = (value: (each: PartitionOffsets) => number): Sample[] =>
    bounded(offsets).map((each) => ({ labels: partitionOf(each), value: value(each) }))
  const ofGroups = (value: (lag: ConsumerLag) => number): Sample[] =>
    bounded(lags).map((lag) => ({
      labels: { consumergroup: lag.group, ...partitionOf(lag) },
      value: value(lag),
    }))
  const one = (value: number): Sample[] => [{ labels: {}, value }]
  return [
    ...trafficFamilies(measured),
    ...requestFamilies(measured),
    gauge('kafka_server_replicamanager_partitioncount', 'Partitions of all topics.', one(counts.partitions)),
    gauge(
      'kafka_server_replicamanager_leadercount',
      'Partitions that this member leads.',
      one(offsets.length),
    ),
    gauge(
      'kafka_topic_partition_current_offset',
      'End of each partition that this member leads.',
      ofPartitions(({ end }) => end),
    ),
    gauge(
      'kafka_topic_partition_oldest_offset',
      'Start of each partition that this member leads.',
      ofPartitions(({ start }) => start),
    ),
    gauge(
      'kafka_consumergroup_current_offset',
      'Committed offsets of consumer groups, on their coordinator. For share groups, everything before is done.',
      ofGroups(({ committed }) => committed),
    ),
    gauge(
      'kafka_consumergroup_lag',
      'Records after the committed offset, on the coordinator. For share groups, records that are not done.',
      ofGroups(({ records }) => records),
    ),
    gauge(
      'kafka_consumergroup_lag_sum',
      'The lag of a group in a topic.',
      bounded(lagSums(lags, ({ records }) => records)),
    ),
    ...shareFamilies(measured),
    counter(
      'quorate_topic_duplicate_batches_total',
      'Batches that producers repeated and that were not stored again.',
      one(counts.duplicateBatches),
    ),
    counter(
      'quorate_topic_damaged_segments_total',
      'Files of partitions in which damage was found.',
      one(counts.damagedSegments),
    ),
    gauge(
      'quorate_topic_holds',
      'Holds of backups, summed over the replicas of this node.',
      one(counts.holds),
    ),
    gauge(
      'quorate_topic_held_bytes',
      'Deleted records that this node keeps for backups.',
      one(counts.heldBytes),
    ),
  ]
}

/** As in Kafka, the sample without a topic has the total. */
function trafficFamilies({ traffic, trafficTotal }: MeasuredTopics): readonly Family[] {
  const topics = bounded([...traffic])
  const samples = (field: keyof TrafficCounts): Sample[] => {
    const each = topics.map(([topic, counted]) => ({ labels: { topic }, value: counted[field] }))
    return [{ labels: {}, value: trafficTotal[field] }, ...each]
  }
  const name = (metric: string): string => `kafka_server_brokertopicmetrics_${metric}_total`
  return [
    counter(name('messagesin'), 'Records from producers.', samples('recordsIn')),
    counter(name('bytesin'), 'Bytes of record batches from producers.', samples('bytesIn')),
    counter(name('bytesout'), 'Bytes of record batches to consumers.', samples('bytesOut')),
    counter(
      'quorate_topic_dropped_records_total',
      'Records that a topic deleted before the slowest consumer group had committed them.',
      samples('recordsDropped'),
    ),
  ]
}

const errorNames = new Map<number, string>(
  Object.entries(errorCodes).map(([name, code]) => [code, name.replace(/[A-Z]/g, '_$&').toUpperCase()]),
)

function requestFamilies({ kafka }: MeasuredTopics): readonly Family[] {
  if (kafka === undefined) return []
  const requests = [...kafka.requests].map(([request, value]) => ({ labels: { request }, value }))
  const errors = [...kafka.errors].map(([code, value]) => ({
    labels: { error: errorNames.get(code) ?? String(code) },
    value,
  }))
  const connections = [{ labels: {}, value: kafka.connections }]
  return [
    gauge(
      'kafka_server_socketservermetrics_connection_count',
      'Open connections of Kafka clients.',
      connections,
    ),
    counter('kafka_network_requestmetrics_requests_total', 'Requests of Kafka clients.', requests),
    counter('kafka_network_requestmetrics_errors_total', 'Errors in responses to Kafka clients.', errors),
  ]
}

/** The metrics of share groups. They have Kafka's names where Kafka has the same measure. */
function shareFamilies({ lags, shareWork, shareTotal }: MeasuredTopics): readonly Family[] {
  const held = lags.filter((lag) => lag.held !== undefined)
  // Each group has one sample for each type of acknowledgement.
  const isDetailed = shareWork.length * ackTypes.length <= samplesMax
  const samples = (value: (counts: ShareWork['counts']) => number, more: Labels = {}): Sample[] => {
    if (isDetailed)
      return shareWork.map((work) => {
        return {
          labels: { consumergroup: work.group, topic: work.topic, ...more },
          value: value(work.counts),
        }
      })
    return shareTotal === undefined ? [] : [{ labels: more, value: value(shareTotal) }]
  }
  const acknowledged = ackTypes.flatMap(([type, ackType]) =>
    samples((counts) => counts.acknowledged[type], { ackType }),
  )
  return [
    gauge(
      'quorate_share_group_held_records',
      'Records that consumers of a share group work on.',
      bounded(lagSums(held, (lag) => lag.held ?? 0)),
    ),
    counter(
      'quorate_share_group_deliveries_total',
      'Records that consumers of a share group got. Each delivery of a record counts.',
      samples((counts) => counts.delivered),
    ),
    counter(
      'kafka_server_sharegroupmetrics_recordacknowledgements_total',
      'Acknowledgements of consumers of a share group for their records.',
      acknowledged,
    ),
    counter(
      'kafka_server_sharepartitionmetrics_acquisitionlocktimeout_total',
      'Records whose consumer did not acknowledge in time.',
      samples((counts) => counts.expired),
    ),
    counter(
      'kafka_server_sharegroupmetrics_deadletterqueuerecordcount_total',
      'Records that were copied to the topic for dead letters of a share group.',
      samples((counts) => counts.deadLetters),
    ),
  ]
}

function lagSums(lags: readonly ConsumerLag[], numberOf: (lag: ConsumerLag) => number): readonly Sample[] {
  const sums = new Map<string, { labels: { consumergroup: string; topic: string }; value: number }>()
  for (const lag of lags) {
    const { group, topic } = lag
    const key = JSON.stringify([group, topic])
    const sum = sums.get(key) ?? { labels: { consumergroup: group, topic }, value: 0 }
    sum.value += numberOf(lag)
    sums.set(key, sum)
  }
  return [...sums.values()]
}

export function bounded<Item>(items: readonly Item[]): readonly Item[] {
  return items.length > samplesMax ? [] : items
}

export function gauge(name: string, help: string, samples: readonly Sample[]): Family {
  return { name, help, type: 'gauge', samples }
}

export function counter(name: string, help: string, samples: readonly Sample[]): Family {
  return { name, help, type: 'counter', samples }
}

/** `transactions` begins with the oldest. */
export function transactionFamily(transactions: readonly OpenTransaction[]): Family {
  const ages = new Map<string, number>()
  for (const { topics, ageMs } of transactions)
    for (const topic of topics) if (!ages.has(topic)) ages.set(topic, ageMs)
  return gauge(
    'quorate_topic_transaction_age_seconds',
    'Age of the oldest unfinished transaction that this member coordinates. Consumers of committed records wait for it.',
    [
      { labels: {}, value: (transactions[0]?.ageMs ?? 0) / 1_000 },
      ...bounded([...ages]).map(([topic, ageMs]) => ({ labels: { topic }, value: ageMs / 1_000 })),
    ],
  )
}

export function webhookProblemFamily(problems: ReadonlyMap<string, string | undefined>): Family {
  return gauge(
    'quorate_webhook_failing',
    'Whether the last attempt of this member has failed, or the webhook has stopped by itself.',
    [...problems].map(([webhook, problem]) => ({
      labels: { webhook },
      value: Number(problem !== undefined),
    })),
  )
}

/** A webhook has no metric for its lag here, because its consumer group has one. */
export function webhookFamilies(counts: ReadonlyMap<string, Readonly<WebhookCounts>>): readonly Family[] {
  if (counts.size === 0) return []
  const family = (
    name: string,
    help: string,
    countOf: (each: Readonly<WebhookCounts>) => number,
  ): Family => ({
    name: `quorate_webhook_${name}_total`,
    help,
    type: 'counter',
    samples: [...counts].map(([webhook, each]) => ({ labels: { webhook }, value: countOf(each) })),
  })
  return [
    family('deliveries', 'Events that this member has delivered.', ({ delivered }) => delivered),
    family('failures', 'Failed attempts of this member to deliver an event.', ({ failed }) => failed),
    family('dead_letters', 'Events that this member has given up.', ({ deadLetters }) => deadLetters),
    family(
      'lost_events',
      'Events that this member has found deleted before their delivery.',
      ({ lost }) => lost,
    ),
  ]
}
