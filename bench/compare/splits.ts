// The longest wait of a client while a group splits. Each half has one client that writes every 10 ms.
import { setTimeout as sleep } from 'node:timers/promises'
import { Producer } from '@platformatic/kafka'
import { slotCount, slotOf } from '../../src/redis/structures/index.ts'
import { GrowingCluster } from '../../test/grow/growing-cluster.ts'
import { eventually, splitCommand } from '../../test/processes/harness.ts'
import { errorOf, RedisClient } from '../../test/support/redis-client.ts'
import { createTopic } from '../kafka-topics.ts'
import type { Sample } from '../rounds.ts'
import { serversOf } from './servers.ts'
import { type Plan, type Servers, type Suite, suiteWithoutServers, type Work } from './suite.ts'

interface Clients {
  /** One for each half. */
  readonly writes: readonly (() => Promise<unknown>)[]
  close(): unknown
}

/** Stores so many bytes in one group. */
type Fill = (cluster: GrowingCluster, bytes: number) => Promise<Clients>

const writeEveryMs = 10
const warmUpMs = 2_000
/** Both halves write their snapshots meanwhile. */
const afterSplitMs = 6_000
/** Three nodes begin with so many shards and partition groups. */
const [shardCount, groupCount] = [6, 12]
/** The default of Kafka's Java client. */
const retryDelay = 100

export function splitSuite(plan: Plan): Suite {
  const workOf = (id: string, group: string, fill: Fill): Work<Servers> => ({
    id,
    rounds: plan.rounds.quick,
    hasLimit: false,
    lacksPeer: true,
    shown: [{ work: `longest wait of a write, ${group}`, metric: 'longestMs', unit: ' ms' }],
    measure: () => measureSplit(splitCommand(plan.commands.quorate), fill, plan.data(256 * 2 ** 20)),
  })
  return suiteWithoutServers('A split of 256 MiB, three nodes', [
    workOf('split-shard', 'Redis shard', fillShard),
    workOf('split-partitions', 'partition group', fillPartitions),
  ])
}

async function measureSplit(command: readonly string[], fill: Fill, bytes: number): Promise<Sample> {
  const cluster = new GrowingCluster(command)
  const { processes } = cluster
  // The encoder leaves out false, except in a list.
  const setPaused = (paused: boolean): Promise<unknown> =>
    processes.node(0).must('configurePlacement', { paused: [paused] })
  let clients: Clients | undefined
  try {
    await cluster.start([`--split-bytes=${Math.round(0.75 * bytes)}`])
    await eventually('paused placement', () => setPaused(true))
    clients = await fill(cluster, bytes)
    await serversOf(processes.nodes, () => processes.stop()).settle()
    await longestWait(clients, sleep(warmUpMs))
    const before = (await cluster.view()).groups.length
    const split = async (): Promise<void> => {
      await setPaused(false)
      await eventually('split', async () => (await cluster.view()).groups.length > before || undefined)
      await setPaused(true)
      await sleep(afterSplitMs)
    }
    return { longestMs: await longestWait(clients, split()) }
  } finally {
    await clients?.close()
    await processes.stop()
  }
}

async function longestWait({ writes }: Clients, during: Promise<void>): Promise<number> {
  let [longestMs, isOver] = [0, false]
  const writers = writes.map(async (write) => {
    for (; !isOver; await sleep(writeEveryMs)) {
      const sentMs = performance.now()
      await write()
      longestMs = Math.max(longestMs, performance.now() - sentMs)
    }
  })
  const ended = during.finally(() => {
    isOver = true
  })
  await Promise.all([ended, ...writers])
  return longestMs
}

/** A key with a value of 100 bytes counts as about 256. */
async function fillShard({ redisAddresses }: GrowingCluster, bytes: number): Promise<Clients> {
  const tags = Array.from({ length: 6_000 }, (_, at) => `{${at}}`)
    .filter((tag) => slotOf(tag) < Math.floor(slotCount / shardCount))
    .sort((one, other) => slotOf(one) - slotOf(other))
  const connections: RedisClient[] = []
  const newClient = async (): Promise<(args: readonly string[]) => Promise<void>> => {
    const all = await Promise.all(
      redisAddresses.map(({ host, port }) => RedisClient.connect({ host, redisPort: port })),
    )
    connections.push(...all)
    let [primary] = all
    return async (args) => {
      for (;;) {
        const error = errorOf((await primary?.call(args)) ?? null)
        if (error === undefined) return
        primary = all[redisAddresses.findIndex(({ port }) => error.endsWith(`:${port}`))]
        if (primary === undefined) throw new Error(error)
      }
    }
  }
  const [lower, upper] = [await newClient(), await newClient()]
  const value = 'x'.repeat(100)
  const length = Math.ceil(bytes / 256 / tags.length)
  for (const tag of tags)
    await lower(['MSET', ...Array.from({ length }, (_, at) => [`${tag}session${at}`, value]).flat()])
  return {
    writes: [() => lower(['INCR', `${tags[0]}`]), () => upper(['INCR', `${tags.at(-1)}`])],
    close: () => connections.map((connection) => connection.close()),
  }
}

/** Partitions go to the groups in turn, so the first and the last one share a group. */
async function fillPartitions({ kafkaAddresses }: GrowingCluster, bytes: number): Promise<Clients> {
  const bootstrapBrokers = kafkaAddresses.map(({ host, port }) => `${host}:${port}`)
  const options = { partitions: groupCount + 1, replicas: 3, isSynced: true }
  const topic = await createTopic(bootstrapBrokers.join(), options)
  const value = Buffer.alloc(1_024, 'x')
  const senders = [0, groupCount].map((partition) => {
    const producer = new Producer({ clientId: 'bench', bootstrapBrokers, acks: -1, retries: 100, retryDelay })
    const send = (length: number): Promise<unknown> =>
      producer.send({ messages: Array.from({ length }, () => ({ topic, partition, value })) })
    return { producer, send }
  })
  for (let sent = 0; sent < bytes; sent += 1_024 * value.length)
    await Promise.all(senders.map(({ send }) => send(512)))
  return {
    writes: senders.map(
      ({ send }) =>
        () =>
          send(1),
    ),
    close: () => Promise.all(senders.map(({ producer }) => producer.close())),
  }
}
