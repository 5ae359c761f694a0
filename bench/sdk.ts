// Compares the topics of the SDK with kafkajs and @platformatic/kafka at one node, and measures how fast the package loads.
import { type ChildProcess, execFileSync, fork } from 'node:child_process'
import { resolve } from 'node:path'
import { silentLogger } from '../src/base/io/index.ts'
import { createNodeNetwork, createNodeTime } from '../src/base/platform/index.ts'
import { createTopic, deleteTopic, findOffsets, KafkaClient, offsetAt } from '../src/kafka/client/index.ts'
import { Arguments } from '../test/support/arguments.ts'
import { startBrokers } from './kafka-servers.ts'
import { describeCommit, describeMachine } from './machine.ts'
import { median } from './median.ts'
import { storeResult } from './result-file.ts'
import type { Sample, Task } from './sdk-clients.ts'
import { tableOf } from './table.ts'

const usage = `npm run bench -- sdk [options]
  --parts publish,consume,load   default: all
  --clients quorate,kafkajs,platformatic
  --rounds 3                after one that warms up; the median counts, and the order of the clients changes with each round
  --percent 100             of the time and the records of each sample
  --server bin/quorate
  --package dist/index.cjs
  --before FILE             the same file of an earlier build, whose time to load is the target
  --out none                directory for the result with all samples, such as bench/results
Each client has a process of its own. Consumers are timed from when they have joined their group.
Exit code 1: records were missing or wrong.`

const partitionCount = 6
const publishMs = 600
const loadRounds = 15
/** How many times as fast as each of them the SDK must be. */
const targets: Readonly<Record<string, number>> = { kafkajs: 2, platformatic: 1 }

const args = new Arguments(usage)
const parts = args.list('parts', 'publish,consume,load')
const names = args.list('clients', 'quorate,kafkajs,platformatic')
const [rounds, share] = [args.number('rounds', 3), args.number('percent', 100) / 100]
const [server, out] = [args.text('server', 'bin/quorate'), args.text('out', 'none')]
const [packagePath, before] = [resolve(args.text('package', 'dist/index.cjs')), args.maybe('before')]
args.refuseUnknown()

/** By work and client. */
const samples: Record<string, Record<string, Sample[]>> = {}
/** By program and file. */
const loadsMs: Record<string, Record<string, number[]>> = {}

function answerOf<Answer>(child: ChildProcess): Promise<Answer> {
  return new Promise((resolveAnswer, reject) => {
    const ended = (): void => reject(new Error('a client has ended'))
    child.once('exit', ended).once('message', (answer) => {
      child.off('exit', ended)
      resolveAnswer(answer as Answer)
    })
  })
}

function ask(child: ChildProcess, task: Task): Promise<Sample> {
  child.send(task)
  return answerOf(child)
}

async function measureTopics(broker: string, children: ReadonlyMap<string, ChildProcess>): Promise<void> {
  const [host = '', port] = broker.split(':')
  const world = { network: createNodeNetwork({ logger: silentLogger }), time: createNodeTime() }
  const admin = new KafkaClient({
    ...world,
    clientId: 'bench',
    brokers: [{ host, port: Number(port) }],
    timeoutMs: 30_000,
  })
  let topicCount = 0
  const withTopic = async <Result>(work: (topic: string) => Promise<Result>): Promise<Result> => {
    const name = `bench-${++topicCount}`
    await createTopic(admin, {
      name,
      partitions: partitionCount,
      replicas: undefined,
      configuration: new Map(),
    })
    const result = await work(name)
    await deleteTopic(admin, name)
    return result
  }
  const compare = async (work: string, measure: (child: ChildProcess) => Promise<Sample>): Promise<void> => {
    const taken: Record<string, Sample[]> = Object.fromEntries(names.map((name) => [name, []]))
    samples[work] = taken
    for (
      let round = 0, order = [...children];
      round <= rounds;
      round++, order = [...order.slice(1), ...order.slice(0, 1)]
    ) {
      for (const [name, child] of order) {
        const sample = await measure(child)
        if (round > 0) taken[name]?.push(sample)
      }
    }
    const texts = names.map((name) => {
      const [perSecond, microseconds] = [
        medianOf(work, name, 'perSecond'),
        medianOf(work, name, 'microseconds'),
      ]
      return `${name} ${Math.round(perSecond)}/s with ${microseconds.toFixed(1)} µs`
    })
    console.log(`${work}: ${texts.join(', ')}`)
  }
  const publish = (kind: 'publish-many' | 'publish-each', valueBytes: number) => (child: ChildProcess) =>
    withTopic(async (topic) => {
      const sample = await ask(child, { kind, topic, valueBytes, forMs: publishMs * share })
      const partitions = Array.from({ length: partitionCount }, (_, partition) => ({ topic, partition }))
      const stored = (await findOffsets(admin, partitions, offsetAt.end)).reduce((sum, end) => sum + end)
      if (stored !== sample.count)
        throw new Error(`${sample.count} records were published, and ${stored} stored`)
      return sample
    })
  const consume = (work: string, valueBytes: number, records: number): Promise<void> =>
    withTopic(async (topic) => {
      const task = { topic, valueBytes, count: Math.ceil(records * share) }
      for (const child of [...children.values()].slice(0, 1)) await ask(child, { ...task, kind: 'fill' })
      await compare(work, (child) => ask(child, { ...task, kind: 'consume-each' }))
      await compare(`${work}, in batches`, (child) => ask(child, { ...task, kind: 'consume-many' }))
    })
  try {
    if (parts.includes('publish')) {
      await compare('publish 100 B', publish('publish-many', 100))
      await compare('publish 1 KiB', publish('publish-many', 1_024))
      await compare('publish 100 B, a call each', publish('publish-each', 100))
    }
    if (parts.includes('consume')) {
      await consume('consume 100 B', 100, 120_000)
      await consume('consume 1 KiB', 1_024, 40_000)
    }
  } finally {
    admin.close()
  }
}

