import assert from 'node:assert/strict'
import test from 'node:test'
import { openStore, time } from '../../../test/support/local-store.ts'
import { serveRedis } from '../../../test/support/redis-lines.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { type Shortage, unlimitedBudget } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import type { LocalStore } from '../../redis-leaderless/store/index.ts'

const noMemory = "OOM command not allowed when used memory > 'maxmemory'."

test('near a limit of the node, commands that add data are refused, and all others go on', async (t) => {
  let shortage: Shortage | undefined
  const open = await serveRedis(t, { budget: { ...unlimitedBudget, shortage: () => shortage } })
  const [client, early] = [await open(), await open()]
  await client.run('MSET a 1 b 2', 'RPUSH jobs x')
  early.send('MULTI\r\nSET c 3\r\n')
  await early.read('QUEUED\r\n')
  shortage = { resource: 'memory', isRefused: true }
  assert.equal(await client.run('SET c 3'), `-${noMemory}`)
  assert.equal(await early.run('EXEC'), `-EXECABORT Transaction discarded because of: ${noMemory}`)
  assert.match(await client.run('MULTI', 'DEL a', 'INCR b', 'EXEC'), /^\+OK \+QUEUED -OOM .* -EXECABORT /)
  assert.match(await client.run(`EVAL "return redis.call('set', 'c', 3)" 0`), /^-OOM /)
  assert.equal(await client.run('GET a', 'DEL a', 'EXPIRE b 5', 'LPOP jobs', 'DBSIZE'), '$1 1 :1 :1 $1 x :1')
  shortage = { resource: 'disk', isRefused: true }
  assert.match(await client.run('SET c 3'), /^-MISCONF The disk is nearly full/)
  shortage = undefined
  assert.equal(await client.run('SET c 3'), '+OK')
})

test('refused writes are enough to free the memory of expired keys', async (t) => {
  let [nowMs, isShort] = [1_000_000, false]
  let store: LocalStore | undefined
  const open = await serveRedis(t, {
    budget: {
      ...unlimitedBudget,
      shortage: () => (isShort ? { resource: 'memory', isRefused: true } : undefined),
    },
    open: async (node) => {
      store = await openStore(node, () => 0, { wallMs: () => nowMs })
      return store
    },
  })
  const client = await open()
  await client.run('SET a 1 EX 1')
  isShort = true
  for (; nowMs < 1_006_000; nowMs += 2_000) await client.run('SET b 1')
  assert.equal(store?.data.isEmpty, true)
})

test('everything that a client makes the server hold counts against the budget', async (t) => {
  const open = await serveRedis(t, { budget: { ...unlimitedBudget, bufferBytesMax: () => 100_000 } })
  const lines = (line: (at: number) => string): string =>
    Array.from({ length: 20 }, (_, at) => `${line(at)}${'x'.repeat(10_000)}\r\n`).join('')
  for (const requests of [
    `MULTI\r\n${lines(() => 'SET a ')}`,
    lines((at) => `WATCH ${at}`),
    lines((at) => `SUBSCRIBE ${at}`),
    `PSUBSCRIBE ${'[a]'.repeat(1_000)}\r\n`,
    `BLPOP${' a'.repeat(5_000)} 0\r\n`,
    `*100000\r\n${'$0\r\n\r\n'.repeat(5_000)}`,
  ]) {
    const client = await open()
    client.send(requests)
    await client.closed()
  }
  assert.equal(await (await open()).run('PUBSUB NUMPAT'), ':0')
})

test('a pipeline with long replies waits for its client instead of filling the memory', async (t) => {
  if (isLeftOut(t)) return
  const open = await serveRedis(t, { heldBytesMax: 12 * 1024 * 1024 })
  const client = await open()
  await client.run(`SETRANGE a ${2 ** 19 - 1} x`)
  client.send('GET a\r\n'.repeat(70))
  for (let left = 70; left > 0; left--) await client.read('x\r\n')
})

test('while the disk stays full, each client gets a reply, and none shows what is not stored', async (t) => {
  let isFull = false
  const open = await serveRedis(t, {
    open: (node) => {
      const startGroup: typeof node.startGroup = async (definition) => {
        const group = await node.startGroup(definition)
        const propose: typeof group.propose = (command, options) =>
          isFull ? Promise.reject(new QuorateError('disk-full', 'no space')) : group.propose(command, options)
        return { ...group, propose, readBarrier: (options) => group.readBarrier(options) }
      }
      return openStore({ group: node.group, startGroup }, time.monotonicMs, {
        startTimer: (_, callback) => time.startTimer(0, callback),
      })
    },
  })
  const [writer, reader] = [await open(), await open()]
  await writer.run('MSET a 1 b 1')
  isFull = true
  writer.send('SET a 2\r\n')
  assert.match(await writer.closed(), /^-MISCONF .* may or may not take effect/)
  assert.equal(await reader.run('GET b'), '$1 1')
  for (const line of ['GET a', 'KEYS *', 'SET b 2']) assert.match(await reader.run(line), /^-MISCONF /)
  isFull = false
  while ((await reader.run('GET a')) !== '$1 2');
})

test('a pipeline of SETs asks the budget once for each task, and reads never do', async (t) => {
  let askedCount = 0
  const shortage = (): undefined => void askedCount++
  const open = await serveRedis(t, {
    budget: { ...unlimitedBudget, shortage },
    time: { ...time, monotonicMs: () => 0 },
  })
  const client = await open()
  await client.run('SET a 1', 'GET a', 'SET b 2', 'STRLEN a', 'SET c 3')
  assert.equal(askedCount, 1)
  await client.run('SET a 2')
  assert.equal(askedCount, 2)
})
