// What happens when more arrives than is read. A node gets a backlog that is larger than its memory. Then three nodes have a
// topic for each `quorate.backlog.policy`, with producers that are ten times as fast as its consumer group. Every record is
// compared.
//   npm run suite -- kafka-overload --seconds 300 --megabytes 2000
import { setTimeout as sleep } from 'node:timers/promises'
import type { Admin } from 'kafkajs'
import { Arguments } from '../../support/arguments.ts'
import { connectKafkajs } from './kafkajs.ts'
import { batchRecords, type Latency, PacedGroup, PartitionWriter, recordBytes } from './overload-clients.ts'
import { OverloadNodes } from './overload-nodes.ts'
import { type CallTimes, Probes } from './overload-probes.ts'
import { newName } from './records.ts'

const usage = `npm run suite -- kafka-overload
  --seconds 5      how long producers are too fast; 0: only the backlog
  --megabytes 150  size of the backlog; 0: none`

type Policy = 'drop' | 'reject' | 'block'
const policies: readonly Policy[] = ['drop', 'reject', 'block']
const partitions = 6
const unlimited = Number.POSITIVE_INFINITY
/** Bytes a second. */
const readRate = 300_000
const writeRate = 10 * readRate
const limitBytes = 500_000
const sampleMs = 250
const quietMs = 1_500
const createTimeoutMs = 60_000
const failuresShownMax = 5
const statusMsMax = 1_000

const problems: string[] = []

async function main(): Promise<number> {
  const options = new Arguments(usage)
  const seconds = options.number('seconds', 5)
  const megabytes = options.number('megabytes', 150)
  options.refuseUnknown()
  if (megabytes > 0) await withNodes(1, (nodes) => testBacklog(nodes, megabytes * 1_000_000))
  if (seconds > 0) await withNodes(3, (nodes) => testPolicies(nodes, seconds))
  for (const problem of problems) console.log(`WRONG ${problem}`)
  if (problems.length === 0) console.log('every bound holds')
  return problems.length === 0 ? 0 : 1
}

async function withNodes(size: number, run: (nodes: OverloadNodes) => Promise<void>): Promise<void> {
  const nodes = await OverloadNodes.start(size)
  let isDone = false
  try {
    await run(nodes)
    isDone = true
  } finally {
    await nodes.stop(!isDone || problems.length > 0)
  }
}

function atMost(name: string, value: number, max: number, unit = ''): void {
  const text = `${name}: ${round(value)}${unit} (at most ${round(max)}${unit})`
  console.log(`  ${text}`)
  if (!(value <= max)) problems.push(text)
}

function equal(name: string, value: unknown, expected: unknown): void {
  console.log(`  ${name}: ${value}`)
  if (value !== expected) problems.push(`${name}: ${value}, not ${expected}`)
}

/** Memory and latency do not grow with the backlog. Then two groups read all of it, and one goes back and reads it again. */
async function testBacklog(nodes: OverloadNodes, bytes: number): Promise<void> {
  const { brokers } = nodes
  const topic = newName('backlog')
  await createTopic(brokers, topic, {})
  const memory = new Memory(nodes)
  const startedAt = performance.now()
  const writers = startWriters(brokers, topic, unlimited)
  const written = () => total(writers.map(({ acknowledged }) => acknowledged)) * recordBytes
  let middleMs = Date.now()
  while (written() < bytes) {
    if (written() < bytes / 2) middleMs = Date.now()
    await sleep(sampleMs)
  }
  await Promise.all(writers.map((writer) => writer.stop()))
  const seconds = (performance.now() - startedAt) / 1_000
  const ends = writers.map(({ acknowledged }) => acknowledged)
  console.log(`a backlog of ${round(written() / 1e6)} MB, written in ${round(seconds)} s`)
  console.log(`  ${round(written() / memory.largest())} times the memory of the node`)
  memory.check()
  const latencies = writers.flatMap((writer) => writer.latencies).sort((a, b) => a.atMs - b.atMs)
  const quarter = latencies.length >> 2
  const [first, last] = [median(latencies.slice(0, quarter)), median(latencies.slice(-quarter))]
  atMost('median latency of a batch in the last quarter', last, 3 * first, ' ms')

  const reading = new Memory(nodes)
  const [one, two] = [newName('reader'), newName('reader')]
  const read = async (group: string, from?: readonly number[]): Promise<void> => {
    const options = { group, partitions, bytesPerSecond: unlimited, ...(from && { first: from }) }
    const reader = await PacedGroup.start(brokers, topic, options)
    await reader.catchUp(ends)
    await reader.stop()
    const count = ends.reduce((sum, end, i) => sum + end - (from?.[i] ?? 0), 0)
    checkReaders(`group ${group === one ? 1 : 2}${from ? ' after going back' : ''}`, reader, count)
  }
  await Promise.all([read(one), read(two)])
  const from = await withAdmin(brokers, async (admin) => {
    const places = await admin.fetchTopicOffsetsByTimestamp(topic, middleMs)
    await admin.setOffsets({ groupId: two, topic, partitions: places })
    return places.toSorted((a, b) => a.partition - b.partition).map(({ offset }) => Number(offset))
  })
  await read(two, from)
  reading.check()
}