function medianOf(work: string, name: string, field: keyof Sample): number {
  return median((samples[work]?.[name] ?? []).map((sample) => sample[field]))
}

/** From the first line of a new process until the program can use keys. */
function measureLoad(files: readonly string[]): void {
  const programs = {
    'load and connect': "const opened = quorate.connect('127.0.0.1:1')",
    'load, openQuorate and put': "const opened = await quorate.openQuorate(); await opened.put('a', 'b')",
  }
  for (const [work, program] of Object.entries(programs)) {
    const text = `const startedMs = performance.now(); const quorate = await import(process.argv[1]); ${program}
      console.log(String(performance.now() - startedMs)); await opened.close()`
    const times: Record<string, number[]> = Object.fromEntries(files.map((file) => [file, []]))
    loadsMs[work] = times
    for (let round = 0; round < Math.ceil(loadRounds * share); round++)
      for (const file of round % 2 === 0 ? files : files.toReversed())
        times[file]?.push(Number(execFileSync(process.execPath, ['--input-type=module', '-e', text, file])))
    console.log(`${work}: ${median(times[packagePath] ?? []).toFixed(1)} ms`)
  }
}

if (parts.includes('publish') || parts.includes('consume')) {
  const brokers = await startBrokers(server, 1, '')
  const program = new URL('sdk-clients.ts', import.meta.url)
  // kafkajs sets timers with negative delays.
  const execArgv = [...process.execArgv, '--disable-warning=TimeoutNegativeWarning']
  const children = new Map(
    names.map((name) => [name, fork(program, [name, brokers.bootstrap, packagePath], { execArgv })]),
  )
  try {
    await Promise.all([...children.values()].map(answerOf))
    await measureTopics(brokers.bootstrap, children)
  } finally {
    for (const child of children.values()) if (child.connected) child.disconnect()
    await brokers.stop()
  }
  for (const other of names.includes('quorate') ? names.filter((name) => name !== 'quorate') : []) {
    const rows = Object.keys(samples).map((work) => ({
      work,
      metric: 'recordsPerSecond',
      target: { ratio: targets[other] ?? 1 },
      values: [medianOf(work, other, 'perSecond'), medianOf(work, 'quorate', 'perSecond')] as const,
    }))
    console.log(`\n${tableOf([other, 'quorate'], rows, true)}\n`)
  }
}
if (parts.includes('load')) measureLoad(before === undefined ? [packagePath] : [resolve(before), packagePath])
if (parts.includes('load') && before !== undefined) {
  const rows = Object.entries(loadsMs).map(([work, times]) => ({
    work,
    metric: 'loadMs',
    target: { ratio: 1 },
    values: [median(times[resolve(before)] ?? []), median(times[packagePath] ?? [])] as const,
  }))
  console.log(`\n${tableOf(['before', 'now'], rows, true)}`)
}
if (out !== 'none') {
  const date = new Date().toISOString().slice(0, 10)
  const loads = Object.entries(loadsMs).map(([work, times]) => ({
    work,
    nowMs: times[packagePath],
    beforeMs: before && times[resolve(before)],
  }))
  const result = { date, ...describeCommit(), machine: describeMachine(), samples, loads }
  console.log(`stored in ${storeResult(out, 'sdk', result)}`)
}
