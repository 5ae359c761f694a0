import { isQuorateError, present, QuorateError } from '../../base/util/index.ts'
import {
  configureGroup,
  configureTopic,
  createTopic,
  deleteRecords,
  describeShareGroup,
  findOffsets,
  groupSettings,
  type KafkaClient,
  offsetAt,
  type Position,
  RecordReader,
  type TopicPartition,
  topicConfiguration,
} from '../../kafka/client/index.ts'
import { compressionCodec } from '../../kafka/codec/index.ts'
import type { KafkaLink } from '../topics/index.ts'
import type { JobCounts } from './contract.ts'
import { type JobKeys, QueueKeys } from './keys.ts'
import { type JobState, levelCount, type Move, type StoredJob, stateOf } from './rules.ts'
import { Schedules } from './schedules.ts'
import { Statuses } from './statuses.ts'

/** A worker gets the whole batch with each of its jobs. */
const batchBytesMax = 16 * 1024
const writeTimeoutMs = 60_000
const pageBytesMax = 256 * 1024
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

export interface Page {
  readonly records: readonly StoredJob[]
  /** The offset of the next page. */
  readonly end: number
}

export interface DeadJob {
  readonly record: StoredJob
  readonly state: JobState
}

export interface DeadPage extends TopicPartition, Pick<Page, 'end'> {
  readonly jobs: readonly DeadJob[]
}

/** The three topics of a queue, the share groups of the same names that read two of them, and its keys. */
export class JobStore {
  readonly name: string
  readonly link: KafkaLink
  readonly topics: Readonly<Record<Move['to'], string>>
  readonly keys: QueueKeys
  readonly statuses: Statuses
  readonly schedules: Schedules
  #prepared: Promise<KafkaClient> | undefined

