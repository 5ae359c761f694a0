import assert from 'node:assert/strict'
import test from 'node:test'
import { silentLogger, type Time } from '../../../base/io/index.ts'
import { type NodeId, QuorateError, SeededRandom } from '../../../base/util/index.ts'
import { createSimulatedDisk, type SimulatedDisk } from '../../../testing/simulator/index.ts'
import type { SnapshotMetadata } from '../../raft/index.ts'
import { openSnapshotStore, type SnapshotFile, type SnapshotStore } from '../../wal/index.ts'
import type { NodeMessage } from '../wire/node-message-codec.ts'
import { SnapshotTransfer, type SnapshotTransferOptions } from './snapshot-transfer.ts'

const configuration = { voters: [1n, 2n], outgoing: [], learners: [], context: new Uint8Array(0) }
const markAt = (index: number): SnapshotMetadata => ({
  end: { index, term: 1, chain: index },
  configuration,
  configurationIndex: 0,
})
const unknown = (): undefined => undefined
const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

/** Nodes that deliver messages to each other at once, unless `drops` selects them. */
class Nodes {
  nowMs = 0
  readonly time: Time = {
    monotonicMs: () => this.nowMs,
    wallMs: () => this.nowMs,
    startTimer: () => ({ cancel: () => undefined }),
    yieldTurn: () => Promise.resolve(),
    yieldBulkTurn: () => Promise.resolve(),
  }
  readonly all = new Map<NodeId, TestNode>()
  drops: (from: NodeId, to: NodeId, message: NodeMessage) => boolean = () => false
  /** Fetches the data that snapshots refer to. Undefined if they contain everything. */
  readonly complete: SnapshotTransferOptions['complete']

  constructor(complete: SnapshotTransferOptions['complete']) {
    this.complete = complete
  }

  async add(id: NodeId): Promise<TestNode> {
    const disk = createSimulatedDisk({ random: new SeededRandom(Number(id)) })
    const options = {
      disk,
      time: this.time,
      logger: silentLogger,
      directory: '/snapshots',
      clusterId: 7n,
      group: 0,
    }
    const node = new TestNode(id, this, disk, await openSnapshotStore(options))
    this.all.set(id, node)
    return node
  }

  deliver(from: NodeId, to: NodeId, message: NodeMessage): boolean {
    if (this.drops(from, to, message)) return false
    const transfer = this.all.get(to)?.transfer
    if (transfer === undefined) return false
    if (message.kind === 'snapshotRequest') transfer.serve(from, message).catch(assert.fail)
    else if (message.kind === 'snapshotPart')
      transfer.part(from, { ...message, bytes: message.bytes.slice() })
    else if (message.kind === 'snapshotGone') transfer.gone(from, message.end)
    return true
  }
}

class TestNode {
  commitIndex = 0
  readonly received: SnapshotFile[] = []
  readonly sent: string[] = []
  readonly failures: unknown[] = []
  readonly transfer: SnapshotTransfer
  readonly disk: SimulatedDisk
  readonly snapshots: SnapshotStore

  constructor(id: NodeId, nodes: Nodes, disk: SimulatedDisk, snapshots: SnapshotStore) {
    this.disk = disk
    this.snapshots = snapshots
    this.transfer = new SnapshotTransfer({
      time: nodes.time,
      logger: silentLogger,
      snapshots,
      complete: nodes.complete,
      isNeeded: ({ end }) => end.index > this.commitIndex,
      hasRoomFor: () => true,
      send: (to, message) => nodes.deliver(id, to, message),
      received: (file) => this.received.push(file),
      sent: (to, result) => this.sent.push(`${to} ${result}`),
      failed: (error) => this.failures.push(error),
    })
  }

  /** Saves a snapshot of several parts. Its bytes depend only on the index. */
  async save(index: number): Promise<SnapshotFile> {
    let left = 10
    return this.snapshots.save(markAt(index), () => {
      left--
      return left < 0 ? undefined : new Uint8Array(60_000).fill(index + left)
    })
  }
}

async function createCluster(complete?: SnapshotTransferOptions['complete']) {
  const nodes = new Nodes(complete)
  const [leader, follower] = [await nodes.add(1n), await nodes.add(2n)]
  return { nodes, leader, follower }
}

async function until(isReached: () => boolean): Promise<void> {
  for (let i = 0; i < 2_000 && !isReached(); i++) await settled()
  assert.ok(isReached(), 'the condition is reached')
}

