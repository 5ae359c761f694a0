// ioredis with Sentinel and its default retries. ../events.ts explains what it reports.
import { appendFileSync, openSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { Redis, ReplyError } from 'ioredis'

const [path, ...hosts] = process.argv.slice(2)
const events = openSync(path, 'a')
const paceMs = 250
const ttlMs = 2_000

function report(...words) {
  appendFileSync(events, `${Date.now()} ${words.join(' ').trim()}\n`)
}

function connect(lane) {
  const sentinels = hosts.map((host) => ({ host, port: 26379 }))
  return new Redis({ sentinels, name: 'mymaster', failoverDetector: true, sentinelCommandTimeout: 3_000 })
    .on('error', (error) => console.error(Date.now(), lane, error.message))
    .on('end', () => report('fatal', lane, 0, 'the client does not connect again'))
}

function isFatal(error) {
  return error instanceof ReplyError && !/^(CLUSTERDOWN|OUTCOMEUNKNOWN|TRYAGAIN) /.test(error.message)
}

/** `send` resolves with the position, or with nothing. */
async function write(lane, number, send) {
  report('called', lane, number)
  try {
    report('acknowledged', lane, number, await send())
    return true
  } catch (error) {
    report(isFatal(error) ? 'fatal' : 'failed', lane, number, error.message)
    return false
  }
}

/** Resolves with undefined after an error. */
async function read(redis, lane, key) {
  try {
    return Number(await redis.get(key))
  } catch (error) {
    if (isFatal(error)) report('fatal', lane, 0, error.message)
  }
}

function push(redis, lane, number) {
  return write(lane, number, async () => (await redis.rpush(lane, number)) - 1)
}

async function overwrite(redis, lane, number) {
  const found = await read(redis, lane, lane)
  if (found !== undefined) report('read', lane, found)
  await write(lane, number, async () => void (await redis.set(lane, number)))
}

async function awaitExpiry(redis, lane, number) {
  const key = `${lane}:${number}`
  if (!(await write(lane, number, async () => void (await redis.set(key, number, 'PX', ttlMs))))) return
  for (;;) {
    await sleep(paceMs)
    const readMs = Date.now()
    const found = await read(redis, lane, key)
    if (found === 0) return report('expired', lane, number)
    if (found !== undefined) report('present', lane, number, readMs)
  }
}

async function repeat(lane, step) {
  const redis = connect(lane)
  for (let number = 1; ; number++) {
    await step(redis, lane, number)
    await sleep(paceMs)
  }
}

await Promise.all([
  repeat('ioredis-list', push),
  repeat('ioredis-pipeline', (...args) => void push(...args)),
  repeat('ioredis-value', overwrite),
  repeat('ioredis-ttl', awaitExpiry),
])
