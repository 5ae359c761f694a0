import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import {
  configureGroup,
  configureTopic,
  createTopic,
  deleteRecords,
  describeShareGroup,
  groupSettings,
  type KafkaClient,
  topicConfiguration,
} from '../../kafka/client/index.ts'
import { type JobKeys, levelCount, Queue } from '../../kafka/jobs/index.ts'
import type { KafkaLink } from '../topics/index.ts'
import { Schedules } from './schedules.ts'

/** The time in which a worker renews its locks at a new leader. It waits ten seconds for a silent one. */
export const redeliveryMs = 15_000

/** Nothing expires: workers delete what is done, which frees whole segments. */
const topicSettings: ReadonlyMap<string, string> = new Map([
  ['cleanup.policy', 'delete'],
  ['retention.ms', '-1'],
  ['retention.bytes', '-1'],
  ['segment.bytes', `${16 * 1024 * 1024}`],
])
const fromStart = { 'share.auto.offset.reset': 'earliest', 'share.isolation.level': 'read_committed' }

/** A queue as a program uses it: it creates the topics and the share groups of the same names, and trims them. */
export class JobStore {
  readonly link: KafkaLink
  readonly queue: Queue
  readonly schedules: Schedules
  #prepared: Promise<KafkaClient> | undefined

  constructor(link: KafkaLink, name: string, keys: JobKeys | undefined) {
    this.link = link
    this.queue = new Queue(link, name, keys)
    this.schedules = new Schedules(this.queue.keys, link.time)
  }

  /** Returns the shared client when the topics exist. */
  prepare(): Promise<KafkaClient> {
    this.#prepared ??= this.#prepare().catch((error: unknown) => {
      this.#prepared = undefined
      throw error
    })
    return this.#prepared
  }

  /** Runs a call of the user. If somebody has deleted a topic, the call fails, and the next one creates it again. */
  run<T>(signal: AbortSignal | undefined, work: (client: KafkaClient) => Promise<T>): Promise<T> {
    return this.link.calls.run(signal, async () => {
      const client = await this.prepare()
      try {
        return await work(client)
      } catch (error) {
        this.noteFailure(error)
        throw error
      }
    })
  }

  /** A call that has used the topics has failed. */
  noteFailure(error: unknown): void {
    if (!isQuorateError(error, 'topic-not-found')) return
    this.#prepared?.then(
      (client) => client.forgetLeaders(),
      () => undefined,
    )
    this.#prepared = undefined
  }

  /** The topic of the levels comes last, so a program that finds it knows that the rest is done. */
  async #prepare(): Promise<KafkaClient> {
    const client = await this.link.client()
    const { ready, delayed, dead } = this.queue.topics
    try {
      await client.byLeader([ready, delayed, dead].map((topic) => ({ topic, partition: 0 })))
    } catch (error) {
      if (!isQuorateError(error, 'topic-not-found')) throw error
      for (const name of [ready, dead, delayed]) await refuseTable(client, name)
      await this.configureGroups(client)
      for (const name of [ready, dead, delayed]) await create(client, name, name === delayed ? levelCount : 1)
    }
    return client
  }

  /** Sets what the guarantees need. Operators may change the rest. */
  async configureGroups(client: KafkaClient): Promise<void> {
    const { ready, delayed, dead } = this.queue.topics
    const wanted = [
      {
        ...fromStart,
        'errors.deadletterqueue.topic.name': dead,
        'errors.deadletterqueue.copy.record.enable': 'true',
        'share.partition.max.record.locks': '10000',
        'share.redelivery.delay.ms': `${redeliveryMs}`,
        // Only for a record that no worker manages to write back.
        'share.delivery.count.limit': '20',
      },
      {
        ...fromStart,
        'share.partition.max.record.locks': '1',
        'share.redelivery.delay.ms': '1000',
        'share.delivery.count.limit': '1000',
        'share.record.lock.duration.ms': '10000',
      },
    ]
    const found = await groupSettings(client, [ready, delayed]).catch((error: unknown) => {
      // Before Kafka 4, groups have no settings.
      if (isQuorateError(error, 'invalid-argument')) return []
      throw error
    })
    for (const [i, group] of [ready, delayed].entries()) {
      const values = new Map(found[i]?.map(({ name, value }) => [name, value]))
      const changes = Object.entries(wanted[i] ?? {}).filter(([name, value]) => values.get(name) !== value)
      const lacking = changes.map(([name]) => name).filter((name) => !values.has(name))
      if (lacking.length > 0) {
        const text = `jobs need a Quorate server; the share groups of this one lack ${lacking.join(', ')}`
        throw new QuorateError('unimplemented', text)
      }
      if (changes.length > 0) await configureGroup(client, group, new Map(changes))
    }
  }

  /** Deletes the jobs before the first one that is not done. */
  async trim(client: KafkaClient): Promise<void> {
    const { ready: topic } = this.queue.topics
    const partitions = (await describeShareGroup(client, topic))?.partitions ?? []
    const done = partitions.filter((each) => each.topic === topic && each.start > 0)
    await deleteRecords(
      client,
      done.map(({ partition, start }) => ({ topic, partition, offset: start })),
    )
  }
}

/**
 * A queue takes over topics that have its names, and its workers delete their records. A compacted one is somebody's table, which
 * no producer of jobs has created on the way. Error `invalid-argument`.
 */
async function refuseTable(client: KafkaClient, name: string): Promise<void> {
  try {
    await client.topics([name])
    const policy = (await topicConfiguration(client, name)).find((each) => each.name === 'cleanup.policy')
    if (policy?.isOwn !== true || !policy.value?.includes('compact')) return
  } catch (error) {
    if (isQuorateError(error, 'topic-not-found')) return
    throw error
  }
  const text = `the topic ${name} is compacted, and a queue would delete its records; give the queue another name`
  throw new QuorateError('invalid-argument', text)
}

/** A topic that a producer has created on the way would lose jobs to its retention. */
async function create(client: KafkaClient, name: string, partitions: number): Promise<void> {
  await client.retry(async () => {
    try {
      await createTopic(client, { name, partitions, replicas: undefined, configuration: topicSettings })
    } catch (error) {
      if (!isQuorateError(error, 'topic-exists')) throw error
      await configureTopic(client, name, topicSettings)
    }
  })
}
