// A client of ../sentinel.ts. Its argument selects the library.
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { Queue, Worker } from 'bullmq'
import { Redis } from 'ioredis'
import { createSentinel } from 'redis'

const { SENTINEL_PORTS, CA_FILE, DONE_KEY } = process.env
const sentinels = SENTINEL_PORTS.split(',').map((port) => ({ host: '127.0.0.1', port: Number(port) }))
const ca = readFileSync(CA_FILE)
const login = { username: 'shop', password: 'pencil' }
const sentinelLogin = { username: 'finder', password: 'paper' }
const report = (error) => console.error(error.message)

function connectIoredis(more) {
  return new Redis({
    name: 'orders',
    sentinels,
    ...login,
    sentinelUsername: sentinelLogin.username,
    sentinelPassword: sentinelLogin.password,
    tls: { ca },
    sentinelTLS: { ca },
    enableTLSForSentinelMode: true,
    maxRetriesPerRequest: null,
    ...more,
  }).on('error', report)
}

const libraries = {
  ioredis: () => {
    const master = connectIoredis({ failoverDetector: true })
    const replica = connectIoredis({ role: 'slave' })
    return async (number) => {
      await master.sadd(DONE_KEY, number)
      if ((await replica.sismember(DONE_KEY, number)) === 0) console.log('stale read')
    }
  },
  'node-redis': async () => {
    const socket = { tls: true, ca }
    const client = createSentinel({
      name: 'orders',
      sentinelRootNodes: sentinels,
      nodeClientOptions: { ...login, socket },
      sentinelClientOptions: { ...sentinelLogin, socket },
    })
    await client.on('error', report).connect()
    return (number) => client.sAdd(DONE_KEY, `${number}`)
  },
  bullmq: () => {
    const connection = connectIoredis()
    const stalls = { lockDuration: 4_000, stalledInterval: 1_000, maxStalledCount: 100 }
    const work = ({ data }) => connection.sadd(DONE_KEY, data.number)
    new Worker('jobs', work, { connection, ...stalls }).on('error', report)
    const queue = new Queue('jobs', { connection }).on('error', report)
    return (number) => queue.add('note', { number })
  },
}

const submit = await libraries[process.argv[2]]()
for (let number = 1; ; number++) {
  await submit(number).then(() => console.log(`acknowledged ${number}`), report)
  await sleep(50)
}
