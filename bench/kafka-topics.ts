// What the Kafka benchmark does beside the load tools: topics, their sizes, and single records. Uses @platformatic/kafka.
import { setTimeout as sleep } from 'node:timers/promises'
import { Admin, Producer } from '@platformatic/kafka'
import type { Progress } from './steady-rate.ts'

const recordDeadlineMs = 60_000
const attemptMs = 2_000
const pauseMs = 5
const countEveryMs = 50
const countMsPerPartition = 0.25
const latestOffset = -1n

/** `isKept`: the retention has no limit. The minimal server keeps only such topics. */
export type TopicOptions = { partitions: number; replicas: number; isSynced: boolean; isKept?: boolean }

/** Returns the name of a new topic. `isSynced`: Kafka syncs each batch before it answers. Quorate always does. */
export async function createTopic(bootstrap: string, options: TopicOptions): Promise<string> {
  const topic = `bench-${++topicCount}`
  const { partitions, replicas, isSynced, isKept } = options
  await withAdmin(bootstrap, async (admin) => {
    const configs = isSynced ? [{ name: 'flush.messages', value: '1' }] : []
    if (isKept) configs.push({ name: 'retention.ms', value: '-1' })
    await admin.createTopics({ topics: [topic], partitions, replicas, configs })
  })
  // Kafka answers before its partitions can be used.
  const untilMs = performance.now() + recordDeadlineMs
  for (;;) {
    try {
      await countRecords(bootstrap, topic)
      return topic
    } catch (error) {
      if (performance.now() > untilMs) throw error
      await sleep(pauseMs)
    }
  }
}
let topicCount = 0

/** The number of records that were ever stored in a topic. */
export async function countRecords(bootstrap: string, topic: string): Promise<number> {
  return await withAdmin(bootstrap, async (admin) => {
    const { topics } = await admin.metadata({ topics: [topic] })
    return await endOffsetSum(admin, topic, topics.get(topic)?.partitionsCount ?? 0)
  })
}

/** Counts the records of a topic again and again while `load` runs, and once after it. */
export async function followRecords(
  bootstrap: string,
  { topic, partitions }: { topic: string; partitions: number },
  load: Promise<unknown>,
): Promise<Progress[]> {
  let isRunning = true
  const ended = load.finally(() => {
    isRunning = false
  })
  const following = withAdmin(bootstrap, async (admin) => {
    const counts: Progress[] = []
    for (let isLast = false; !isLast; await sleep(countEveryMs + partitions * countMsPerPartition)) {
      isLast = !isRunning
      const count = await endOffsetSum(admin, topic, partitions)
      counts.push({ count, atMs: performance.now() })
    }
    return counts
  })
  return (await Promise.all([following, ended]))[0]
}

async function endOffsetSum(admin: Admin, topic: string, partitionCount: number): Promise<number> {
  const partitions = Array.from({ length: partitionCount }, (_, partitionIndex) => ({
    partitionIndex,
    timestamp: latestOffset,
  }))
  const [answer] = await admin.listOffsets({ topics: [{ name: topic, partitions }] })
  return (answer?.partitions ?? []).reduce((sum, { offset }) => sum + Number(offset), 0)
}

/** host:port of the leader of partition 0. */
export async function leaderOf(bootstrap: string, topic: string): Promise<string> {
  return await withAdmin(bootstrap, async (admin) => {
    const { topics, brokers } = await admin.metadata({ topics: [topic] })
    const broker = brokers.get(topics.get(topic)?.partitions[0]?.leader ?? -1)
    if (broker === undefined) throw new Error(`${topic} has no leader`)
    return `${broker.host}:${broker.port}`
  })
}

/** Resolves when a record is acknowledged. Tries again at once after each error. Without a topic, it first creates one. */
export async function sendRecord(bootstrap: string, topic?: string): Promise<void> {
  const untilMs = performance.now() + recordDeadlineMs
  for (let wanted = topic; ; await sleep(pauseMs)) {
    try {
      wanted ??= await createTopic(bootstrap, { partitions: 1, replicas: 1, isSynced: false })
      await sendOnce(bootstrap, wanted)
      return
    } catch (error) {
      if (performance.now() > untilMs) throw error
    }
  }
}

async function sendOnce(bootstrap: string, topic: string): Promise<void> {
  const producer = new Producer({ ...optionsOf(bootstrap), timeout: attemptMs, retries: 0, acks: -1 })
  try {
    await producer.send({ messages: [{ topic, value: Buffer.from('first') }] })
  } finally {
    await producer.close()
  }
}

export type NodeLoad = { records: number; recordBytes: number; recordsPerCall: number; callsAtOnce: number }

/** Sends records with several calls at once. Returns the records per second. */
export async function produceFromNode(bootstrap: string, topic: string, load: NodeLoad): Promise<number> {
  const { records, recordBytes, recordsPerCall, callsAtOnce } = load
  const value = Buffer.alloc(recordBytes, 'x')
  const messages = Array.from({ length: recordsPerCall }, () => ({ topic, value }))
  const producer = new Producer({ ...optionsOf(bootstrap), acks: -1 })
  try {
    // Connects, and asks for metadata.
    await producer.send({ messages })
    const callCount = Math.ceil(records / recordsPerCall) - 1
    let started = 0
    const startMs = performance.now()
    const senders = Array.from({ length: callsAtOnce }, async () => {
      while (started < callCount) {
        started++
        await producer.send({ messages })
      }
    })
    await Promise.all(senders)
    return (callCount * recordsPerCall * 1_000) / (performance.now() - startMs)
  } finally {
    await producer.close()
  }
}

export async function withAdmin<T>(bootstrap: string, action: (admin: Admin) => Promise<T>): Promise<T> {
  const admin = new Admin({ ...optionsOf(bootstrap), retries: 0 })
  try {
    return await action(admin)
  } finally {
    await admin.close()
  }
}

function optionsOf(bootstrap: string): { clientId: string; bootstrapBrokers: string[] } {
  return { clientId: 'bench', bootstrapBrokers: bootstrap.split(',') }
}
