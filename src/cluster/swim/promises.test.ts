import assert from 'node:assert/strict'
import test from 'node:test'
import { allAreRight, periodMs, TestCluster } from '../../../test/support/gossip/cluster.ts'
import { isQuorateError } from '../../base/util/index.ts'
import { createGossip } from './gossip.ts'
import { forget } from './view.ts'

function startCluster(count: number, seed = 1): TestCluster {
  const cluster = new TestCluster(seed)
  cluster.startAll(count)
  cluster.until('all know each other', 20 * periodMs, () => allAreRight(cluster))
  cluster.events.length = 0
  return cluster
}

const range = (first: number, end: number): number[] =>
  Array.from({ length: end - first }, (_, i) => first + i)

test('a changed entry reaches 50 members within 2 log2(n) periods although every fifth message is lost', () => {
  const cluster = startCluster(50)
  cluster.faults.loss = 0.2
  for (const owner of [5, 17, 44]) {
    const version = cluster.member(owner).core.own.entries.version + 1
    cluster.do(cluster.member(owner), (gossip) =>
      gossip.setEntry('zone', Uint8Array.of(owner), cluster.nowMs),
    )
    cluster.until('all know the entry', 2 * Math.log2(50) * periodMs, () =>
      cluster.running.every(({ core }) => core.members.get(BigInt(owner))?.entries.version === version),
    )
  }
})

test('what no rumour tells, comparisons bring to all', () => {
  const cluster = startCluster(20)
  const { entries } = cluster.member(9).core.own
  entries.take({ key: 'zone', version: 1, value: Uint8Array.of(1) })
  cluster.until('all know the entry', 60 * periodMs, () =>
    cluster.running.every(({ core }) => core.members.get(9n)?.entries.version === 1),
  )
})

test('a member that has missed some of the others, here and there, learns of all within five periods', () => {
  const cluster = startCluster(60)
  const { core } = cluster.member(9)
  for (let id = 3n; id <= 60n; id += 4n) forget(core, id)
  cluster.until('it knows all', 5 * periodMs, () => core.aliveCount === 60)
})

test('a minority does not become a whole cluster by waiting until it has forgotten the others', () => {
  const cluster = new TestCluster(1)
  cluster.splitRule = 'keep-majority'
  cluster.timings = { ...cluster.timings, forgetMs: 40_000 }
  cluster.startAll(5)
  cluster.until('all know each other', 20 * periodMs, () => allAreRight(cluster))
  cluster.split([1, 2], [3, 4, 5])
  cluster.pass(120 * periodMs)
  assert.deepEqual(
    cluster.running.map(({ gossip }) => gossip.goesOn),
    [false, false, true, true, true],
  )
  assert.equal(cluster.member(3).core.members.size, 3, 'the majority has forgotten the others')
})

test('a failed member is noticed by 29 others within 20 periods, and nobody else is suspected', () => {
  const cluster = startCluster(30)
  cluster.kill(7)
  cluster.until('all have noticed', 20 * periodMs, () => allAreRight(cluster))
  assert.deepEqual([...new Set(cluster.events.map(({ id }) => id))], [7n])
})

test('two halves of 40 members that meet again give up none of their own', () => {
  const cluster = startCluster(40)
  const [left, right] = [range(1, 21), range(21, 41)]
  cluster.split(left, right)
  cluster.until('each half is alone', 60 * periodMs, () =>
    cluster.running.every(({ core }) => core.aliveCount === 20),
  )
  cluster.cuts.clear()
  cluster.events.length = 0
  cluster.until('all know each other', 20 * periodMs, () => allAreRight(cluster))
  const failed = cluster.events.filter(({ kind, id, by }) => kind === 'failed' && id <= 20n === by <= 20n)
  assert.deepEqual(failed, [])
})

