// Compares Quorate streams with Kafka Streams and Quix Streams at one node: a windowed count, exactly once.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { homedir, tmpdir } from 'node:os'
import { join } from 'node:path'
import { SeededRandom } from '../../src/base/util/index.ts'
import { connect, type NewRecord } from '../../src/index.ts'
import { Program } from '../../test/processes/harness.ts'
import { Arguments } from '../../test/support/arguments.ts'
import { processorMs } from '../../test/support/processes.ts'
import { compileJava, kafkaStreamsClassPath } from '../kafka-java.ts'
import { startBrokers } from '../kafka-servers.ts'
import { describeCommit, describeMachine } from '../machine.ts'
import { median } from '../median.ts'
import { storeResult } from '../result-file.ts'
import { tableOf } from '../table.ts'

const usage = `npm run bench -- streams [options]
  --systems quorate,quorate-2,kafka-streams,quix   quorate-2 has two workers; the others have one thread for records
  --earlier CHECKOUT        adds the library of another checkout of Quorate, which must be built
  --records 2000000         of about 80 bytes of JSON, one for each millisecond of event time. Quix Streams gets a tenth
  --customers 1000
  --commit-ms 1000          of all systems
  --java-options=-Xmx256m   separated by commas. Without a limit, both runtimes grow far beyond what they need
  --node-options=--max-old-space-size=256,--max-semi-space-size=4
  --rounds 3                the median counts, and the order of the systems changes with each round
  --server bin/quorate
  --out none                directory for the result with all samples, such as bench/results
Each sample has new processes, and lasts from their first record until a consumer has the last committed result. Memory is their
peak resident memory, and CPU time is theirs alone. Needs Java 25, Maven and Python 3.14. The first run fetches the others.
Exit code 1: a result differs from that of a plain loop.`

interface Sample {
  readonly perSecond: number
  /** Of CPU time for each record. */
  readonly microseconds: number
  readonly peakBytes: number
}

interface Input {
  readonly topic: string
  readonly count: number
  /** Lines "CUSTOMER START COUNT", sorted. */
  readonly expected: readonly string[]
}

const quixVersion = '3.28.2'
const partitions = 6
const windowMs = 60_000
const deadlineMs = 600_000

const args = new Arguments(usage)
const earlier = args.text('earlier', '')
const names = [
  ...args.list('systems', 'quorate,quorate-2,kafka-streams,quix'),
  ...(earlier === '' ? [] : ['earlier']),
]
const [records, customers] = [args.number('records', 2_000_000), args.number('customers', 1_000)]
const [commitMs, rounds] = [args.number('commit-ms', 1_000), args.number('rounds', 3)]
const javaOptions = args.list('java-options', '-Xmx256m')
const nodeOptions = args.list('node-options', '--max-old-space-size=256,--max-semi-space-size=4')
const [server, out] = [args.text('server', 'bin/quorate'), args.text('out', 'none')]
args.refuseUnknown()

const directory = mkdtempSync(join(tmpdir(), 'bench-streams-'))
process.on('exit', () => rmSync(directory, { recursive: true, force: true, maxRetries: 10 }))
const commands = new Map(names.map((name) => [name, commandOf(name)]))
const brokers = await startBrokers(server, 1, '')
const client = connect({ brokers: [brokers.bootstrap] })
const samples: Record<string, Sample[]> = Object.fromEntries(names.map((name) => [name, []]))

function commandOf(name: string): readonly string[] {
  const here = import.meta.dirname
  if (name === 'quorate' || name === 'quorate-2')
    return [process.execPath, ...nodeOptions, join(here, 'count.mjs')]
  if (name === 'earlier') return [process.execPath, ...nodeOptions, join(earlier, 'bench/streams/count.mjs')]
  if (name === 'kafka-streams')
    return [
      'java',
      ...javaOptions,
      ...compileJava(kafkaStreamsClassPath(), join(here, 'Count.java'), directory),
    ]
  if (name !== 'quix') args.fail(`there is no system ${name}`)
  const target = join(
    process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache'),
    'quorate-bench',
    `quix-${quixVersion}`,
  )
  // rocksdict, which Quix Streams needs, has no build for Python 3.15. So Python starts here, where `.python-version` is.
  const install = ['-m', 'pip', 'install', '-q', `quixstreams==${quixVersion}`, '--target', target]
  if (!existsSync(target)) execFileSync('python3', install, { cwd: here, stdio: ['ignore', 2, 2] })
  return ['env', '-C', here, `PYTHONPATH=${target}`, 'python3', join(here, 'count.py')]
}

function peakResidentBytes(pid: number): number {
  return 1_024 * Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1])
}

