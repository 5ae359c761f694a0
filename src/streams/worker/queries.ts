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

/** A row as its task has stored it. */
interface Answer {
  readonly text: string | undefined
}

/** The owner may not have been listening yet. The wait grows, because it may also be busy. */
const askAgainMs = 500
const questions: BackoffPolicy = { firstMs: askAgainMs, maxMs: 2_000 }
/** The queries that a worker has begun, and those that it is answering. */
const pendingMax = 10_000

/**
 * Reads rows of tables, wherever their tasks run. Workers open no port, so a question for another one travels through a topic, in
 * the partition of its task. The answer returns through a second topic, in the partition of the one who asked.
 *
 *   question: key = JSON [id, partition for the answer, table, partition of the task], value = the key of the row
 *   answer:   key = id, value = the row, or none
 */
export class Queries {
  readonly #parts: WorkerParts
  readonly #topics: ReturnType<typeof queryTopics>
  /** False: a topic of the user has one of their names. The worker then reads only the rows of its own tasks. */
  readonly #hasTopics: boolean
  readonly #current: () => Processing | undefined
  readonly #client: KafkaClient
  readonly #publisher: Publisher
  readonly #open = new Map<string, PromiseWithResolvers<Answer | undefined>>()
  /** The tasks that it answers for, and who reads the partitions with their questions. */
  #places: readonly TaskPlace[] = []
  #serving: { readonly partitions: ReadonlySet<number>; readonly client: KafkaClient } | undefined
  #count = 0
  #answeringCount = 0
  /** Resolves when answers are being read. */
  #listening: Promise<void> | undefined
  /** The last request for the group's offsets, and the one that waits for it. */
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

  /** The row after all commits that ended before this call. Errors: `timeout`, `overloaded`, `stopped`, `permission-denied`. */
  async get(tasks: readonly TaskPlace[], key: string, timeoutMs: number): Promise<string | undefined> {
    if (this.#client.isClosed) throw stopped()
    if (this.#open.size >= pendingMax)
      throw new QuorateError('overloaded', `${pendingMax} queries wait for their answer; await some of them`)
    const place = tasks[partitionOfRow(checkedKey(key), tasks.length)] as TaskPlace
    const id = `${this.#parts.workerId}-${this.#count++}`
    const answered = Promise.withResolvers<Answer | undefined>()
    const timer = this.#client.time.startTimer(timeoutMs, () => answered.resolve(undefined))
    this.#open.set(id, answered)
    this.#ask(id, place, key).catch(answered.reject)
    const answer = await answered.promise.finally(() => {
      timer.cancel()
      this.#open.delete(id)
    })
    if (answer !== undefined) return answer.text
    const what = `partition ${place.partition} of the table ${place.stage.name}`
    const { questions, answers } = this.#topics
    const why = this.#hasTopics
      ? 'its task is moving to another worker or being restored, or the cluster is unavailable'
      : `this one does not run its task, and cannot ask others while ${questions} or ${answers} is a topic of yours`
    throw new QuorateError('timeout', `no worker has answered for ${what} within ${timeoutMs} ms: ${why}`)
  }

  /** Answers the questions for the tables among these tasks, and no longer for others. */
  serve(places: readonly TaskPlace[]): void {
    if (!this.#hasTopics) return
    this.#places = places
    const partitions = new Set(
      places.filter(({ stage }) => isTable(stage)).map((place) => this.#questionPartition(place)),
    )
    // A new reader would miss the questions that are on their way.
    if (partitions.size > 0 && [...partitions].every((each) => this.#serving?.partitions.has(each))) return
    this.#serving?.client.close()
    this.#serving = undefined
    if (partitions.size === 0) return
    const client = this.#client.fork()
    this.#serving = { partitions, client }
    const wanted = [...partitions].map((partition) => ({ topic: this.#topics.questions, partition }))
    const serve = async (): Promise<void> => {
      for (; !client.isClosed; await sleep(client.time, askAgainMs)) {
        await this.#follow(client, wanted, (question) => void this.#answer(question)).catch(
          (error: unknown) => {
            if (!isPassing(error)) this.#parts.warn(`it cannot answer queries: ${error}`)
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

  /** Asks until the query has ended. */
  async #ask(id: string, place: TaskPlace, key: string): Promise<void> {
    const receipt: Receipt = {
      stored: () => undefined,
      failed: (error) => isPassing(error) || this.#open.get(id)?.reject(error),
    }
    const backoff = new Backoff(questions, { time: this.#client.time })
    while (this.#open.has(id)) {
      try {
        const answer = await this.#readHere(place, key)
        if (answer !== undefined) return this.#open.get(id)?.resolve(answer)
        if (this.#hasTopics) {
          await this.#listen()
          const head = JSON.stringify([id, this.#answerPartition(), place.stage.name, place.partition])
          this.#publish(this.#topics.questions, this.#questionPartition(place), head, key, receipt)
        }
      } catch (error) {
        if (!isPassing(error)) throw error
      }
      await backoff.wait()
    }
  }

  #listen(): Promise<void> {
    this.#listening ??= new Promise((resolve, reject) => {
      const own = { topic: this.#topics.answers, partition: this.#answerPartition() }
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

  /** Whoever asks does so again, so a question can be left out. */
  async #answer({ key, value }: ReceivedRecord): Promise<void> {
    if (this.#answeringCount >= pendingMax) return
    this.#answeringCount++
    const warn = (error: unknown): void => {
      if (!isPassing(error)) this.#parts.warn(`it cannot answer a query: ${error}`)
    }
    try {
      const [id, answerPartition, table, partition] = JSON.parse((key && utf8Decode(key)) ?? '')
      const place = this.#places.find(
        (each) => isTable(each.stage) && each.stage.name === table && each.partition === partition,
      )
      const answer = place && (await this.#readHere(place, checkedKey(value && utf8Decode(value))))
      const receipt = { stored: () => undefined, failed: warn }
      if (answer !== undefined)
        this.#publish(this.#topics.answers, Number(answerPartition), String(id), answer.text, receipt)
    } catch (error) {
      warn(error)
    }
    this.#answeringCount--
  }

  /** A worker may have lost its task without knowing. So it answers only if its store has the last commit that the group has. */
  async #readHere(place: TaskPlace, key: string): Promise<Answer | undefined> {
    if (this.#current()?.isRunning(place) !== true) return undefined
    const committed = readCheckpoint(
      (await this.#freshOffsets()).find((each) => isSame(each, place))?.metadata,
    )
    return await this.#current()?.readStore(place, (store) =>
      commitOf(checkpointIn(store)) < commitOf(committed) ? undefined : { text: readRow(store, key) },
    )
  }

  /** From a request that begins after this call. Queries share it. */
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
    const delivery = { topic, codec: compressionCodec.none, timeoutMs: 10 * askAgainMs }
    this.#publisher.add(delivery, { partition, key: utf8Encode(key), value }, receipt)
  }

  #questionPartition({ partition }: TaskPlace): number {
    return partition % topicIn(this.#parts.layout, this.#topics.questions).partitions.length
  }

  #answerPartition(): number {
    const { layout, workerId } = this.#parts
    return partitionOfKey(utf8Encode(workerId), topicIn(layout, this.#topics.answers).partitions.length)
  }
}

function isPassing(error: unknown): boolean {
  return (
    isQuorateError(error) &&
    (error.retriable || isQuorateError(error, 'outcome-unknown', 'offset-out-of-range'))
  )
}

function stopped(): QuorateError {
  return new QuorateError('stopped', 'the worker has ended')
}