test('a snapshot arrives complete, and both sides are notified once', async () => {
  const { leader, follower } = await createCluster()
  const file = await leader.save(100)
  leader.transfer.offer(2n, file.mark.end)
  assert.equal(leader.transfer.needsLog(0, unknown), true)
  follower.transfer.begin(1n, file.mark)
  await until(() => follower.received.length > 0)
  assert.deepEqual(leader.sent, ['2 delivered'])
  assert.equal(leader.transfer.needsLog(100, unknown), false)
  assert.deepEqual(
    follower.disk.cachedBytes(follower.received[0]?.path ?? ''),
    leader.disk.cachedBytes(file.path),
  )
})

test('the sender closes the file with the next tick, and when it stops', async () => {
  const { leader } = await createCluster()
  const { end } = (await leader.save(100)).mark
  for (const close of ['tick', 'stop'] as const) {
    await leader.transfer.serve(3n, { end, position: 0, bytesMax: 1 })
    assert.equal(leader.disk.openFiles, 1)
    await leader.transfer[close]()
    await until(() => leader.disk.openFiles === 0)
  }
})

test('parts are sent in the order of the requests, whichever is read first', async () => {
  const { nodes, leader } = await createCluster()
  const file = await leader.save(100)
  const reads: (() => void)[] = []
  const positions: number[] = []
  const transfer = new SnapshotTransfer({
    time: nodes.time,
    logger: silentLogger,
    snapshots: {
      ...leader.snapshots,
      list: () => [file],
      readPart: (_, position) =>
        new Promise((resolve) => reads.push(() => resolve(new Uint8Array(position + 1)))),
    },
    complete: undefined,
    isNeeded: () => true,
    hasRoomFor: () => true,
    send: (_, message) => {
      if (message.kind === 'snapshotPart') positions.push(message.position)
      return true
    },
    sent: () => undefined,
    received: () => assert.fail(),
    failed: (error) => assert.fail(String(error)),
  })
  const served = [0, 1, 2].map((position) =>
    transfer.serve(2n, { end: file.mark.end, position, bytesMax: 1 }),
  )
  for (const read of reads.toReversed()) {
    read()
    await settled()
  }
  await Promise.all(served)
  assert.deepEqual(positions, [0, 1, 2])
})

test('the log after a delivered snapshot is needed until the peer has caught up, is lost, or is too slow', async () => {
  const { nodes, leader, follower } = await createCluster()
  const file = await leader.save(100)
  const needs = (index: number, match: number): boolean => leader.transfer.needsLog(index, () => match)
  const deliver = async (): Promise<void> => {
    const count = leader.sent.length
    leader.transfer.offer(2n, file.mark.end)
    for (let position = 0; leader.sent.length === count; position += 65_536)
      await leader.transfer.serve(2n, { end: file.mark.end, position, bytesMax: 65_536 })
  }
  await deliver()
  assert.deepEqual([needs(100, 0), needs(100, 99), needs(100, 100)], [true, true, false])
  // The leader has a newer snapshot since, and the peer needs the log up to that one.
  assert.deepEqual([needs(150, 120), needs(150, 150)], [true, false])
  assert.equal(needs(200, 150), false, 'a peer that caught up once follows the log')
  await deliver()
  assert.equal(needs(150, 0), true)
  leader.transfer.peerLost(2n)
  assert.equal(needs(150, 0), false)
  await deliver()
  nodes.nowMs += 59_999
  // A peer that cannot install the snapshot gains no time by fetching it again.
  await deliver()
  assert.equal(needs(150, 0), true)
  nodes.nowMs += 1
  assert.equal(needs(150, 0), false)
  assert.equal(follower.received.length, 0)
})

test('lost parts are requested again', async () => {
  const { nodes, leader, follower } = await createCluster()
  const file = await leader.save(100)
  const random = new SeededRandom(3)
  nodes.drops = () => random.chance(0.3)
  follower.transfer.begin(1n, file.mark)
  for (let i = 0; i < 200 && follower.received.length === 0; i++) {
    for (let turn = 0; turn < 20; turn++) await settled()
    nodes.nowMs += 1_000
    follower.transfer.tick()
  }
  assert.equal(follower.received.length, 1)
})

test('a transfer fails if the peer requests nothing any more or its connection is lost', async () => {
  const { nodes, leader, follower } = await createCluster()
  const file = await leader.save(100)
  leader.transfer.offer(2n, file.mark.end)
  nodes.nowMs += 10_001
  leader.transfer.tick()
  assert.deepEqual(leader.sent, ['2 failed'])
  leader.transfer.offer(2n, file.mark.end)
  leader.transfer.peerLost(2n)
  leader.transfer.peerLost(2n)
  assert.deepEqual(leader.sent, ['2 failed', '2 failed'])
  assert.equal(follower.received.length, 0)
})

