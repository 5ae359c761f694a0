import assert from 'node:assert/strict'
import test from 'node:test'
import { time } from '../../../test/support/local-store.ts'
import { serveRedis } from '../../../test/support/redis-lines.ts'
import { MemoryLimit } from '../admin-state/memory-limit.ts'
import type { Client } from './clients/client.ts'
import { Session } from './session.ts'

const staleWrite = 'watch w\r\nset w changed\r\nmulti\r\nset w stale\r\n'

test('a broken watch stops a transaction that waits in a store while its connection ends', async (t) => {
  const ends = t.mock.method(Session.prototype, 'end').mock
  const ran = Promise.withResolvers<void>()
  const connect = await serveRedis(t, {
    execute: async (batch, executor) => {
      const { link, server } = executor.client
      if (!batch.isTransaction) return executor.execute(batch)
      link.close()
      while (ends.callCount() === 0) await time.yieldTurn()
      const replies = await server.turns.run(() => executor.execute(batch))
      ran.resolve()
      return replies
    },
  })
  const [writer, reader] = [await connect(), await connect()]
  writer.send(`${staleWrite}exec\r\n`)
  await ran.promise
  assert.equal(await reader.run('get w'), '$7 changed')
})

test('a broken watch stops a transaction that waits for an eviction while its connection ends', async (t) => {
  const ends = t.mock.method(Session.prototype, 'end').mock
  let client: Client | undefined
  const connect = await serveRedis(t, {
    execute: (batch, executor) => {
      client ??= executor.client
      return executor.execute(batch)
    },
  })
  const [writer, reader] = [await connect(), await connect()]
  writer.send(staleWrite)
  await writer.read('QUEUED')
  const isOpen = (): boolean => ends.calls.every((call) => (call.this as Session).client !== client)
  t.mock.method(MemoryLimit.prototype, 'isDue', isOpen)
  t.mock.method(MemoryLimit.prototype, 'evict', function* () {
    client?.link.close()
    while (isOpen()) yield
  })
  writer.send('exec\r\n')
  await writer.closed()
  assert.equal(await reader.run('get w'), '$7 changed')
})

test('nothing runs behind a request that a pause has dropped', async (t) => {
  const connect = await serveRedis(t)
  const [operator, writer] = [await connect(), await connect()]
  assert.equal(await writer.run('set w 0'), '+OK')
  operator.send('client pause 100000 all\r\n')
  await operator.read('OK\r\n')
  writer.send('multi\r\nclient unpause\r\nset w 1\r\nexec\r\n')
  writer.end()
  assert.match(await writer.closed(), /^-ERR The connection has ended during CLIENT PAUSE.*\r\n$/)
  assert.equal(await operator.run('client unpause', 'get w'), '+OK $1 0')
})
