import assert from 'node:assert/strict'
import test from 'node:test'
import {
  type Address,
  type Connection,
  type Network,
  silentLogger,
  type Time,
} from '../../../base/io/index.ts'
import { type NodeId, SeededRandom } from '../../../base/util/index.ts'
import {
  createSimulatedTime,
  MachineClock,
  Scheduler,
  SimulatedNetwork,
  SimulatedProcess,
} from '../../../testing/simulator/index.ts'
import { encodeHello, encodeHelloResponse } from '../wire/handshake.ts'
import { encodePeerMessage, type PeerMessage } from '../wire/peer-codec.ts'
import { frameClass, framesOf } from '../wire/peer-frame.ts'
import { PeerChannel } from './peer-channel.ts'
import { listenForPeers, type PeerListener } from './peer-listener.ts'

const clusterId = 77n
const address = { host: 'b', port: 2380 }
const pingIntervalMs = 100

/** Node 1 on host a sends to node 2 on host b. */
class Pair {
  readonly scheduler = new Scheduler()
  readonly random = new SeededRandom(1)
  readonly network = new SimulatedNetwork({ scheduler: this.scheduler, random: this.random.fork() })
  readonly near = this.host('a')
  readonly far = this.host('b')
  /** The digests that node 2 received: their sender and index. */
  readonly received: { from: NodeId; index: number }[] = []
  /** The group of every message that node 2 received, without pings. */
  readonly groups: number[] = []
  readonly refused: string[] = []
  readonly lost: string[] = []
  /** The connections that ended at node 2, and whether another one from the same peer was open. */
  readonly closed: { from: NodeId; isConnected: boolean }[] = []
  listener: PeerListener | undefined
  dials = 0
  dialsFailed = 0
  readonly events: string[] = []
  opened = 0
  /** Data directory of node 1 as node 2 knows it; 0n: unknown. */
  knownDirectory = 0n

  host(name: string): { network: Network; time: Time; process: SimulatedProcess } {
    const process = new SimulatedProcess(this.scheduler)
    const clock = new MachineClock(this.scheduler, { monotonicStartMs: 0, wallStartMs: 0 })
    const time = createSimulatedTime({ clock, process, random: this.random.fork() })
    return { network: this.network.attach(name, process), time, process }
  }

  async listen(): Promise<void> {
    this.listener = await listenForPeers({
      network: this.far.network,
      time: this.far.time,
      logger: { log: (_level, event) => this.events.push(event) },
      addresses: [address],
      clusterId,
      nodeId: 2n,
      directoryId: 22n,
      messageBytesMax: 1024 * 1024,
      helloTimeoutMs: 1_000,
      idleTimeoutMs: 2_000,
      refusalOf: (hello) =>
        this.knownDirectory !== 0n && this.knownDirectory !== hello.directoryId
          ? { reason: 'wiped', text: 'another directory' }
          : undefined,
      onAccepted: () => undefined,
      onClosed: (from) => this.closed.push({ from, isConnected: this.listener?.isConnected(from) === true }),
      identify: () => Promise.resolve(undefined),
      onMessage: (from, group, message) => {
        if (message.kind !== 'ping') this.groups.push(group)
        if (message.kind === 'digest') this.received.push({ from, index: message.index })
      },
    })
  }

  dial(
    change: {
      clusterId?: bigint
      directoryId?: bigint
      queueBytesMax?: number
      addresses?: readonly Address[]
    } = {},
  ): PeerChannel {
    return new PeerChannel({
      network: this.near.network,
      time: this.near.time,
      logger: silentLogger,
      random: this.random.fork(),
      peer: 2n,
      addresses: () => {
        this.dials++
        return change.addresses ?? [address]
      },
      hello: () => ({
        clusterId: change.clusterId ?? clusterId,
        from: 1n,
        directoryId: change.directoryId ?? 11n,
        peerUrls: [],
      }),
      connectTimeoutMs: 500,
      pingIntervalMs,
      queueBytesMax: change.queueBytesMax ?? 1024 * 1024,
      admits: () => true,
      onOpen: () => {
        this.opened++
      },
      onLost: (reason) => this.lost.push(reason),
      onDialFailed: () => {
        this.dialsFailed++
      },
      onRefused: ({ reason }) => this.refused.push(reason),
    })
  }

