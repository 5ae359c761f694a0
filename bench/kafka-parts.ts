// The parts of the Kafka benchmark. Each function measures one server once; `kafka.ts` alternates between two servers.
import { execFileSync } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import { runJava } from './kafka-java.ts'
import { type Brokers, planBrokers } from './kafka-servers.ts'
import {
  createTopic,
  followRecords,
  leaderOf,
  produceFromNode,
  sendRecord,
  type TopicOptions,
} from './kafka-topics.ts'
import type { Sample } from './rounds.ts'
import { steadyRate } from './steady-rate.ts'

const toolDeadlineMs = 600_000
const tools = 'org.apache.kafka.tools'
export const producerTool: string = `${tools}.ProducerPerformance`
/** These records are sent first, and the speed is that of the others. */
const warmUpShare = 0.3
const mebibyte = 1024 * 1024
/** More than a server keeps in memory of its own, so that consumers of older records need the files. */
const pushedOutBytes = 96 * mebibyte
const memorySampleMs = 200
const idleMs = 5_000

type Destination = Pick<Brokers, 'bootstrap' | 'size' | 'settle'>

export type ProduceLoad = {
  records: number
  recordBytes: number
  batchBytes: number
  topic: Partial<TopicOptions>
  /** One record in each batch, and the next one goes to the next partition. */
  isInTurn?: boolean
}

/**
 * Java's producer with acks=all. The rate is that of the broker's end offsets. The tool's own clock starts when the warm-up is
 * queued, so its rate is too low by as much as its queue of 32 MiB holds then, which harms the slower broker more.
 */
export async function measureProduce(
  brokers: Brokers,
  classPath: string,
  load: ProduceLoad,
): Promise<Sample> {
  const before = brokers.processorMs()
  const { topic, ended } = await startProducer(brokers, classPath, load)
  const counts = await followRecords(
    brokers.bootstrap,
    { topic, partitions: load.topic.partitions ?? 1 },
    ended,
  )
  const output = await ended
  const steady = /steady state records sent,.*, (\d+) ms 50th,.* (\d+) ms 99th/.exec(output)
  if (steady === null) throw new Error(`no result in the output of the producer:\n${output}`)
  await brokers.settle()
  const usedMs = brokers.processorMs() - before
  const stored = counts.at(-1)?.count
  if (stored !== load.records)
    throw new Error(`${stored} records are stored, ${load.records} were sent:\n${output.slice(0, 2_000)}`)
  return {
    recordsPerSecond: steadyRate(counts, load.records * warmUpShare),
    p50Ms: Number(steady[1]),
    p99Ms: Number(steady[2]),
    processorMsPerMb: usedMs / ((load.records * load.recordBytes) / mebibyte),
  }
}

/** Returns the name of the new topic. */
async function produce(brokers: Destination, classPath: string, load: ProduceLoad): Promise<string> {
  const { topic, ended } = await startProducer(brokers, classPath, load)
  await ended
  return topic
}

/** `ended` has the output of the tool. */
async function startProducer(
  brokers: Destination,
  classPath: string,
  load: ProduceLoad,
): Promise<{ topic: string; ended: Promise<string> }> {
  const topic = await createTopic(brokers.bootstrap, topicOptions(brokers, load.topic))
  if (load.isInTurn) await brokers.settle()
  const options = producerOptions(brokers.bootstrap, topic, load)
  return { topic, ended: runJava(classPath, producerTool, options, toolDeadlineMs) }
}

export function producerOptions(
  bootstrap: string,
  topic: string,
  load: Omit<ProduceLoad, 'topic'>,
): string[] {
  const { records, recordBytes, batchBytes, isInTurn = false } = load
  return [
    ...['--bootstrap-server', bootstrap, '--topic', topic, '--throughput', '-1'],
    ...['--num-records', String(records), '--warmup-records', String(Math.floor(records * warmUpShare))],
    ...['--record-size', String(recordBytes)],
    ...['--command-property', 'acks=all', `batch.size=${batchBytes}`],
    ...(isInTurn ? ['partitioner.class=org.apache.kafka.clients.producer.RoundRobinPartitioner'] : []),
  ]
}

function topicOptions({ size }: Destination, options: Partial<TopicOptions>): TopicOptions {
  return { partitions: 1, replicas: size, isSynced: false, ...options }
}

/** @platformatic/kafka with acks=all. */
export async function measureNodeProduce(
  brokers: Brokers,
  records: number,
  recordBytes: number,
): Promise<Sample> {
  const topic = await createTopic(brokers.bootstrap, topicOptions(brokers, {}))
  const load = { records, recordBytes, recordsPerCall: 500, callsAtOnce: 5 }
  const before = brokers.processorMs()
  const recordsPerSecond = await produceFromNode(brokers.bootstrap, topic, load)
  await brokers.settle()
  const processorMsPerMb = (brokers.processorMs() - before) / ((records * recordBytes) / mebibyte)
  return { recordsPerSecond, processorMsPerMb }
}

export type FilledTopic = { topic: string; records: number; recordBytes: number }

