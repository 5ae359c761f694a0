// Scenarios with the real node that random faults reach only sometimes.
import assert from 'node:assert/strict'
import test from 'node:test'
import { roomy, runCall } from '../../../test/support/simulator/requests.ts'
import { electionMs, Story } from '../../../test/support/simulator/story.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { present, SeededRandom } from '../../base/util/index.ts'
import type { ServerRequest } from './cluster/server-interface.ts'

test('an isolated leader reports an unknown outcome in time, and no client ever sees its new entries', async () => {
  const story = new Story(1)
  const old = await story.leader()
  await story.putUntilAnswered([old], 'before')
  const rest = story.others(old)
  story.cluster.network.partition(
    [old.name],
    rest.map(({ name }) => name),
    'both',
  )
  const lost = await story.put(old, 'lost')
  assert.deepEqual(lost, { kind: 'unknown', code: 'timeout' })
  assert.equal(await story.get(old, true), 'before')
  await story.putUntilAnswered(rest, 'after')
  assert.notEqual(await story.get(old), 'before', 'the old leader answers no stale linearizable read')
  story.cluster.network.heal()
  await story.putUntilAnswered([old], 'healed')
  for (const node of story.cluster.nodes) assert.equal(await story.get(node), 'healed')
  assert.ok(story.mark('log-truncated') > 0)
  story.assertSound()
})

test('a forwarded request is answered long before its deadline when the leader dies', async () => {
  const story = new Story(2)
  const leader = await story.leader()
  await story.putUntilAnswered([leader], 'before')
  const [follower] = story.others(leader)
  assert.ok(follower)
  await story.putUntilAnswered([follower], 'through the follower')
  for (const name of story.others(leader).map((node) => node.name))
    story.cluster.network.clog(leader.name, name, 60_000)
  const startedAt = story.scheduler.now
  const result = await story.put(follower, 'in flight')
  assert.equal(result.kind, 'answered')
  assert.equal(await story.get(follower), 'in flight')
  assert.ok(story.scheduler.now - startedAt < 5 * electionMs, `it took ${story.scheduler.now - startedAt} ms`)
  story.assertSound()
})

test('a resumed leader with old requests in its socket reports no false success and no stale read', async () => {
  const story = new Story(3)
  const old = await story.leader()
  await story.putUntilAnswered([old], 'before')
  old.machine.pause()
  const waiting = Promise.all([story.beginPut(old, 'stale'), story.beginGet(old)])
  await story.putUntilAnswered(story.others(old), 'after')
  old.machine.resume()
  const [write, read] = await story.scheduler.complete(waiting)
  // If the old leader handles the write after it learned of the new one, it forwards the write, which may succeed.
  const newest = write.kind === 'answered' ? 'stale' : 'after'
  assert.equal(await story.get(present(story.others(old)[0], 'there are others')), newest)
  if (read.kind === 'answered' && read.answer.result?.kind === 'range') {
    assert.ok(['after', newest].includes(read.answer.result.pairs[0]?.value ?? 'none'))
  }
  story.assertSound()
})

test('a leader whose process dies is replaced as soon as a follower finds its port closed', async () => {
  const tookMs: number[] = []
  for (let seed = 100; seed < 120; seed++) {
    const story = new Story(seed)
    const old = await story.leader()
    await story.putUntilAnswered([old], 'before')
    const [follower] = story.others(old)
    void story.beginPut(old, 'on its way')
    const forwarded = story.beginPut(present(follower, 'there are others'), 'forwarded')
    await story.scheduler.run(seed % 7)
    const killedAt = story.scheduler.now
    story.cluster.kill(old)
    await story.until(() => story.cluster.leader !== undefined)
    tookMs.push(story.scheduler.now - killedAt)
    await story.putUntilAnswered(story.others(old), 'after')
    assert.ok(story.mark('pre-candidate: found its leader down') > 0)
    story.cluster.restart(old)
    await story.untilEqual()
    // The forwarded write was in flight when the leader died.
    assert.equal((await story.scheduler.complete(forwarded)).kind, 'answered')
    assert.ok(['after', 'forwarded'].includes(await story.get(old)))
    story.assertSound()
  }
  assert.ok(
    tookMs.every((ms) => ms < electionMs / 3),
    `it took ${tookMs} ms`,
  )
})