  /** A raw connection to node 2 without a handshake, and the reasons for which it was closed. */
  async connectRaw(): Promise<{ connection: Connection; closed: string[] }> {
    const connection = await this.scheduler.complete(this.near.network.connect(address, 500))
    const closed: string[] = []
    connection.setHandlers({
      onData: () => undefined,
      onDrain: () => undefined,
      onClose: (reason) => closed.push(reason),
    })
    return { connection, closed }
  }
}

const digest = (index: number): PeerMessage => ({ kind: 'digest', index, digest: 0 })
const control = (payload: Uint8Array): Uint8Array[] =>
  framesOf({ frameClass: frameClass.control, group: 0, payload })
const hello = (from = 1n): Uint8Array =>
  encodeHello({ clusterId, from, to: 2n, directoryId: 11n, peerUrls: [] })
const greeting = [hello(), encodePeerMessage({ kind: 'ping' }, 0)].flatMap(control)

async function createPair(): Promise<Pair> {
  const pair = new Pair()
  await pair.listen()
  return pair
}

test('messages arrive in order and at most once while the connection is cut or stalled every 100 ms', async () => {
  const pair = await createPair()
  const channel = pair.dial()
  let sent = 0
  for (let round = 0; round < 100; round++) {
    for (let i = 0; i < 20; i++) if (channel.send(0, digest(sent + 1))) sent++
    if (round % 2 === 0) pair.network.cutConnections('a', 'b')
    else pair.network.clog('a', 'b', 50)
    await pair.scheduler.run(100)
  }
  const indices = pair.received.map(({ index }) => index)
  assert.ok(pair.opened > 20, `opened ${pair.opened} times`)
  assert.ok(indices.length > 100, `received ${indices.length}`)
  assert.deepEqual(
    indices,
    [...new Set(indices)].sort((left, right) => left - right),
  )
  assert.equal(pair.lost.length, pair.opened - (channel.isOpen ? 1 : 0))
})

test('heartbeats of many groups leave in one write, or with the next message that does not wait', async () => {
  const pair = await createPair()
  const writes: number[] = []
  const { connect } = pair.near.network
  pair.near.network.connect = async (to, timeoutMs) => {
    const connection = await connect(to, timeoutMs)
    const write = connection.write.bind(connection)
    connection.write = (bytes, unused) => {
      writes.push(bytes.length)
      return write(bytes, unused)
    }
    return connection
  }
  const channel = pair.dial()
  await pair.scheduler.run(50)
  writes.length = 0
  const beat: PeerMessage = { kind: 'heartbeat', from: 1n, to: 2n, term: 1, commit: 0, round: 1 }
  for (let group = 1; group <= 20; group++) channel.send(group, beat)
  assert.deepEqual(writes, [])
  await pair.scheduler.run(20)
  assert.equal(writes.length, 1)
  channel.send(1, beat)
  channel.send(0, digest(1))
  assert.equal(writes.length, 2)
  await pair.scheduler.run(20)
  assert.deepEqual(pair.groups, [...Array.from({ length: 20 }, (_, i) => i + 1), 1, 0])
})

test('the next address of a peer is used when one fails, and again after the connection is lost', async () => {
  const pair = await createPair()
  const channel = pair.dial({ addresses: [{ host: 'b', port: 1 }, address] })
  await pair.scheduler.run(1_000)
  assert.deepEqual([channel.isOpen, pair.dialsFailed], [true, 1])
  pair.network.cutConnections('a', 'b')
  await pair.scheduler.run(1_000)
  assert.deepEqual([channel.isOpen, pair.opened, pair.dialsFailed], [true, 2, 1])
})

test('a silent peer is detected by its missing pongs and dialled again', async () => {
  const pair = await createPair()
  const channel = pair.dial()
  await pair.scheduler.run(200)
  assert.equal(channel.isOpen, true)
  pair.network.partition(['a'], ['b'], 'both')
  await pair.scheduler.run(6 * pingIntervalMs)
  assert.equal(channel.isOpen, false)
  assert.deepEqual(pair.lost, ['the peer sends nothing'])
  assert.equal(channel.send(0, digest(1)), false)
  pair.network.heal()
  await pair.scheduler.run(5_000)
  assert.equal(channel.isOpen, true)
})

