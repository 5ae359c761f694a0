import type { Time } from '../../base/io/index.ts'
import { copyBytes, isQuorateError, present, QuorateError } from '../../base/util/index.ts'
import {
  costOf,
  type Delivery,
  deleteRecords,
  describeShareGroup,
  findOffsets,
  type KafkaClient,
  type OutgoingRecord,
  offsetAt,
  type Position,
  type ReadOptions,
  type Receipt,
  type ReceivedRecord,
  RecordReader,
  type TopicPartition,
} from '../client/index.ts'
import { compressionCodec } from '../codec/index.ts'
import type { JobCounts, QueueSettings } from './contract.ts'
import { type KeyAccess, QueueKeys } from './keys.ts'
import { type JobState, type Move, moveOf, revived, type StoredJob, stateOf, withId } from './rules.ts'
import { Statuses } from './statuses.ts'

/** A worker gets the whole batch with each of its jobs. */
const batchBytesMax = 16 * 1024
const writeTimeoutMs = 60_000
const pageBytesMax = 256 * 1024
/** The memory of a page, which may have been compressed. */
const pageCostBytesMax = 2 * 1024 * 1024
/** A program creates this topic last. */
const delayedSuffix = '.jobs.delayed'

export const defaultSettings: QueueSettings = { isPaused: false, rateLimit: undefined }

/** What a queue needs of a program or a node, besides a client. */
export interface QueueLink {
  readonly time: Time
  readonly compression: Pick<ReadOptions, 'decompress'>
  /** `decompress` uses the memory of a batch again when the reader has left it. */
  readonly borrowsRecords?: boolean
  publish(delivery: Delivery, record: OutgoingRecord, receipt: Receipt): void
}

export interface Page {
  readonly records: readonly StoredJob[]
  /** The offset of the next page. */
  readonly end: number
}

export interface DeadJob {
  readonly record: StoredJob
  readonly state: JobState
}

/** Offsets in the topic of the dead letters. */
export interface DeadRange {
  readonly partition: number
  readonly start: number
  readonly end: number
}

export interface DeadPage extends DeadRange {
  readonly jobs: readonly DeadJob[]
}

export type Removal = 'retry' | 'delete'

/** The queues that the client's user may see, in the order of their names. */
export async function queueNames(client: KafkaClient): Promise<string[]> {
  const topics = await client.topics()
  return topics
    .flatMap(({ name }) => (name.endsWith(delayedSuffix) ? name.slice(0, -delayedSuffix.length) : []))
    .sort()
}

/** The three topics of a queue, and its keys. It creates no topic. */
export class Queue {
  readonly name: string
  readonly topics: Readonly<Record<Move['to'], string>>
  readonly keys: QueueKeys
  readonly statuses: Statuses
  readonly #link: QueueLink

  constructor(link: QueueLink, name: string, keys: KeyAccess | undefined) {
    this.name = name
    this.#link = link
    this.topics = { ready: `${name}.jobs`, delayed: name + delayedSuffix, dead: `${name}.jobs.dead` }
    this.keys = new QueueKeys(keys, this.topics)
    this.statuses = new Statuses(this.keys, () => link.time.wallMs())
  }

  async settings(): Promise<QueueSettings> {
    return { ...defaultSettings, ...(await this.keys.get<QueueSettings>(this.keys.settings)) }
  }

