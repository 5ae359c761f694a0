// The tools of Kafka with its Java client, and Kafka Streams. Maven fetches them.
import assert from 'node:assert/strict'
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { briefJava } from '../../../bench/kafka-java.ts'
import type { Claim } from '../report.ts'
import { produceWithKcat, readWithKcat } from './kcat.ts'
import { assertSameRecords, newName, numberedRecords } from './records.ts'

const version = '4.2.0'
const toolTimeoutMs = 50_000
const pom = `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion><groupId>clients</groupId><artifactId>clients</artifactId><version>1</version>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId><artifactId>kafka-tools</artifactId><version>${version}</version>
    </dependency>
    <dependency>
      <groupId>org.apache.kafka</groupId><artifactId>kafka-streams</artifactId><version>${version}</version>
    </dependency>
  </dependencies>
</project>`

type RunTool = (name: string, args: readonly string[]) => Promise<string>
/** Starts `CountWithStreams.java`. */
type StartCount = (args: readonly string[]) => Promise<ChildProcess>

const countDeadlineMs = 60_000

const claims: Record<
  string,
  (run: RunTool, brokers: readonly string[], startCount: StartCount) => Promise<void>
> = {
  'creates, describes and deletes a topic': async (run) => {
    const topic = newName('java')
    await run('TopicCommand', ['--create', '--topic', topic, '--partitions', '3'])
    assert.match(await run('TopicCommand', ['--describe', '--topic', topic]), /PartitionCount: 3/)
    await run('TopicCommand', ['--delete', '--topic', topic])
    assert.ok(!(await run('TopicCommand', ['--list'])).includes(topic))
  },

  'produces records that kcat reads': async (run, brokers) => {
    const topic = newName('java')
    await run('TopicCommand', ['--create', '--topic', topic, '--partitions', '1'])
    const args = ['--topic', topic, '--max-messages', '500', '--acks', '-1']
    assert.match(await run('VerifiableProducer', args), /"sent":500,"acked":500/)
    const records = await readWithKcat(brokers, topic, ['-o', 'beginning', '-e'])
    const expected = Array.from({ length: 500 }, (_, i) => ({ key: null, value: String(i), headers: [] }))
    assertSameRecords(records, expected)
  },

  'reads what kcat has produced, in a group whose offsets a command resets': async (run, brokers) => {
    const [topic, group] = [newName('java'), newName('java')]
    await produceWithKcat(brokers, topic, numberedRecords(0, 100), ['-z', 'zstd'])
    const args = [
      '--topic',
      topic,
      '--group-id',
      group,
      '--max-messages',
      '100',
      '--reset-policy',
      'earliest',
    ]
    assert.match(await run('VerifiableConsumer', args), /"offset":100}],"success":true/)
    const groupCommand = 'consumer.group.ConsumerGroupCommand'
    // TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG
    const committed = new RegExp(`${topic} +0 +100 +100 +0 `)
    assert.match(await run(groupCommand, ['--describe', '--group', group]), committed)
    const reset = ['--reset-offsets', '--to-earliest', '--execute', '--group', group, '--topic', topic]
    assert.match(await run(groupCommand, reset), new RegExp(`${topic} +0 +0\\s`))
    assert.match(await run('VerifiableConsumer', args), /"offset":100}],"success":true/)
  },

  'takes each record of a queue once, with two consumers': async (run, brokers) => {
    const [topic, group] = [newName('java'), newName('java')]
    await run('TopicCommand', ['--create', '--topic', topic, '--partitions', '1'])
    const args = ['--topic', topic, '--group-id', group, '--acknowledgement-mode', 'sync']
    // Each consumer ends after at least one record. The first one takes what there is, the second one what comes then.
    const first = run('VerifiableShareConsumer', [
      ...args,
      '--offset-reset-strategy',
      'earliest',
      '--max-messages',
      '1',
    ])
    await produceWithKcat(brokers, topic, numberedRecords(0, 50))
    const second = first.then(async () => {
      await produceWithKcat(brokers, topic, numberedRecords(50, 50))
      return await run('VerifiableShareConsumer', [...args, '--max-messages', '50'])
    })
    const offsets = [await first, await second].flatMap(acknowledgedOffsets)
    assert.deepEqual(
      offsets.sort((left, right) => left - right),
      Array.from({ length: 100 }, (_, i) => i),
    )
    const describe = ['--describe', '--group', group]
    // GROUP TOPIC PARTITION START-OFFSET LAG
    const finished = new RegExp(`${topic} +0 +100 +0\\s`)
    assert.match(await run('consumer.group.ShareGroupCommand', describe), finished)
  },

  'counts each record once with Kafka Streams, also when the application is killed': async (
    run,
    brokers,
    startCount,
  ) => {
    const [from, to, application] = [newName('words'), newName('counts'), newName('count')]
    for (const topic of [from, to])
      await run('TopicCommand', ['--create', '--topic', topic, '--partitions', '2'])
    const produce = (first: number): Promise<void> =>
      produceWithKcat(
        brokers,
        from,
        Array.from({ length: 700 }, (_, i) => ({
          key: `key ${i % 7}`,
          value: String(first + i),
          headers: [],
        })),
      )
    await produce(0)
    for (const [total, signal] of [
      [1, 'SIGKILL'],
      [200, 'SIGTERM'],
    ] as const) {
      const count = await startCount([application, from, to])
      try {
        const counts = await readCounts(brokers, to, total)
        if (total > 1)
          assert.deepEqual(counts, Object.fromEntries([0, 1, 2, 3, 4, 5, 6].map((i) => [`key ${i}`, total])))
        else await produce(700)
      } finally {
        count.kill(signal)
        if (count.exitCode === null && count.signalCode === null) await once(count, 'exit')
      }
    }
  },
}