test('requests made without a leader are answered by the next one', async () => {
  const story = new Story(130, { members: true })
  const old = await story.leader()
  await story.putUntilAnswered([old], 'before')
  const survivors = story.others(old).filter(({ membership }) => membership !== undefined)
  await runCall(story, { kind: 'leaseGrant', id: 7n, ttlSeconds: 600 })
  await story.until(() => story.mark('member-published') === 3)
  story.cluster.crash(old)
  await story.until(() => survivors.every(({ life }) => life?.raft?.leader === 0n))
  const put = { kind: 'put', key: 'k', value: 'during', lease: 0n } as const
  const range = { kind: 'range', key: 'k', end: '', limit: 0 } as const
  const requests: ServerRequest[] = [
    { kind: 'keyValue', request: put, isSerializable: false, atRevision: 0 },
    { kind: 'keyValue', request: range, isSerializable: false, atRevision: 0 },
    { kind: 'leaseGrant', id: 8n, ttlSeconds: 600 },
    { kind: 'leaseRenew', id: 7n },
    { kind: 'leaseTimeToLive', id: 7n },
    { kind: 'compact', revision: 2 },
    { kind: 'memberList' },
    { kind: 'memberAdd', peer: { name: 'n4', host: 'n4', port: 2380 }, isLearner: true },
  ]
  const calls = requests.flatMap((request) =>
    // The same address can be added only once, and the same revision compacted only once.
    survivors
      .slice(0, ['memberAdd', 'compact', 'leaseGrant'].includes(request.kind) ? 1 : 2)
      .map(async (node) => `${request.kind} ${(await story.begin(node, request)).kind}`),
  )
  const answers = await story.scheduler.complete(Promise.all(calls))
  assert.deepEqual(
    answers.filter((answer) => !answer.endsWith(' answered')),
    [],
  )
  story.assertSound()
})

test('an isolated member answers at the deadline, and reports that nothing was done', async () => {
  const story = new Story(131)
  const leader = await story.leader()
  const [alone] = story.others(leader)
  assert.ok(alone)
  const names = story.others(alone).map(({ name }) => name)
  story.cluster.network.partition([alone.name], names, 'both')
  await story.until(() => alone.life?.raft?.leader === 0n)
  const startedAt = story.scheduler.now
  const [write, read, renewal] = await story.scheduler.complete(
    Promise.all([
      story.beginPut(alone, 'never'),
      story.beginGet(alone),
      story.begin(alone, { kind: 'leaseRenew', id: 7n }),
    ]),
  )
  const waitedMs = story.scheduler.now - startedAt
  assert.deepEqual(
    [write, read, renewal].map(({ kind }) => kind),
    ['failed', 'failed', 'failed'],
  )
  assert.ok(waitedMs > 3_500 && waitedMs < 4_500, `${waitedMs} ms of 4,000`)
  story.cluster.network.heal()
  await story.until(() => story.isAgreed())
  assert.notEqual(await story.get(alone), 'never')
  story.assertSound()
})

test('a leader stays leader when all its connections are reset', async () => {
  for (let seed = 120; seed < 130; seed++) {
    const story = new Story(seed)
    const leader = await story.leader()
    await story.putUntilAnswered([leader], 'before')
    const elections = story.mark('candidate: won the pre-vote')
    for (let round = 0; round < 20; round++) {
      for (const { name } of story.others(leader)) story.cluster.network.cutConnections(leader.name, name)
      await story.scheduler.run(electionMs / 2)
    }
    assert.equal(story.cluster.leader, leader)
    assert.equal(story.mark('candidate: won the pre-vote'), elections)
    story.assertSound()
  }
})

test('a lease renewal that was lost with its connection is answered long before its deadline', async () => {
  const story = new Story(300, { tuning: roomy })
  const leader = await story.leader()
  const [follower] = story.others(leader)
  assert.ok(follower)
  await runCall(story, { kind: 'leaseGrant', id: 7n, ttlSeconds: 100 })
  const tookMs: number[] = []
  for (let round = 0; round < 40; round++) {
    await story.scheduler.run(2 * electionMs)
    const askedAt = story.scheduler.now
    const renewal = story.begin(follower, { kind: 'leaseRenew', id: 7n })
    await story.scheduler.run(round / 10)
    story.cluster.network.cutConnections(leader.name, follower.name)
    assert.equal((await story.scheduler.complete(renewal)).kind, 'answered')
    tookMs.push(story.scheduler.now - askedAt)
  }
  assert.equal(story.cluster.leader, leader)
  assert.ok(tookMs.filter((ms) => ms > 50).length > 10, `lost were few: it took ${tookMs} ms`)
  assert.ok(
    tookMs.every((ms) => ms < electionMs),
    `it took ${tookMs} ms`,
  )
  story.assertSound()
})

