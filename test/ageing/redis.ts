// The load on the Redis protocol, with ioredis and BullMQ: overwritten keys, a cache, a queue, and clients that come and go.
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { Deliveries, Registers } from './ledger.ts'
import { type Access, type Load, numberIn, registerCount, type Workload } from './load.ts'

interface Emitter {
  on(event: 'error', listener: (error: Error) => void): this
}

interface Redis extends Emitter {
  call(...words: (string | number)[]): Promise<unknown>
  disconnect(): void
}

interface Queue extends Emitter {
  add(name: string, data: string, options: object): Promise<unknown>
  close(): Promise<void>
}

interface BullMq {
  Queue: new (name: string, options: object) => Queue
  Worker: new (
    name: string,
    work: (job: { data: string }) => Promise<void>,
    options: object,
  ) => Omit<Queue, 'add'>
}

const keys = Array.from({ length: registerCount }, (_, i) => `shop:registers:${i}`)
const keptJobs = 20

/** `project` is the directory with the packages. */
export function redisWorkload(
  access: Access,
  retentionSeconds: number,
  load: Load,
  project: string,
): Workload {
  const loadClient = createRequire(join(project, 'package.json'))
  const { Redis } = loadClient('ioredis') as { Redis: new (options: object) => Redis }
  const { Queue, Worker } = loadClient('bullmq') as BullMq
  const noteError = (error: Error): void => load.noteError('Redis client', error)
  const connect = (options: object): Redis => new Redis(options).on('error', noteError)

  const redis = connect(throughSentinel(access))
  const registers = new Registers()
  const deliveries = new Deliveries()
  const shared = { connection: redis, prefix: 'shop' }
  const queue = new Queue('mails', { ...shared, streams: { events: { maxLen: 100 } } }).on('error', noteError)
  const work = async ({ data }: { data: string }): Promise<void> => deliveries.receive(numberIn(data))
  // A worker that has lost a reply gets its job back after these times.
  const worker = new Worker('mails', work, { ...shared, lockDuration: 10_000, stalledInterval: 5_000 })
  worker.on('error', noteError)

  async function overwrite(number: number, value: string): Promise<void> {
    const key = keys[number % registerCount] ?? ''
    const previous = await redis.call('SET', key, value, 'GET')
    registers.acknowledge(key, number, { number: previous === null ? undefined : numberIn(String(previous)) })
  }

  function cache(number: number, value: string): Promise<unknown> {
    return Promise.all([
      redis.call('SET', `shop:pages:${number}`, value, 'EX', retentionSeconds),
      redis.call('EXISTS', `shop:pages:${number - registerCount}`),
      redis.call('ZADD', 'shop:recent', number, number),
      redis.call('ZREMRANGEBYSCORE', 'shop:recent', '-inf', number - registerCount),
    ])
  }

  function addJob(number: number, value: string): Promise<unknown> {
    const options = {
      jobId: `mail-${number}`,
      delay: number % 5 === 0 ? 3_000 : 0,
      removeOnComplete: keptJobs,
    }
    return deliveries.send(number, () => queue.add('mail', value, options))
  }

  /** Leaves a script, a tracked key, a watched key and two subscriptions, all with new names. */
  async function visit(number: number): Promise<void> {
    const brief = connect(directly(access, number))
    const name = `shop:visitors:${number}`
    try {
      await brief.call('CLIENT', 'SETNAME', name)
      await brief.call('EVAL', `return redis.call('SET', KEYS[1], ${number}, 'EX', 5)`, 1, name)
      await brief.call('CLIENT', 'TRACKING', 'ON')
      await brief.call('GET', `${name}:tracked`)
      await brief.call('BLPOP', `${name}:list`, 0.01)
      await brief.call('WATCH', name)
      await brief.call('subscribe', name)
      await brief.call('psubscribe', `${name}:*`)
      await redis.call('PUBLISH', name, 'hello')
    } finally {
      brief.disconnect()
    }
  }

  return {
    activities: [
      { name: 'Redis keys', stepsPerSecond: 1, share: 0.01, step: overwrite },
      { name: 'cache', stepsPerSecond: 3, share: 0.05, step: cache },
      { name: 'Redis queue', stepsPerSecond: 1, share: 0.01, step: addJob },
      { name: 'brief Redis clients', stepsPerSecond: 0.5, share: 0, step: visit },
    ],
    deliveries: { 'Redis queue': deliveries },
    async close() {
      await Promise.all([worker.close(), queue.close()])
      redis.disconnect()
    },
    async losses(at) {
      const reader = connect(throughSentinel(at))
      const values = (await reader.call('MGET', ...keys)) as (string | null)[]
      reader.disconnect()
      const found = keys.flatMap((key, i) => (values[i] ? [[key, numberIn(values[i])] as const] : []))
      return registers.losses(new Map(found))
    },
  }
}

function loginOf({ ca, user, password }: Access): object {
  return { username: user, password, tls: { ca } }
}

function throughSentinel(access: Access): object {
  const { hosts, ca, user, password } = access
  return {
    ...loginOf(access),
    sentinels: hosts.map((host) => ({ host, port: 26379 })),
    name: 'mymaster',
    sentinelUsername: user,
    sentinelPassword: password,
    sentinelTLS: { ca },
    enableTLSForSentinelMode: true,
    failoverDetector: true,
    maxRetriesPerRequest: null,
  }
}

/** At the node whose turn it is. The client waits while that restarts. */
function directly(access: Access, turn: number): object {
  return { ...loginOf(access), host: access.hosts[turn % access.hosts.length], retryStrategy: () => 1_000 }
}