/** Reads the committed counts until each of the seven keys has at least `wanted`. */
async function readCounts(
  brokers: readonly string[],
  topic: string,
  wanted: number,
): Promise<Readonly<Record<string, number>>> {
  const untilMs = Date.now() + countDeadlineMs
  for (;;) {
    const records = await readWithKcat(brokers, topic, [
      '-o',
      'beginning',
      '-e',
      '-X',
      'isolation.level=read_committed',
    ])
    const counts = Object.fromEntries(records.map(({ key, value }) => [key ?? '', Number(value)]))
    const values = Object.values(counts)
    if (values.length === 7 && values.every((count) => count >= wanted)) return counts
    assert.ok(Date.now() < untilMs, `the counts are only ${JSON.stringify(counts)}`)
    await sleep(500)
  }
}

/** What VerifiableShareConsumer has acknowledged, from its lines of JSON. */
function acknowledgedOffsets(output: string): number[] {
  return output
    .split('\n')
    .filter((line) => line.includes('"offsets_acknowledged"'))
    .flatMap((line) => {
      const event = JSON.parse(line) as { success: boolean; partitions: { offsets: number[] }[] }
      return event.success ? event.partitions.flatMap(({ offsets }) => offsets) : []
    })
}

let classpath: Promise<string> | undefined

/** The first call on a machine downloads the tools, which takes longer than a claim may. */
export function javaClasspath(): Promise<string> {
  classpath ??= findClasspath()
  return classpath
}

/** Runs one of Kafka's tools. The error of a failure has what it says. */
export function javaTool(brokers: readonly string[]): RunTool {
  return async (name, args) => {
    const server = ['--bootstrap-server', brokers.join()]
    const child = spawn(
      'java',
      [...briefJava, '-cp', await javaClasspath(), `org.apache.kafka.tools.${name}`, ...server, ...args],
      { stdio: ['ignore', 'pipe', 'pipe'], timeout: toolTimeoutMs },
    )
    let output = ''
    let errors = ''
    child.stdout.on('data', (text) => {
      output += text
    })
    child.stderr.on('data', (text) => {
      errors += text
    })
    const [code] = await once(child, 'close')
    assert.equal(code, 0, `${name} ${args.join(' ')}: ${`${errors}${output}`.slice(0, 2_000)}`)
    return output
  }
}

export function javaClaims(brokers: readonly string[]): Claim[] {
  const run = javaTool(brokers)
  const startCount: StartCount = async (args) => {
    const source = fileURLToPath(new URL('CountWithStreams.java', import.meta.url))
    return spawn('java', [...briefJava, '-cp', await javaClasspath(), source, brokers.join(), ...args], {
      stdio: 'ignore',
    })
  }
  return Object.entries(claims).map(([name, prove]) => ({
    name: `Java ${name}`,
    prove: () => prove(run, brokers, startCount),
  }))
}

async function findClasspath(): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), 'kafka-tools-'))
  try {
    writeFileSync(join(directory, 'pom.xml'), pom)
    const goal = ['-q', '-B', 'dependency:build-classpath', '-Dmdep.outputFile=classpath.txt']
    await promisify(execFile)('mvn', goal, { cwd: directory })
    return readFileSync(join(directory, 'classpath.txt'), 'utf8').trim()
  } finally {
    rmSync(directory, { recursive: true })
  }
}
