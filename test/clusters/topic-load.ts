// The simulator's producers and consumers of a topic, in real time and with real sockets, and what they saw.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { present, type SeededRandom } from '../../src/base/util/index.ts'
import { splitBatches } from '../../src/kafka/codec/index.ts'
import type {
  OffsetCall,
  Poll,
  SentBatch,
  SentTransaction,
  StoredRecord,
  TopicHistory,
} from '../../src/testing/simulator/checkers/check-topics.ts'
import { type ClientWorld, TopicClient } from '../../src/testing/simulator/clients/topic-client.ts'
import { seenRecords, TopicConsumer } from '../../src/testing/simulator/clients/topic-consumer.ts'
import { TopicProducer } from '../../src/testing/simulator/clients/topic-producer.ts'
import { TransactionalProducer } from '../../src/testing/simulator/clients/transactional-producer.ts'
import type { ClientTime } from '../../src/testing/simulator/environment/scheduler.ts'
import type { Violation } from '../../src/testing/simulator/index.ts'
import { networkTo, realTime } from '../support/real-world.ts'

const thinkMs = 20
const retryAfterMs = 100
const progressCount = 3
/** A transaction of a busy machine can need some seconds. */
const timeoutsMs = [10_000, 60_000] as const
const pollMs = 500
const pollBytes = 1_048_576
const partitionFile = /^topics\/\d+\/[^/]*-(\d+)\/\d+\.log$/

/** Each broker needs a host of its own, because the clients tell brokers apart by it. */
export interface Broker {
  readonly name: string
  readonly host: string
  readonly kafkaPort: number
  readonly directory: string
  readonly isDown: boolean
}

export class TopicLoad {
  readonly violations: Violation[] = []
  readonly #nodes: readonly Broker[]
  readonly #partitions: number
  readonly #random: SeededRandom
  readonly #time: ClientTime = Object.create(realTime)
  readonly #world: ClientWorld
  readonly #sent: SentBatch[] = []
  readonly #polls: Poll[] = []
  readonly #offsets: OffsetCall[] = []
  readonly #transactions: SentTransaction[] = []
  readonly #clients: TopicClient[] = []
  readonly #numbered: TopicProducer
  readonly #all: readonly { run(): Promise<void>; stop(): void }[]
  readonly #running: Promise<unknown>

