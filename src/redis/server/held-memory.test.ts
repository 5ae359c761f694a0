import assert from 'node:assert/strict'
import test from 'node:test'
import { serveRedis } from '../../../test/support/redis-lines.ts'
import { unlimitedBudget } from '../../base/io/index.ts'

test('queued commands, watches and subscriptions count against the budget, also if they arrive one at a time', async (t) => {
  const open = await serveRedis(t, { budget: { ...unlimitedBudget, bufferBytesMax: () => 100_000 } })
  const filler = 'x'.repeat(10_000)
  for (const [first, command] of [
    ['MULTI', 'GET'],
    ['UNWATCH', 'WATCH'],
    ['UNWATCH', 'SUBSCRIBE'],
  ] as const) {
    const client = await open()
    client.send(`${first}\r\n`)
    await client.read('+OK\r\n')
    let count = 0
    const sendAll = async (): Promise<void> => {
      for (; count < 50; count++) {
        client.send(`${command} ${count}${filler}\r\n`)
        await client.read(command === 'SUBSCRIBE' ? `:${count + 1}\r\n` : '\r\n')
      }
    }
    await Promise.race([sendAll().catch(() => undefined), client.closed()])
    assert.ok(count > 1 && count < 20, `${command}: the connection ended after ${count} commands`)
  }
})
