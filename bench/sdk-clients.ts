// One Kafka client of `sdk.ts`, in a process of its own. It gets tasks from its parent, and answers each with a sample.
// All publish idempotently with acks from all replicas, and convert values from and to JSON.
import {
  Consumer,
  jsonDeserializer,
  jsonSerializer,
  Producer,
  stringDeserializer,
  stringSerializer,
} from '@platformatic/kafka'
import kafkajs, { type KafkaMessage } from 'kafkajs'
import type { connect } from '../src/index.ts'

export type Task = { readonly topic: string; readonly valueBytes: number } & (
  | { readonly kind: 'publish-many' | 'publish-each'; readonly forMs: number }
  | { readonly kind: 'fill' | 'consume-each' | 'consume-many'; readonly count: number }
)

export interface Sample {
  readonly count: number
  readonly perSecond: number
  /** CPU time of the client for a record. */
  readonly microseconds: number
}

interface Order {
  readonly number: number
  readonly note: string
}

interface Keyed {
  readonly key: string
  readonly value: Order
}

type Handle = (key: string | undefined, value: Order) => void

interface Client {
  publishOne(topic: string, record: Keyed): Promise<unknown>
  publishMany(topic: string, records: Generator<Keyed>): Promise<unknown>
  /** Resolves when it has joined a new group, with a function that leaves it. `isEach`: it awaits each record. */
  consume(topic: string, isEach: boolean, handle: Handle): Promise<() => Promise<unknown>>
}

/** The other clients send what one call has, so the caller collects records. */
const recordsPerCall = 1_000
const callsAtOnce = 5
/** For `publish-each`: as many requests of a web server. */
const callersAtOnce = 500

const [name = '', broker = '', packagePath = ''] = process.argv.slice(2)
let groupCount = 0
const newGroup = (): string => `${name}-${++groupCount}`

async function inCalls(records: Generator<Keyed>, send: (some: Keyed[]) => Promise<unknown>): Promise<void> {
  await together(callsAtOnce, async () => {
    for (;;) {
      const some: Keyed[] = []
      for (let next = records.next(); !next.done; next = records.next())
        if (some.push(next.value) === recordsPerCall) break
      if (some.length === 0) return
      await send(some)
    }
  })
}

function together(count: number, work: () => Promise<void>): Promise<unknown> {
  return Promise.all(Array.from({ length: count }, work))
}

async function quorateClient(): Promise<Client> {
  const sdk: { readonly connect: typeof connect } = await import(packagePath)
  const quorate = sdk.connect({ brokers: broker })
  let last = quorate.topic<Order>('none')
  const topicOf = (topic: string): typeof last => {
    if (last.name !== topic) last = quorate.topic<Order>(topic)
    return last
  }
  return {
    publishOne: (topic, { key, value }) => topicOf(topic).publish(value, { key }),
    publishMany: (topic, records) => topicOf(topic).publishAll(records),
    async consume(topic, isEach, handle) {
      const consumer = topicOf(topic).consume({ group: newGroup() })
      await consumer.ready()
      const each = async (): Promise<void> => {
        for await (const { key, value } of consumer) handle(key, value)
      }
      const many = async (): Promise<void> => {
        for await (const records of consumer.batches())
          for (const { key, value } of records) handle(key, value)
      }
      const looping = isEach ? each() : many()
      return () => {
        consumer.stop()
        return looping
      }
    },
  }
}

