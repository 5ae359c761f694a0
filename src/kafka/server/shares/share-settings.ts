import type { Broker, Configuration, Topic } from '../../broker/index.ts'
import type { ShareLimits } from '../../share-groups/index.ts'
import { groupSettingOf } from '../settings/index.ts'
import type { SessionPartition } from './share-sessions.ts'

/** The configuration of a share group. */
export interface ShareSettings {
  readonly limits: ShareLimits
  /** The start of a new group in a partition. */
  readonly beginsAtEnd: boolean
  /** Its members get no records of open and aborted transactions. */
  readonly isCommittedOnly: boolean
  /** The dead-letter topic. Empty: they are not copied. */
  readonly deadLetterTopic: string
  /** Dead letters have the content of the record, and not only its place. */
  readonly copiesRecords: boolean
}

/** A configuration that was read before. A change replaces its object. */
const known = new WeakMap<Configuration, ShareSettings>()

/** Those that the leader of the partition follows. */
export function shareSettings(
  broker: Broker,
  { topic, partition, group }: { readonly topic: Topic; readonly partition: number; readonly group: string },
): ShareSettings {
  return settingsOf(broker.shareConfiguration(topic, partition, group))
}

/** As far as this node's catalog knows them. No record is delivered or given up by these. */
export function hintedShareLimits(broker: Broker, group: string): ShareLimits {
  return settingsOf(broker.groupConfiguration(group)).limits
}

/** For the response about these partitions: the time for which their leader locks records. A member plans its renewals by it. */
export function lockMsIn(broker: Broker, group: string, partitions: Iterable<SessionPartition>): number {
  let least = Number.POSITIVE_INFINITY
  for (const { topicId, partition } of partitions) {
    const topic = broker.topicById(topicId)
    if (topic?.partitions[partition] !== undefined)
      least = Math.min(least, shareSettings(broker, { topic, partition, group }).limits.lockMs)
  }
  return Number.isFinite(least) ? least : hintedShareLimits(broker, group).lockMs
}

function settingsOf(configuration: Configuration): ShareSettings {
  const before = known.get(configuration)
  if (before !== undefined) return before
  const textOf = (name: string): string => groupSettingOf(configuration, name) ?? ''
  const deadLetterTopic = textOf('errors.deadletterqueue.topic.name')
  const settings = {
    limits: {
      lockMs: Number(textOf('share.record.lock.duration.ms')),
      deliveriesMax: Number(textOf('share.delivery.count.limit')),
      openMax: Number(textOf('share.partition.max.record.locks')),
      retryDelayMs: Number(textOf('share.redelivery.delay.ms')),
      hasDeadLetters: deadLetterTopic !== '',
    },
    beginsAtEnd: textOf('share.auto.offset.reset') === 'latest',
    isCommittedOnly: textOf('share.isolation.level') === 'read_committed',
    deadLetterTopic,
    copiesRecords: textOf('errors.deadletterqueue.copy.record.enable').toLowerCase() === 'true',
  }
  known.set(configuration, settings)
  return settings
}
