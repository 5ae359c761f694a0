// Counts the reverse dependencies in Debian's package index and joins them with the sizes of the packages: as a stream and as a
// batch job under faults, and with Kafka Streams. Each result must equal that of a plain loop.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { compileJava, kafkaStreamsClassPath } from '../../../bench/kafka-java.ts'
import { silentLogger } from '../../../src/base/io/index.ts'
import { createNodeNetwork, createNodeTime } from '../../../src/base/platform/index.ts'
import { connect } from '../../../src/index.ts'
import { committedOffsets, KafkaClient, listGroups } from '../../../src/kafka/client/index.ts'
import { startKafkaNodes } from '../../clients/kafka/nodes.ts'
import { eventually, exitOnSignals, Program, startProgram } from '../../processes/harness.ts'
import { Arguments } from '../../support/arguments.ts'
import { killTree, processTree } from '../../support/processes.ts'
import { loadIndex } from './package-index.ts'

const usage = `npm run suite -- streams-packages [options]
  --megabytes 1000   the index is repeated or cut to this size
  --parts stream,batch,kafka-streams
  --deadline 900     seconds for each wait`

const args = new Arguments(usage)
const megabytes = args.number('megabytes', 1_000)
const parts = args.list('parts', 'stream,batch,kafka-streams')
const deadlineMs = 1_000 * args.number('deadline', 900)
args.refuseUnknown()

const cleanUps: (() => unknown)[] = []
exitOnSignals()
process.on('exit', () => {
  for (const cleanUp of cleanUps.toReversed()) cleanUp()
})
const index = await loadIndex(megabytes * 1_000_000)
const { cluster, brokers } = await startKafkaNodes({
  after: (cleanUp) => void cleanUps.push(cleanUp as () => unknown),
})
const client = connect({ brokers })
const admin = new KafkaClient({
  network: createNodeNetwork({ logger: silentLogger }),
  time: createNodeTime(),
  clientId: 'test',
  timeoutMs: 2_000,
  brokers: brokers.map((broker) => ({ host: '127.0.0.1', port: Number(broker.split(':')[1]) })),
})
const packages = client.topic<string>('packages', { format: 'text', deliveryTimeoutMs: deadlineMs })

function say(text: string): void {
  console.log(`${(performance.now() / 1_000).toFixed(0).padStart(4)} s  ${text}`)
}

/** The committed records of an output topic, as they arrive. */
class Output {
  readonly #values = new Map<string | undefined, string | undefined>()
  readonly #consumer
  readonly #reading: Promise<void>
  #rightCount = 0
  recordCount = 0

  constructor(topic: string) {
    this.#consumer = client.topic<string>(topic, { format: 'text' }).consume({ tombstones: true })
    this.#reading = this.#read()
  }

