import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import test, { type TestContext } from 'node:test'
import { program } from '../../../test/support/program.ts'
import { isLeftOut } from '../../../test/support/slow.ts'

/** A server of Redis Cluster that replies to GET with `reply`. `heard` has the names of the commands after the greeting. */
async function serve(
  t: TestContext,
  reply: (port: number) => string,
): Promise<{ port: number; heard: string[] }> {
  const heard: string[] = []
  const server = createServer((socket) => {
    socket.on('error', () => undefined)
    socket.on('data', (bytes) => {
      const name = bytes.toString().split('\r\n')[2] ?? ''
      if (name !== 'PING' && name !== 'HELLO') heard.push(name)
      socket.write(`${name === 'GET' ? reply(port) : '+OK'}\r\n`)
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  t.after(() => server.close())
  return { port, heard }
}

function run(port: number, lines: string): Promise<string> {
  return new Promise((resolve) => {
    const args = [program, 'redis', '--endpoints', `redis://127.0.0.1:${port}`]
    execFile(process.execPath, args, (_, stdout, stderr) => resolve(stdout + stderr)).stdin?.end(lines)
  })
}

test('quorate redis follows MOVED and ASK, but not in a circle or away from a WATCH', async (t) => {
  if (isLeftOut(t)) return
  const last = await serve(t, () => '+value')
  // An empty host is that of the server that replies.
  const migrating = await serve(t, () => `-ASK 7 :${last.port}`)
  const first = await serve(t, () => `-MOVED 7 127.0.0.1:${migrating.port}`)
  assert.equal(await run(first.port, 'GET a'), 'value\n')
  assert.deepEqual([first.heard, migrating.heard, last.heard], [['GET'], ['GET'], ['ASKING', 'GET']])
  assert.match(await run(first.port, 'WATCH a\nGET a'), /^OK\nquorate: line 2: MOVED 7 /)
  const circle = await serve(t, (port) => `-MOVED 7 127.0.0.1:${port}`)
  assert.match(await run(circle.port, 'GET a'), /^quorate: line 1: MOVED 7 /)
})
