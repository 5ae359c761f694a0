// librdkafka writes and reads while every partition group splits, and replicas move to a new node:
//   node --test test/clients/kafka/splitting.ts
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import test, { type TestContext } from 'node:test'
import { createNodeTime } from '../../../src/base/platform/index.ts'
import { createTopic, KafkaClient } from '../../../src/kafka/client/index.ts'
import { GrowingCluster } from '../../grow/growing-cluster.ts'
import { eventually } from '../../processes/harness.ts'
import { realNetwork } from '../../support/real-world.ts'

const topic = 'orders'
/** Two for each of the twelve groups. */
const partitions = 24
const keyCount = 200
const padding = '.'.repeat(100)
const writeEveryMs = 500
const deadlineMs = 240_000

function startKcat(t: TestContext, brokers: string, args: readonly string[]) {
  const child = spawn('kcat', ['-b', brokers, ...args])
  t.after(() => child.kill('SIGKILL'))
  let errors = ''
  child.stderr.on('data', (text) => {
    errors += text
  })
  child.stdin.on('error', () => assert.fail(`kcat has ended early: ${errors}`))
  const closed = once(child, 'close')
  return { child, succeeded: async () => assert.equal((await closed)[0], 0, errors) }
}

/** Writes the same number for all its keys at a time. A transaction lasts until `end`. */
function startProducer(t: TestContext, brokers: string, name: string, setting: string) {
  const settings = [setting, 'transaction.timeout.ms=600000'].flatMap((each) => ['-X', each])
  const { child, succeeded } = startKcat(t, brokers, ['-P', '-t', topic, '-K', ':', '-m', '60', ...settings])
  const producer = {
    name,
    count: 0,
    write(): void {
      for (let key = 0; key < keyCount; key++)
        child.stdin.write(`${name}${key}:${producer.count} ${padding}\n`)
      producer.count++
    },
    end(): Promise<void> {
      child.stdin.end()
      return succeeded()
    },
  }
  return producer
}

/** A member of a consumer group. Returns the numbers of each key, in the order in which they arrive. */
function startConsumer(t: TestContext, brokers: string, isolation: string): ReadonlyMap<string, number[]> {
  const settings = [`isolation.level=${isolation}`, 'auto.offset.reset=earliest'].flatMap((each) => [
    '-X',
    each,
  ])
  const { child } = startKcat(t, brokers, ['-u', '-f', '%k %s\\n', ...settings, '-G', isolation, topic])
  const numbers = new Map<string, number[]>()
  createInterface(child.stdout).on('line', (line) => {
    const [key = '', number] = line.split(' ')
    numbers.set(key, numbers.get(key) ?? [])
    numbers.get(key)?.push(Number(number))
  })
  return numbers
}

test('an idempotent producer, an open transaction and consumer groups run through splits and moves', async (t) => {
  const cluster = new GrowingCluster()
  t.after(() => cluster.processes.stop())
  await cluster.start(['--split-bytes=64KiB'])
  const { kafkaAddresses: addresses } = cluster
  const client = new KafkaClient({
    network: realNetwork,
    time: createNodeTime(),
    brokers: addresses,
    clientId: 'test',
    timeoutMs: 60_000,
  })
  await createTopic(client, {
    name: topic,
    partitions,
    replicas: undefined,
    configuration: new Map(),
  }).finally(() => client.close())
  const brokers = addresses.map(({ host, port }) => `${host}:${port}`).join()
  const producers = [
    startProducer(t, brokers, 'idempotent', 'enable.idempotence=true'),
    startProducer(t, brokers, 'transactional', 'transactional.id=transfer'),
  ]
  const all = startConsumer(t, brokers, 'read_uncommitted')
  const committed = startConsumer(t, brokers, 'read_committed')
  const timer = setInterval(() => producers.map((producer) => producer.write()), writeEveryMs)
  t.after(() => clearInterval(timer))
  const isLarge = (): boolean => producers.every(({ name }) => (all.get(`${name}0`)?.length ?? 0) > 30)
  await eventually('groups that are too large', () => isLarge() || undefined, deadlineMs)

  await cluster.growTo(4)
  const hasSpread = async (): Promise<true | undefined> => {
    const { groups } = await cluster.view()
    const moved = groups.filter(({ voters }) => voters.includes('n4'))
    return (groups.length >= partitions && moved.length >= 6) || undefined
  }
  await eventually('splits and moves', hasSpread, deadlineMs)
  assert.ok(!committed.has('transactional0'), 'the transaction is still open')
  clearInterval(timer)
  await Promise.all(producers.map((producer) => producer.end()))

  for (const { name, count } of producers) {
    const expected = Array.from({ length: count }, (_, number) => number)
    for (const numbers of [all, committed]) {
      for (let key = 0; key < keyCount; key++) {
        const own = (): number[] => numbers.get(`${name}${key}`) ?? []
        await eventually('last record', () => own().at(-1) === count - 1 || undefined, deadlineMs)
        assert.deepEqual(own(), expected, `${name}${key}`)
      }
    }
  }
})