test('two of 30 members that are cut off stop within 50 periods, although they declare the others dead only one by one', () => {
  const cluster = new TestCluster(1)
  cluster.splitRule = 'keep-majority'
  cluster.startAll(30)
  cluster.until('all know each other', 20 * periodMs, () => allAreRight(cluster))
  cluster.split(
    [4, 5],
    range(1, 31).filter((id) => id !== 4 && id !== 5),
  )
  const [left, right] = [cluster.member(4).gossip, cluster.member(5).gossip]
  cluster.until('both stop', 50 * periodMs, () => !left.goesOn && !right.goesOn)
  const others = cluster.running.filter(({ id }) => id !== 4n && id !== 5n)
  assert.ok(others.every(({ gossip }) => gossip.goesOn && gossip.coordinator === 1n))
})

test('a member that is short of CPU time gets nobody failed, and stretches its time-outs', () => {
  const cluster = startCluster(8)
  let slownessMax = 0
  for (let round = 0; round < 60; round++) {
    cluster.pause(3)
    cluster.pass(cluster.random.between(500, 2500))
    cluster.resume(3)
    cluster.pass(cluster.random.between(20, 300))
    slownessMax = Math.max(slownessMax, cluster.member(3).gossip.slowness)
  }
  assert.deepEqual(
    cluster.events.filter(({ kind }) => kind === 'failed'),
    [],
  )
  assert.ok(slownessMax >= 2, `slowness ${slownessMax}`)
  for (const { id, gossip } of cluster.running)
    if (id !== 3n) assert.ok(gossip.slowness <= 2, `${id} is healthy`)
})

test('when the oldest fails again and again, all name the same next one, and who restarts is the youngest', () => {
  const cluster = new TestCluster(1)
  for (const id of [4, 1, 5, 3, 2]) {
    cluster.start(id)
    cluster.pass(300)
  }
  const coordinate = (id: bigint): number =>
    cluster.until(`${id} coordinates`, 20 * periodMs, () =>
      cluster.running.every(({ gossip }) => gossip.coordinator === id),
    )
  for (const oldest of [4n, 1n, 5n, 3n, 2n, 4n, 1n]) {
    coordinate(oldest)
    cluster.kill(oldest)
    cluster.until('its failure is noticed', 20 * periodMs, () => allAreRight(cluster))
    cluster.start(oldest)
  }
  coordinate(5n)
})

test('phi of live members stays low while a cluster starts', () => {
  const cluster = new TestCluster(1)
  for (const id of range(1, 6)) {
    cluster.start(id)
    cluster.pass(100)
  }
  for (let step = 0; step < 100; step++) {
    cluster.pass(periodMs / 5)
    for (const { gossip } of cluster.running)
      for (const { phi } of gossip.members(cluster.nowMs)) assert.ok(phi < 8, `step ${step}: ${phi}`)
  }
})

test('phi of a failed member rises, and a pause of this member raises it for nobody', () => {
  const cluster = startCluster(5)
  const phi = (id: number): number => {
    const view = cluster.member(1).gossip.members(cluster.nowMs)
    return view.find((member) => member.id === BigInt(id))?.phi ?? Number.NaN
  }
  cluster.pass(60 * periodMs)
  cluster.pause(1)
  cluster.pass(10 * periodMs)
  cluster.resume(1)
  for (const id of [2, 3, 4, 5]) assert.ok(phi(id) < 8, `${id}: ${phi(id)}`)
  cluster.pass(10 * periodMs)
  assert.deepEqual(
    cluster.events.filter(({ by, kind }) => by === 1n && kind === 'failed'),
    [],
  )
  cluster.kill(4)
  let before = 0
  for (let i = 0; i < 5; i++) {
    cluster.pass(5 * periodMs)
    assert.ok(phi(4) > before, `${before}, then ${phi(4)}`)
    before = phi(4)
  }
  assert.ok(before > 8)
})