  /** Starts the clients. `ending` is called with the host of the coordinator that is about to end a transaction. */
  constructor(
    nodes: readonly Broker[],
    partitions: number,
    random: SeededRandom,
    ending: (coordinator: string | undefined) => void,
  ) {
    this.#nodes = nodes
    this.#partitions = partitions
    this.#random = random
    this.#world = {
      scheduler: this.#time,
      network: networkTo(({ host }) => ({
        host,
        port: nodes.find((node) => node.host === host)?.kafkaPort ?? 0,
      })),
      hosts: () => nodes.filter((node) => !node.isDown).map(({ host }) => host),
    }
    this.#numbered = this.#producer('idempotent', true)
    const transactional = new TransactionalProducer({
      ...this.#common('transactional'),
      sent: this.#sent,
      transactions: this.#transactions,
      offsets: this.#offsets,
      violations: this.violations,
      timeoutsMs,
      ending,
    })
    this.#all = [
      this.#numbered,
      this.#producer('plain', false),
      transactional,
      this.#consumer('consumer of all', false),
      this.#consumer('consumer of committed records', true),
    ]
    this.#running = Promise.all(this.#all.map((client) => client.run()))
  }

  get answeredCount(): number {
    return this.#polls.length + this.#sent.filter(({ outcome }) => outcome.kind === 'answered').length
  }

  /** Waits until some transactions were committed. Returns false if that takes too long. */
  async progress(deadlineMs: number): Promise<boolean> {
    const committed = (): number => this.#transactions.filter(({ outcome }) => outcome === 'committed').length
    const [wanted, deadline] = [committed() + progressCount, performance.now() + deadlineMs]
    while (committed() < wanted && performance.now() < deadline) await sleep(retryAfterMs)
    return committed() >= wanted
  }

  /** For a failed test: the clients would retry for ever without their servers. They stay in their next wait. */
  abandon(): void {
    this.#time.wait = () => new Promise(() => undefined)
    for (const client of this.#clients) client.close()
  }

  /** Ends the load on a healed cluster, and reads the whole topic, also from the files of the nodes. */
  async finish(deadline: number): Promise<TopicHistory> {
    for (const client of this.#all) client.stop()
    const ended = this.#running.then(() => true)
    const isEnded = await Promise.race([ended, sleep(deadline - performance.now(), false, { ref: false })])
    while (!this.#numbered.isDone && performance.now() < deadline) await sleep(retryAfterMs)
    const final = isEnded ? await this.#readAll(deadline) : undefined
    if (final === undefined)
      this.violations.push({ promise: 'a healed cluster serves', facts: 'a client of the topic still waits' })
    const stored = final === undefined ? [] : await this.#readFiles(final, deadline)
    for (const client of this.#clients) client.close()
    const [sent, polls, offsets, transactions] = [this.#sent, this.#polls, this.#offsets, this.#transactions]
    return { sent, polls, offsets, transactions, stored, final }
  }

  #common(name: string) {
    const client = new TopicClient(this.#world, name, this.#random.fork())
    this.#clients.push(client)
    const partitions = this.#partitions
    return { name, client, scheduler: this.#time, random: this.#random.fork(), partitions, thinkMs }
  }

  #producer(name: string, isNumbered: boolean): TopicProducer {
    const records = { sent: this.#sent, violations: this.violations }
    return new TopicProducer({ ...this.#common(name), ...records, isNumbered })
  }

  #consumer(name: string, wantsCommitted: boolean): TopicConsumer {
    const records = { polls: this.#polls, offsets: this.#offsets }
    return new TopicConsumer({ ...this.#common(name), ...records, wantsCommitted })
  }

  /** Adds a last record to each partition, and reads everything up to it. Undefined if that does not succeed in time. */
  async #readAll(deadline: number): Promise<string[][] | undefined> {
    const producer = this.#producer('last', true)
    await Promise.race([producer.open(), sleep(deadline - performance.now(), undefined, { ref: false })])
    const reader = this.#consumer('last reader', true)
    const all: string[][] = []
    for (let partition = 0; partition < this.#partitions; partition++) {
      const last = present(producer.send(partition, 1), 'nothing else is under way').values[0]
      const values: string[] = []
      while (values.at(-1) !== last) {
        if (performance.now() > deadline) return undefined
        const records = await reader.poll(partition, pollMs, pollBytes)
        if (records === undefined) await sleep(retryAfterMs)
        for (const { value } of records ?? []) values.push(value)
      }
      all.push(values)
    }
    return all
  }

  /** All records in the files of each node. The files get them some time after they were acknowledged. */
  async #readFiles(final: readonly (readonly string[])[], deadline: number): Promise<StoredRecord[]> {
    const count = final.reduce((sum, values) => sum + values.length, 0)
    const all: StoredRecord[] = []
    for (const node of this.#nodes) {
      let records = recordsIn(node)
      while (records.length < count && performance.now() < deadline) {
        await sleep(retryAfterMs)
        records = recordsIn(node)
      }
      all.push(...records)
      const facts = `${node.name} has ${records.length} of ${count}`
      if (records.length !== count)
        this.violations.push({ promise: 'all nodes have the records of a topic in their files', facts })
    }
    return all
  }
}

function recordsIn({ name, directory }: Broker): StoredRecord[] {
  const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' })
  return paths.flatMap((path) => {
    const [, partition] = partitionFile.exec(path) ?? []
    if (partition === undefined) return []
    const records = splitBatches(readFileSync(join(directory, path))).flatMap(seenRecords)
    return records.map((record) => ({ server: `files of ${name}`, partition: Number(partition), ...record }))
  })
}