export async function fillTopic(
  brokers: Destination,
  classPath: string,
  records: number,
  recordBytes: number,
): Promise<FilledTopic> {
  const load = { records, recordBytes, batchBytes: 16_384, topic: { isKept: true } }
  return { topic: await produce(brokers, classPath, load), records, recordBytes }
}

/** Afterwards, the server has earlier records only in its files. */
export async function pushOutOfMemory(brokers: Brokers, classPath: string): Promise<void> {
  const records = Math.ceil(pushedOutBytes / 1_024)
  await produce(brokers, classPath, { records, recordBytes: 1_024, batchBytes: 262_144, topic: {} })
}

/** Java's consumer, from the first record. Cold: the files are not in the page cache. */
export async function measureConsume(
  brokers: Brokers,
  classPath: string,
  { topic, records, recordBytes }: FilledTopic,
  isCold: boolean,
): Promise<Sample> {
  await brokers.settle()
  if (isCold) for (const file of brokers.files()) dropFromCache(file)
  const before = brokers.processorMs()
  const output = await runJava(
    classPath,
    `${tools}.ConsumerPerformance`,
    [
      ...['--bootstrap-server', brokers.bootstrap, '--topic', topic, '--hide-header', '--timeout', '60000'],
      ...['--num-records', String(records), '--command-property', 'auto.offset.reset=earliest'],
    ],
    toolDeadlineMs,
  )
  // start, end, MB, MB/s, records, records/s, ms to join the group, ms to fetch, MB/s and records/s while fetching
  const fields = output.trim().split('\n').at(-1)?.split(',').map(Number) ?? []
  const [count = 0, recordsPerSecond = Number.NaN] = [fields[4], fields[9]]
  if (count < records) throw new Error(`${count} of ${records} records were consumed:\n${output}`)
  const megabytes = (records * recordBytes) / mebibyte
  return { recordsPerSecond, processorMsPerMb: (brokers.processorMs() - before) / megabytes }
}

/** The file must be on the disk; other pages stay in the cache. */
function dropFromCache(path: string): void {
  execFileSync('dd', [`if=${path}`, 'iflag=nocache', 'count=0', 'status=none'])
}

/** One record at a time, from the producer to the consumer. */
export async function measureLatency(brokers: Brokers, classPath: string, records: number): Promise<Sample> {
  const topic = await createTopic(brokers.bootstrap, topicOptions(brokers, {}))
  const output = await runJava(
    classPath,
    `${tools}.EndToEndLatency`,
    [
      ...['--bootstrap-server', brokers.bootstrap, '--topic', topic, '--num-records', String(records)],
      ...['--producer-acks', 'all', '--record-size', '100'],
    ],
    toolDeadlineMs,
  )
  const average = /Avg latency: ([\d.]+)/.exec(output)
  const percentiles = /50th = (\d+), 99th = (\d+)/.exec(output)
  if (average === null || percentiles === null) throw new Error(`no result in the output:\n${output}`)
  return { meanMs: Number(average[1]), p50Ms: Number(percentiles[1]), p99Ms: Number(percentiles[2]) }
}

/** Resident memory after the start, and the most during a load. */
export async function measureMemory(
  { command, classPath }: { command: string; classPath: string },
  load: ProduceLoad,
): Promise<Sample> {
  const brokers = await planBrokers(command, 1, classPath)
  try {
    brokers.start()
    await brokers.ready()
    await sleep(idleMs)
    const idleBytes = brokers.residentBytes()
    let loadedBytes = 0
    const timer = setInterval(() => {
      loadedBytes = Math.max(loadedBytes, brokers.residentBytes())
    }, memorySampleMs)
    await produce(brokers, classPath, load).finally(() => clearInterval(timer))
    return { idleBytes, loadedBytes }
  } finally {
    await brokers.stop()
  }
}

/** From the start of the process on an empty directory to the first acknowledged record. */
export async function measureStart(command: string, classPath: string): Promise<Sample> {
  const brokers = await planBrokers(command, 1, classPath)
  try {
    const startMs = performance.now()
    brokers.start()
    await sendRecord(brokers.bootstrap)
    return { ms: performance.now() - startMs }
  } finally {
    await brokers.stop()
  }
}

/** From `kill -9` of the leader of three nodes to the next acknowledged record. */
export async function measureLeaderKill(command: string, classPath: string): Promise<Sample> {
  const brokers = await planBrokers(command, 3, classPath)
  try {
    brokers.start()
    await brokers.ready()
    const topic = await createTopic(brokers.bootstrap, topicOptions(brokers, {}))
    await sendRecord(brokers.bootstrap, topic)
    await brokers.settle()
    const leader = await leaderOf(brokers.bootstrap, topic)
    const others = brokers.bootstrap.split(',').filter((endpoint) => endpoint !== leader)
    const startMs = performance.now()
    await Promise.all([brokers.kill(leader), sendRecord(others.join(','), topic)])
    return { ms: performance.now() - startMs }
  } finally {
    await brokers.stop()
  }
}
