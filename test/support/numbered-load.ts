// Kafka and Redis clients that write numbered values at a fixed rate, and check that none is lost, doubled or reordered. They run
// in virtual time and against real processes.
import { type Address, type Network, sleep, type Time } from '../../src/base/io/index.ts'
import { isQuorateError, present, utf8Decode, utf8Encode } from '../../src/base/util/index.ts'
import { createTopic, KafkaClient, Producer, RecordReader } from '../../src/kafka/client/index.ts'
import type { Reply } from '../../src/redis/codec/index.ts'
import { RedisConnection } from '../../src/testing/simulator/clients/redis-connection.ts'
import type { ClientTime } from '../../src/testing/simulator/environment/scheduler.ts'
import { errorOf } from './redis-client.ts'

export interface LoadWorld {
  readonly network: Network
  readonly time: Time
  readonly clientTime: ClientTime
}

interface LoadShape {
  /** The first nodes that the clients ask. */
  readonly addresses: readonly Address[]
  /** Each has one write under way. */
  readonly writers: number
  readonly intervalMs: number
  readonly valueBytes: number
}

/** One write: when it was due, and how much later it was acknowledged. So a stall counts for every write that it delays. */
export interface Sample {
  readonly dueMs: number
  readonly latencyMs: number
}

const timeoutMs = 30_000
const retryMs = 20
const topic = 'numbered'
const fillBytes = 2_048
const problemsMax = 20

/** Runs writers until it is stopped. */
class Pace {
  readonly samples: Sample[] = []
  readonly problems: string[] = []
  readonly #time: Time
  readonly #running: Promise<void>[] = []
  #isStopped = false

  constructor(time: Time) {
    this.#time = time
  }

  start({ writers, intervalMs }: LoadShape, write: (writer: number) => Promise<void>): void {
    const time = this.#time
    const run = async (writer: number): Promise<void> => {
      for (
        let dueMs = time.monotonicMs() + (writer * intervalMs) / writers;
        !this.#isStopped;
        dueMs += intervalMs
      ) {
        if (dueMs > time.monotonicMs()) await sleep(time, dueMs - time.monotonicMs())
        await write(writer)
        this.samples.push({ dueMs, latencyMs: time.monotonicMs() - dueMs })
      }
    }
    for (let writer = 0; writer < writers; writer++)
      this.#running.push(run(writer).catch((error: unknown) => this.report(`a writer has failed: ${error}`)))
  }

  report(problem: string): void {
    if (this.problems.length < problemsMax) this.problems.push(problem)
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#running)
  }
}

interface KafkaShape extends LoadShape {
  readonly partitions: number
  /** Each has a key, and each writer has many keys. */
  readonly recordsPerWrite: number
}

/** Idempotent producers, and one consumer that follows them. */
export class KafkaLoad {
  readonly pace: Pace
  /** By the consumer. */
  receivedCount = 0
  readonly #world: LoadWorld
  readonly #shape: KafkaShape
  readonly #clients: KafkaClient[] = []
  readonly #producers: Producer[] = []
  /** The records of each key so far. */
  readonly #sent = new Map<string, number>()
  #sentCount = 0
  #following: Promise<void> | undefined
  #hasEnded = false

