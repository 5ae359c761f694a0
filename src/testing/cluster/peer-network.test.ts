import assert from 'node:assert/strict'
import test from 'node:test'
import type { Connection, Network } from '../../base/io/index.ts'
import { Life } from './life.ts'
import { PeerNetwork } from './peer-network.ts'

const turns = async (count = 10): Promise<void> => {
  for (let i = 0; i < count; i++) await new Promise((resolve) => setImmediate(resolve))
}

/** Two nodes with a connection from `a` to `b`, and what each of them has seen on it. */
async function connected(): Promise<{
  peers: PeerNetwork
  lives: Record<'a' | 'b', Life>
  networks: Record<'a' | 'b', Network>
  fromA: Connection
  fromB: Connection
  seen: string[]
}> {
  const peers = new PeerNetwork(['a', 'b'])
  const lives = { a: new Life(), b: new Life() }
  const networks = {
    a: peers.attach({ name: 'a', life: lives.a }),
    b: peers.attach({ name: 'b', life: lives.b }),
  }
  const accepted = Promise.withResolvers<Connection>()
  await networks.b.listen({ host: 'b', port: 1 }, accepted.resolve)
  const fromA = await networks.a.connect({ host: 'b', port: 1 }, 100)
  const fromB = await accepted.promise
  const seen: string[] = []
  const handlers = (name: string) => ({
    onData: (bytes: Uint8Array) => void seen.push(`${name} got ${Buffer.from(bytes)}`),
    onDrain: () => void seen.push(`${name} may write`),
    onClose: (reason: string) => void seen.push(`${name}: ${reason}`),
  })
  fromA.setHandlers(handlers('a'))
  fromB.setHandlers(handlers('b'))
  return { peers, lives, networks, fromA, fromB, seen }
}

test('bytes arrive in order and before the end of their connection', async () => {
  const { fromA, seen } = await connected()
  const bytes = Buffer.from('1')
  fromA.write(bytes)
  bytes.fill('x')
  fromA.write(Buffer.from('2'))
  fromA.end()
  assert.equal(seen.length, 0, 'no handler runs inside a call')
  await turns()
  assert.deepEqual(seen.toSorted(), ['a: ended', 'b got 1', 'b got 2', 'b: closed by the other side'])
  assert.ok(seen.indexOf('b got 1') < seen.indexOf('b got 2'))
})

test('a cut holds back one direction until it heals, and new connections, too', async () => {
  const { peers, networks, fromA, fromB, seen } = await connected()
  peers.cut('a', 'b')
  fromA.write(Buffer.from('1'))
  fromB.write(Buffer.from('2'))
  const later = networks.a.connect({ host: 'b', port: 1 }, 100).then(() => seen.push('connected'))
  await turns()
  assert.deepEqual(seen, ['a got 2'])
  peers.heal()
  fromA.write(Buffer.from('3'))
  await turns()
  await later
  assert.deepEqual(
    seen.filter((line) => line.startsWith('b')),
    ['b got 1', 'b got 3'],
  )
})

test('what is on its way when a cut ends does not overtake what the cut has held back', async () => {
  const { peers, fromA, seen } = await connected()
  peers.cut('a', 'b')
  fromA.write(Buffer.from('1'))
  await turns()
  fromA.write(Buffer.from('2'))
  peers.heal()
  fromA.write(Buffer.from('3'))
  await turns()
  assert.deepEqual(seen, ['b got 1', 'b got 2', 'b got 3'])
})

test('a writer learns when the other side is behind, and when it has read', async () => {
  const { lives, fromA, seen } = await connected()
  lives.b.pause()
  const piece = new Uint8Array(600_000)
  assert.equal(fromA.write(piece), true)
  assert.equal(fromA.write(piece), false)
  await turns()
  assert.equal(seen.length, 0)
  lives.b.resume()
  await turns()
  assert.equal(seen.at(-1), 'a may write')
  assert.equal(fromA.bufferedBytes, 0)
})

test('the end of a node closes its connections, and nobody can connect to it', async () => {
  const { lives, networks, fromB, seen } = await connected()
  lives.b.end()
  fromB.write(Buffer.from('from beyond'))
  await turns()
  assert.deepEqual(seen.toSorted(), ['a: closed by the other side', 'b: destroyed'])
  await assert.rejects(networks.a.connect({ host: 'b', port: 1 }, 100), { code: 'connect-failed' })
  await assert.rejects(networks.b.connect({ host: 'a', port: 1 }, 100), { code: 'connect-failed' })
  await assert.rejects(
    networks.b.listen({ host: 'b', port: 1 }, () => undefined),
    { code: 'cancelled' },
  )
})