/** Three topics get more than their groups read. That causes no election, delays no other call, and needs no more memory. */
async function testPolicies(nodes: OverloadNodes, seconds: number): Promise<void> {
  const loads: PolicyLoad[] = []
  for (const policy of policies) loads.push(await PolicyLoad.prepare(nodes, policy))
  const probes = new Probes(nodes, loads[0]?.groupName ?? '')
  await sleep(quietMs)
  const quiet = probes.take()
  const elections = nodes.elections()
  const memory = new Memory(nodes)
  for (const load of loads) load.start()
  await sleep(seconds * 1_000)
  const loaded = probes.take()
  for (const load of loads) load.measure()
  await Promise.all(loads.map((load) => load.finish()))
  console.log(`three nodes under load for ${seconds} s`)
  memory.check()
  equal('elections', nodes.elections() - elections, 0)
  probes.take()
  await sleep(quietMs)
  const after = probes.take()
  await probes.stop()
  equal('failed calls', probes.failures.length, 0)
  problems.push(...probes.failures.slice(0, failuresShownMax))
  const [longest, during] = slowest(loaded, (times) => Math.max(...times))
  atMost(`longest other call under load, ${longest}`, during, statusMsMax, ' ms')
  const [name, later] = slowest(after, middle)
  atMost(`slowest median after it, ${name}`, later, 10 + 3 * slowest(quiet, middle)[1], ' ms')
  for (const load of loads) await load.check(seconds)
}

/** A topic with one of the policies, a slow consumer group, and a producer that offers ten times as much. */
class PolicyLoad {
  readonly groupName: string
  readonly #nodes: OverloadNodes
  readonly #policy: Policy
  readonly #topic: string
  readonly #group: PacedGroup
  #writers: readonly PartitionWriter[] = []
  #refused = 0
  #unreadAtRefusal = unlimited
  /** Records at the end of the load. */
  #written = 0
  #received = 0

  private constructor(
    nodes: OverloadNodes,
    policy: Policy,
    { topic, groupName, group }: { topic: string; groupName: string; group: PacedGroup },
  ) {
    this.#nodes = nodes
    this.#policy = policy
    this.#topic = topic
    this.groupName = groupName
    this.#group = group
  }

  static async prepare(nodes: OverloadNodes, policy: Policy): Promise<PolicyLoad> {
    const { brokers } = nodes
    const topic = newName(policy)
    await createTopic(brokers, topic, {
      'quorate.backlog.bytes': String(limitBytes),
      'quorate.backlog.policy': policy,
      // Deleted records leave the disk with their segment.
      'segment.bytes': '16777216',
    })
    const groupName = newName('slow')
    await withAdmin(brokers, async (admin) => {
      // A group counts from its first commit on.
      const starts = Array.from({ length: partitions }, (_, partition) => ({ partition, offset: '0' }))
      await admin.setOffsets({ groupId: groupName, topic, partitions: starts })
    })
    const options = { group: groupName, partitions, bytesPerSecond: readRate }
    return new PolicyLoad(nodes, policy, {
      topic,
      groupName,
      group: await PacedGroup.start(brokers, topic, options),
    })
  }