test('a pause of both processes does not end their connection', async () => {
  const pair = await createPair()
  pair.dial()
  await pair.scheduler.run(250)
  for (const { process } of [pair.near, pair.far]) process.pause()
  await pair.scheduler.run(30_000)
  for (const { process } of [pair.near, pair.far]) process.resume()
  await pair.scheduler.run(1_000)
  assert.deepEqual([pair.lost, pair.closed, pair.opened], [[], [], 1])
})

test('a peer that receives but whose answers are lost is detected too', async () => {
  const pair = await createPair()
  const channel = pair.dial()
  await pair.scheduler.run(200)
  pair.network.partition(['b'], ['a'], 'one-way')
  await pair.scheduler.run(6 * pingIntervalMs)
  assert.equal(channel.isOpen, false)
})

test('a peer that shows that it runs again is dialled at once, not after the pause', async () => {
  const pair = new Pair()
  const channel = pair.dial()
  await pair.scheduler.run(20_000)
  await pair.listen()
  assert.equal(channel.isOpen, false)
  channel.dialNow()
  await pair.scheduler.run(20)
  assert.equal(channel.isOpen, true)
  channel.dialNow()
  await pair.scheduler.run(5_000)
  assert.equal(pair.opened, 1, 'an open channel stays as it is')
  channel.close()
  channel.dialNow()
  await pair.scheduler.run(5_000)
  assert.equal(pair.opened, 1, 'and a closed one stays closed')
})

test('a peer that shows that it runs during a failing attempt is dialled again after a short pause', async () => {
  const pair = await createPair()
  pair.network.partition(['a'], ['b'], 'both')
  const channel = pair.dial()
  await pair.scheduler.run(20_000)
  const { dials } = pair
  await pair.scheduler.runUntil(() => pair.dials > dials, pair.scheduler.now + 5_000)
  // The simulated network retries a connection every 200 ms, so this attempt gets no answer before its timeout.
  await pair.scheduler.run(450)
  assert.equal(pair.dialsFailed, pair.dials - 1, 'the attempt is still running')
  pair.network.heal()
  channel.dialNow()
  await pair.scheduler.run(150)
  assert.equal(pair.dialsFailed, pair.dials - 1, 'it failed, and the next one succeeded')
  assert.equal(channel.isOpen, true)
})

test('the queue for a peer that does not read is bounded, and send reports each dropped message', async () => {
  const pair = await createPair()
  const channel = pair.dial({ queueBytesMax: 100_000 })
  await pair.scheduler.run(200)
  pair.far.process.pause()
  const part: PeerMessage = {
    kind: 'snapshotPart',
    end: { index: 1, term: 1, chain: 1 },
    position: 0,
    sizeBytes: 1_000_000,
    bytes: new Uint8Array(50_000),
  }
  let accepted = 0
  while (channel.send(0, part)) assert.ok(++accepted < 1_000, 'the queue has a limit')
  assert.ok(channel.queuedBytes < 200_000, String(channel.queuedBytes))
  // Control frames have a queue of their own, so large messages do not delay a heartbeat.
  assert.equal(channel.send(0, digest(1)), true)
})

const invalid: Record<string, Uint8Array[]> = {
  'bytes of another protocol': [new TextEncoder().encode('GET / HTTP/1.1\r\nHost: a\r\n\r\n')],
  'a frame with a broken checksum': [damaged(control(hello())[0] as Uint8Array, 30)],
  'a header with a wrong length': [damaged(control(hello())[0] as Uint8Array, 8)],
  'a message before the hello': control(encodePeerMessage(digest(1))),
  'a hello with the id of the receiver': control(hello(2n)),
  'an unknown message after the hello': [...control(hello(9n)), ...control(Uint8Array.of(250))],
  'a message above the limit for unknown senders': framesOf({
    frameClass: frameClass.bulk,
    group: 0,
    payload: new Uint8Array(200_000),
  }),
}
for (const [input, frames] of Object.entries(invalid)) {
  test(`${input}: only this connection is closed`, async () => {
    const pair = await createPair()
    const channel = pair.dial()
    await pair.scheduler.run(200)
    const { connection, closed } = await pair.connectRaw()
    for (const frame of frames) connection.write(frame)
    await pair.scheduler.run(200)
    assert.equal(closed.length, 1)
    assert.ok(pair.events.includes('peer-connection-closed'))
    channel.send(0, digest(5))
    await pair.scheduler.run(200)
    assert.deepEqual(pair.received, [{ from: 1n, index: 5 }])
  })
}