async function fill(topic: string, count: number): Promise<Input> {
  const random = new SeededRandom(1)
  const firstMs = Math.floor((Date.now() - count - 3_600_000) / windowMs) * windowMs
  const counts = new Map<string, number>()
  function* orders(): Generator<NewRecord<object>> {
    for (let id = 0; id < count; id++) {
      const key = `customer-${random.between(1, customers)}`
      const [cents, timeMs] = [100 * random.between(0, 99), firstMs + id + random.between(0, 2_000)]
      const window = `${key} ${timeMs - (timeMs % windowMs)}`
      if (cents > 0) counts.set(window, (counts.get(window) ?? 0) + 1)
      yield {
        key,
        timeMs,
        value: { id, item: `item-${id % 997}`, quantity: 1 + (id % 5), cents, country: 'DE' },
      }
    }
    // These close all windows but their own.
    for (let partition = 0; partition < partitions; partition++)
      yield { key: 'end', partition, timeMs: firstMs + count + 3 * windowMs, value: { cents: 1 } }
  }
  await client.topic(topic).create({ partitions })
  await client.topic<object>(topic).publishAll(orders())
  return { topic, count, expected: Array.from(counts, (each) => each.join(' ')).sort() }
}

async function measure(name: string, round: number, { topic, count, expected }: Input): Promise<Sample> {
  const output = client.topic<string>(`${name}-round-${round}`, { format: 'text' })
  await output.create({ partitions })
  await brokers.settle()
  const command = [
    ...(commands.get(name) ?? []),
    brokers.bootstrap,
    topic,
    output.name,
    directory,
    `${commitMs}`,
  ]
  const workers = Array.from(
    { length: name === 'quorate-2' ? 2 : 1 },
    () => new Program(command, { environment: process.env }),
  )
  const total = (of: (pid: number) => number): number => workers.reduce((sum, { pid }) => sum + of(pid), 0)
  try {
    await Promise.race(workers.map((worker) => worker.printed('started', deadlineMs)))
    const [startMs, startProcessorMs] = [performance.now(), total(processorMs)]
    const results: string[] = []
    const consumer = output.consume({ signal: AbortSignal.timeout(deadlineMs) })
    for (const worker of workers) void worker.ended(deadlineMs).finally(() => consumer.stop())
    for await (const batch of consumer.batches()) {
      for (const { key, value } of batch) if (key !== 'end') results.push(`${key} ${value}`)
      if (results.length >= expected.length) break
    }
    const seconds = (performance.now() - startMs) / 1_000
    assert.ok(
      results.sort().join() === expected.join(),
      `${name} has wrong results\n${workers.map(({ stderr }) => stderr.slice(-3_000))}`,
    )
    const microseconds = (1_000 * (total(processorMs) - startProcessorMs)) / count
    return { perSecond: count / seconds, microseconds, peakBytes: total(peakResidentBytes) }
  } finally {
    for (const worker of workers) worker.kill()
    await Promise.all(workers.map((worker) => worker.ended()))
  }
}

try {
  const all = await fill('orders', records)
  const tenth = names.includes('quix') ? await fill('fewer-orders', Math.ceil(records / 10)) : all
  for (let round = 0; round < rounds; round++) {
    for (const name of [...names.slice(round % names.length), ...names.slice(0, round % names.length)]) {
      const sample = await measure(name, round, name === 'quix' ? tenth : all)
      samples[name]?.push(sample)
      const { perSecond, microseconds, peakBytes } = sample
      console.log(
        `${name}: ${Math.round(perSecond)}/s with ${microseconds.toFixed(1)} µs and ${Math.round(peakBytes / 2 ** 20)} MiB`,
      )
    }
  }
} finally {
  await client.close()
  await brokers.stop()
}

for (const [other, ours, speed, memory] of [
  ['kafka-streams', 'quorate', 1, 3],
  ['quix', 'quorate', 2, undefined],
  ['earlier', 'quorate', 0.9, undefined],
  ['quorate', 'quorate-2', undefined, undefined],
] as const) {
  if (!names.includes(other) || !names.includes(ours)) continue
  const medianOf = (name: string, field: keyof Sample): number =>
    median((samples[name] ?? []).map((each) => each[field]))
  const row = (work: string, metric: string, field: keyof Sample, ratio: number | undefined) => ({
    work,
    metric,
    target: ratio === undefined ? undefined : { ratio },
    values: [medianOf(other, field), medianOf(ours, field)] as const,
  })
  const rows = [
    row('windowed count', 'recordsPerSecond', 'perSecond', speed),
    row('peak memory', 'peakBytes', 'peakBytes', memory),
  ]
  console.log(`\n${tableOf([other, ours], rows, true)}`)
}
if (out !== 'none') {
  const date = new Date().toISOString().slice(0, 10)
  const settings = { records, customers, commitMs, javaOptions, nodeOptions }
  const result = { date, ...describeCommit(), machine: describeMachine(), settings, samples }
  console.log(`stored in ${storeResult(out, 'streams', result)}`)
}
