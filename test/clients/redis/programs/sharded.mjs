// Clients of Redis Cluster. Each checks every reply while it runs, and its totals at the end.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { Queue, Worker } from 'bullmq'
import { Cluster } from 'ioredis'
import { createCluster, DisconnectsClientError } from 'redis'

const host = '127.0.0.1'
const keyCount = 64
/** One command of each loop of node-redis, for each of the four nodes. */
const interruptedMax = 12
/** A busy machine needs more than the default of a second. */
const patient = { slotsRefreshTimeout: 15_000 }
const library =
  "#!lua name=counters\nredis.register_function('bump', function(keys) return redis.call('INCR', keys[1]) end)"

export async function redisCli(port, ...args) {
  return (await promisify(execFile)('redis-cli', ['-p', `${port}`, ...args])).stdout.trim()
}

/** Returns `stop`, which resolves with the counts of checked operations. */
export async function startClients(port) {
  const io = new Cluster([{ host, port }], patient)
  const subscriber = new Cluster([{ host, port }], { ...patient, shardedSubscribers: true })
  const node = await createCluster({
    rootNodes: [{ url: `redis://${host}:${port}` }],
    useReplicas: false,
  }).connect()
  await io.ping()
  io.defineCommand('bump', { numberOfKeys: 1, lua: "return redis.call('INCR', KEYS[1])" })
  await node.functionLoad(library)
  const counts = {}
  let isRunning = true
  let interrupted = 0
  /** `step` gets a key of its own, and returns the value to which it has raised it. */
  const count = async (name, step, pauseMs = 5) => {
    const values = Array(keyCount).fill(0)
    const versions = Array(keyCount).fill(0)
    for (counts[name] = 0; isRunning; counts[name]++) {
      const at = counts[name] % keyCount
      const key = `{${at}}${name}:${versions[at]}`
      try {
        assert.equal(Number(await step(key)), ++values[at], key)
      } catch (error) {
        // node-redis closes its connection to a node that leads no shard any more. A command in flight may or may not run.
        if (!(error instanceof DisconnectsClientError) || ++interrupted > interruptedMax) throw error
        versions[at]++
        values[at] = 0
      }
      await sleep(pauseMs)
    }
  }
  const jobs = await startJobs(port)
  const running = Promise.all([
    count('ioredis', (key) => io.incr(key)),
    count('ioredis script', (key) => io.bump(key)),
    count('ioredis multi', async (key) => (await io.multi().rpush(`${key}:log`, 1).incr(key).exec())[1][1]),
    count('node-redis', (key) => node.incr(key)),
    count('node-redis function', (key) => node.fCall('bump', { keys: [key] })),
    count(
      'node-redis multi',
      async (key) => (await node.multi(key).rPush(`${key}:log`, '1').incr(key).exec())[1],
    ),
    count('redis-cli', (key) => redisCli(port, '-c', 'incr', key), 50),
    (async () => {
      while (isRunning) await jobs.add().then(() => sleep(20))
    })(),
  ])
  return {
    running,
    /** Spreads so many KiB over the slots. */
    fill: (size) =>
      Promise.all(Array.from({ length: size }, (_, at) => node.set(`ballast:${at}`, 'x'.repeat(1_024)))),
    async stop(size) {
      isRunning = false
      await running
      counts.bullmq = await jobs.finish()
      // ioredis repeats a moved SSUBSCRIBE at the same node until it has new slots, and may give up before.
      for (const client of [io, subscriber]) await new Promise((resolve) => client.refreshSlotsCache(resolve))
      const found = []
      for (const primary of io.nodes('master'))
        for await (const keys of primary.scanStream({ match: 'ballast:*', count: 500 })) found.push(...keys)
      assert.deepEqual([found.length, new Set(found).size], [size, size])
      await Promise.all([subscriber.subscribe('news'), subscriber.ssubscribe('shard news')])
      const signal = AbortSignal.timeout(30_000)
      const heard = ['message', 'smessage'].map(
        async (event) => (await once(subscriber, event, { signal }))[1],
      )
      await Promise.all([node.publish('news', 'one'), node.sPublish('shard news', 'two')])
      assert.deepEqual(await Promise.all(heard), ['one', 'two'])
      for (const client of [io, subscriber]) client.disconnect()
      await node.close()
      return counts
    },
  }
}

/** Three queues, so that some are in shards that split or move. */
async function startJobs(port) {
  const connection = new Cluster([{ host, port }], {
    ...patient,
    redisOptions: { maxRetriesPerRequest: null },
  })
  const [done, errors] = [[], []]
  const names = ['{mail}', '{billing}', '{pictures}']
  const queues = names.map((name) => new Queue(name, { connection }))
  const workers = names.map(
    (name) => new Worker(name, async ({ data }) => void done.push(data.number), { connection }),
  )
  for (const one of [...queues, ...workers]) one.on('error', (error) => errors.push(error.message))
  let added = 0
  return {
    add: () => queues[added % names.length].add('job', { number: added++ }, { removeOnComplete: true }),
    async finish() {
      for (const endMs = Date.now() + 30_000; done.length < added && Date.now() < endMs;) await sleep(50)
      await Promise.all([...workers, ...queues].map((one) => one.close()))
      connection.disconnect()
      assert.deepEqual([done.length, new Set(done).size, errors], [added, added, []])
      return added
    },
  }
}