test('a connection without a hello is closed after the timeout', async () => {
  const pair = await createPair()
  const { closed } = await pair.connectRaw()
  await pair.scheduler.run(900)
  assert.equal(closed.length, 0)
  await pair.scheduler.run(200)
  assert.equal(closed.length, 1)
})

test('a peer from another cluster or another data directory is refused with the reason', async () => {
  const pair = await createPair()
  pair.dial({ clusterId: 78n })
  await pair.scheduler.run(100)
  assert.equal(pair.refused[0], 'cluster')
  const other = await createPair()
  other.knownDirectory = 11n
  other.dial({ directoryId: 12n })
  await other.scheduler.run(100)
  assert.equal(other.refused[0], 'wiped')
  assert.equal(other.opened, 0)
})

test('a peer of a release before 0.3.0 is refused with the reason, and admitted after its upgrade', async () => {
  const pair = await createPair()
  const { connection, closed } = await pair.connectRaw()
  for (const frame of [hello(), encodePeerMessage(digest(1))].flatMap(control)) connection.write(frame)
  await pair.scheduler.run(100)
  assert.deepEqual([closed.length, pair.received], [1, []])
  pair.dial()
  await pair.scheduler.run(4_000)
  assert.deepEqual([new Set(pair.refused), pair.opened], [new Set(['version']), 0])
  await pair.scheduler.run(5_000)
  assert.equal(pair.opened, 1)
})

test('no channel opens to a peer of a release before 0.3.0', async () => {
  const pair = new Pair()
  const welcome = encodeHelloResponse({ kind: 'welcome', directoryId: 22n, messagesVersion: 2 })
  await pair.far.network.listen(address, (connection) => {
    const ignore = (): void => undefined
    connection.setHandlers({ onData: ignore, onDrain: ignore, onClose: ignore })
    for (const frame of control(welcome)) connection.write(frame)
  })
  const channel = pair.dial()
  await pair.scheduler.run(1_000)
  assert.equal(pair.opened, 0)
  assert.match(channel.lastFailure, /release before 0\.3\.0/)
})

test('a new connection of a peer closes its older one, whose messages are ignored from then on', async () => {
  const pair = await createPair()
  const older = await pair.connectRaw()
  for (const frame of greeting) older.connection.write(frame)
  await pair.scheduler.run(100)
  const newer = await pair.connectRaw()
  for (const frame of greeting) newer.connection.write(frame)
  await pair.scheduler.run(100)
  assert.deepEqual([older.closed.length, newer.closed.length], [1, 0])
  for (const frame of control(encodePeerMessage(digest(1)))) older.connection.write(frame)
  for (const frame of control(encodePeerMessage(digest(2)))) newer.connection.write(frame)
  await pair.scheduler.run(100)
  assert.deepEqual(pair.received, [{ from: 1n, index: 2 }])
  assert.deepEqual(pair.closed, [{ from: 1n, isConnected: true }])
})

test('both sides are notified of a lost connection, and the dialler of each failed attempt', async () => {
  const pair = await createPair()
  pair.dial()
  await pair.scheduler.run(200)
  assert.equal(pair.listener?.isConnected(1n), true)
  pair.network.cutConnections('a', 'b')
  await pair.scheduler.run(200)
  assert.deepEqual([pair.lost.length, pair.opened, pair.dialsFailed], [1, 2, 0])
  assert.deepEqual(pair.closed, [{ from: 1n, isConnected: false }])
  assert.equal(pair.listener.isConnected(1n), true)
  pair.far.process.end()
  pair.network.processDied('b')
  await pair.scheduler.run(20)
  assert.deepEqual([pair.lost.length, pair.dialsFailed], [2, 0])
  await pair.scheduler.run(80)
  assert.deepEqual(
    [pair.lost.length, pair.dialsFailed],
    [2, 1],
    'the first new attempt follows within 100 ms',
  )
  await pair.scheduler.run(1_000)
  assert.ok(pair.dialsFailed > 2)
})

/** The frame with one byte changed. */
function damaged(frame: Uint8Array, position: number): Uint8Array {
  const copy = frame.slice()
  copy[position] = (copy[position] as number) ^ 0xff
  return copy
}
