import { Backoff, type BackoffPolicy, sleep } from '../../base/io/index.ts'
import { isQuorateError, QuorateError, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import {
  type CommittedPosition,
  committedOffsets,
  type KafkaClient,
  offsetAt,
  Publisher,
  positionsAt,
  type Receipt,
  type ReceivedRecord,
  RecordReader,
  type TopicPartition,
} from '../../kafka/client/index.ts'
import { compressionCodec, partitionOfKey } from '../../kafka/codec/index.ts'
import { checkedKey, partitionOfRow, readRow } from '../task/index.ts'
import { checkpointIn, commitOf, readCheckpoint } from './checkpoint.ts'
import { isTable, type TaskPlace, topicIn } from './layout.ts'
import { isSame } from './local-state.ts'
import { queryTopics } from './ownership.ts'
import type { Processing, WorkerParts } from './processing.ts'

/** The response to a query: the row as its task has stored it, or undefined if there is none. */
interface QueryResponse {
  readonly text: string | undefined
}

/**
 * A request is repeated after this time, because the task's owner may not have been listening yet. The wait grows, because it may
 * also be busy.
 */
const resendMs = 500
const resends: BackoffPolicy = { firstMs: resendMs, maxMs: 2_000 }
/** The limit for the queries that a worker has begun, and for those that it is answering. */
const pendingMax = 10_000

/**
 * Reads rows of tables, wherever their tasks run. Workers open no port, so a request to another worker travels through a topic,
 * in the partition of its task. The response returns through a second topic, in the partition of the requester.
 *
 *   request:  key = JSON [id, partition for the response, table, partition of the task], value = the key of the row
 *   response: key = id, value = the row, or none
 */
export class Queries {
  readonly #parts: WorkerParts
  readonly #topics: ReturnType<typeof queryTopics>
  /** False if a topic of the user has the name of a query topic. The worker then reads only the rows of its own tasks. */
  readonly #hasTopics: boolean
  readonly #current: () => Processing | undefined
  readonly #client: KafkaClient
  readonly #publisher: Publisher
  readonly #open = new Map<string, PromiseWithResolvers<QueryResponse | undefined>>()
  /**
   * The tasks whose queries this worker answers. `#serving` has the partitions with their requests, and the client that reads
   * them.
   */
  #places: readonly TaskPlace[] = []
  #serving: { readonly partitions: ReadonlySet<number>; readonly client: KafkaClient } | undefined
  #count = 0
  #respondingCount = 0
  /** Resolves when responses are being read. */
  #listening: Promise<void> | undefined
  /** The last request for the group's offsets. `#nextOffsets` is the one that waits for it. */
  #offsets: Promise<unknown> = Promise.resolve()
  #nextOffsets: Promise<readonly CommittedPosition[]> | undefined

  constructor(parts: WorkerParts, current: () => Processing | undefined) {
    this.#parts = parts
    this.#topics = queryTopics(parts.settings.plan)
    this.#hasTopics = parts.layout.hasQueryTopics
    this.#current = current
    this.#client = parts.client.fork()
    this.#publisher = new Publisher({ time: this.#client.time, client: () => this.#client })
  }

  /**
   * Returns the row after all commits that ended before this call. Errors: `timeout`, `overloaded`, `stopped`,
   * `permission-denied`.
   */
  async get(tasks: readonly TaskPlace[], key: string, timeoutMs: number): Promise<string | undefined> {
    if (this.#client.isClosed) throw stopped()
    if (this.#open.size >= pendingMax)
      throw new QuorateError('overloaded', `${pendingMax} queries wait for their answer; await some of them`)
    const place = tasks[partitionOfRow(checkedKey(key), tasks.length)] as TaskPlace
    const id = `${this.#parts.workerId}-${this.#count++}`
    const responded = Promise.withResolvers<QueryResponse | undefined>()
    const timer = this.#client.time.startTimer(timeoutMs, () => responded.resolve(undefined))
    this.#open.set(id, responded)
    this.#query(id, place, key).catch(responded.reject)
    const response = await responded.promise.finally(() => {
      timer.cancel()
      this.#open.delete(id)
    })
    if (response !== undefined) return response.text
    const what = `partition ${place.partition} of the table ${place.stage.name}`
    const { questions, answers } = this.#topics
    const why = this.#hasTopics
      ? 'its task is moving to another worker or being restored, or the cluster is unavailable'
      : `this one does not run its task, and cannot ask others while ${questions} or ${answers} is a topic of yours`
    throw new QuorateError('timeout', `no worker has answered for ${what} within ${timeoutMs} ms: ${why}`)
  }

  /** Answers the queries for the tables among these tasks from now on, and no others. */
  serve(places: readonly TaskPlace[]): void {
    if (!this.#hasTopics) return
    this.#places = places
    const partitions = new Set(
      places.filter(({ stage }) => isTable(stage)).map((place) => this.#requestPartition(place)),
    )
    // The current reader is kept if it covers the partitions, because a new one would miss the requests that are on their way.
    if (partitions.size > 0 && [...partitions].every((each) => this.#serving?.partitions.has(each))) return
    this.#serving?.client.close()
    this.#serving = undefined
    if (partitions.size === 0) return
    const client = this.#client.fork()
    this.#serving = { partitions, client }
    const wanted = [...partitions].map((partition) => ({ topic: this.#topics.questions, partition }))
    const serve = async (): Promise<void> => {
      for (; !client.isClosed; await sleep(client.time, resendMs)) {
        await this.#follow(client, wanted, (request) => void this.#respond(request)).catch(
          (error: unknown) => {
            if (!isTransient(error)) this.#parts.warn(`it cannot answer queries: ${error}`)
          },
        )
      }
    }
    void serve()
  }

  close(): void {
    this.#client.close()
    this.#publisher.end(stopped())
    for (const { reject } of this.#open.values()) reject(stopped())
  }

  /** Reads the row here or sends a request for it, again and again until the query has ended. */
  async #query(id: string, place: TaskPlace, key: string): Promise<void> {
    const receipt: Receipt = {
      stored: () => undefined,
      failed: (error) => isTransient(error) || this.#open.get(id)?.reject(error),
    }
    const backoff = new Backoff(resends, { time: this.#client.time })
    while (this.#open.has(id)) {
      try {
        const response = await this.#readHere(place, key)
        if (response !== undefined) return this.#open.get(id)?.resolve(response)
        if (this.#hasTopics) {
          await this.#listen()
          const head = JSON.stringify([id, this.#responsePartition(), place.stage.name, place.partition])
          this.#publish(this.#topics.questions, this.#requestPartition(place), head, key, receipt)
        }
      } catch (error) {
        if (!isTransient(error)) throw error
      }
      await backoff.wait()
    }
  }

  #listen(): Promise<void> {
    this.#listening ??= new Promise((resolve, reject) => {
      const own = { topic: this.#topics.answers, partition: this.#responsePartition() }
      const take = ({ key, value }: ReceivedRecord): void =>
        this.#open.get((key && utf8Decode(key)) ?? '')?.resolve({ text: value && utf8Decode(value) })
      this.#follow(this.#client, [own], take, resolve)
        .then(resolve, reject)
        .finally(() => {
          this.#listening = undefined
        })
    })
    return this.#listening
  }

  /** Responds to the request of another worker. A request can be ignored, because its sender repeats it. */
  async #respond({ key, value }: ReceivedRecord): Promise<void> {
    if (this.#respondingCount >= pendingMax) return
    this.#respondingCount++
    const warn = (error: unknown): void => {
      if (!isTransient(error)) this.#parts.warn(`it cannot answer a query: ${error}`)
    }
    try {
      const [id, responsePartition, table, partition] = JSON.parse((key && utf8Decode(key)) ?? '')
      const place = this.#places.find(
        (each) => isTable(each.stage) && each.stage.name === table && each.partition === partition,
      )
      const response = place && (await this.#readHere(place, checkedKey(value && utf8Decode(value))))
      const receipt = { stored: () => undefined, failed: warn }
      if (response !== undefined)
        this.#publish(this.#topics.answers, Number(responsePartition), String(id), response.text, receipt)
    } catch (error) {
      warn(error)
    }
    this.#respondingCount--
  }

  /**
   * Reads a row of a task that runs here. A worker may have lost its task without knowing, so this returns undefined unless the
   * store has the last commit that the group has.
   */
  async #readHere(place: TaskPlace, key: string): Promise<QueryResponse | undefined> {
    if (this.#current()?.isRunning(place) !== true) return undefined
    const committed = readCheckpoint(
      (await this.#freshOffsets()).find((each) => isSame(each, place))?.metadata,
    )
    return await this.#current()?.readStore(place, (store) =>
      commitOf(checkpointIn(store)) < commitOf(committed) ? undefined : { text: readRow(store, key) },
    )
  }

  /** Returns the group's offsets, from a request that begins after this call. Concurrent queries share that request. */
  #freshOffsets(): Promise<readonly CommittedPosition[]> {
    if (this.#nextOffsets === undefined) {
      this.#nextOffsets = this.#offsets.then(() => {
        this.#nextOffsets = undefined
        return committedOffsets(this.#parts.client, this.#parts.settings.plan.name)
      })
      this.#offsets = this.#nextOffsets.catch(() => undefined)
    }
    return this.#nextOffsets
  }

  /** Reads the records that arrive after `began`, until the client is closed. */
  async #follow(
    client: KafkaClient,
    partitions: readonly TopicPartition[],
    take: (record: ReceivedRecord) => void,
    began?: () => void,
  ): Promise<void> {
    const positions = await positionsAt(client, partitions, { timestamp: offsetAt.end })
    const reader: RecordReader = new RecordReader(client, positions, {
      decompress: this.#parts.settings.link.compression.decompress,
      interrupted: () => client.isClosed && reader.stop(),
    })
    began?.()
    for await (const records of reader.read()) for (const record of records) take(record)
  }

  #publish(topic: string, partition: number, key: string, value: string | undefined, receipt: Receipt): void {
    const delivery = { topic, codec: compressionCodec.none, timeoutMs: 10 * resendMs }
    this.#publisher.add(delivery, { partition, key: utf8Encode(key), value }, receipt)
  }

  #requestPartition({ partition }: TaskPlace): number {
    return partition % topicIn(this.#parts.layout, this.#topics.questions).partitions.length
  }

  #responsePartition(): number {
    const { layout, workerId } = this.#parts
    return partitionOfKey(utf8Encode(workerId), topicIn(layout, this.#topics.answers).partitions.length)
  }
}

function isTransient(error: unknown): boolean {
  return (
    isQuorateError(error) &&
    (error.retriable || isQuorateError(error, 'outcome-unknown', 'offset-out-of-range'))
  )
}

function stopped(): QuorateError {
  return new QuorateError('stopped', 'the worker has ended')
}