test('a deleted snapshot ends the pull, and the next announcement starts another one', async () => {
  const { leader, follower } = await createCluster()
  leader.transfer.offer(2n, markAt(50).end)
  follower.transfer.begin(1n, markAt(50))
  await until(() => leader.sent.length > 0)
  assert.deepEqual(leader.sent, ['2 failed'])
  const file = await leader.save(100)
  follower.transfer.begin(1n, file.mark)
  await until(() => follower.received.length > 0)
})

test('a pull that ends during a write closes its file before the next pull opens it', async () => {
  const { leader, follower } = await createCluster()
  const file = await leader.save(100)
  follower.transfer.begin(1n, file.mark)
  const bytes = await leader.snapshots.readPart(file, 0, 1)
  const part = { end: file.mark.end, position: 0, sizeBytes: file.sizeBytes, bytes }
  // The leader reports the snapshot as deleted right after a part, and then announces it again.
  follower.transfer.part(1n, part)
  await Promise.resolve()
  follower.transfer.gone(1n, file.mark.end)
  follower.transfer.begin(1n, file.mark)
  follower.transfer.part(1n, part)
  await until(() => follower.received.length > 0 || follower.failures.length > 0)
  assert.deepEqual(follower.failures, [])
})

test('a pull from an earlier leader ends when a new leader announces an older snapshot', async () => {
  const { nodes, leader, follower } = await createCluster()
  const next = await nodes.add(3n)
  const newer = await leader.save(200)
  const older = await next.save(100)
  nodes.drops = (from, to, message) =>
    message.kind === 'snapshotPart' && message.position > 100_000 && from === 1n && to === 2n
  follower.transfer.begin(1n, newer.mark)
  for (let turn = 0; turn < 100; turn++) await settled()
  follower.transfer.begin(3n, older.mark)
  await until(() => follower.received.length > 0)
  assert.equal(follower.received[0]?.mark.end.index, 100)
})

test('a pull of the same snapshot from a new leader continues where the earlier pull ended', async () => {
  const { nodes, leader, follower } = await createCluster()
  const next = await nodes.add(3n)
  const file = await leader.save(100)
  await next.save(100)
  let firstPosition = Number.POSITIVE_INFINITY
  nodes.drops = (from, _to, message) => {
    if (message.kind === 'snapshotPart' && from === 3n && message.bytes.length > 1)
      firstPosition = Math.min(firstPosition, message.position)
    return message.kind === 'snapshotPart' && message.position > 200_000 && from === 1n
  }
  follower.transfer.begin(1n, file.mark)
  for (let turn = 0; turn < 100; turn++) await settled()
  follower.transfer.begin(3n, file.mark)
  await until(() => follower.received.length > 0)
  assert.deepEqual(follower.failures, [])
  assert.ok(firstPosition >= 120_000, `continued at ${firstPosition}`)
})

test('a disk that is full during a transfer ends only the pull, and the next attempt succeeds', async () => {
  const { leader, follower } = await createCluster()
  const file = await leader.save(100)
  follower.disk.setFaults({ bytesMax: 200_000 })
  follower.transfer.begin(1n, file.mark)
  for (let turn = 0; turn < 200; turn++) await settled()
  assert.equal(follower.received.length, 0)
  follower.disk.setFaults({})
  follower.transfer.begin(1n, file.mark)
  await until(() => follower.received.length > 0)
  assert.deepEqual(follower.failures, [])
})

test('a corrupt snapshot file is found by the follower and then by the leader, which stops sending it', async () => {
  const { leader, follower } = await createCluster()
  const older = await leader.save(100)
  const file = await leader.save(200)
  leader.disk.rot(file.path, { first: 300_000, end: 300_001 })
  leader.transfer.offer(2n, file.mark.end)
  follower.transfer.begin(1n, file.mark)
  await until(() => leader.sent.length > 0)
  for (let turn = 0; turn < 200; turn++) await settled()
  assert.deepEqual([leader.sent, follower.received.length], [['2 delivered'], 0])
  // Raft announces it again, because the follower has not installed it.
  leader.transfer.offer(2n, file.mark.end)
  await until(() => leader.sent.length > 1)
  assert.deepEqual(leader.sent, ['2 delivered', '2 failed'])
  assert.deepEqual(leader.snapshots.list(), [older])
  assert.deepEqual(follower.failures, [])
})

