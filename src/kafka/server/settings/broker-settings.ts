import { type GroupSetting, long } from './setting-kinds.ts'

/** The settings that Kafka has in the configuration of a broker. Each member has its own, from its flags. */
export interface BrokerSettings {
  /** `num.partitions`: the partitions of a topic that is created without a number. */
  readonly partitionCount: number
  /** `auto.create.topics.enable` */
  readonly createsTopics: boolean
  /** `delete.topic.enable` */
  readonly deletesTopics: boolean
  /** `transaction.max.timeout.ms` */
  readonly transactionTimeoutMsMax: number
}

/** The defaults of Kafka. */
export const defaultBrokerSettings: BrokerSettings = {
  partitionCount: 1,
  createsTopics: true,
  deletesTopics: true,
  transactionTimeoutMsMax: 900_000,
}

function rate(documentation: string): GroupSetting {
  return { kind: long(0), defaultValue: undefined, isSensitive: false, documentation }
}

/** The settings of a broker that clients can change. kafka-reassign-partitions.sh sets and removes them. */
export const throttleSettings: ReadonlyMap<string, GroupSetting> = new Map([
  [
    'follower.replication.throttled.rate',
    rate('Bytes a second that this broker fetches during a reassignment.'),
  ],
  [
    'leader.replication.throttled.rate',
    rate('Bytes a second of log entries that this broker sends during a reassignment.'),
  ],
  ['replica.alter.log.dirs.io.max.bytes.per.second', rate('Stored, but without effect in Quorate.')],
])

/** A setting as DescribeConfigs shows it for a broker. */
export interface BrokerSetting {
  readonly name: string
  readonly type: 'boolean' | 'int'
  readonly value: string
  readonly isDefault: boolean
}

const kafkaNames = {
  partitionCount: 'num.partitions',
  createsTopics: 'auto.create.topics.enable',
  deletesTopics: 'delete.topic.enable',
  transactionTimeoutMsMax: 'transaction.max.timeout.ms',
} as const satisfies Record<keyof BrokerSettings, string>

/** The settings that tools read before they create a topic. */
export function brokerConfiguration(settings: BrokerSettings, replicationFactor: number): BrokerSetting[] {
  const own = (Object.keys(kafkaNames) as (keyof BrokerSettings)[]).map(
    (key): BrokerSetting => ({
      name: kafkaNames[key],
      type: typeof settings[key] === 'boolean' ? 'boolean' : 'int',
      value: String(settings[key]),
      isDefault: settings[key] === defaultBrokerSettings[key],
    }),
  )
  return [
    ...own,
    { name: 'default.replication.factor', type: 'int', value: String(replicationFactor), isDefault: true },
  ]
}
