// `quorate run` of the built package, in a project that has it installed: against three nodes of Quorate, and against Apache
// Kafka, which needs Java and Maven.
//   npm run build && node --test --test-force-exit test/clients/run-command.ts
import assert from 'node:assert/strict'
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { EventEmitter, once } from 'node:events'
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import test, { after, type TestContext } from 'node:test'
import { promisify } from 'node:util'
import { kafkaClassPath } from '../../bench/kafka-java.ts'
import { kafkaWord, startBrokers } from '../../bench/kafka-servers.ts'
import { connect } from '../../src/index.ts'
import { SupervisedCluster } from '../processes/harness.ts'

const root = resolve(import.meta.dirname, '../..')
const project = mkdtempSync(join(tmpdir(), 'quorate-run-'))
const installed = join(project, 'node_modules/quorate')
const executable = join(installed, 'bin/quorate')
after(() => rmSync(project, { recursive: true, force: true }))

const smallHeap = ['--max-old-space-size=64', '--max-semi-space-size=2']
const head = "import { program } from 'quorate/streams'\n"
const files = {
  'package.json': '{ "type": "module" }',
  // Each worker tells its process id at its first line.
  'words.ts': `${head}
    let lineCount = 0
    export const words = program('words')
    const split = async (line: string): Promise<string[]> => {
      if (lineCount++ === 0) console.log('working', process.pid)
      if (lineCount % 50 === 0) await new Promise((resolve) => setTimeout(resolve, 50))
      if (line === 'poison') throw new RangeError('a bad line')
      return line.split(' ')
    }
    words.stream<string>('lines').flatMap(split).groupBy((word) => word).count().to('counts')`,
  // Each record leaves 4 KB of state. The keys are read again at the end, in another order.
  'large.js': `${head}
    const large = program('large')
    const texts = large.stream('numbers').groupBy((n) => (n * 7919) % 1000003)
      .aggregate({ initial: () => '', add: (text, n) => text + String(n).padEnd(4096, '.') })
    texts.map((text) => text.length).to('sizes')
    process.on('exit', () => console.log('heap', process.getBuiltinModule('v8').getHeapStatistics().heap_size_limit))
    console.log('working', process.pid)
    export default large`,
  // Commits are rare, as with a slow cluster, so only the limit on uncommitted output bounds the heap.
  'small.js': `${head}
    import { connect } from 'quorate'
    import { runBatch } from 'quorate/streams'
    const small = program('small')
    small.stream('ids').groupBy(String).aggregate({ initial: () => 0, add: (sum, n) => sum + n }).to('sums')
    const client = connect(process.argv.slice(2))
    await runBatch(client, small, { job: 'all', commitIntervalMs: 5000, stateDirectory: 'small' })
    await client.close()`,
  'typed.js': `${head}
    export const typed = program('typed')
    typed.stream('amounts', { schema: true }).groupBy(() => 'all').sum((amount) => amount)
      .to('totals', { schema: { avro: '"long"' } })`,
  'none.js': 'export const answer = 42',
  'two.js': `${head}export const [a, b] = [program('a'), program('b')]`,
  'broken.js': "throw new Error('no settings')",
  'dying.cjs': 'process.exit(7)',
}
for (const part of ['package.json', 'bin', 'dist'])
  cpSync(join(root, part), join(installed, part), { recursive: true })
// The nodes run from this copy too.
symlinkSync(join(root, 'node_modules/@lmdb'), join(project, 'node_modules/@lmdb'))
for (const [name, text] of Object.entries(files)) writeFileSync(join(project, name), text)

class Command {
  output = ''
  readonly child: ChildProcess
  readonly #changes = new EventEmitter()
  readonly #ended: Promise<unknown>

  constructor(t: TestContext, args: string, nodeArgs: readonly string[] = []) {
    const env = { PATH: process.env.PATH, HOME: project }
    this.child = spawn(process.execPath, [...nodeArgs, executable, ...args.split(' ')], { cwd: project, env })
    t.after(() => this.child.kill())
    this.#ended = once(this.child, 'close')
    for (const stream of [this.child.stdout, this.child.stderr]) {
      stream?.on('data', (text) => {
        this.output += text
        this.#changes.emit('change')
      })
    }
  }