test('a leader that stops in order transfers its leadership first', async () => {
  for (let seed = 130; seed < 135; seed++) {
    const story = new Story(seed)
    const old = await story.leader()
    await story.putUntilAnswered([old], 'before')
    const elections = story.mark('candidate: won the pre-vote')
    const stoppedAt = story.scheduler.now
    const ended = story.cluster.stop(old)
    await story.until(() => story.cluster.leader !== undefined)
    const tookMs = story.scheduler.now - stoppedAt
    assert.ok(tookMs < electionMs / 3, `it took ${tookMs} ms`)
    await story.putUntilAnswered(story.others(old), 'after')
    await story.scheduler.complete(ended)
    assert.equal(story.mark('leadership-handed-over'), 1)
    assert.equal(story.mark('candidate: was asked to take over'), 1)
    assert.equal(story.mark('candidate: won the pre-vote'), elections)
    story.assertSound()
  }
})

for (const isForEver of [false, true]) {
  const after = isForEver ? 'only after a reset' : 'later'
  test(`a leader with a hung disk transfers its leadership, writes continue, and it returns ${after}`, async () => {
    const story = new Story(isForEver ? 21 : 20)
    const old = await story.leader()
    await story.putUntilAnswered([old], 'before')
    old.machine.disk.hang()
    const hungAt = story.scheduler.now
    const held = story.beginPut(old, 'held')
    await story.until(() => story.cluster.leader !== undefined && story.cluster.leader !== old)
    const tookMs = story.scheduler.now - hungAt
    assert.ok(tookMs < 2 * electionMs, `it took ${tookMs} ms`)
    await story.putUntilAnswered(story.others(old), 'meanwhile')
    assert.equal(await story.get(present(story.others(old)[0], 'there are others')), 'meanwhile')
    assert.notEqual(
      await story.get(old),
      'before',
      'the member with the hung disk answers no stale linearizable read',
    )
    assert.notEqual((await story.scheduler.complete(held)).kind, 'answered')
    if (isForEver) story.cluster.crash(old)
    old.machine.disk.resume()
    story.cluster.restart(old)
    await story.untilEqual()
    assert.equal(await story.get(old), 'meanwhile')
    assert.ok(story.mark('disk-hung') > 0 && (isForEver || story.mark('disk-answers') > 0))
    story.assertSound()
  })
}

test('no leader steps down when all disks are equally slow, and slow writes are answered', async () => {
  const story = new Story(22)
  const leader = await story.leader()
  await story.putUntilAnswered([leader], 'before')
  for (const { machine } of story.cluster.nodes) {
    machine.disk.setLatency((_operation, _bytes, isDurable) => (isDurable ? 3 * electionMs : 0.05))
  }
  assert.equal((await story.put(leader, 'slow')).kind, 'answered')
  assert.equal(story.cluster.leader, leader)
  story.assertSound()
})

test('a leader with a full disk transfers its leadership, writes continue, nothing is lost, and it returns', async () => {
  const story = new Story(4)
  const old = await story.leader()
  await story.putUntilAnswered([old], 'before')
  old.machine.disk.setFaults({ bytesMax: old.machine.disk.usedBytes })
  for (let i = 0; i < 100 && story.mark('disk-full') === 0; i++) {
    await story.putUntilAnswered(story.cluster.nodes, `filling ${i} ${'x'.repeat(500)}`)
  }
  assert.ok(story.mark('disk-full') > 0)
  await story.until(() => story.cluster.leader !== undefined && story.cluster.leader !== old)
  await story.putUntilAnswered(story.others(old), 'elsewhere')
  old.machine.disk.setFaults({})
  await story.until(() => story.mark('disk-has-space') > 0)
  await story.until(
    () => new Set(story.cluster.serving.map(({ server }) => server?.status().digest)).size === 1,
  )
  assert.equal(await story.get(old, true), 'elsewhere')
  story.assertSound()
})

