import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { connect, createServer, Server } from 'node:net'
import { networkInterfaces, tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { silentLogger } from '../io/index.ts'
import { type ErrorCode, isQuorateError } from '../util/index.ts'
import { createNodeNetwork, listenAt } from './index.ts'

const loopbacks = Object.values(networkInterfaces())
  .flatMap((addresses) => addresses ?? [])
  .map(({ address }) => address)
  .filter((address) => address === '127.0.0.1' || address === '::1')

async function canConnect(host: string, port: number): Promise<boolean> {
  const socket = connect(port, host)
  try {
    await once(socket, 'connect')
    return true
  } catch {
    return false
  } finally {
    socket.destroy()
  }
}

test('a listener at localhost has one port at both loopback addresses', async () => {
  const network = createNodeNetwork({ logger: silentLogger })
  const remotes: string[] = []
  const accept = (connection: { remote: string; destroy(): void }): void => {
    remotes.push(connection.remote)
    connection.destroy()
  }
  const first = await network.listen({ host: 'localhost', port: 0 }, accept)
  const { port } = first.address
  for (const host of loopbacks) assert.ok(await canConnect(host, port), host)
  assert.equal(remotes.length, loopbacks.length)
  await first.close()
  for (const host of loopbacks) assert.ok(!(await canConnect(host, port)), host)
  const again = await network.listen({ host: 'localhost', port }, accept)
  assert.deepEqual(again.address, { host: 'localhost', port })
  await again.close()
})

test('listening at localhost fails if one of its addresses is in use, and frees the other', async (t) => {
  const host = loopbacks.at(-1) as string
  const port = await occupy(t, host)
  const network = createNodeNetwork({ logger: silentLogger })
  const written = host.includes(':') ? `[${host}]` : host
  await assert.rejects(
    network.listen({ host: 'localhost', port }, () => undefined),
    refusal(
      'address-in-use',
      `cannot listen on ${written}:${port} (localhost): the address is already in use`,
    ),
  )
  for (const other of loopbacks.filter((each) => each !== host)) assert.ok(!(await canConnect(other, port)))
})

async function occupy(t: TestContext, host: string): Promise<number> {
  const server = createServer().listen(0, host)
  t.after(() => server.close())
  await once(server, 'listening')
  const address = server.address()
  assert.ok(typeof address === 'object' && address !== null)
  return address.port
}

/** Fails to listen with the given error of the system. */
class RefusingServer extends Server {
  readonly #code: string

  constructor(code: string) {
    super()
    this.#code = code
  }

  override listen(): this {
    setImmediate(() => this.emit('error', Object.assign(new Error('listen'), { code: this.#code })))
    return this
  }
}

test('the error of a failed listen explains the reason', async () => {
  const reasons: readonly [string, ErrorCode, string][] = [
    [
      'EADDRINUSE',
      'address-in-use',
      'the address is already in use; end what listens there, or take another port',
    ],
    ['EADDRNOTAVAIL', 'address-invalid', 'this machine has no such address'],
    ['EACCES', 'address-invalid', 'no permission; ports below 1024 are for privileged users'],
  ]
  for (const [code, expected, reason] of reasons) {
    await assert.rejects(
      listenAt(new RefusingServer(code), { host: '192.0.2.1', port: 80 }, {}),
      refusal(expected, `cannot listen on 192.0.2.1:80: ${reason}`),
    )
  }
  await assert.rejects(
    listenAt(createServer(), { host: '192.0.2.1', port: 0 }, {}),
    refusal('address-invalid', 'cannot listen on 192.0.2.1:0: this machine has no such address'),
  )
})

function refusal(code: ErrorCode, text: string): (error: unknown) => boolean {
  return (error) => {
    assert.ok(isQuorateError(error, code), String(error))
    assert.ok(error.message.startsWith(text), error.message)
    return true
  }
}

test('a Unix socket of a killed process is replaced, and one in use is an error', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'listen-'))
  t.after(() => rmSync(directory, { recursive: true }))
  const socketPath = join(directory, 'db.sock')
  const script = `net.createServer().listen(${JSON.stringify(socketPath)}, () => process.kill(process.pid, 'SIGKILL'))`
  spawnSync(process.execPath, ['--eval', script])
  assert.ok(existsSync(socketPath), 'the killed process has left its socket')
  const network = createNodeNetwork({ logger: silentLogger })
  const address = { host: '', port: 0, socketPath }
  const accepted = Promise.withResolvers<void>()
  const listener = await network.listen(address, (connection) => {
    connection.destroy()
    accepted.resolve()
  })
  const socket = connect({ path: socketPath })
  await once(socket, 'close')
  await accepted.promise
  await assert.rejects(
    network.listen(address, () => undefined),
    (error) => isQuorateError(error, 'address-in-use'),
  )
  await listener.close()
  assert.ok(!existsSync(socketPath))
  writeFileSync(socketPath, 'a file')
  await assert.rejects(
    network.listen(address, () => undefined),
    (error) => isQuorateError(error, 'address-in-use'),
  )
})
