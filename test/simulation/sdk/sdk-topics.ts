import { emptyBytes, isQuorateError, messageOf, utf8Decode } from '../../../src/base/util/index.ts'
import { findOffsets, offsetAt, RecordReader, setPartitionCount } from '../../../src/kafka/client/index.ts'
import { OpenTopic, type TopicTransaction, TopicTransactions } from '../../../src/sdk/topics/index.ts'
import { sdkPromises } from './check-sdk.ts'
import type { ConsumedValue, PublishedRecord, PublishOutcome } from './sdk-history.ts'
import type { Role, SdkFeature, SdkProgram, SdkRun } from './sdk-program.ts'

const topicName = 'orders'
const group = 'billing'
const transactionalId = 'writer'
const partitionsMax = 8
const thinkMs = { publisher: 120, transactions: 400, growth: 1_500, consumer: 5 } as const
/** With the short ones, records are given up while they are in doubt. */
const deliveryTimeoutsMs = [300, 2_000, 20_000, 20_000]
const keys = ['a', 'b', 'c', 'd', 'e', 'f']

/** Programs that publish to a topic while it grows, with and without transactions, and that consume it, in a group and alone. */
export class SdkTopics implements SdkFeature {
  readonly writers: readonly Role[] = [
    { name: 'publisher', worksWithoutIds: true, run: (program) => this.#publish(program) },
    { name: 'sender', worksWithoutIds: true, run: (program) => this.#publish(program) },
    { name: 'writer', worksWithoutIds: true, run: (program) => this.#commit(program) },
    { name: 'grower', run: (program) => this.#grow(program) },
  ]
  readonly readers: readonly Role[] = [
    { name: 'member', run: (program) => this.#consume(program, group) },
    { name: 'colleague', run: (program) => this.#consume(program, group) },
    { name: 'loner', run: (program) => this.#consume(program, undefined) },
  ]
  readonly #run: SdkRun
  /** As far as a server has acknowledged it. */
  #partitionCount = 1
  /** The present life of the program that reads alone. */
  #loner = ''

  constructor(run: SdkRun) {
    this.#run = run
  }

  async prepare(program: SdkProgram): Promise<void> {
    await topicOf(program).create({ partitions: 1 })
  }

  async settle(program: SdkProgram): Promise<string | undefined> {
    const { history } = this.#run
    history.final ??= await this.#readAll(program)
    for (const reader of [group, this.#loner]) {
      const theirs = history.consumed.filter(
        (each) => each.reader === reader && each.finishedAt !== undefined,
      )
      const finished = new Set(theirs.map(({ value }) => value))
      const missed = history.final
        .flatMap((values) => [...values.values()])
        .find((value) => !finished.has(value))
      if (missed !== undefined) return `${reader} has not got ${missed}`
    }
    return undefined
  }

  // ---- writers ----------------------------------------------------------------------------------------------------

  async #publish(program: SdkProgram): Promise<void> {
    const { random } = program
    const topic = topicOf(program, random.pick(deliveryTimeoutsMs))
    const calls: Promise<void>[] = []
    let partitionsSeen = 0
    const publish = async (): Promise<void> => {
      const record = this.#newRecord(program, { partitionsSeen })
      try {
        const place = await topic.publish(record.value, { key: record.key, partition: record.partition })
        record.outcome = { kind: 'stored', ...place }
        if (!program.hidesTopicIds) partitionsSeen = Math.max(partitionsSeen, place.partition + 1)
      } catch (error) {
        record.outcome = outcomeOf(error)
      }
    }
    for (; !this.#run.isCalm(); await program.think(thinkMs.publisher))
      for (let count = random.pick([1, 1, 1, 3]); count > 0; count--) calls.push(publish())
    await Promise.all(calls)
  }

  async #commit(program: SdkProgram): Promise<void> {
    const transactions = new TopicTransactions(program.link)
    for (let number = 1; !this.#run.isCalm(); number++, await program.think(thinkMs.transactions))
      await this.#commitOne(program, transactions, number)
  }

  /** Errors: those of the transaction. */
  async #commitOne(program: SdkProgram, transactions: TopicTransactions, number: number): Promise<void> {
    const fields = { partitionsSeen: 0, transaction: `transaction ${number} of ${program.name}` }
    const records = Array.from({ length: program.random.between(1, 4) }, () =>
      this.#newRecord(program, fields),
    )
    const topic = topicOf(program)
    const work = (transaction: TopicTransaction): void => {
      for (const { value, key, partition } of records) transaction.publish(topic, value, { key, partition })
    }
    try {
      await transactions.run(work, { id: transactionalId })
      for (const record of records) record.outcome = { kind: 'committed' }
    } catch (error) {
      for (const record of records) record.outcome = outcomeOf(error)
      if (isQuorateError(error, 'session-expired') || this.#run.isCalm()) throw error
    }
  }

  /** Many go to the newest partition, which stale metadata lacks. */
  #newRecord(
    { name, random }: SdkProgram,
    fields: Pick<PublishedRecord, 'partitionsSeen' | 'transaction'>,
  ): PublishedRecord {
    const { published } = this.#run.history
    const count = this.#partitionCount
    const place = random.pick([
      {},
      { key: random.pick(keys) },
      { partition: random.between(0, count) },
      { partition: count - 1 },
    ])
    const value = `${name} ${published.length}`
    const record: PublishedRecord = {
      program: name,
      value,
      ...place,
      ...fields,
      outcome: { kind: 'unknown' },
    }
    published.push(record)
    return record
  }

  async #grow(program: SdkProgram): Promise<void> {
    const client = await program.link.client()
    for (;;) {
      await program.think(thinkMs.growth)
      if (this.#run.isCalm()) return
      const count = 1 + ((await client.topics([topicName]))[0]?.partitions.length ?? 0)
      if (count > partitionsMax) return
      await setPartitionCount(client, topicName, count)
      this.#partitionCount = Math.max(this.#partitionCount, count)
    }
  }

  // ---- readers ----------------------------------------------------------------------------------------------------

  async #consume(program: SdkProgram, name: string | undefined): Promise<void> {
    const { history, scheduler, report } = this.#run
    const isAlone = name === undefined
    const reader = name ?? program.name
    if (isAlone) this.#loner = reader
    const consumer = topicOf(program).consume({
      ...(isAlone ? {} : { group: name, sessionTimeoutMs: 6_000, rebalanceTimeoutMs: 10_000 }),
      onSkip: ({ message }) => report(sdkPromises.consumed, `${program.name}: ${message}`),
    })
    // A consumer may fail to start. From then on, it has to outlast everything.
    await consumer.ready()
    try {
      for await (const { partition, offset, value } of consumer) {
        const times = { beganAt: scheduler.now, finishedAt: undefined }
        const consumed: ConsumedValue = { reader, isAlone, partition, offset, value, ...times }
        history.consumed.push(consumed)
        await program.think(thinkMs.consumer)
        consumed.finishedAt = scheduler.now
      }
    } catch (error) {
      report(sdkPromises.survives, `the loop of ${program.name} has ended: ${messageOf(error)}`)
    }
  }

  /** A last transaction aborts the one that a killed writer has left open. */
  async #readAll(program: SdkProgram): Promise<ReadonlyMap<number, string>[]> {
    await this.#commitOne(program, new TopicTransactions(program.link), this.#run.history.published.length)
    const client = await program.link.client()
    const [topic] = await client.topics([topicName], 'several')
    const positions = (topic?.partitions ?? []).map((_, partition) => ({
      topic: topicName,
      partition,
      offset: 0,
    }))
    const ends = await findOffsets(client, positions, offsetAt.end)
    const reader = new RecordReader(client, positions, { decompress: () => emptyBytes })
    const final = positions.map(() => new Map<number, string>())
    for await (const records of reader.read()) {
      for (const { partition, offset, value = emptyBytes } of records)
        final[partition]?.set(offset, utf8Decode(value) ?? '')
      if (reader.positions.every(({ offset }, i) => offset >= (ends[i] ?? 0))) break
    }
    return final
  }
}

function topicOf({ link }: SdkProgram, deliveryTimeoutMs?: number): OpenTopic<string> {
  return new OpenTopic<string>(link, topicName, { format: 'text', deliveryTimeoutMs })
}

function outcomeOf(error: unknown): PublishOutcome {
  if (!isQuorateError(error)) throw error
  return error.code === 'outcome-unknown' ? { kind: 'unknown' } : { kind: 'refused', message: error.message }
}
