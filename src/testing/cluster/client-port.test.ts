import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import test from 'node:test'
import { ClientPort } from './client-port.ts'
import { Life } from './life.ts'

test('a crash closes a connection that the node is just ending', { timeout: 20_000 }, async (t) => {
  const [port, life, server] = [new ClientPort(), new Life(), createServer()]
  t.after(() => port.close())
  const listening = await port.listenFor(life)(server, { host: '127.0.0.1', port: 0 }, {})
  const client = connect(listening.port, '127.0.0.1').on('error', () => undefined)
  t.after(() => client.destroy())
  const [socket] = (await once(server, 'connection')) as [Socket]
  socket.end()
  // Now the end is on its way to the system.
  await new Promise((resolve) => process.nextTick(resolve))
  life.end()
  assert.deepEqual(await once(socket, 'close'), [false])
})
