import type { Topic, TopicConfiguration } from '../../broker/index.ts'
import {
  boolean,
  canonicalValue,
  int,
  int64Max,
  long,
  type SettingKind,
  valueProblem,
  word,
} from './setting-kinds.ts'

/**
 * The configuration of topics: the names that Kafka 4 knows, with its defaults and rules, and some of our own. A topic stores
 * only what differs from the defaults. docs/reference/compatibility/kafka.md says what each name does here.
 */

export interface TopicSetting {
  readonly kind: SettingKind
  readonly defaultValue: string
  /** Name of the default in the configuration of a broker. */
  readonly brokerName: string
  /** The setting changes what this server does. Others are only stored and shown, so that tools which set them work. */
  readonly hasEffect: boolean
}

function effective(kind: SettingKind, defaultValue: string, brokerName: string): TopicSetting {
  return { kind, defaultValue, brokerName, hasEffect: true }
}
function ineffective(kind: SettingKind, defaultValue: string, brokerName: string): TopicSetting {
  return { kind, defaultValue, brokerName, hasEffect: false }
}

/** All settings of topics. Source: TopicConfig and LogConfig of Kafka 4.x. */
export const topicSettings: ReadonlyMap<string, TopicSetting> = new Map([
  [
    'cleanup.policy',
    effective({ type: 'list', words: ['compact', 'delete'] }, 'delete', 'log.cleanup.policy'),
  ],
  ['compression.gzip.level', ineffective(int(-1, 9), '-1', 'compression.gzip.level')],
  ['compression.lz4.level', ineffective(int(1, 17), '9', 'compression.lz4.level')],
  [
    'compression.type',
    ineffective(
      word('uncompressed', 'zstd', 'lz4', 'snappy', 'gzip', 'producer'),
      'producer',
      'compression.type',
    ),
  ],
  ['compression.zstd.level', ineffective(int(-131_072, 22), '3', 'compression.zstd.level')],
  ['delete.retention.ms', effective(long(0), '86400000', 'log.cleaner.delete.retention.ms')],
  ['file.delete.delay.ms', ineffective(long(0), '60000', 'log.segment.delete.delay.ms')],
  ['flush.messages', ineffective(long(1), int64Max, 'log.flush.interval.messages')],
  ['flush.ms', ineffective(long(0), int64Max, 'log.flush.interval.ms')],
  ['follower.replication.throttled.replicas', ineffective({ type: 'string' }, '', '')],
  ['index.interval.bytes', ineffective(int(0), '4096', 'log.index.interval.bytes')],
  ['leader.replication.throttled.replicas', ineffective({ type: 'string' }, '', '')],
  ['local.retention.bytes', ineffective(long(-2), '-2', 'log.local.retention.bytes')],
  ['local.retention.ms', ineffective(long(-2), '-2', 'log.local.retention.ms')],
  ['max.compaction.lag.ms', effective(long(1), int64Max, 'log.cleaner.max.compaction.lag.ms')],
  ['max.message.bytes', effective(int(0), '1048588', 'message.max.bytes')],
  ['message.timestamp.after.max.ms', effective(long(0), '3600000', 'log.message.timestamp.after.max.ms')],
  ['message.timestamp.before.max.ms', effective(long(0), int64Max, 'log.message.timestamp.before.max.ms')],
  [
    'message.timestamp.type',
    effective(word('CreateTime', 'LogAppendTime'), 'CreateTime', 'log.message.timestamp.type'),
  ],
  [
    'min.cleanable.dirty.ratio',
    effective({ type: 'double', min: 0, max: 1 }, '0.5', 'log.cleaner.min.cleanable.ratio'),
  ],
  ['min.compaction.lag.ms', effective(long(0), '0', 'log.cleaner.min.compaction.lag.ms')],
  ['min.insync.replicas', ineffective(int(1), '1', 'min.insync.replicas')],
  ['preallocate', ineffective(boolean, 'false', 'log.preallocate')],
  ['quorate.backlog.bytes', effective(long(-1), '-1', '')],
  ['quorate.backlog.policy', effective(word('block', 'reject', 'drop'), 'block', '')],
  ['remote.log.copy.disable', ineffective(boolean, 'false', '')],
  ['remote.log.delete.on.disable', ineffective(boolean, 'false', '')],
  ['remote.storage.enable', ineffective(boolean, 'false', '')],
  ['retention.bytes', effective(long(-1), '-1', 'log.retention.bytes')],
  ['retention.ms', effective(long(-1), '604800000', 'log.retention.ms')],
  ['segment.bytes', effective(int(1_048_576), '1073741824', 'log.segment.bytes')],
  ['segment.index.bytes', ineffective(int(4), '10485760', 'log.index.size.max.bytes')],
  ['segment.jitter.ms', ineffective(long(0), '0', 'log.roll.jitter.ms')],
  ['segment.ms', effective(long(1), '604800000', 'log.roll.ms')],
  ['unclean.leader.election.enable', ineffective(boolean, 'false', 'unclean.leader.election.enable')],
])

/** The setting with the default that it has for this topic. */
export function settingFor({ limitsFutureTimes }: Topic, name: string, setting: TopicSetting): TopicSetting {
  const isUnlimited = name === 'message.timestamp.after.max.ms' && limitsFutureTimes === undefined
  return isUnlimited ? { ...setting, defaultValue: int64Max } : setting
}

/** Kafka's brokers have these unset, and take the value from a setting with another unit or from a constant. */
const unsetInBrokers = ['log.retention.ms', 'log.roll.ms', 'log.roll.jitter.ms', 'log.flush.interval.ms']

/** Whether Kafka lists the default among the synonyms of the setting. */
export function hasBrokerDefault({ brokerName }: TopicSetting): boolean {
  return brokerName !== '' && !unsetInBrokers.includes(brokerName)
}

/** Why Kafka refuses this value; undefined if it accepts it. */
export function settingProblem(name: string, value: string): string | undefined {
  const setting = topicSettings.get(name)
  if (setting === undefined) return `Kafka has no topic configuration "${name}"`
  return valueProblem(name, setting.kind, value)
}

/** The form in which a value is checked, stored and shown. */
export function canonicalSetting(name: string, value: string): string {
  return canonicalValue(topicSettings.get(name)?.kind, value)
}

/** The value that has an effect for this topic: its own, or the default. */
export function settingOf(configuration: TopicConfiguration, name: string): string {
  return configuration[name] ?? topicSettings.get(name)?.defaultValue ?? ''
}

export function isCompacted({ configuration }: Topic): boolean {
  return settingOf(configuration, 'cleanup.policy').includes('compact')
}

/** The numbers by which DescribeConfigs says where a value comes from. */
export const settingSources = {
  topic: 1,
  changedBroker: 2,
  allBrokers: 3,
  broker: 4,
  default: 5,
  group: 8,
} as const