  /** The process ids of the first workers that have had a record. */
  async workers(count: number): Promise<number[]> {
    for (;;) {
      const ids = [...this.output.matchAll(/^working (\d+)$/gm)].map(([, id]) => Number(id))
      if (ids.length >= count) return ids
      await Promise.race([once(this.#changes, 'change'), this.#ended.then(() => assert.fail(this.output))])
    }
  }

  async ends(code: number, text = /(?:)/): Promise<string> {
    await this.#ended
    assert.equal(this.child.exitCode, code, this.output)
    assert.match(this.output, text)
    return this.output
  }
}

const lines = Array.from({ length: 60_000 }, (_, n) => `w${n % 1_000} w${(n * n) % 777}`)
const counts = [...Map.groupBy(lines.join(' ').split(' '), (word) => word)]
  .map(([word, { length }]) => `${word} ${length}`)
  .sort()

async function checkBatchJob(
  t: TestContext,
  brokers: readonly string[],
  killBroker: () => Promise<void>,
): Promise<void> {
  const quorate = (args: string): Command => new Command(t, `${args} --brokers ${brokers}`)
  const linesOf = async (args: string): Promise<string[]> =>
    (await quorate(args).ends(0)).split('\n').filter(Boolean)
  const published = async (): Promise<string[]> =>
    (await linesOf('consume counts --from start --until-end --json'))
      .map((line) => JSON.parse(line))
      .map(({ key, value }) => `${key} ${value}`)
      .sort()
  await using client = connect({ brokers })
  await client.topic('lines').create({ partitions: 6 })
  await client.topic('lines').publishAll(lines.map((value, n) => ({ value, partition: n % 6 })))

  const interrupted = quorate('run words.ts --job all --workers 2')
  await interrupted.workers(1)
  interrupted.child.kill('SIGINT')
  await interrupted.ends(1, /the job is not finished/)
  assert.deepEqual(await published(), [])
  await client.topic('lines').publish('too late')

  const resumed = quorate('run words.ts --job all --workers 3')
  const [killed = 0, paused = 0] = await resumed.workers(2)
  process.kill(killed, 'SIGKILL')
  process.kill(paused, 'SIGSTOP')
  await killBroker()
  await resumed.ends(
    0,
    /was killed by SIGKILL; restarting.*The job all is published: 1,000 records in counts\.$/ms,
  )
  await quorate('run words.ts --job all').ends(0, /The job all was published at/)
  assert.deepEqual(await published(), counts)
  const left = [...(await linesOf('topic list --json')), ...(await linesOf('group list --json'))]
  assert.deepEqual(
    left.filter((line) => line.includes('.batch-')),
    [],
  )
  assert.equal(existsSync(join(project, 'quorate.state')), false)
}

/** With the registry of the cluster, and with a given one. */
async function checkSchemas(t: TestContext, { brokers, endpoints }: SupervisedCluster): Promise<void> {
  await using client = connect(endpoints)
  const amounts = client.topic('amounts', { schema: { avro: '"int"' } })
  await amounts.create({ partitions: 1 })
  await amounts.publishAll([{ value: 20 }, { value: 22 }])
  await new Command(t, `run typed.js --job own --endpoints ${endpoints}`).ends(0, /1 record in totals/)
  const job = `run typed.js --job given --brokers ${brokers}`
  await new Command(t, job).ends(1, /needs the option schemaRegistry/)
  await new Command(t, `${job} --schema-registry http://${endpoints[0]}/schema-registry`).ends(
    0,
    /1 record in totals/,
  )
  const totals: unknown[] = []
  for await (const { value } of client.topic('totals', { schema: true }).consume({ from: 'start' }))
    if (totals.push(value) === 2) break
  assert.deepEqual(totals, [42, 42])
}

test('at three nodes of Quorate', async (t) => {
  const cluster = await SupervisedCluster.start(`${process.execPath} ${executable} cluster`)
  t.after(() => cluster.stop(false))
  const { brokers, endpoints } = cluster
  const run = (inner: TestContext, args: string, nodeArgs?: string[]): Command =>
    new Command(inner, `run ${args} --endpoints ${endpoints}`, nodeArgs)
  await using client = connect(endpoints)

  await t.test('a batch job survives Ctrl-C, a killed and a paused worker, and a killed node', (inner) =>
    checkBatchJob(inner, brokers, () => cluster.kill(brokers[1] ?? '')),
  )

  await t.test(
    'a stream restarts a worker, ends on request, and stops at a record that fails',
    async (inner) => {
      const stream = run(inner, 'words.ts --state-dir kept')
      process.kill((await stream.workers(1))[0] ?? assert.fail('no worker runs'), 'SIGKILL')
      await stream.workers(2)
      stream.child.kill('SIGTERM')
      await stream.ends(0, /words runs as a stream on 1 worker.*restarting/s)
      await client.put('lines/1', '"poison"')
      await run(inner, 'words.ts --job keys --keys lines=lines/').ends(
        1,
        /stops at .*a bad line.*words\.ts:\d/s,
      )
      await run(inner, 'words.ts --job keys --cancel').ends(0, /The job is cancelled/)
    },
  )

  await t.test(
    'a wrong file or flag is told once, and a worker that always dies is given up',
    async (inner) => {
      await run(inner, 'missing.js').ends(2, /there is no file/)
      await run(inner, 'none.js --workers 3').ends(2, /^quorate: none.js exports no programs: [^\n]*\n$/)
      await run(inner, 'two.js').ends(2, /exports 2 programs/)
      await run(inner, 'broken.js').ends(2, /cannot be loaded: Error: no settings\n.*broken.js:1/)
      await run(inner, 'words.ts --from yesterday').ends(2, /needs a name \(--job\) or an end \(--until\)/)
      await run(inner, 'words.ts --until 2026-02-30').ends(2, /must be yesterday, today, a day/)
      await run(inner, 'dying.cjs --restarts 2').ends(
        1,
        /(restarting.*){2}exited with code 7, after 2 restarts/s,
      )
    },
  )

  await t.test('the state can be in memory', async (inner) => {
    await run(inner, 'words.ts --job small --offsets lines:0:0-1 --state-in-memory').ends(
      0,
      /1 record in counts/,
    )
  })

  await t.test('a job reads and writes by schema', (inner) => checkSchemas(inner, cluster))

  await t.test('many small rows wait for their commit in bounded memory', async () => {
    await client.topic('ids').create({ partitions: 1 })
    await client.topic('ids').publishAll(Array.from({ length: 100_000 }, (_, value) => ({ value })))
    const job = promisify(execFile)(process.execPath, [...smallHeap, 'small.js', ...endpoints], {
      cwd: project,
    })
    await assert.doesNotReject(job)
  })

  await t.test('state of ten times the heap completes in bounded memory', async (inner) => {
    const count = 181_000
    await client.topic('numbers').create({ partitions: 2 })
    await client.topic('numbers').publishAll(Array.from({ length: count }, (_, value) => ({ value })))
    const job = run(inner, 'large.js --job all --restarts 0 --state-dir large', smallHeap)
    const [worker] = await job.workers(1)
    const peak = { anonymousKb: 0, diskBytes: 0 }
    const measure = (): void => {
      const [, kb] = /RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${worker}/status`, 'utf8')) ?? []
      peak.anonymousKb = Math.max(peak.anonymousKb, Number(kb ?? 0))
      const state = join(project, 'large')
      const sizes = readdirSync(state, { recursive: true, encoding: 'utf8' }).map(
        (file) => statSync(join(state, file)).size,
      )
      peak.diskBytes = Math.max(
        peak.diskBytes,
        sizes.reduce((sum, size) => sum + size, 0),
      )
    }
    // Before the start and after the end there is nothing to measure.
    const timer = setInterval(
      () =>
        void Promise.resolve()
          .then(measure)
          .catch(() => undefined),
      100,
    )
    const output = await job.ends(0, /181,000 records in sizes/).finally(() => clearInterval(timer))
    const heapBytes = Number(/^heap (\d+)/m.exec(output)?.[1])
    inner.diagnostic(JSON.stringify({ ...peak, heapBytes }))
    const keys = new Set<unknown>()
    for await (const { key, value } of client.topic('sizes').consume({ from: 'start' })) {
      assert.ok(value === 4_096 && !keys.has(key))
      if (keys.add(key).size === count) break
    }
    assert.ok(count * 4_096 > 10 * heapBytes && peak.diskBytes > 10 * heapBytes)
    assert.ok(peak.anonymousKb > 0 && peak.anonymousKb < 300_000)
  })

  await t.test(
    'with access control, a job needs its input, its output, and the names with its prefix',
    async (inner) => {
      writeFileSync(join(project, 'password'), 'secret')
      for (const args of [
        ...['root', 'ada'].map((user) => `user add ${user} --new-password-file password`),
        ...['topic', 'group', 'transactional-id'].map((kind) => `acl allow ada all ${kind} words. --prefix`),
        ...['acl allow ada read topic lines', 'acl allow ada write topic counts', 'auth enable'],
      ])
        await new Command(inner, `${args} --endpoints ${endpoints}`).ends(0)
      const job = 'words.ts --job guarded --offsets lines:0:0-1'
      await run(inner, job).ends(1, /permission|log in/)
      await run(inner, `${job} --user ada --password-file password`).ends(
        0,
        /^The job guarded is published: 1 record/m,
      )
    },
  )
})

test('at Kafka, a batch job survives the same', async (t) => {
  const kafka = await startBrokers(kafkaWord, 1, kafkaClassPath())
  t.after(() => kafka.stop())
  await checkBatchJob(t, [kafka.bootstrap], async () => {
    await kafka.kill(kafka.bootstrap)
    kafka.start()
    await kafka.ready()
  })
})
