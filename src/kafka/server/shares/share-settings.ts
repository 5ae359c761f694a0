import type { Broker, Configuration, Topic } from '../../broker/index.ts'
import type { ShareLimits } from '../../share-groups/index.ts'
import { groupSettingOf } from '../settings/index.ts'
import type { SessionPartition } from './share-sessions.ts'

/** The configuration of a share group. */
export interface ShareSettings {
  readonly limits: ShareLimits
  /** A new group begins at the end of a partition, and not at its start. */
  readonly beginsAtEnd: boolean
  /** Its members get no records of open and aborted transactions. */
  readonly isCommittedOnly: boolean
  /** The name of the dead-letter topic. Empty: abandoned records are not copied. */
  readonly deadLetterTopic: string
  /** Dead letters have the content of the record, and not only its place. */
  readonly copiesRecords: boolean
}

/** Caches the parsed settings of each configuration. A change of a configuration replaces its object. */
const known = new WeakMap<Configuration, ShareSettings>()

/** Returns the settings that the leader of the partition follows. */
export function shareSettings(
  broker: Broker,
  { topic, partition, group }: { readonly topic: Topic; readonly partition: number; readonly group: string },
): ShareSettings {
  return settingsOf(broker.shareConfiguration(topic, partition, group))
}

/** Returns the limits as this node's catalog has them, which may be stale. They must not decide about deliveries. */
export function hintedShareLimits(broker: Broker, group: string): ShareLimits {
  return settingsOf(broker.groupConfiguration(group)).limits
}

/** Returns the shortest lock time in these partitions, for a response. A member plans its renewals by it. */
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
