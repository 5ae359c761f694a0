import type { Configuration } from '../../broker/index.ts'
import { boolean, type GroupSetting, int, type SettingKind, valueProblem, word } from './setting-kinds.ts'
import { topicNameProblem } from './topic-name.ts'
import { webhookSettings } from './webhook-settings.ts'

/**
 * The configuration of consumer groups: names, defaults and rules. A group stores only what differs from the defaults, and it has
 * a configuration before its first member joins.
 */

const sessionTimeout = 'consumer.session.timeout.ms'
const heartbeatInterval = 'consumer.heartbeat.interval.ms'
const shareSessionTimeout = 'share.session.timeout.ms'
const shareHeartbeatInterval = 'share.heartbeat.interval.ms'

function setting(kind: SettingKind, defaultValue: string, documentation: string): GroupSetting {
  return { kind, defaultValue, isSensitive: false, documentation }
}

/**
 * The settings of share groups. Sources: Kafka 4.2, `errors.*` of KIP-1191 and Kafka 4.4. Only the retry delay is not Kafka's.
 */
const shareGroupSettings: readonly (readonly [string, GroupSetting])[] = [
  [
    'errors.deadletterqueue.copy.record.enable',
    setting(
      boolean,
      'true',
      'Dead letters have the key, the value and the headers of the record. False: only its place.',
    ),
  ],
  [
    'errors.deadletterqueue.topic.name',
    {
      kind: { type: 'string' },
      defaultValue: '',
      check: (value) => (value === '' ? undefined : topicNameProblem(value)),
      isSensitive: false,
      documentation: 'Topic for records that a share group has given up. Empty: they are not copied.',
    },
  ],
  [
    'share.auto.offset.reset',
    setting(word('latest', 'earliest'), 'latest', 'Where a share group begins in a partition.'),
  ],
  [
    'share.delivery.count.limit',
    setting(int(1, 1_000), '5', 'A record that was delivered so often without being accepted is given up.'),
  ],
  [
    shareHeartbeatInterval,
    setting(int(100, 60_000), '5000', 'Time between heartbeats of the members of a share group.'),
  ],
  [
    'share.isolation.level',
    setting(
      word('read_uncommitted', 'read_committed'),
      'read_uncommitted',
      'With read_committed, a share group gets no records of open and aborted transactions.',
    ),
  ],
  [
    'share.partition.max.record.locks',
    setting(
      int(1, 10_000),
      '2000',
      'Records of a partition that may be delivered and not done at the same time.',
    ),
  ],
  [
    'share.record.lock.duration.ms',
    setting(
      int(100, 3_600_000),
      '30000',
      'A record that was not acknowledged after this time is for another member.',
    ),
  ],
  [
    'share.redelivery.delay.ms',
    setting(int(0, 86_400_000), '0', 'Time until a record that was not accepted is delivered again.'),
  ],
  [
    shareSessionTimeout,
    setting(
      int(1_000, 1_800_000),
      '45000',
      'A member of a share group that is silent for this long is removed.',
    ),
  ],
]

/**
 * All settings of groups, in alphabetical order. Source of the names `consumer.*`: GroupConfig of Kafka 4.2, whose brokers have
 * narrower limits.
 */
export const groupSettings: ReadonlyMap<string, GroupSetting> = new Map<string, GroupSetting>([
  [
    heartbeatInterval,
    {
      kind: int(100, 60_000),
      defaultValue: '5000',
      isSensitive: false,
      documentation:
        'Time between heartbeats in the newer group protocol. Unless it is set, small clusters use less than the default.',
    },
  ],
  [
    sessionTimeout,
    {
      kind: int(1_000, 1_800_000),
      defaultValue: '45000',
      isSensitive: false,
      documentation: 'A member of the newer group protocol that is silent for this long is removed.',
    },
  ],
  ...shareGroupSettings,
  ...webhookSettings,
])

/** Why this configuration is refused; undefined if it is accepted. */
export function groupConfigurationProblem(configuration: Configuration): string | undefined {
  for (const [name, value] of Object.entries(configuration)) {
    const setting = groupSettings.get(name)
    if (setting === undefined) return `there is no group configuration "${name}"`
    const { kind, check, isSensitive } = setting
    const problem = valueProblem(name, kind, value, isSensitive) ?? check?.(value)
    if (problem !== undefined) return problem
  }
  const numberOf = (name: string): number => Number(groupSettingOf(configuration, name))
  for (const [interval, timeout] of [
    [heartbeatInterval, sessionTimeout],
    [shareHeartbeatInterval, shareSessionTimeout],
  ] as const)
    if (numberOf(interval) >= numberOf(timeout)) return `${timeout} must be greater than ${interval}`
  return undefined
}

/** The value that has an effect for this group: its own, or the default. */
export function groupSettingOf(configuration: Configuration, name: string): string | undefined {
  return configuration[name] ?? groupSettings.get(name)?.defaultValue
}

export interface MemberTimes {
  readonly sessionTimeoutMs: number | undefined
  readonly heartbeatIntervalMs: number | undefined
}

/** The timeouts of the newer protocol, and of share groups. Undefined: not set. */
export function memberTimesOf(configuration: Configuration, isShared: boolean): MemberTimes {
  const timeOf = (name: string): number | undefined => {
    const value = Number(configuration[name])
    return Number.isSafeInteger(value) ? value : undefined
  }
  return {
    sessionTimeoutMs: timeOf(isShared ? shareSessionTimeout : sessionTimeout),
    heartbeatIntervalMs: timeOf(isShared ? shareHeartbeatInterval : heartbeatInterval),
  }
}
