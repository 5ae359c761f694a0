// The topics in which 0.3.0 and older releases have kept a queue, and what their records mean.
import { crc32c, utf8Encode } from '../../base/util/index.ts'
import { jobPriority, jobState } from '../../etcd/codec/index.ts'
import { topicOfQueue } from '../../etcd/job-service/index.ts'
import { jobLimits, shortened } from '../../etcd/jobs/index.ts'
import type { CommittedPage, CommittedRecord, Topic } from '../../kafka/broker/index.ts'
import { decodeSharePartition } from '../../kafka/share-groups/index.ts'
import {
  asDeadLetter,
  countOf,
  derivedId,
  headerOf,
  jobOfRecord,
  type Source,
  type WholeCopy,
} from '../job-bridge/index.ts'

/** The topic with this suffix marks an old queue, because an old program creates it last. */
const delayedSuffix = `${topicOfQueue('')}.delayed`
/** The longest id is that of a recurring job, which has the names of its queue and its schedule. */
const idLengthMax = 2 * jobLimits.textLength + 16
const countMax = 1e9
/** A queue has given these settings to its topics. */
export const oldTopicSettings: Configuration = {
  'retention.ms': '-1',
  'segment.bytes': `${16 * 1024 * 1024}`,
}

type Configuration = Readonly<Record<string, string>>

/** The topics of a cluster, or those of a backup. */
export interface TopicTable<Entry = Topic> {
  topic(name: string): Entry | undefined
  groupConfiguration(group: string): Configuration
}

type Delivery = ReturnType<typeof decodeSharePartition>['deliveries'][number]['delivery']

export function queueOfTopic({ name }: Topic): string | undefined {
  return name.endsWith(delayedSuffix) ? name.slice(0, -delayedSuffix.length) : undefined
}

/** Returns the queue that could have a topic of this name. */
export function oldQueueNamedBy(topic: string): string | undefined {
  return /^(.+)\.jobs(?:\.(?:delayed|high|low|dead))?$/.exec(topic)?.[1]
}

/**
 * Returns the topics of an old queue in the order in which a job passes through them, or none. Their records will be deleted, so
 * a name is not enough: the topic or its share group must have the settings that the queue has given it.
 */
export function topicsOf<Entry extends { readonly configuration: Configuration }>(
  broker: TopicTable<Entry>,
  queue: string,
): Entry[] {
  const normal = topicOfQueue(queue)
  const marked = (name: string, group: string): Entry | undefined => {
    const topic = broker.topic(name)
    if (topic === undefined) return undefined
    const hasOwnSettings = Object.entries(oldTopicSettings).every(
      ([key, value]) => topic.configuration[key] === value,
    )
    const hasOwnGroup =
      broker.groupConfiguration(group)['errors.deadletterqueue.topic.name'] === `${normal}.dead`
    return hasOwnGroup || hasOwnSettings ? topic : undefined
  }
  const delayed = marked(queue + delayedSuffix, normal)
  if (delayed === undefined) return []
  const [high, low] = [`${normal}.high`, `${normal}.low`].map((name) => marked(name, name))
  return [delayed, high, broker.topic(normal), low, broker.topic(`${normal}.dead`)].filter(
    (topic) => topic !== undefined,
  )
}

/** Whether workers have taken the records of this topic through a share group, which knows the ones that are done. */
export function isReadyTopic({ queue, topic }: Pick<Source, 'queue' | 'topic'>): boolean {
  return topic.name !== queue + delayedSuffix && !isDeadTopic({ queue, topic })
}

export function isDeadTopic({ queue, topic }: Pick<Source, 'queue' | 'topic'>): boolean {
  return topic.name === `${topicOfQueue(queue)}.dead`
}

/** Whether a worker has got a record of the page's partition and has not acknowledged it. */
export function hasRunningJobs({ share, start }: CommittedPage): boolean {
  const deliveries = share.length === 0 ? [] : decodeSharePartition(share).deliveries
  return deliveries.some(
    ({ end, delivery }) => end > start && delivery.kind === 'available' && delivery.count > 0,
  )
}

/** Returns the function that gives the job of each record of a page without its status, or undefined if the record is done. */
export function recordReader(
  broker: TopicTable,
  source: Source,
  page: CommittedPage,
  nowMs: number,
): (record: CommittedRecord) => WholeCopy | undefined {
  const share = page.share.length > 0 && isReadyTopic(source) ? decodeSharePartition(page.share) : undefined
  const deliveryOf = (offset: number): Delivery | undefined =>
    offset < (share?.startOffset ?? 0)
      ? { kind: 'done' }
      : share?.deliveries.find(({ end }) => offset < end)?.delivery
  const rank = source.topic.name.slice(topicOfQueue(source.queue).length + 1)
  return (record) => {
    const delivery = deliveryOf(record.offset)
    if (delivery?.kind === 'done') return undefined
    const number = (name: string): number => countOf(headerOf(record, name), countMax)
    const { job, status, ...plain } = jobOfRecord(source, record, nowMs, idLengthMax)
    const id = headerOf(record, 'job.id') ? job.id : (idAtOrigin(broker, source.queue, record) ?? job.id)
    const priority =
      job.priority === jobPriority.normal && (rank === 'high' || rank === 'low')
        ? jobPriority[rank]
        : job.priority
    const copy = {
      ...plain,
      job: { ...job, id, priority },
      status: { ...status, attempts: number('job.failures') },
      // An old worker writes the next record of a job before it removes the last one, so both may be there.
      hasOwnId: isUniqueId(source.queue, id),
      interruptions: number('job.interruptions') + Number((delivery?.count ?? 0) > 0),
      scheduledMs: countOf(headerOf(record, 'job.scheduled')),
    }
    if (status.state === jobState.dead || (!isDeadTopic(source) && delivery?.kind !== 'dead')) return copy
    const error =
      headerOf(record, 'job.error') ||
      headerOf(record, '__dlq.errors.message') ||
      'its share group has given it up'
    return {
      ...asDeadLetter(
        { ...copy, status: { ...copy.status, timeMs: status.dueMs } },
        shortened(error, jobLimits.errorLength),
      ),
      stack: shortened(headerOf(record, 'job.stack') ?? '', jobLimits.stackLength),
    }
  }
}

/** Returns the id that a dead letter has had before a share group has copied it. */
function idAtOrigin(broker: TopicTable, queue: string, record: CommittedRecord): string | undefined {
  const origin = (field: string): string | undefined => headerOf(record, `__dlq.errors.${field}`)
  const topic = origin('topic') === topicOfQueue(queue) ? broker.topic(topicOfQueue(queue)) : undefined
  return topic && derivedId([topic.id, countOf(origin('partition')), countOf(origin('offset'))], record.value)
}

/** Whether the queue has made the id for one job: for an occurrence, from the place of a record, or at random with a checksum. */
function isUniqueId(queue: string, id: string): boolean {
  if (id.startsWith(`${topicOfQueue(queue)}/`)) return /\/\d{13}$/.test(id)
  if (/^[\da-f]{32}-\d+-\d+-[\da-f]{1,8}$/.test(id)) return true
  const digits = id.slice(0, 24)
  return (
    id ===
    digits +
      crc32c(utf8Encode(digits + queue))
        .toString(16)
        .padStart(8, '0')
  )
}
