// Idempotent producers and consumer groups of every kind work with three nodes while `kill -9` hits one every few seconds.
//   npm run suite -- kafka-kill --seconds 60
// The clients have to continue by themselves. At the end, kill-check.ts checks the topic and what each group has received.
import { setTimeout as sleep } from 'node:timers/promises'
import { SeededRandom } from '../../../src/base/util/index.ts'
import { SupervisedCluster } from '../../processes/harness.ts'
import { Arguments } from '../../support/arguments.ts'
import { connectKafkajs, createTopic } from './kafkajs.ts'
import { readWithKcat } from './kcat.ts'
import { findViolations, type ReadRecord } from './kill-check.ts'
import { kafkajsGroup, kcatGroup, platformaticGroup } from './kill-consumers.ts'
import { kafkajsProducer, kcatProducer, platformaticProducer, type TestProducer } from './kill-producers.ts'
import type { StoredRecord } from './records.ts'

const usage = `npm run suite -- kafka-kill [--command "bin/quorate cluster"]
  --seconds 40 --interval 3   how long, and seconds from a node's return to the next kill
  --gap-max 15                fail when a producer had no acknowledgement for more seconds than this
  --seed S                    of the choice of nodes and moments`

const topic = 'written-under-kills'
const partitions = 6
/** For clients to continue after the last kill. Some wait for ten seconds before they try again. */
const endDeadlineMs = 60_000

async function main(): Promise<number> {
  const options = new Arguments(usage)
  const command = options.text('command', 'bin/quorate cluster')
  const seconds = options.number('seconds', 40)
  const intervalMs = options.number('interval', 3) * 1_000
  const gapMaxMs = options.number('gap-max', 15) * 1_000
  const seed = options.number('seed', Date.now() % 1_000_000)
  options.refuseUnknown()
  console.log(`seed ${seed}`)
  const cluster = await SupervisedCluster.start(command)
  let violations = ['the run did not end']
  try {
    violations = await run(cluster, new SeededRandom(seed), { seconds, intervalMs, gapMaxMs })
  } finally {
    await cluster.stop(violations.length > 0)
  }
  for (const violation of violations) console.log(`VIOLATION ${violation}`)
  if (violations.length === 0) console.log('every acknowledged record is there once, and every group has it')
  return violations.length === 0 ? 0 : 1
}

interface RunOptions {
  seconds: number
  intervalMs: number
  gapMaxMs: number
}

async function run(cluster: SupervisedCluster, random: SeededRandom, options: RunOptions): Promise<string[]> {
  const { brokers } = cluster
  await createTopic(brokers, topic, partitions)
  const groups = [
    kcatGroup(brokers, topic),
    await kafkajsGroup(brokers, topic),
    platformaticGroup(brokers, topic),
  ]
  const producers: TestProducer[] = [
    kcatProducer(brokers, topic),
    await kafkajsProducer(brokers, topic, partitions),
    platformaticProducer(brokers, topic, partitions),
  ]
  const startedAt = performance.now()
  let kills = 0
  while (performance.now() - startedAt < options.seconds * 1_000) {
    await sleep(options.intervalMs * (0.5 + random.unit()))
    const broker = random.pick(brokers)
    const killedAt = performance.now()
    await cluster.kill(broker)
    kills++
    console.log(`killed ${broker}, back after ${Math.round(performance.now() - killedAt)} ms`)
  }
  const found: string[] = []
  for (const producer of producers) {
    const problem = await within(producer.stop(), `${producer.name} has waiting records`)
    if (problem !== undefined) found.push(problem)
  }
  const records = (await readWithKcat(brokers, topic, ['-o', 'beginning', '-e'])).map(toRead)
  for (const { name, groupId, received } of groups) {
    const countDifferent = offsetCounter()
    const complete = received.until((all) => countDifferent(all) >= records.length)
    const problem = await within(complete, `group ${name} does not continue`)
    if (problem === undefined) continue
    found.push(problem)
    console.log(await progressOf(brokers, groupId, received.all, records).catch(String))
  }
  // A client that has lost its connections may take long.
  for (const group of groups) group.stop().catch(() => undefined)
  for (const producer of producers) {
    const { name, acknowledged } = producer
    const gapMs = Math.round(producer.longestGapMs())
    console.log(`${name}: ${acknowledged.size} records acknowledged, longest gap ${gapMs} ms`)
    if (gapMs > options.gapMaxMs) found.push(`${name} had no acknowledgement for ${gapMs} ms`)
  }
  for (const { name, received } of groups) {
    const different = offsetCounter()(received.all)
    console.log(`group ${name}: ${received.all.length} records received, ${different} different`)
  }
  console.log(`${kills} kills, ${records.length} records in the topic`)
  const histories = producers.map((producer) => ({
    producer: producer.name,
    acknowledged: producer.acknowledged,
    sent: producer.sent(),
  }))
  const receivedBy = new Map(groups.map(({ name, received }) => [name, received.all.map(toRead)]))
  return [...found, ...findViolations(histories, records, receivedBy)]
}

function toRead({ value, partition, offset }: StoredRecord): ReadRecord {
  const [producer = '', number] = (value ?? '').split(' ')
  return { producer, number: Number(number), partition, offset }
}

/** Counts the different records, and looks at each one once: many come twice, and the result is wanted after each one. */
function offsetCounter(): (received: readonly StoredRecord[]) => number {
  const offsets = new Set<string>()
  let counted = 0
  return (received) => {
    for (const { partition, offset } of received.slice(counted)) offsets.add(`${partition}:${offset}`)
    counted = received.length
    return offsets.size
  }
}

/** How far a group is in each partition, to find out who does not continue. */
async function progressOf(
  brokers: readonly string[],
  groupId: string,
  received: readonly StoredRecord[],
  records: readonly ReadRecord[],
): Promise<string> {
  const admin = connectKafkajs(brokers).admin()
  await admin.connect()
  const [group] = (await admin.describeGroups([groupId])).groups
  const [committed] = await admin.fetchOffsets({ groupId, topics: [topic] })
  await admin.disconnect()
  const endOf = (all: readonly { partition: number; offset: number }[], partition: number) =>
    all.reduce((end, each) => (each.partition === partition ? Math.max(end, each.offset + 1) : end), 0)
  const lines = Array.from({ length: partitions }, (_, partition) => {
    const commit = committed?.partitions.find((each) => each.partition === partition)?.offset
    const [position, end] = [endOf(received, partition), endOf(records, partition)]
    return `  partition ${partition}: received up to ${position}, committed ${commit}, end ${end}`
  })
  return [`${groupId} is ${group?.state} with ${group?.members.length} members`, ...lines].join('\n')
}

/** Undefined when the work is done in time, otherwise the problem. */
async function within(work: Promise<void>, problem: string): Promise<string | undefined> {
  const end = new AbortController()
  const late = sleep(endDeadlineMs, problem, { signal: end.signal }).catch(() => undefined)
  const result = await Promise.race([work.then(() => undefined, String), late])
  end.abort()
  return result
}

process.exitCode = await main()
// A client that does not end must not keep the test alive.
process.exit()