test('a stop closes all files, and the received parts are used after a restart', async () => {
  const { nodes, leader, follower } = await createCluster()
  const file = await leader.save(100)
  nodes.drops = (_from, _to, message) => message.kind === 'snapshotPart' && message.position > 200_000
  follower.transfer.begin(1n, file.mark)
  for (let turn = 0; turn < 100; turn++) await settled()
  await follower.transfer.stop()
  assert.equal(follower.disk.openFiles, 0)
  const receiver = await follower.snapshots.beginReceive(file.mark, file.sizeBytes)
  assert.ok(receiver.receivedBytes > 100_000)
  await receiver.abandon()
})

/** Fetches of data that a test ends. */
class Fetches {
  readonly waiting: { isWanted(): boolean; succeed(): void; fail(error: Error): void }[] = []
  bytes = 0
  replicas: readonly bigint[] | undefined

  readonly complete: SnapshotTransferOptions['complete'] = async (read, isWanted, _, replicas) => {
    this.replicas = replicas
    await read((chunk) => {
      this.bytes += chunk.length
    })
    await new Promise<void>((succeed, fail) => this.waiting.push({ isWanted, succeed, fail }))
  }
}

test('a snapshot that refers to other data is listed when that is complete, also after a restart', async () => {
  const fetches = new Fetches()
  const { nodes, leader, follower } = await createCluster(fetches.complete)
  const file = await leader.save(100)
  follower.transfer.begin(1n, file.mark)
  await until(() => fetches.waiting.length > 0)
  assert.equal(fetches.bytes, 600_000)
  assert.deepEqual(fetches.replicas, configuration.voters)
  assert.deepEqual(follower.snapshots.list(), [])
  const restarted = await openSnapshotStore({
    disk: follower.disk,
    time: nodes.time,
    logger: silentLogger,
    directory: '/snapshots',
    clusterId: 7n,
    group: 0,
  })
  assert.deepEqual(restarted.list(), [], 'a member that is killed here does not start from the snapshot')
  fetches.waiting[0]?.succeed()
  await until(() => follower.received.length > 0)
  assert.deepEqual(follower.snapshots.list(), follower.received)
})

test('if the data of a snapshot cannot be fetched, the next attempt needs only the data', async () => {
  const fetches = new Fetches()
  const { nodes, leader, follower } = await createCluster(fetches.complete)
  const file = await leader.save(100)
  follower.transfer.begin(1n, file.mark)
  await until(() => fetches.waiting.length > 0)
  fetches.waiting[0]?.fail(new QuorateError('timeout', 'the leader did not answer in time'))
  await until(() => !follower.transfer.isReceivingFrom(1n))
  assert.deepEqual([follower.received, follower.failures], [[], []])
  let bytes = 0
  nodes.drops = (_from, _to, message) => {
    if (message.kind === 'snapshotPart') bytes += message.bytes.length
    return false
  }
  follower.transfer.begin(1n, file.mark)
  await until(() => fetches.waiting.length > 1)
  fetches.waiting[1]?.succeed()
  await until(() => follower.received.length > 0)
  assert.equal(bytes, 1)
})

test('while data is fetched, only another leader, a lost state and a stop end the pull', async () => {
  for (const end of ['leader', 'state', 'stop'] as const) {
    const fetches = new Fetches()
    const { nodes, leader, follower } = await createCluster(fetches.complete)
    const [file, newer] = [await leader.save(100), await leader.save(200)]
    follower.transfer.begin(1n, file.mark)
    await until(() => fetches.waiting.length > 0)
    follower.transfer.begin(1n, newer.mark)
    follower.transfer.gone(1n, file.mark.end)
    nodes.nowMs += 1_000
    follower.transfer.tick()
    const [fetch] = fetches.waiting
    assert.equal(fetch?.isWanted(), true)
    if (end === 'leader') follower.transfer.begin(3n, newer.mark)
    else if (end === 'state') follower.transfer.stateLost()
    const stopped = end === 'stop' ? follower.transfer.stop() : undefined
    assert.equal(fetch.isWanted(), false)
    fetch.succeed()
    await stopped
    for (let turn = 0; turn < 20; turn++) await settled()
    assert.deepEqual([follower.snapshots.list(), follower.received], [[], []])
    assert.deepEqual(follower.failures, [])
  }
})

test('the data of a snapshot is no longer wanted once the replica has caught up through the log', async () => {
  const wanted: boolean[] = []
  const { leader, follower } = await createCluster(async (_, isWanted) => {
    wanted.push(isWanted())
    follower.commitIndex = 100
    wanted.push(isWanted())
  })
  follower.transfer.begin(1n, (await leader.save(100)).mark)
  await until(() => wanted.length > 0)
  assert.deepEqual(wanted, [true, false])
})
