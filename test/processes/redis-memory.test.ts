// Consistent Redis data at the memory budget of a real process, while the sizes of its values shift.
import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import { freePorts } from '../support/ports.ts'
import { residentBytes } from '../support/processes.ts'
import { errorOf, RedisClient } from '../support/redis-client.ts'
import { isLeftOut } from '../support/slow.ts'
import { eventually, planCluster } from './harness.ts'

const mebibyte = 1024 * 1024
const budgetBytes = 128 * mebibyte
/** What the manual says to leave for code, threads and V8's young generation. */
const outsideBytes = 150e6
const pipelineBytes = 512 * 1024

function textOf(size: number, number: number): string {
  return `${size}:${number};`.repeat(8).padEnd(size, String.fromCharCode(97 + (number % 26)))
}

async function startNode(t: TestContext, policy: string) {
  const [redisPort = 0] = await freePorts(1)
  const cluster = await planCluster(t, 1, [
    `--memory-budget=${budgetBytes}`,
    `--listen-redis-urls=127.0.0.1:${redisPort}`,
    '--redis-mode=consistent',
    `--redis-maxmemory-policy=${policy}`,
  ])
  await cluster.start()
  const node = cluster.node(0)
  const client = await eventually('Redis port', () => RedisClient.connect({ host: node.host, redisPort }))
  t.after(() => client.close())
  await eventually('Redis data', () => client.must('DEL none'))

  /** One pipeline of new keys. Resolves with their numbers, without those that got OOM. */
  const write = async (size: number, first: number): Promise<{ count: number; stored: number[] }> => {
    const numbers = Array.from({ length: Math.ceil(pipelineBytes / size) }, (_, at) => first + at)
    const replies = await Promise.all(
      numbers.map((n) => client.call(['SET', `${size}:${n}`, textOf(size, n)])),
    )
    for (const reply of replies) assert.match(errorOf(reply) ?? 'OOM', /^OOM/)
    const bytes = residentBytes(node.pid)
    assert.ok(bytes < budgetBytes + outsideBytes, `${bytes} bytes are resident`)
    return {
      count: numbers.length,
      stored: numbers.filter((_, at) => errorOf(replies[at] ?? null) === undefined),
    }
  }
  const figure = async (name: string): Promise<number> =>
    Number(new RegExp(`^${name}:(\\d+)`, 'm').exec(String(await client.must('INFO memory stats')))?.[1])
  return { node, client, write, figure }
}

test('a full node refuses writes, and values of another size get the memory of deleted ones', async (t) => {
  if (isLeftOut(t)) return
  const { node, client, write, figure } = await startNode(t, 'noeviction')
  const kept: [size: number, number: number][] = []
  let fullBytes = 0
  for (const size of [11_000, 3_000, 70_000]) {
    const numbers: number[] = []
    let next = 0
    // A refusal can be for garbage, or for pages that the node has not yet given up.
    await eventually(`room for values of ${size} bytes`, async () => {
      for (let isRefused = false; !isRefused;) {
        assert.ok(numbers.length * size < budgetBytes, 'the budget holds')
        const { count, stored } = await write(size, next)
        next += count
        numbers.push(...stored)
        isRefused = stored.length < count
      }
      return (await figure('used_memory')) > Math.max(0.25 * budgetBytes, 0.8 * fullBytes) || undefined
    })
    fullBytes ||= await figure('used_memory')
    t.diagnostic(
      `full of ${size} bytes at ${await figure('used_memory')}, resident ${residentBytes(node.pid)}`,
    )
    await node.must('put', { key: Uint8Array.of(1), value: Uint8Array.of(1) })
    // Every page keeps some of its values.
    const deleted = numbers.filter((n) => n % 8 !== 0).map((n) => `${size}:${n}`)
    for (let at = 0; at < deleted.length; at += 1_000)
      await client.must(['DEL', ...deleted.slice(at, at + 1_000)])
    for (const n of numbers) if (n % 8 === 0) kept.push([size, n])
  }
  assert.equal(await client.must('DBSIZE'), kept.length)
  for (const [size, n] of kept) assert.equal(await client.must(['GET', `${size}:${n}`]), textOf(size, n))
})

test('a cache at the budget accepts every write, and evicts about what it must', async (t) => {
  if (isLeftOut(t)) return
  const { client, write, figure } = await startNode(t, 'allkeys-lru')
  const usedBytes: number[] = []
  for (const size of [11_000, 3_000, 70_000]) {
    let next = 0
    while (next * size < 0.5 * budgetBytes) {
      const { count, stored } = await write(size, next)
      assert.equal(stored.length, count)
      next += count
      if (usedBytes.length > 0 || (await figure('evicted_keys')) > 0)
        usedBytes.push(await figure('used_memory'))
    }
    assert.equal(await client.must(['GET', `${size}:${next - 1}`]), textOf(size, next - 1))
  }
  const [first = 0] = usedBytes
  const least = Math.min(...usedBytes)
  t.diagnostic(`used_memory: first ${first}, least ${least}, most ${Math.max(...usedBytes)}`)
  assert.ok(first > 0.25 * budgetBytes, `it has begun to evict at ${first} bytes`)
  assert.ok(least > 0.85 * first, `it has shrunk from ${first} to ${least} bytes`)
})

test('a script that passes its memory limit gets an error, whatever holds the memory', async (t) => {
  if (isLeftOut(t)) return
  const { node, client } = await startNode(t, 'noeviction')
  await client.must(['SET', 'page', 'x'.repeat(4e6)])
  const items = [
    "redis.call('GET', 'page')",
    "redis.call('MGET', 'page', 'page')",
    'page:upper()',
    '(page .. i):sub(2)',
    'cmsgpack.unpack(cmsgpack.pack(page))',
    "cjson.decode('[' .. ('[],'):rep(2e4) .. '1]')",
  ]
  for (const item of items) {
    const source = `local page, all = redis.call('GET', 'page'), {} for i = 1, 400 do all[i] = ${item} end`
    assert.match(errorOf(await client.call(['EVAL', source, '0'])) ?? '', /used too much memory/, item)
    assert.ok(residentBytes(node.pid) < 3 * budgetBytes + outsideBytes, item)
  }
  assert.equal(await client.must('STRLEN page'), 4e6)
  await eventually('room for a write', () => client.must('SET small 1'))
})