  constructor(link: KafkaLink, name: string, keys: JobKeys | undefined) {
    this.name = name
    this.link = link
    this.topics = { ready: `${name}.jobs`, delayed: `${name}.jobs.delayed`, dead: `${name}.jobs.dead` }
    this.keys = new QueueKeys(keys, this.topics)
    this.statuses = new Statuses(this.keys, () => link.time.wallMs())
    this.schedules = new Schedules(this.keys, link.time)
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
        if (isQuorateError(error, 'topic-not-found')) {
          this.#prepared = undefined
          client.forgetLeaders()
        }
        throw error
      }
    })
  }

  /** The topic of the levels comes last, so a program that finds it knows that the rest is done. */
  async #prepare(): Promise<KafkaClient> {
    const client = await this.link.client()
    const { ready, delayed, dead } = this.topics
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
    const { ready, delayed, dead } = this.topics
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

  /** Resolves when the record is durable. */
  write({ to, partition, record }: Move): Promise<void> {
    const delivery = {
      topic: this.topics[to],
      codec: compressionCodec.none,
      timeoutMs: writeTimeoutMs,
      batchBytesMax,
    }
    return new Promise((resolve, reject) =>
      this.link.publish(delivery, { ...record, partition }, { stored: () => resolve(), failed: reject }),
    )
  }

  /** The position must be before the end of its partition. Error: `offset-out-of-range` if it was deleted. */
  async read(client: KafkaClient, from: Position): Promise<Page> {
    const { decompress } = this.link.compression
    const reader = new RecordReader(client, [from], { decompress, partitionBytesMax: pageBytesMax })
    const batches: (readonly StoredJob[])[] = []
    let end = from.offset
    for await (const records of reader.read()) {
      const topicId = present(reader.topicIds.get(from.topic), 'a reader knows the topic that it has read')
      batches.push(records.map((record) => ({ ...record, topicId })))
      end = reader.positions[0]?.offset ?? end
      if (records.length === 0 && end > from.offset) break
    }
    return { records: batches.flat(), end }
  }

  /**
   * The dead letters that exist at the start of the call. The caller may delete a page before it takes the next. Error
   * `offset-out-of-range` if another call may have moved unread ones to the end.
   */
  async *deadPages(client: KafkaClient): AsyncGenerator<DeadPage, void, undefined> {
    const { name: topic, id: topicId } = present(
      (await client.topics([this.topics.ready]))[0],
      'a topic was found',
    )
    const places = await partitionsOf(client, this.topics.dead)
    const starts = await findOffsets(client, places, offsetAt.start)
    const ends = await findOffsets(client, places, offsetAt.end)
    for (const [i, place] of places.entries()) {
      for (let offset = starts[i] ?? 0, end = ends[i] ?? 0; offset < end; ) {
        const page = await this.read(client, { ...place, offset }).catch(async (error: unknown) => {
          if (!isQuorateError(error, 'offset-out-of-range')) throw error
          const [start = 0] = await findOffsets(client, [place], offsetAt.start)
          const [endNow] = await findOffsets(client, [place], offsetAt.end)
          if (start > offset && endNow === end) return { records: [], end: start }
          throw new QuorateError(error.code, 'another call has removed dead letters meanwhile; begin again')
        })
        offset = Math.min(page.end, end)
        const jobs = page.records
          .filter((record) => record.offset < end)
          .map((record) => ({ record, state: stateOf(record, { topic, topicId }) }))
        yield { ...place, jobs, end: offset }
      }
    }
  }

  /** Deletes the jobs before the first one that is not done. */
  async trim(client: KafkaClient): Promise<void> {
    const { ready: topic } = this.topics
    const partitions = (await describeShareGroup(client, topic))?.partitions ?? []
    const done = partitions.filter((each) => each.topic === topic && each.start > 0)
    await deleteRecords(
      client,
      done.map(({ partition, start }) => ({ topic, partition, offset: start })),
    )
  }

  /** The timestamp of the first record that is not done. One that is deleted during the call was done. */
  async oldestPendingMs(client: KafkaClient): Promise<number | undefined> {
    const { ready } = this.topics
    const places = await partitionsOf(client, ready)
    const shared = (await describeShareGroup(client, ready))?.partitions ?? []
    const starts = await findOffsets(client, places, offsetAt.start)
    const ends = await findOffsets(client, places, offsetAt.end, true)
    const times: number[] = []
    for (const [i, place] of places.entries()) {
      const done = shared.find(({ topic, partition }) => topic === ready && partition === place.partition)
      const offset = Math.max(done?.start ?? 0, starts[i] ?? 0)
      if (offset >= (ends[i] ?? 0)) continue
      const page = await this.read(client, { ...place, offset }).catch((error: unknown) => {
        if (!isQuorateError(error, 'offset-out-of-range')) throw error
      })
      if (page?.records[0] !== undefined) times.push(page.records[0].timestamp)
    }
    return times.length === 0 ? undefined : Math.min(...times)
  }

  /** A job is written to its next place before it leaves the last. So none is missed if the ends are read after all else. */
  async counts(client: KafkaClient): Promise<JobCounts> {
    const { ready, delayed, dead } = this.topics
    const places = await partitionsOf(client, ready, delayed, dead)
    const [starts, endsBefore] = await Promise.all([
      findOffsets(client, places, offsetAt.start),
      findOffsets(client, places, offsetAt.end),
    ])
    const shared = (await describeShareGroup(client, ready))?.partitions ?? []
    const ends = await findOffsets(client, places, offsetAt.end)
    const countIn = (name: string): number =>
      places.reduce((sum, { topic, partition }, i) => {
        if (topic !== name) return sum
        const lag = shared.find((each) => each.topic === topic && each.partition === partition)?.records
        return sum + (ends[i] ?? 0) - (lag === undefined ? (starts[i] ?? 0) : (endsBefore[i] ?? 0) - lag)
      }, 0)
    return { pending: countIn(ready), delayed: countIn(delayed), dead: countIn(dead) }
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

async function partitionsOf(client: KafkaClient, ...names: readonly string[]): Promise<TopicPartition[]> {
  const topics = await client.topics(names)
  return topics.flatMap(({ name: topic, partitions }) =>
    partitions.map((_, partition) => ({ topic, partition })),
  )
}
