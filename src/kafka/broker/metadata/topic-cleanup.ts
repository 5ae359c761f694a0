import type { CompactionSettings } from '../../segments/index.ts'
import type { Retention } from '../../state/index.ts'
import type { TopicConfiguration } from '../contract/index.ts'

/** Kafka's defaults. Times without an entry are not limited. */
const defaults = {
  'cleanup.policy': 'delete',
  'retention.ms': 7 * 24 * 60 * 60 * 1_000,
  'retention.bytes': -1,
  'segment.ms': 7 * 24 * 60 * 60 * 1_000,
  'min.cleanable.dirty.ratio': 0.5,
  'min.compaction.lag.ms': 0,
  'max.compaction.lag.ms': Number.POSITIVE_INFINITY,
  'delete.retention.ms': 24 * 60 * 60 * 1_000,
} as const

/** A topic can have both policies: then it keeps the newest record of each key, and deletes that too when it is old. */
export function hasPolicy(configuration: TopicConfiguration, policy: 'compact' | 'delete'): boolean {
  return (configuration['cleanup.policy'] ?? defaults['cleanup.policy']).includes(policy)
}

/** When records expire. */
export function retentionOf(configuration: TopicConfiguration): Retention {
  if (!hasPolicy(configuration, 'delete')) return { retentionMs: undefined, retentionBytes: undefined }
  const limit = (name: 'retention.ms' | 'retention.bytes'): number | undefined => {
    const value = numberOf(configuration, name)
    return value < 0 ? undefined : value
  }
  return { retentionMs: limit('retention.ms'), retentionBytes: limit('retention.bytes') }
}

/** Whether only clients delete the records of a topic. Job queues and stream programs do that when they have passed them on. */
export function isNeverCleaned(configuration: TopicConfiguration): boolean {
  const { retentionMs, retentionBytes } = retentionOf(configuration)
  return retentionMs === undefined && retentionBytes === undefined && !hasPolicy(configuration, 'compact')
}

export function compactionSettingsOf(configuration: TopicConfiguration): CompactionSettings {
  return {
    dirtyRatioMin: numberOf(configuration, 'min.cleanable.dirty.ratio'),
    lagMsMin: numberOf(configuration, 'min.compaction.lag.ms'),
    lagMsMax: numberOf(configuration, 'max.compaction.lag.ms'),
    deleteRetentionMs: numberOf(configuration, 'delete.retention.ms'),
  }
}

/** Compaction runs at this interval, so shorter segments gain little. */
const compactionIntervalMs = 10_000

/**
 * Returns the age at which a segment is closed. Only closed segments are compacted, so `max.compaction.lag.ms` can lower it.
 *
 * A compacted partition keeps a file for each segment. So the more segments it has, the longer the next one lasts at least: 10 ms
 * with 10 segments, a second with 100, and at most the interval of compactions.
 */
export function segmentMsOf(configuration: TopicConfiguration, countSegments: () => number): number {
  const segmentMs = numberOf(configuration, 'segment.ms')
  if (!hasPolicy(configuration, 'compact')) return segmentMs
  const wantedMs = Math.min(segmentMs, numberOf(configuration, 'max.compaction.lag.ms'))
  if (wantedMs >= compactionIntervalMs) return wantedMs
  return Math.max(wantedMs, Math.min(Math.floor(countSegments() ** 2 / 10), compactionIntervalMs))
}

function numberOf(
  configuration: TopicConfiguration,
  name: Exclude<keyof typeof defaults, 'cleanup.policy'>,
): number {
  const value = configuration[name]
  return value === undefined ? defaults[name] : Number(value)
}