  start(): void {
    // With `drop`, nothing holds the producer back, so it shows what an overload does to the nodes.
    const rate = this.#policy === 'drop' ? unlimited : writeRate
    this.#writers = startWriters(this.#nodes.brokers, this.#topic, rate)
    for (const writer of this.#writers)
      writer.onRefused = () => {
        this.#refused++
        const unread = writer.acknowledged - (this.#group.readers[writer.partition]?.next ?? 0)
        this.#unreadAtRefusal = Math.min(unread * recordBytes, this.#unreadAtRefusal)
      }
  }

  measure(): void {
    this.#written = total(this.#writers.map(({ acknowledged }) => acknowledged))
    this.#received = this.#group.received()
  }

  async finish(): Promise<void> {
    await Promise.all(this.#writers.map((writer) => writer.stop()))
    await this.#group.catchUp(this.#writers.map(({ acknowledged }) => acknowledged))
    await this.#group.stop()
  }

  async check(seconds: number): Promise<void> {
    const rateOf = (records: number) => `${round((records * recordBytes) / seconds / 1e6)} MB/s`
    const [written, received, policy] = [this.#written, this.#received, this.#policy]
    console.log(`policy ${policy}: written ${rateOf(written)}, read ${rateOf(received)}`)
    const count = total(this.#writers.map(({ acknowledged }) => acknowledged))
    checkReaders('all records', this.#group, count, policy === 'drop')
    const lost = this.#group.missing()
    const dropped = await this.#nodes.topicMetric('quorate_topic_dropped_records_total', this.#topic)
    atMost('lost and not counted', Math.max(0, lost - dropped), 0)
    // What was deleted between its delivery and its commit counts, too.
    atMost('counted and yet received', dropped - lost, 0.05 * lost + (lost && partitions * batchRecords))
    const unread = (written - received - lost) * recordBytes
    if (policy !== 'drop') atMost('not yet read', unread / 1e6, (1.5 * partitions * limitBytes) / 1e6, ' MB')
    if (policy === 'reject') {
      console.log(`  batches refused: ${this.#refused}`)
      atMost('limit / unread bytes at a refusal', limitBytes / this.#unreadAtRefusal, 1.5)
    } else equal('batches refused', this.#refused, 0)
    // Otherwise this run has shown nothing.
    const isFull = lost > 0 || unread > 0.5 * partitions * limitBytes
    equal('limit reached', isFull && (policy !== 'reject' || this.#refused > 0), true)
  }
}

/** The kind of call for which `measure` is largest, and that value. */
function slowest(calls: CallTimes, measure: (times: readonly number[]) => number): [string, number] {
  const measured = [...calls].map(([name, times]): [string, number] => [name, measure(times)])
  return measured.sort((a, b) => b[1] - a[1])[0] ?? ['none', unlimited]
}

function total(counts: readonly number[]): number {
  return counts.reduce((sum, count) => sum + count, 0)
}

function startWriters(brokers: readonly string[], topic: string, bytesPerSecond: number): PartitionWriter[] {
  const each = bytesPerSecond / partitions
  return Array.from({ length: partitions }, (_, i) => new PartitionWriter(brokers, topic, i, each))
}

async function createTopic(
  brokers: readonly string[],
  topic: string,
  configuration: Record<string, string>,
): Promise<void> {
  const configEntries = Object.entries(configuration).map(([name, value]) => ({ name, value }))
  const topics = [{ topic, numPartitions: partitions, configEntries }]
  await withAdmin(brokers, (admin) => admin.createTopics({ topics, timeout: createTimeoutMs }))
}

async function withAdmin<T>(brokers: readonly string[], work: (admin: Admin) => Promise<T>): Promise<T> {
  const admin = connectKafkajs(brokers).admin()
  await admin.connect()
  try {
    return await work(admin)
  } finally {
    await admin.disconnect()
  }
}

/** Each record before the ends was received or, with `canLose`, left out. */
function checkReaders(name: string, group: PacedGroup, count: number, canLose = false): void {
  for (const { problem } of group.readers) if (problem !== undefined) problems.push(`${name}: ${problem}`)
  equal(`${name}, records`, group.received() + group.missing(), count)
  if (!canLose) equal(`${name}, left out`, group.missing(), 0)
}

/** Samples the resident memory of the largest node until `check`. */
class Memory {
  readonly #samples: number[] = []
  readonly #timer: NodeJS.Timeout

  constructor(nodes: OverloadNodes) {
    this.#timer = setInterval(() => this.#samples.push(nodes.residentBytes()), sampleMs)
  }

  largest(): number {
    return Math.max(...this.#samples)
  }

  /** Compares the second half of the time with the first. */
  check(): void {
    clearInterval(this.#timer)
    const half = this.#samples.length >> 1
    const [first, second] = [this.#samples.slice(0, half), this.#samples.slice(half)]
    const max = (1.5 * Math.max(...first)) / 1e6 + 50
    atMost('memory in the second half', Math.max(...second) / 1e6, max, ' MB')
  }
}

function median(latencies: readonly Latency[]): number {
  return middle(latencies.map(({ ms }) => ms))
}

function middle(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1] ?? Number.NaN
}

function round(value: number): string {
  return value < 100 ? value.toFixed(1) : value.toFixed(0)
}

process.exitCode = await main()
process.exit()
