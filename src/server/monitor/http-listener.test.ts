import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import test, { type TestContext } from 'node:test'
import { freePorts } from '../../../test/support/ports.ts'
import { keepOpen, listenHttp } from './http-listener.ts'

/** Returns a function that begins a request. The server begins its response at once, and ends it with the request. */
async function serve(t: TestContext, connectionCountMax: number, bodyMs: number) {
  const [port = 0] = await freePorts(1)
  const address = { host: '127.0.0.1', port }
  const listener = await listenHttp(
    (request, response) => {
      if (request.url === '/watch') keepOpen(request)
      response.write('begun')
      request.resume().on('end', () => response.end('ended'))
    },
    address,
    undefined,
    { connectionCountMax, bodyMs },
  )
  t.after(() => listener.stop())
  return (path: string): Socket => {
    const socket = connect(address).on('error', () => undefined)
    socket.write(`POST ${path} HTTP/1.1\r\nhost: test\r\ncontent-length: 1\r\n\r\n`)
    return socket
  }
}

function nextOf(socket: Socket): Promise<string> {
  return new Promise((resolve) => {
    socket.once('data', (bytes) => resolve(String(bytes))).once('close', () => resolve('closed'))
  })
}

test('a body has a time limit, except that of a stream', async (t) => {
  const begin = await serve(t, 10, 50)
  const watch = begin('/watch')
  await nextOf(watch)
  await once(begin('/put').resume(), 'close')
  watch.write('x')
  assert.match(await nextOf(watch), /ended/)
})

test('a full listener closes idle connections for a new one, and refuses it if all are busy', async (t) => {
  const begin = await serve(t, 1, 60_000)
  const first = begin('/put')
  await nextOf(first)
  assert.equal(await nextOf(begin('/put')), 'closed')
  first.write('x')
  assert.match(await nextOf(first), /ended/)
  assert.match(await nextOf(begin('/put')), /begun/)
})