  /** Resolves when the last value of each key is the expected one. */
  async complete(programs: readonly Program[]): Promise<void> {
    const isComplete = (): true => {
      assert.ok(this.#rightCount === index.expected.size, `only ${this.#rightCount} rows are right`)
      return true
    }
    await eventually('complete output', isComplete, deadlineMs).catch((error: Error) =>
      assert.fail(`${error.message}\n${programs.map(({ stderr }) => stderr.slice(-3_000)).join('\n')}`),
    )
  }

  /** After its writers have ended: nothing more may follow. */
  async check(): Promise<void> {
    await sleep(1_000)
    this.#consumer.stop()
    await this.#reading
    assert.deepEqual([this.#rightCount, this.#values.size], [index.expected.size, index.expected.size])
    say(`all ${index.expected.size} rows are right, in ${this.recordCount} records`)
  }

  async #read(): Promise<void> {
    for await (const records of this.#consumer.batches()) {
      this.recordCount += records.length
      for (const { key = '', value = '' } of records) {
        const expected = index.expected.get(key) ?? 'nothing'
        // Counts only grow.
        assert.ok(
          Number.parseInt(value, 10) <= Number.parseInt(expected, 10),
          `${key} is "${value}", and not "${expected}"`,
        )
        this.#rightCount += Number(value === expected) - Number(this.#values.get(key) === expected)
        this.#values.set(key, value)
      }
    }
  }
}

/** The workers of a program under `quorate run`, which starts a killed one again. */
class Workers {
  readonly commands: Program[] = []
  readonly #name: string
  readonly #flags: readonly string[]

  constructor(name: string, flags: readonly string[]) {
    this.#name = name
    this.#flags = [...flags, `--brokers=${brokers}`, `--state-dir=${join(cluster.directory, name)}`]
    this.add(2)
  }

  get pids(): number[] {
    return this.commands.flatMap(({ pid, exit }) => (exit === undefined ? processTree(pid).slice(1) : []))
  }

  add(count: number): void {
    const file = join(import.meta.dirname, 'dependents.mjs')
    const command = startProgram(['run', file, `--workers=${count}`, ...this.#flags], {
      PROGRAM_NAME: this.#name,
    })
    cleanUps.push(() => command.exit ?? killTree(command.pid))
    this.commands.push(command)
  }

  /** Resolves when they have committed this many records of the input. */
  async reach(count: number): Promise<void> {
    const isReached = async (): Promise<true | undefined> => {
      if (this.commands.some(({ exit }) => exit !== undefined)) return true
      const groups = (await listGroups(admin)).filter(({ name }) => name.startsWith(this.#name))
      const positions = await Promise.all(groups.map(({ name }) => committedOffsets(admin, name)))
      const read = positions
        .flat()
        .reduce((sum, { topic, offset }) => sum + (topic === packages.name ? offset : 0), 0)
      return read >= count || undefined
    }
    await eventually(`${count} processed records`, isReached, deadlineMs)
    for (const { exit, stderr } of this.commands)
      assert.ok(exit === undefined, `a command has ended early:\n${stderr}`)
  }

  async ended(): Promise<void> {
    for (const command of this.commands)
      assert.equal((await command.ended(deadlineMs)).code, 0, command.stderr)
  }
}

/** Injects each fault when the workers have processed the next share of the input. `feed` is called before, with its end. */
async function disturb(workers: Workers, feed: (end: number) => Promise<void>): Promise<void> {
  const signal = (pid: number | undefined, name: NodeJS.Signals): void =>
    void process.kill(pid ?? assert.fail('no worker runs'), name)
  const pause = async (pid: number | undefined, ms: number): Promise<void> => {
    signal(pid, 'SIGSTOP')
    await sleep(ms)
    signal(pid, 'SIGCONT')
  }
  const restart = async (node: number): Promise<void> => {
    await cluster.node(node).end('SIGKILL')
    await sleep(2_000)
    await cluster.node(node).startReady()
  }
  // A worker is paused for longer than its session, so it wakes up with tasks that are no longer its own.
  const faults: Record<string, () => unknown> = {
    'a worker and a broker are killed': () => Promise.all([signal(workers.pids[0], 'SIGKILL'), restart(0)]),
    'three workers join': () => workers.add(3),
    'all workers and a broker are killed': () =>
      Promise.all([workers.pids.map((pid) => signal(pid, 'SIGKILL')), restart(2)]),
    'a worker and a broker are paused': () =>
      Promise.all([pause(workers.pids[0], 12_000), pause(cluster.node(1).pid, 4_000)]),
  }
  const share = index.count / (Object.keys(faults).length + 1)
  const injected: unknown[] = []
  for (const [i, [name, inject]] of Object.entries(faults).entries()) {
    // The workers still have input when the fault comes.
    const fed = feed(Math.ceil((i + 1.5) * share))
    await workers.reach((i + 1) * share)
    await eventually('workers', () => workers.pids.length >= 2 || undefined)
    say(name)
    injected.push(inject())
    await fed
  }
  await Promise.all([...injected, feed(index.count)])
}

let fedCount = 0
async function feed(end: number): Promise<void> {
  const first = fedCount
  fedCount = end
  await packages.publishAll(index.records(first, end))
}

async function open(name: string): Promise<Output> {
  say(`== ${name}`)
  await client.topic(name).create({ partitions: 6 })
  return new Output(name)
}

say(`${index.count} packages in ${megabytes} MB`)
await packages.create({ partitions: 6 })
if (parts.includes('stream')) {
  const output = await open('stream')
  const workers = new Workers('stream', [])
  await disturb(workers, feed)
  await workers.reach(index.count)
  await output.complete(workers.commands)
  for (const command of workers.commands) command.send('SIGTERM')
  await workers.ended()
  await output.check()
}
await feed(index.count)
if (parts.includes('batch')) {
  const output = await open('batch')
  const workers = new Workers('batch', ['--job=all'])
  await disturb(workers, async () => assert.equal(output.recordCount, 0, 'an unfinished job shows no output'))
  await workers.ended()
  await output.complete(workers.commands)
  await output.check()
  assert.equal(output.recordCount, index.expected.size, 'each row is published once')
  const left = (await admin.topics())
    .map(({ name }) => name)
    .filter((name) => name.startsWith('batch.batch-'))
  assert.deepEqual(left, [], 'no temporary topic is left')
}
if (parts.includes('kafka-streams')) {
  const output = await open('kafka-streams')
  const main = compileJava(
    kafkaStreamsClassPath(),
    join(import.meta.dirname, 'Dependents.java'),
    cluster.directory,
  )
  const command = ['java', '-Xmx1g', ...main, brokers.join(), 'kafka-streams', cluster.directory]
  const java = new Program(command, { environment: process.env })
  await output.complete([java])
  java.kill()
  await output.check()
}
process.exit()