  static async open(world: LoadWorld, shape: KafkaShape): Promise<KafkaLoad> {
    const load = new KafkaLoad(world, shape)
    const { partitions, writers } = shape
    await createTopic(load.#connect(), {
      name: topic,
      partitions,
      replicas: undefined,
      configuration: new Map(),
    })
    for (let i = 0; i < writers; i++) load.#producers.push(await Producer.open(load.#connect(), topic))
    return load
  }

  private constructor(world: LoadWorld, shape: KafkaShape) {
    this.pace = new Pace(world.time)
    this.#world = world
    this.#shape = shape
  }

  /** Writes this much as fast as possible, in larger values. */
  async fill(bytes: number): Promise<void> {
    const fillFrom = async (writer: number): Promise<void> => {
      for (let left = bytes / this.#shape.writers; left > 0; left -= 256 * fillBytes)
        await this.#write(writer, 256, fillBytes)
    }
    await Promise.all(this.#producers.map((_, writer) => fillFrom(writer)))
  }

  /** Resolves when the consumer has caught up, and the writers begin. */
  async start(): Promise<void> {
    const caughtUp = Promise.withResolvers<void>()
    this.#following = this.#read('the consumer', (count) => {
      this.receivedCount = count
      if (count >= this.#sentCount) caughtUp.resolve()
    })
    await Promise.race([caughtUp.promise, this.#following])
    this.pace.start(this.#shape, (writer) => this.#write(writer, this.#shape.recordsPerWrite))
  }

  /** Stops the writers, and reads the topic once more from the nodes that have it now. */
  async finish(): Promise<readonly string[]> {
    await this.pace.stop()
    this.#hasEnded = true
    await this.#following
    await this.#read('a new consumer', () => undefined)
    for (const client of this.#clients) client.close()
    return this.pace.problems
  }

  #connect(): KafkaClient {
    const client = new KafkaClient({
      ...this.#world,
      brokers: this.#shape.addresses,
      clientId: 'load',
      timeoutMs,
    })
    this.#clients.push(client)
    return client
  }

  async #write(writer: number, count: number, valueBytes = this.#shape.valueBytes): Promise<void> {
    const producer = present(this.#producers[writer], 'each writer has a producer')
    const { partitions } = this.#shape
    for (let i = 0; i < count; i++) {
      const key = `${writer}-${(producer.acknowledgedCount + i) % (16 * partitions)}`
      const number = this.#sent.get(key) ?? 0
      this.#sent.set(key, number + 1)
      this.#sentCount++
      const value = new Uint8Array(valueBytes)
      new DataView(value.buffer).setUint32(0, number)
      producer.add({ key: utf8Encode(key), value })
    }
    await producer.flush()
  }

  /** Resolves when the writers have ended and all their records are read, or none has come for a long time. */
  async #read(who: string, counted: (count: number) => void): Promise<void> {
    const { time } = this.#world
    const positions = Array.from({ length: this.#shape.partitions }, (_, partition) => ({
      topic,
      partition,
      offset: 0,
    }))
    const reader = new RecordReader(this.#connect(), positions, { decompress: (_, bytes) => bytes })
    const next = new Map<string, number>()
    let [count, lastMs] = [0, time.monotonicMs()]
    try {
      for await (const records of reader.read()) {
        for (const { key = new Uint8Array(), value = new Uint8Array(4), partition, offset } of records) {
          const name = utf8Decode(key) ?? ''
          const [number, wanted] = [
            new DataView(value.buffer, value.byteOffset).getUint32(0),
            next.get(name) ?? 0,
          ]
          if (number !== wanted)
            this.pace.report(
              `${who} got record ${number} of key ${name} instead of ${wanted}, at ${partition}:${offset}`,
            )
          next.set(name, number + 1)
          count++
        }
        counted(count)
        if (records.length > 0) lastMs = time.monotonicMs()
        if (this.#hasEnded && (count >= this.#sentCount || time.monotonicMs() - lastMs > timeoutMs))
          reader.stop()
      }
    } catch (error) {
      if (!isQuorateError(error)) throw error
      this.pace.report(`${who} has failed: ${error.message}`)
    }
    if (count !== this.#sentCount) this.pace.report(`${who} got ${count} of ${this.#sentCount} records`)
  }
}

interface RedisShape extends LoadShape {
  readonly listsPerWriter: number
}

interface List {
  readonly key: string
  /** The node that is asked for it. */
  at: Address
  nextNumber: number
  readonly acknowledged: number[]
}

/** Writers that append to lists of their own. They follow MOVED, so they also work with the sharded database. */
export class RedisLoad {
  readonly pace: Pace
  /** Writes that got an error or no reply. The writer then sends the next number. */
  failedCount = 0
  readonly #world: LoadWorld
  readonly #shape: RedisShape
  readonly #lists: readonly List[]
  readonly #connections = new Map<string, RedisConnection>()
  readonly #turns: number[] = []

  constructor(world: LoadWorld, shape: RedisShape) {
    this.pace = new Pace(world.time)
    this.#world = world
    this.#shape = shape
    this.#lists = Array.from({ length: shape.writers * shape.listsPerWriter }, (_, i) => ({
      key: `numbered:${i}`,
      at: this.#seed(i),
      nextNumber: 0,
      acknowledged: [],
    }))
  }

  /** Writes this much as fast as possible, in larger values. */
  async fill(bytes: number): Promise<void> {
    const { writers } = this.#shape
    const fillFrom = async (writer: number): Promise<void> => {
      for (let left = bytes / writers; left > 0; left -= 4 * fillBytes)
        await this.#write(writer, 4 * fillBytes)
    }
    await Promise.all(Array.from({ length: writers }, (_, writer) => fillFrom(writer)))
  }

  start(): void {
    this.pace.start(this.#shape, (writer) => this.#write(writer, this.#shape.valueBytes))
  }

  async finish(): Promise<readonly string[]> {
    await this.pace.stop()
    for (const list of this.#lists) {
      const reply = await this.#untilReply(0, list, () => ['LRANGE', list.key, '0', '-1'])
      const stored = (Array.isArray(reply) ? reply : []).map((value) => Number.parseInt(String(value), 10))
      const [known, acknowledged] = [new Set(stored), new Set(list.acknowledged)]
      // A write without a reply may be there, and may have overtaken a later one.
      const isRight =
        known.size === stored.length &&
        stored.filter((number) => acknowledged.has(number)).join() === list.acknowledged.join()
      if (!isRight)
        this.pace.report(
          `${list.key} has ${stored}, but ${list.acknowledged} were acknowledged`.slice(0, 1_000),
        )
    }
    for (const connection of this.#connections.values()) connection.close('the load ends')
    return this.pace.problems
  }

  #seed(turn: number): Address {
    const { addresses } = this.#shape
    return present(addresses[turn % addresses.length], 'there is an address')
  }

  async #write(writer: number, bytes: number): Promise<void> {
    const { listsPerWriter } = this.#shape
    const turn = this.#turns[writer] ?? 0
    this.#turns[writer] = turn + 1
    const list = present(this.#lists[writer * listsPerWriter + (turn % listsPerWriter)], 'the list exists')
    await this.#untilReply(writer, list, () => ['RPUSH', list.key, `${list.nextNumber++}`.padEnd(bytes)])
    list.acknowledged.push(list.nextNumber - 1)
  }

  async #untilReply(writer: number, list: List, request: () => readonly string[]): Promise<Reply> {
    const { time } = this.#world
    for (const endMs = time.monotonicMs() + timeoutMs; ;) {
      const reply = await this.#call(writer, list.at, request())
      const error = errorOf(reply)
      if (error === undefined) return reply
      if (time.monotonicMs() > endMs) throw new Error(`${list.key}: ${error}`)
      const [, host, port] = /^MOVED \d+ (.*):(\d+)$/.exec(error) ?? []
      list.at = host === undefined ? this.#seed(++this.failedCount) : { host, port: Number(port) }
      if (host === undefined) await sleep(time, retryMs)
    }
  }

  async #call(writer: number, address: Address, args: readonly string[]): Promise<Reply> {
    const { clientTime, network } = this.#world
    const name = `${writer} ${address.host}:${address.port}`
    try {
      let connection = this.#connections.get(name)
      if (connection?.isClosed !== false)
        connection = await RedisConnection.open(clientTime, network, address)
      this.#connections.set(name, connection)
      return await connection.call(args, timeoutMs / 6)
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return { error: error.message }
    }
  }
}
