import { jobState } from '../../etcd/codec/index.ts'
import type { CommittedPage, CommittedRecord } from '../../kafka/broker/index.ts'
import { countOf, headerOf, type Source, type Translation, type WholeCopy } from '../job-bridge/index.ts'
import { KeyChanges } from './key-changes.ts'
import { isMigrated, type MigratingNode } from './migrating-node.ts'
import { fenceWith, fieldsOf, formats, keysOf, withStatus } from './old-job-keys.ts'
import { isDeadTopic, recordReader } from './old-job-records.ts'
import type { OldKeyCopier } from './old-key-copier.ts'

/** Returns the translation for a page of an old queue. It joins each record with the key of its status, and fences that key. */
export function oldTranslationOf(
  node: MigratingNode,
  copier: OldKeyCopier,
  source: Source,
  page: CommittedPage,
): Translation {
  const { broker, core, time } = node
  const { queue, topic, partition } = source
  const changes = new KeyChanges(core)
  const keys = keysOf(queue)
  const removalValue = isDeadTopic(source) ? changes.get(keys.removal) : undefined
  const removal = removalValue && fieldsOf(removalValue)
  const removedEnd =
    removal?.topicId === topic.id && removal.partition === partition ? countOf(removal.offset) : 0
  const read = recordReader(broker, source, page, time.wallMs())
  // Before the end of the migration, only a plain job can have the same id, and that must not displace this one.
  const hasOwnId = isMigrated(node, queue)
  const jobOf = (record: CommittedRecord): WholeCopy | undefined => {
    const copy = record.offset < removedEnd ? undefined : read(record)
    const token = headerOf(record, 'job.token')
    if (copy === undefined || !token) return copy
    const key = keys.ids + JSON.stringify(copy.job.id)
    const value = changes.get(key)
    const fields = value && fieldsOf(value)
    if (fields?.token !== token) {
      // A dead letter was listed without its status too. A key that cannot be read says nothing about the record.
      const isUnread =
        fields !== undefined && fields.format !== formats.old && fields.format !== formats.fence
      return isUnread || (isDeadTopic(source) && copy.status.state === jobState.dead)
        ? { ...copy, hasOwnId: false }
        : undefined
    }
    if (fields.format === formats.fence) return undefined
    changes.put(key, fenceWith({ token }))
    return { ...withStatus(copy, fields), hasOwnId }
  }
  return { jobOf, transaction: () => copier.withLease(changes) }
}
