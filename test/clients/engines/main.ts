// Flink, Spark and Kafka Connect with the settings of docs/use/engines.md. Each gets three nodes, of which one is killed while it
// works, and its output is compared with the acknowledged input. Maven fetches them.
//   node --test --test-force-exit test/clients/engines/main.ts
import assert from 'node:assert/strict'
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { compileJava, mavenClassPath } from '../../../bench/kafka-java.ts'
import { connect } from '../../../src/index.ts'
import { eventually, Program } from '../../processes/harness.ts'
import { freePorts } from '../../support/ports.ts'
import { kcat, readWithKcat } from '../kafka/kcat.ts'
import { startKafkaNodes } from '../kafka/nodes.ts'

const logging = 'org.slf4j:slf4j-simple:1.7.36'
const artifacts = {
  flink: [
    ...['clients', 'streaming-java', 'connector-base'].map((name) => `org.apache.flink:flink-${name}:2.2.1`),
    ...['org.apache.flink:flink-connector-kafka:5.0.0-2.2', logging],
  ],
  spark: ['sql', 'sql-kafka-0-10'].map((name) => `org.apache.spark:spark-${name}_2.13:4.2.1`),
  connect: [...['runtime', 'file'].map((name) => `org.apache.kafka:connect-${name}:4.2.0`), logging],
}
const javaOptions = [
  ...['-Xmx1g', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC'],
  ...['--add-opens=java.base/sun.nio.ch=ALL-UNNAMED', '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn'],
]
const deadlineMs = 400_000
const firstMs = Date.now() - 3_600_000
const page = readFileSync(new URL('../../../docs/use/engines.md', import.meta.url), 'utf8')

test('Flink numbers each order once, with pooled transaction names', async (t) => {
  const { java, brokers, produce, holds, killLeaderOf } = await start(t, 'flink', ['orders', 'numbered'])
  const numbered = (end: number): string[] =>
    orders(0, end).map((order, i) => `${order} ${Math.floor(i / 7) + 1}`)
  const flink = java('NumberWithFlink', brokers.join())
  await produce(0, 1_000)
  await holds('numbered', numbered(1_000))
  await produce(1_000, 2_000)
  await killLeaderOf('numbered')
  await produce(2_000, 3_000)
  await holds('numbered', numbered(3_000))
  assert.match(flink.stderr, /the planned failure/)
})

test('Spark reads exactly a range of time that begins and ends inside batches', async (t) => {
  const { java, brokers, produce, killLeaderOf } = await start(t, 'spark', ['orders'])
  await produce(0, 3_000)
  const spark = java('RangeWithSpark', brokers.join(), `${firstMs + 250}`, `${firstMs + 2_750}`)
  await spark.printed(/^row /m, deadlineMs)
  await killLeaderOf('orders')
  assert.equal((await spark.ended(deadlineMs)).code, 0, spark.stderr.slice(-5_000))
  assert.deepEqual(spark.stdout.match(/(?<=^row ).*/gm)?.sort(), orders(250, 2_750).sort())
})

test('Kafka Connect copies a file into a topic exactly once, and from there into a file', async (t) => {
  const { java, brokers, directory, holds, killLeaderOf } = await start(t, 'connect', ['orders'])
  const [file = '', input = '', output = ''] = ['worker', 'input', 'output'].map((name) =>
    join(directory, name),
  )
  const url = `http://127.0.0.1:${(await freePorts(1))[0]}`
  const own = [
    `bootstrap.servers=${brokers}`,
    `listeners=${url}`,
    'plugin.discovery=service_load',
    'offset.flush.interval.ms=500',
  ]
  writeFileSync(file, [...shown('properties'), ...own].join('\n'))
  const append = (first: number, end: number): void =>
    appendFileSync(input, `${orders(first, end).join('\n')}\n`)
  append(0, 1_000)
  java('org.apache.kafka.connect.cli.ConnectDistributed', file)
  for (const [name, config] of Object.entries({
    source: {
      'connector.class': 'FileStreamSource',
      file: input,
      topic: 'orders',
      'exactly.once.support': 'required',
    },
    sink: { 'connector.class': 'FileStreamSink', file: output, topics: 'orders' },
  })) {
    const request = {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(config),
    }
    const configure = async (): Promise<true> => {
      const response = await fetch(`${url}/connectors/${name}/config`, request)
      assert.ok(response.ok, await response.text())
      return true
    }
    await eventually(`${name} connector`, configure, deadlineMs)
  }
  await holds('orders', orders(0, 1_000))
  append(1_000, 2_000)
  await killLeaderOf('orders')
  append(2_000, 3_000)
  await holds('orders', orders(0, 3_000))
  // A sink may repeat records.
  const copied = (): string[] => [...new Set(readFileSync(output, 'utf8').split('\n').slice(0, -1))].sort()
  await eventually('complete file', () => copied().length >= 3_000 || undefined, deadlineMs)
  assert.deepEqual(copied(), orders(0, 3_000).sort())
})

test('the programs have the lines of Java that the manual shows', () => {
  const sources = ['NumberWithFlink', 'RangeWithSpark']
    .map((name) => readFileSync(sourceOf(name), 'utf8'))
    .join()
  const lines = shown('java')
  assert.ok(lines.length > 10)
  for (const line of lines) assert.ok(sources.includes(line.trim()), line)
})

/** "CUSTOMER ORDER", for seven customers in turn. */
function orders(first: number, end: number): string[] {
  return Array.from({ length: end - first }, (_, i) => `customer-${(first + i) % 7} ${first + i}`)
}

function shown(language: string): string[] {
  const blocks = page.matchAll(new RegExp(`^\`\`\`${language}\n([^\`]*)\n\`\`\``, 'gm'))
  return [...blocks].flatMap(([, text = '']) => text.split('\n'))
}

function sourceOf(name: string): string {
  return join(import.meta.dirname, `${name}.java`)
}

async function start(t: TestContext, engine: keyof typeof artifacts, topics: readonly string[]) {
  const libraries = mavenClassPath(engine, artifacts[engine])
  const { cluster, brokers } = await startKafkaNodes(t)
  const { directory } = cluster
  const client = connect({ brokers })
  t.after(() => client.close())
  for (const topic of topics) await client.topic(topic).create({ partitions: 6 })
  let program: Program | undefined
  return {
    brokers,
    directory,
    /** Runs a class of this folder or of the engine. */
    java(name: string, ...args: readonly string[]): Program {
      const main = name.includes('.')
        ? ['-cp', libraries, name]
        : compileJava(libraries, sourceOf(name), directory)
      const command = ['java', ...javaOptions, `-Djava.io.tmpdir=${directory}`, ...main, ...args]
      const started = new Program(command, { environment: { ...process.env, SPARK_LOCAL_IP: '127.0.0.1' } })
      t.after(() => started.kill())
      program = started
      return started
    },
    /** The order `i` has the time `firstMs + i`. */
    produce(first: number, end: number): Promise<void> {
      const records = orders(first, end).map((value, i) => ({
        key: value.split(' ')[0],
        value,
        timeMs: firstMs + first + i,
      }))
      return client.topic<string>('orders', { format: 'text' }).publishAll(records)
    },
    /** Waits until the topic has as many committed records as expected, and compares them. */
    async holds(topic: string, expected: readonly string[]): Promise<void> {
      const read = async (): Promise<unknown[]> => {
        const records = await readWithKcat(brokers, topic, [
          '-o',
          'beginning',
          '-e',
          '-X',
          'isolation.level=read_committed',
        ])
        assert.ok(
          records.length >= expected.length,
          `only ${records.length}\n${program?.stderr.slice(-5_000)}`,
        )
        return records.map(({ value }) => value)
      }
      const values = await eventually(`${expected.length} records in ${topic}`, read, deadlineMs)
      assert.deepEqual(values.sort(), expected.toSorted())
    },
    async killLeaderOf(topic: string): Promise<void> {
      const {
        brokers: known,
        topics: [found],
      } = JSON.parse(await kcat(brokers, ['-L', '-J', '-t', topic]))
      const leader = known.find(({ id }: { id: number }) => id === found.partitions.at(-1).leader)
      await cluster.node(brokers.indexOf(leader.name)).end('SIGKILL')
    },
  }
}