async function kafkajsClient(): Promise<Client> {
  const kafka = new kafkajs.Kafka({ brokers: [broker], logLevel: kafkajs.logLevel.NOTHING })
  const producer = kafka.producer({
    idempotent: true,
    createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
  })
  await producer.connect()
  const send = (topic: string, records: readonly Keyed[]): Promise<unknown> =>
    producer.send({
      topic,
      messages: records.map(({ key, value }) => ({ key, value: JSON.stringify(value) })),
    })
  return {
    publishOne: (topic, record) => send(topic, [record]),
    publishMany: (topic, records) => inCalls(records, (some) => send(topic, some)),
    async consume(topic, isEach, handle) {
      // It leaves only after its last fetch, which by default waits for five seconds.
      const consumer = kafka.consumer({ groupId: newGroup(), maxWaitTimeInMs: 100 })
      await consumer.subscribe({ topic, fromBeginning: true })
      const take = ({ key, value }: KafkaMessage): void =>
        handle(key?.toString(), JSON.parse(value?.toString() ?? ''))
      await consumer.run(
        isEach
          ? { eachMessage: async ({ message }) => take(message) }
          : { eachBatch: async ({ batch }) => batch.messages.forEach(take) },
      )
      return () => consumer.disconnect()
    },
  }
}

function platformaticClient(): Client {
  const cluster = { clientId: 'bench', bootstrapBrokers: [broker] }
  const serializers = { key: stringSerializer, value: jsonSerializer<Order> }
  const producer = new Producer({ ...cluster, serializers, idempotent: true })
  const send = (topic: string, records: readonly Keyed[]): Promise<unknown> =>
    producer.send({ messages: records.map(({ key, value }) => ({ topic, key, value })) })
  return {
    publishOne: (topic, record) => send(topic, [record]),
    publishMany: (topic, records) => inCalls(records, (some) => send(topic, some)),
    async consume(topic, isEach, handle) {
      const deserializers = { key: stringDeserializer, value: jsonDeserializer<Order> }
      const consumer = new Consumer({ ...cluster, groupId: newGroup(), deserializers })
      const stream = await consumer.consume({
        topics: [topic],
        mode: 'earliest',
        autocommit: 1_000,
        maxWaitTime: 100,
      })
      const each = async (): Promise<void> => {
        for await (const { key, value } of stream) handle(key, value)
      }
      const looping = isEach ? each() : stream.on('data', ({ key, value }) => handle(key, value))
      return () => Promise.all([consumer.close(true), looping])
    },
  }
}

async function run(client: Client, task: Task): Promise<Sample> {
  const { topic, valueBytes } = task
  const note = 'x'.repeat(valueBytes - '{"number":100000,"note":""}'.length)
  let [startedMs, cpu] = [performance.now(), process.cpuUsage()]
  let count = 0
  let leave: (() => Promise<unknown>) | undefined
  const hasMore = (): boolean =>
    'count' in task ? count < task.count : count % 100 !== 0 || performance.now() < startedMs + task.forMs
  function* records(): Generator<Keyed> {
    while (hasMore()) yield { key: `customer-${count % 1_000}`, value: { number: count++, note } }
  }
  if (task.kind === 'consume-each' || task.kind === 'consume-many') {
    let sum = 0
    const done = Promise.withResolvers<void>()
    leave = await client.consume(topic, task.kind === 'consume-each', (key, { number }) => {
      sum += key === undefined ? Number.NaN : number
      if (++count === task.count) done.resolve()
    })
    if (count > 0) throw new Error(`${name} has begun before the clock`)
    startedMs = performance.now()
    cpu = process.cpuUsage()
    await done.promise
    if (sum !== (task.count * (task.count - 1)) / 2) throw new Error(`${name} has read other records`)
  } else if (task.kind === 'publish-each') {
    const all = records()
    await together(callersAtOnce, async () => {
      for (let next = all.next(); !next.done; next = all.next()) await client.publishOne(topic, next.value)
    })
  } else await client.publishMany(topic, records())
  const [elapsedMs, { user, system }] = [performance.now() - startedMs, process.cpuUsage(cpu)]
  await leave?.()
  return { count, perSecond: (1_000 * count) / elapsedMs, microseconds: (user + system) / count }
}

const open = name === 'quorate' ? quorateClient : name === 'kafkajs' ? kafkajsClient : platformaticClient
const client = await open()
process.on('message', async (task: Task) => process.send?.(await run(client, task)))
process.on('disconnect', () => process.exit())
process.send?.('ready')