  changeSettings(changes: Partial<QueueSettings>): Promise<void> {
    return this.keys.change<QueueSettings, void>(this.keys.settings, (old, { put }) => {
      put({ ...defaultSettings, ...old, ...changes })
    })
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
      this.#link.publish(delivery, { ...record, partition }, { stored: () => resolve(), failed: reject }),
    )
  }

  /** The position must be before the end of its partition. Error: `offset-out-of-range` if it was deleted. */
  async read(
    client: KafkaClient,
    from: Position,
    countMax: number = Number.POSITIVE_INFINITY,
  ): Promise<Page> {
    const { compression, borrowsRecords = false } = this.#link
    const partitionBytesMax = Math.min(pageBytesMax, countMax * batchBytesMax)
    const reader = new RecordReader(client, [from], { decompress: compression.decompress, partitionBytesMax })
    const records: StoredJob[] = []
    let end = from.offset
    let costBytes = 0
    for await (const batch of reader.read()) {
      const topicId = present(reader.topicIds.get(from.topic), 'a reader knows the topic that it has read')
      for (const record of batch) {
        records.push({ ...(borrowsRecords ? copied(record) : record), topicId })
        costBytes += costOf(record)
        if (records.length >= countMax || costBytes >= pageCostBytesMax)
          return { records, end: record.offset + 1 }
      }
      end = reader.positions[0]?.offset ?? end
      if (batch.length === 0 && end > from.offset) break
    }
    return { records, end }
  }

  /** The offsets of the dead letters, in each partition that has some. */
  async deadRanges(client: KafkaClient): Promise<DeadRange[]> {
    const places = await partitionsOf(client, this.topics.dead)
    const starts = await findOffsets(client, places, offsetAt.start)
    const ends = await findOffsets(client, places, offsetAt.end)
    return places
      .map(({ partition }, i) => ({ partition, start: starts[i] ?? 0, end: ends[i] ?? 0 }))
      .filter(({ start, end }) => start < end)
  }

  /** The first letters of a range that is not empty. Error: `offset-out-of-range` if they were removed. */
  async deadPage(
    client: KafkaClient,
    { partition, start, end }: DeadRange,
    countMax?: number,
  ): Promise<DeadPage> {
    const ready = present((await client.topics([this.topics.ready]))[0], 'a topic was found')
    const page = await this.read(client, { topic: this.topics.dead, partition, offset: start }, countMax)
    const jobs = page.records
      .filter((record) => record.offset < end)
      .map((record) => ({ record, state: stateOf(record, { topic: ready.name, topicId: ready.id }) }))
    return { partition, start, end: Math.min(page.end, end), jobs }
  }

  /**
   * The dead letters that exist at the start of the call. The caller may delete a page before it takes the next. Error
   * `offset-out-of-range` if another call may have moved unread ones to the end.
   */
  async *deadPages(client: KafkaClient): AsyncGenerator<DeadPage, void, undefined> {
    for (const { partition, start: first, end } of await this.deadRanges(client)) {
      const place = { topic: this.topics.dead, partition }
      for (let start = first; start < end; ) {
        const page = await this.deadPage(client, { partition, start, end }).catch(async (error: unknown) => {
          if (!isQuorateError(error, 'offset-out-of-range')) throw error
          const [startNow = 0] = await findOffsets(client, [place], offsetAt.start)
          const [endNow] = await findOffsets(client, [place], offsetAt.end)
          if (startNow > start && endNow === end) return { partition, start, end: startNow, jobs: [] }
          throw new QuorateError(error.code, 'another call has removed dead letters meanwhile; begin again')
        })
        start = page.end
        yield page
      }
    }
  }

  /**
   * Retries or deletes the `selected` letters of the first page of a partition. Only the start of a topic can be deleted, so the
   * letters that stay are written to its end first.
   */
  async removeDeadLetters(
    client: KafkaClient,
    { jobs, partition, start, end }: DeadPage,
    selected: ReadonlySet<DeadJob>,
    removal: Removal,
  ): Promise<void> {
    const place = { topic: this.topics.dead, partition }
    // This deletes nothing. A user who may not delete is refused here, before any letter exists twice.
    await deleteRecords(client, [{ ...place, offset: start }])
    if (removal === 'retry') {
      const moves = await Promise.all(Array.from(selected, (job) => this.#revive(job)))
      await Promise.all(moves.map((move) => this.write(move)))
    } else {
      const withKeys = [...selected].filter(({ state }) => state.token !== '')
      await Promise.all(withKeys.map(({ state }) => this.statuses.forget(state)))
    }
    const kept = jobs.filter((job) => !selected.has(job))
    await Promise.all(
      kept.map(({ record, state }) => this.write({ to: 'dead', record: withId(record, state.id) })),
    )
    await deleteRecords(client, [{ ...place, offset: end }])
  }

  /** Returns the new record of a letter, after its status says that it waits. */
  async #revive({ record, state }: DeadJob): Promise<Move> {
    const next = revived(state)
    // A letter without its key runs as a plain job, since the caller asks for it.
    const hasKey = state.token !== '' && (await this.statuses.of(state).move(next))
    return moveOf(record, hasKey ? next : { ...next, token: '' }, this.#link.time.wallMs())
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
      // A page may have nothing but the markers of transactions.
      for (let offset = Math.max(done?.start ?? 0, starts[i] ?? 0); offset < (ends[i] ?? 0); ) {
        const page = await this.read(client, { ...place, offset }, 1).catch((error: unknown) => {
          if (!isQuorateError(error, 'offset-out-of-range')) throw error
        })
        if (page?.records[0] !== undefined) times.push(page.records[0].timestamp)
        if (page === undefined || page.records.length > 0) break
        offset = page.end
      }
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

function copied(record: ReceivedRecord): ReceivedRecord {
  const copy = (bytes: Uint8Array | undefined): Uint8Array | undefined => bytes && copyBytes(bytes)
  const headers = record.headers.map(({ key, value }) => ({ key, value: copy(value) }))
  return { ...record, key: copy(record.key), value: copy(record.value), headers }
}

async function partitionsOf(client: KafkaClient, ...names: readonly string[]): Promise<TopicPartition[]> {
  const topics = await client.topics(names)
  return topics.flatMap(({ name: topic, partitions }) =>
    partitions.map((_, partition) => ({ topic, partition })),
  )
}
