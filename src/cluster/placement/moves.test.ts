import assert from 'node:assert/strict'
import test from 'node:test'
import { MovingGroup, manySnapshots, movingNumber } from '../../../test/support/moving-group.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { present } from '../../base/util/index.ts'

const snapshotName = `/snapshots/${movingNumber.toString(16).padStart(8, '0')}`

async function fill(cluster: MovingGroup, count: number, bytes = 10): Promise<void> {
  for (let i = 0; i < count; i++) await cluster.write(`${cluster.acknowledged.length} `.padEnd(bytes, 'x'))
}

function hasSnapshots(cluster: MovingGroup, at: number): boolean {
  return cluster
    .node(at)
    .machine.disk.paths('durable')
    .some((path) => path.includes(snapshotName))
}

test('a group leaves its leader and another node, which free their disks, and returns to them', async () => {
  const cluster = await MovingGroup.create(5, manySnapshots)
  await fill(cluster, 20)
  let fewest = 3
  cluster.scheduler.afterEach(() => {
    fewest = Math.min(fewest, cluster.leader?.replicas.voters.length ?? 3)
  })
  const old = present(cluster.replica(0), 'it runs')
  await cluster.finish(await cluster.move([3, 4, 2]))
  await cluster.expectOn([2, 3, 4])
  assert.deepEqual(
    [0, 1, 2].map((at) => hasSnapshots(cluster, at)),
    [false, false, true],
  )
  await assert.rejects(old.readBarrier({ timeoutMs: 1_000 }), { code: 'stopped' })
  await cluster.finish(await cluster.move([0, 1, 2]))
  await cluster.expectOn([0, 1, 2])
  assert.equal(fewest, 3)
})

test('a dead voter is replaced, and drops its replica when it returns', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await MovingGroup.create(4, manySnapshots)
  await fill(cluster, 20)
  cluster.crash(cluster.node(0))
  await cluster.finish(await cluster.move([3, 1, 2]))
  await cluster.startAll()
  await cluster.expectOn([1, 2, 3])
  assert.equal(hasSnapshots(cluster, 0), false)
})

test('a founder that wakes up late is not elected by two replicas that came back empty', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await MovingGroup.create(6, {}, [2])
  cluster.stale.set(2, present(cluster.wired(2).cluster.placements.get(movingNumber), 'it is placed'))
  cluster.crash(cluster.node(2))
  await cluster.finish(await cluster.move([3, 4, 5]))
  await cluster.expectOn([3, 4, 5])
  const names = cluster.nodes.map(({ name }) => name)
  // Only the group is cut off: its leader does not hear of the move back.
  for (const at of [3, 4, 5])
    cluster.stale.set(at, present(cluster.wired(at).cluster.placements.get(movingNumber), 'it is placed'))
  const back = await cluster.move([0, 1, 2])
  await cluster.startAll()
  await cluster.until(() => [0, 1, 2].every((at) => cluster.replica(at)), `${names} run`)
  // A new leader of the old voters would write a second history.
  const { term } = present(cluster.replica(0), 'it runs')
  await cluster.scheduler.run(15_000)
  assert.deepEqual(
    [0, 1, 2].map((at) => cluster.replica(at)?.leader),
    [0n, 0n, 0n],
  )
  assert.equal(cluster.replica(0)?.term, term)
  cluster.stale.clear()
  await cluster.finish(back)
  await cluster.expectOn([0, 1, 2])
})

test('a node with a stale catalog keeps a replica that knows a later epoch, also through a restart', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await MovingGroup.create(4)
  const first = present(cluster.wired(3).cluster.placements.get(movingNumber), 'it is placed')
  await cluster.finish(await cluster.move([0, 1, 3]))
  cluster.stale.set(3, first)
  await cluster.scheduler.complete(cluster.wired(3).cluster.replicas.update())
  await cluster.expectOn([0, 1, 3])
  cluster.crash(cluster.node(3))
  cluster.crash(cluster.node(1))
  cluster.node(3).wired = undefined
  await cluster.scheduler.complete(cluster.start(cluster.node(3)))
  await cluster.expectOn([0, 3])
})

test('a learner that drops what it has acknowledged gets it again before it votes', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await MovingGroup.create(5)
  const first = present(cluster.wired(3).cluster.placements.get(movingNumber), 'it is placed')
  cluster.crash(cluster.node(4))
  await cluster.move([0, 3, 4])
  await cluster.until(() => cluster.replica(3)?.isLearner === true, 'the learner has the log')
  await fill(cluster, 5)
  // The leader misses the move back.
  cluster.stale.set(0, present(cluster.wired(0).cluster.placements.get(movingNumber), 'it is placed'))
  cluster.stale.set(3, { ...first, epoch: 3 })
  await cluster.scheduler.complete(cluster.wired(3).cluster.replicas.update())
  assert.deepEqual(cluster.holders, [0, 1, 2])
  await cluster.move([0, 1, 2])
  const again = await cluster.move([0, 1, 3])
  cluster.stale.delete(0)
  await cluster.scheduler.run(3_000)
  assert.deepEqual(cluster.leader?.replicas.learners, cluster.ids([3]))
  cluster.stale.clear()
  void cluster.wired(3).cluster.replicas.update()
  await cluster.finish(again)
  await cluster.expectOn([0, 1, 3])
})

