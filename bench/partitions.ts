// Creates many partitions on three real nodes, as one topic and as topics of ten. Then it writes a record to each partition, and
// measures the idle nodes. Exit code 1: a target was missed.
import { setTimeout as sleep } from 'node:timers/promises'
import { silentLogger } from '../src/base/io/index.ts'
import { createNodeNetwork, createNodeTime } from '../src/base/platform/index.ts'
import { utf8Encode } from '../src/base/util/index.ts'
import { calls } from '../src/kafka/client/calls.ts'
import { type ClusterTopic, KafkaClient } from '../src/kafka/client/index.ts'
import { check, refusalOf } from '../src/kafka/client/refusals.ts'
import { errorCodes, writeBatch } from '../src/kafka/codec/index.ts'
import { Arguments } from '../test/support/arguments.ts'
import { type Brokers, startBrokers } from './kafka-servers.ts'

const usage = `npm run bench -- partitions [--command bin/quorate]
  --partitions 20000   of all topics
  --topics 1,2000      one run for each number of topics
  --idle 30            seconds without requests`

const createSecondsMax = 60
/** In % of a core. */
const idleShareMax = 5
const topicsPerRequest = 100
const partitionsPerRequest = 500
const timeoutMs = 120_000
const filesMsMax = 600_000
const pollMs = 2_000

const options = new Arguments(usage)
const command = options.text('command', 'bin/quorate')
const partitionCount = options.number('partitions', 20_000)
const topicCounts = options.text('topics', '1,2000').split(',').map(Number)
const idleMs = 1_000 * options.number('idle', 30)
options.refuseUnknown()

for (const topicCount of topicCounts) {
  const brokers = await startBrokers(command, 3, '')
  const client = connect(brokers)
  try {
    const size = Math.ceil(partitionCount / topicCount)
    console.log(`${topicCount} × ${size} partitions`)
    const created = await measure('create', brokers, () => create(client, topicCount, size))
    await measure('a record in each', brokers, async () => fill(client, await client.topics()))
    await measure('their files', brokers, () => untilWritten(brokers, topicCount * size))
    const idle = await measure('idle', brokers, () => sleep(idleMs))
    console.log(
      `  resident memory: ${Math.round(brokers.residentBytes() / brokers.size / 2 ** 20)} MiB a node`,
    )
    if (created.seconds > createSecondsMax || idle.share > idleShareMax) process.exitCode = 1
  } finally {
    client.close()
    await brokers.stop()
  }
}

function connect({ bootstrap }: Brokers): KafkaClient {
  const brokers = bootstrap
    .split(',')
    .map((address) => ({ host: '127.0.0.1', port: Number(address.split(':')[1]) }))
  const network = createNodeNetwork({ logger: silentLogger })
  return new KafkaClient({ network, time: createNodeTime(), clientId: 'bench', brokers, timeoutMs })
}

/** `share`: the CPU time of the busiest node, in % of a core. */
async function measure(
  name: string,
  brokers: Brokers,
  work: () => Promise<void>,
): Promise<{ readonly seconds: number; readonly share: number }> {
  const [startMs, before] = [performance.now(), brokers.processorMsOfEach()]
  await work()
  const seconds = (performance.now() - startMs) / 1_000
  const used = brokers.processorMsOfEach().map((ms, i) => (ms - (before[i] ?? 0)) / 1_000)
  const share = (100 * Math.max(...used)) / seconds
  const times = used.map((each) => each.toFixed(2)).join(', ')
  console.log(
    `  ${name}: ${seconds.toFixed(1)} s; CPU time ${times} s; at most ${share.toFixed(1)} % of a core`,
  )
  return { seconds, share }
}

/** Resolves when Metadata has a leader for each partition. */
async function create(client: KafkaClient, topicCount: number, numPartitions: number): Promise<void> {
  const all = Array.from({ length: topicCount }, (_, i) => ({
    name: `many-${i}`,
    numPartitions,
    replicationFactor: 3,
    assignments: [],
    configs: [],
  }))
  for (let i = 0; i < all.length; i += topicsPerRequest) {
    const request = { topics: all.slice(i, i + topicsPerRequest), timeoutMs, validateOnly: false }
    const { topics } = await client.callAny(calls.createTopics, request)
    // The client repeats a request whose response is late.
    const answered = topics.filter(({ errorCode }) => errorCode !== errorCodes.topicAlreadyExists)
    for (const { name, errorCode, errorMessage } of answered) check(errorCode, `topic ${name}`, errorMessage)
  }
  const ledCount = async (): Promise<number> =>
    (await client.topics())
      .flatMap(({ partitions }) => partitions)
      .filter(({ leader }) => leader !== undefined).length
  for (
    const untilMs = performance.now() + timeoutMs;
    (await ledCount()) < topicCount * numPartitions;
    await sleep(100)
  )
    if (performance.now() > untilMs) throw new Error('some partitions have no leader')
}

/** The nodes write the files of partitions in the background. */
async function untilWritten(brokers: Brokers, count: number): Promise<void> {
  const untilMs = performance.now() + filesMsMax
  do {
    if (performance.now() > untilMs) throw new Error('some partitions have no files')
    await sleep(pollMs)
  } while (brokers.partitionCount() < count * brokers.size)
  await sleep(pollMs)
}

async function fill(client: KafkaClient, topics: readonly ClusterTopic[]): Promise<void> {
  const records = [writeBatch([{ value: utf8Encode('first') }], { timestamp: Date.now() })]
  const all = topics.flatMap(({ name, partitions }) =>
    partitions.map((_, partition) => ({ topic: name, partition })),
  )
  for (let i = 0; i < all.length; i += partitionsPerRequest) {
    await client.atLeaders(all.slice(i, i + partitionsPerRequest), async (broker, led) => {
      const topicData = led.map(({ topic, partition }) => ({
        name: topic,
        partitionData: [{ index: partition, records }],
      }))
      const request = { transactionalId: undefined, acks: -1, timeoutMs, topicData }
      const { responses } = await client.callBroker(broker, calls.produce, request)
      return responses.flatMap(({ name, partitionResponses }) =>
        partitionResponses.map(({ errorCode }) => refusalOf(errorCode, `topic ${name}`)),
      )
    })
  }
}