test('a follower behind the log gets a snapshot with equal digest and the stored answers of sessions', async () => {
  const story = new Story(5)
  const leader = await story.leader()
  const [away] = story.others(leader)
  assert.ok(away)
  const granted = story.paths.call(present(leader.life, 'it runs'), {
    kind: 'leaseGrant',
    id: 77n,
    ttlSeconds: 600,
  })
  assert.equal((await story.scheduler.complete(granted)).kind, 'answered')
  await story.change(leader, { kind: 'put', key: 'gone', value: 'v', lease: 0n })
  await story.until(
    () => present(away.life?.server, 'it runs').status().appliedIndex >= story.appliedIndex(leader),
  )
  // After this time the state store has the write too, not only the log.
  await story.scheduler.run(1_000)
  story.cluster.crash(away)
  await story.change(leader, { kind: 'delete', key: 'gone', end: '' })
  await story.putUntilAnswered([leader], 'compacted')
  const compact = story.paths.call(present(leader.life, 'it runs'), { kind: 'compact', revision: 4 })
  assert.equal((await story.scheduler.complete(compact)).kind, 'answered')
  const stamp = { session: 77n, request: 1, answeredBelow: 1 }
  const first = await story.put(leader, 'once', stamp)
  assert.equal(first.kind, 'answered')
  for (let i = 0; i < 150; i++) await story.putUntilAnswered([leader], `later ${i} ${'x'.repeat(200)}`)
  assert.equal(story.mark('snapshot-installed'), 0)
  story.cluster.start(away)
  await story.until(() => story.mark('snapshot-installed') > 0 && away.life?.server !== undefined)
  await story.until(
    () => new Set(story.cluster.serving.map(({ server }) => server?.status().digest)).size === 1,
  )
  assert.equal(await story.get(away, true, 'gone'), 'none', 'the old state was replaced completely')
  // The follower becomes leader and reads from the state in the snapshot.
  for (const other of story.others(away)) other.machine.pause()
  await story.scheduler.run(4 * electionMs)
  for (const other of story.others(away)) other.machine.resume()
  await story.scheduler.run(4 * electionMs)
  const again = await story.put(away, 'once', stamp)
  assert.deepEqual(again, first)
  assert.match(await story.get(away), /^later 149/)
  story.assertSound()
})

test('a failed sync stops the node, which does not touch the file again and loses no acknowledged write', async () => {
  const story = new Story(6)
  const leader = await story.leader()
  await story.putUntilAnswered([leader], 'before')
  const { number } = present(leader.life, 'it runs')
  leader.machine.disk.failNext({ operation: 'write', path: '/wal/' })
  await story.put(leader, 'doubtful')
  await story.until(
    () => leader.life !== undefined && leader.life.number > number && leader.life.server !== undefined,
  )
  await story.putUntilAnswered([leader], 'after')
  story.assertSound()
})

test('all nodes recover everything when power fails during snapshots and log release', async (t) => {
  if (isLeftOut(t)) return
  const story = new Story(7)
  const random = new SeededRandom(7)
  for (let round = 0; round < 12; round++) {
    const leader = await story.leader()
    await story.putUntilAnswered(story.cluster.nodes, `round ${round}`)
    const writes = Array.from({ length: 60 }, (_, i) => story.beginPut(leader, `${round} ${i}`))
    Promise.all(writes).catch(assert.fail)
    await story.scheduler.run(random.between(3, 60))
    for (const node of story.cluster.nodes) story.cluster.crash(node)
    story.cluster.startAll()
  }
  await story.putUntilAnswered(story.cluster.nodes, 'last')
  for (const node of story.cluster.nodes) assert.equal(await story.get(node), 'last')
  assert.ok(story.mark('log-released') > 10, `released ${story.mark('log-released')} times`)
  story.assertSound()
})

test('a snapshot arrives although its transfer is cut repeatedly and then forgotten by the follower', async () => {
  const story = new Story(8)
  const leader = await story.leader()
  const [away] = story.others(leader)
  assert.ok(away)
  story.cluster.crash(away)
  for (let i = 0; i < 60; i++) await story.putUntilAnswered([leader], `${i} ${'x'.repeat(4_000)}`)
  story.cluster.start(away)
  await story.until(() => away.life?.server !== undefined)
  await story.until(() => story.mark('snapshot-receiving') > 0)
  for (let i = 0; i < 10; i++) {
    story.cluster.network.cutConnections(leader.name, away.name)
    await story.scheduler.run(4)
  }
  assert.equal(story.mark('snapshot-installed'), 0)
  // The restarted follower does not know the announced snapshot any more.
  story.cluster.kill(away)
  story.cluster.start(away)
  await story.until(() => away.life?.server !== undefined)
  await story.until(() => story.appliedIndex(away) === story.appliedIndex(leader), 30_000)
  assert.ok(story.mark('snapshot-installed') > 0)
  assert.equal(story.cluster.leader, leader)
  story.assertSound()
})