test('a member that slept for longer than others remember begins anew and brings nobody back', () => {
  const cluster = new TestCluster(1)
  cluster.timings = { ...cluster.timings, forgetMs: 60_000 }
  cluster.startAll(5)
  cluster.until('all know each other', 20 * periodMs, () => allAreRight(cluster))
  cluster.pause(5)
  cluster.do(cluster.member(1), (gossip) => gossip.remove(4n, cluster.nowMs))
  cluster.pass(100 * periodMs)
  assert.equal(cluster.member(1).core.members.has(4n), false, 'the removal is forgotten')
  assert.equal(cluster.member(4).isRunning, false, 'a removed member ends')
  // The seeds are gone too: it finds the others by the addresses that it knew.
  cluster.seeds = []
  cluster.events.length = 0
  cluster.resume(5)
  cluster.until('all know each other', 20 * periodMs, () => allAreRight(cluster))
  assert.deepEqual(
    cluster.events.filter(({ id }) => id === 4n),
    [],
  )
})

test('a member that wakes up alone after a very long pause does not coordinate at once', () => {
  const cluster = new TestCluster(1)
  cluster.timings = { ...cluster.timings, forgetMs: 60_000 }
  cluster.startAll(3)
  cluster.until('all know each other', 20 * periodMs, () => allAreRight(cluster))
  cluster.split([3], [1, 2])
  cluster.pause(3)
  cluster.pass(100 * periodMs)
  cluster.resume(3)
  assert.equal(cluster.member(3).gossip.coordinator, 0n)
})

test('a later generation replaces a process that still runs', () => {
  const cluster = startCluster(4)
  const old = cluster.member(2)
  // The new process runs at another address, and the old one does not know of it.
  cluster.members.delete(2n)
  cluster.members.set(99n, old)
  cluster.pass(10)
  cluster.start(2, 'n2')
  cluster.until('the old process ends', 20 * periodMs, () => !old.isRunning)
  const ends = cluster.events.filter(({ kind }) => kind === 'replaced')
  assert.deepEqual(ends, [
    { kind: 'replaced', id: 2n, generation: cluster.member(2).generation, atMs: ends[0]?.atMs, by: 2n },
  ])
})

test('members that come and go take no more room than there is', () => {
  const cluster = new TestCluster(1)
  cluster.membersMax = 12
  cluster.startAll(4)
  for (let id = 100; id < 130; id++) {
    cluster.start(id)
    cluster.pass(3 * periodMs)
    cluster.do(cluster.member(id), (gossip) => gossip.leave(cluster.nowMs))
    cluster.pass(2 * periodMs)
    cluster.kill(id)
  }
  for (const { core } of cluster.running) {
    assert.ok(core.members.size <= 12, `${core.members.size} members`)
    assert.equal(core.aliveCount, 4)
  }
})

test('members of another cluster are not met', () => {
  const cluster = startCluster(3)
  const { options } = cluster.member(1).core
  const stranger = createGossip({ ...options, cluster: 8n, id: 50n, address: 'm50' }, cluster.nowMs)
  const { messages } = stranger.tick(cluster.nowMs)
  assert.ok(messages.length > 0)
  for (const { message } of messages) {
    const output = cluster.member(2).gossip.receive(message, cluster.nowMs)
    assert.deepEqual([output.messages, output.events], [[], []])
  }
  assert.equal(cluster.member(2).core.members.has(50n), false)
})

test('entries beyond the limits are refused with the reason', () => {
  const { gossip } = startCluster(3).member(1)
  const refused = (key: string, bytes: number, reason: RegExp): void =>
    assert.throws(
      () => gossip.setEntry(key, new Uint8Array(bytes), 0),
      (error) => isQuorateError(error, 'invalid-argument') && reason.test(error.message),
    )
  refused('', 1, /0 bytes, allowed are 1 to 32/)
  refused('k', 513, /513 bytes, the limit is 512/)
  gossip.setEntry('a', new Uint8Array(500), 0)
  refused('b', 500, /the limit is 800/)
  for (let i = 0; i < 15; i++) gossip.setEntry(`k${i}`, new Uint8Array(1), 0)
  refused('one more', 1, /at most 16 entries/)
  const { options } = startCluster(3).member(1).core
  assert.throws(
    () => createGossip({ ...options, address: 'a'.repeat(201) }, 0),
    (error) => isQuorateError(error, 'address-invalid') && /201 bytes/.test(error.message),
  )
  assert.throws(
    () => gossip.remove(77n, 0),
    (error) => isQuorateError(error, 'member-not-found'),
  )
})