test('a move is finished or cancelled after a power cut of source, target or core leader at any step', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await MovingGroup.create(4, manySnapshots)
  const steps = ['members-changed', 'snapshot-receiving', 'snapshot-listed', 'snapshot-installed', 'role']
  const coreLeader = (): number => cluster.nodes.findIndex(({ wired }) => wired?.node.group.isSettledLeader)
  let [source, target, cuts] = [0, 3, 0]
  for (const victim of [() => source, () => target, coreLeader, undefined]) {
    for (let step = 1, isLast = false; !isLast; step += 2) {
      await fill(cluster, 6)
      await cluster.until(() => cluster.replica(source)?.isSettledLeader === true, 'the source leads')
      let seen = 0
      cluster.logged = (_, event, fields) => {
        if (fields?.group === movingNumber && steps.includes(event)) seen++
      }
      let move = await cluster.move([target, 1, 2])
      isLast = !(await cluster.scheduler.runUntil(() => seen >= step, cluster.scheduler.now + 4_000))
      if (victim === undefined) {
        move = await cluster.move([source, 1, 2])
      } else {
        cluster.crash(cluster.node(victim()))
        await cluster.scheduler.run(500)
        await cluster.startAll()
        ;[source, target] = [target, source]
      }
      await cluster.finish(move)
      await cluster.expectOn([source, 1, 2])
      assert.ok(++cuts < 100, 'a move has a last step')
    }
  }
  assert.ok(cuts > 24, `${cuts} steps`)
})

test('a power cut at any step of a drop leaves nothing of the replica in the end', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await MovingGroup.create(4, manySnapshots)
  let [source, target] = [0, 3]
  for (let step = 1, isDone = false; !isDone; step++) {
    await fill(cluster, 12)
    const move = await cluster.move([1, 2, target])
    cluster.stale.set(source, move)
    await cluster.finish(move)
    await cluster.scheduler.run(1_000)
    const { disk } = cluster.node(source).machine
    const end = disk.operationCount + step
    cluster.stale.clear()
    void cluster.wired(source).cluster.replicas.update()
    await cluster.until(
      () => disk.operationCount >= end || !cluster.holders.includes(source),
      'the drop runs',
    )
    isDone = !cluster.holders.includes(source)
    cluster.crash(cluster.node(source))
    await cluster.startAll()
    await cluster.expectOn([1, 2, target])
    assert.equal(hasSnapshots(cluster, source), false, `step ${step}`)
    ;[source, target] = [target, source]
  }
})

for (const [way, limits] of [
  ['log', {}],
  ['snapshot', { ...manySnapshots, snapshotCount: 15 }],
] as const) {
  test(`the throttle paces the ${way} for a new replica, and not for a voter that was away`, async (t) => {
    if (isLeftOut(t)) return
    const cluster = await MovingGroup.create(4, { ...limits, appendBytesMax: 100_000 })
    const { scheduler } = cluster
    cluster.crash(cluster.node(2))
    await fill(cluster, 46, 50_000)
    const throttle = (): void => {
      for (const { wired } of cluster.nodes) if (wired) wired.node.transfers.bytesPerSecond = 200_000
    }
    throttle()
    let startMs = scheduler.now
    await cluster.startAll()
    throttle()
    await cluster.expectOn([0, 1, 2])
    assert.ok(scheduler.now - startMs < 4_000, `the voter took ${scheduler.now - startMs} ms`)
    startMs = scheduler.now
    const move = await cluster.move([0, 1, 3])
    await scheduler.run(5_000)
    const copiedBytes = cluster.replica(3)?.replicas.copiedBytes ?? 0
    assert.ok(copiedBytes > 700_000 && copiedBytes < 1_600_000, `${copiedBytes} bytes after five seconds`)
    await cluster.finish(move)
    assert.ok(
      Math.abs(scheduler.now - startMs - 11_500) < 2_500,
      `the move took ${scheduler.now - startMs} ms`,
    )
    await cluster.expectOn([0, 1, 3])
  })
}

test('a target with a full disk gets no vote, blocks no write, and frees its space when the move is cancelled', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await MovingGroup.create(5, manySnapshots)
  await fill(cluster, 12, 100_000)
  const { disk } = cluster.node(3).machine
  disk.setFaults({ bytesMax: disk.usedBytes + 400_000 })
  await cluster.move([0, 1, 3])
  for (let second = 0; second < 20; second++) {
    await cluster.scheduler.run(1_000)
    await fill(cluster, 1)
  }
  assert.deepEqual(cluster.leader?.replicas.learners, cluster.ids([3]))
  await cluster.finish(await cluster.move([0, 1, 2]))
  await cluster.expectOn([0, 1, 2])
  assert.equal(hasSnapshots(cluster, 3), false)
})

test('a member with a placed replica is removed only after the replica has left', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await MovingGroup.create(4)
  const { group } = cluster.wired(3).node
  const [id = 0n] = cluster.ids([2])
  const remove = (): Promise<unknown> =>
    cluster.scheduler.complete(group.removeMember(id, { timeoutMs: 3_000 }))
  await assert.rejects(remove(), { code: 'change-in-progress', message: /n3 still holds .* drain n3/ })
  assert.equal(cluster.wired(3).node.lastingVoters?.includes(id), false)
  await cluster.finish(await cluster.move([0, 1, 3]))
  cluster.crash(cluster.node(2))
  await remove()
  await cluster.expectOn([0, 1, 3])
})
