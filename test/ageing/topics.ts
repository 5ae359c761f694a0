// The load on the Kafka protocol: a plain and a compacted topic, jobs, and clients and topics that come and go.
import { createNodeTime } from '../../src/base/platform/index.ts'
import type { Client, Topic } from '../../src/index.ts'
import { configureTopic, deleteGroup, deleteTopic, KafkaClient } from '../../src/kafka/client/index.ts'
import { remoteRoute } from '../../src/sdk/messaging/index.ts'
import { connectTo, withClient } from './keys.ts'
import { Deliveries, Registers } from './ledger.ts'
import { type Access, type Load, numberIn, registerCount, type Workload } from './load.ts'

const names = { events: 'shop.events', prices: 'shop.prices', visits: 'shop.visits' } as const
const partitions = 3
const text = { format: 'text' } as const
/** The last records of the plain topic are looked up at their offsets. The older ones have reached its consumer. */
const recentRecordsMax = 20
const stepMsMax = 30_000
const endMark = 'end'

export async function topicWorkload(access: Access, retentionSeconds: number, load: Load): Promise<Workload> {
  const client = connectTo(access, 1)
  const admin = adminOf(access)
  const retentionMs = 1_000 * retentionSeconds
  const segmentMs = retentionMs / 5
  const [events, prices] = [client.topic(names.events, text), client.topic(names.prices, text)]
  const plain = { partitions, settings: { 'segment.ms': segmentMs, 'retention.ms': retentionMs } }
  await events.create(plain)
  await client.topic(names.visits).create(plain)
  const compacted = {
    'segment.ms': retentionMs,
    'cleanup.policy': 'compact',
    'delete.retention.ms': segmentMs,
  }
  await prices.create({ partitions, settings: compacted })

  const deliveries = { 'plain topic': new Deliveries(), jobs: new Deliveries() }
  const consumer = events.consume({ group: 'shop.readers' })
  await consumer.ready()
  const consuming = (async () => {
    for await (const { value } of consumer) deliveries['plain topic'].receive(numberIn(value))
  })().catch((error: unknown) => load.noteError('consumer', error))
  const jobs = client.jobs<string>('shop.mails')
  await jobs.schedule('tick', 'tick', { everyMs: 2_000 })
  const worker = await jobs.work(
    ({ data, attempt }) => {
      if (numberIn(data) % 10 === 1 && attempt === 1) throw new Error('a first attempt fails')
      deliveries.jobs.receive(numberIn(data))
    },
    { concurrency: 8, onError: (error, job) => job === undefined && load.noteError('worker', error) },
  )

  const registers = { events: new Registers(), prices: new Registers() }
  const recentPlaces: string[] = []
  async function append(number: number, value: string): Promise<void> {
    const place = placeOf(await deliveries['plain topic'].send(number, () => events.publish(value)))
    registers.events.acknowledge(place, number)
    if (recentPlaces.push(place) > recentRecordsMax) registers.events.forget(recentPlaces.shift() ?? '')
  }

  /** Beside the registers, a key appears and an earlier one is deleted. */
  async function reprice(number: number, value: string): Promise<void> {
    const key = `price-${number % registerCount}`
    await Promise.all([
      prices.publish(value, { key }).then(() => registers.prices.acknowledge(key, number)),
      prices.publish('1', { key: `offer-${number}` }),
      prices.publishTombstone(`offer-${number - registerCount}`),
    ])
  }

  function addJob(number: number, value: string): Promise<unknown> {
    const id = number % 2 === 0 ? { id: `mail-${number}`, keepMs: retentionMs } : {}
    return deliveries.jobs.send(number, () =>
      jobs.add(value, { ...id, delayMs: number % 5 === 0 ? 3_000 : 0 }),
    )
  }

  /** A new producer id, transactional id and group. Every second group is left behind, for its retention of a week. */
  async function visit(brief: Client, number: number): Promise<void> {
    const visits = brief.topic(names.visits, text)
    const group = `shop.visitor-${number}`
    await visits.publish('plain')
    await brief.topicTransaction((transaction) => transaction.publish(visits, 'whole'), { id: group })
    await readOne(visits, group)
    if (number % 2 === 0) await deleteGroup(admin, group)
  }

  async function useOnce(brief: Client, number: number): Promise<void> {
    const topic = brief.topic(`shop.scratch-${number}`, text)
    try {
      await topic.create({ partitions: 2 })
      await topic.publish('only')
      await readOne(topic, topic.name)
    } finally {
      await deleteTopic(admin, topic.name)
    }
  }

  return {
    activities: [
      { name: 'plain topic', stepsPerSecond: 4, share: 0.78, step: append },
      { name: 'compacted topic', stepsPerSecond: 1, share: 0.03, step: reprice },
      { name: 'jobs', stepsPerSecond: 1, share: 0.02, step: addJob },
      {
        name: 'brief Kafka clients',
        stepsPerSecond: 0.25,
        share: 0,
        step: (number) => withClient(access, number, (brief) => visit(brief, number)),
      },
      {
        name: 'brief topics',
        stepsPerSecond: 0.2,
        share: 0,
        step: (number) => withClient(access, number, (brief) => useOnce(brief, number)),
      },
    ],
    deliveries,
    keep: () => configureTopic(admin, names.events, new Map([['retention.ms', '-1']])),
    async close() {
      consumer.stop()
      await Promise.all([consuming, worker.stop()])
      admin.close()
      await client.close()
    },
    losses: (at) =>
      withClient(at, 0, async (reader) => [
        ...registers.events.losses(await readAll(reader.topic(names.events, text), placeOf)),
        ...registers.prices.losses(await readAll(reader.topic(names.prices, text), ({ key = '' }) => key)),
      ]),
  }
}

/** For the requests that the package's client lacks. */
function adminOf({ hosts, ca, user, password }: Access): KafkaClient {
  const route = remoteRoute({
    brokers: hosts.map((host) => ({ host, port: 9092, isSecure: true })),
    tls: () => ({ ca }),
    login: { name: user, password },
    sasl: 'SCRAM-SHA-256',
  })
  return new KafkaClient({ ...route, time: createNodeTime(), clientId: 'admin', timeoutMs: stepMsMax })
}

function placeOf({ partition, offset }: { readonly partition: number; readonly offset: number }): string {
  return `offset ${offset} of partition ${partition}`
}

/** Joins the group, commits one record, and leaves. */
async function readOne(topic: Topic<string>, group: string): Promise<void> {
  const signal = AbortSignal.timeout(stepMsMax)
  const consumer = topic.consume({ group, signal, onSkip: () => undefined })
  for await (const _ of consumer) consumer.stop()
  signal.throwIfAborted()
}

/** The number in the last record of each name. A new mark in each partition shows its end. */
async function readAll(
  topic: Topic<string>,
  nameOf: (record: { partition: number; offset: number; key: string | undefined }) => string,
): Promise<Map<string, number>> {
  const stored = new Map<string, number>()
  for (let partition = 0; partition < partitions; partition++) {
    const end = await topic.publish(endMark, { key: endMark, partition })
    const signal = AbortSignal.timeout(stepMsMax)
    for await (const record of topic.consume({ partition, signal, tombstones: true })) {
      if (record.offset === end.offset) break
      if (record.value !== undefined) stored.set(nameOf(record), numberIn(record.value))
    }
  }
  return stored
}
