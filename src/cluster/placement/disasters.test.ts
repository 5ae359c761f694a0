// Whole nodes with the planner, after an operator's mistake or the loss of the core's majority.
import assert from 'node:assert/strict'
import test from 'node:test'
import { PlacedCluster } from '../../../test/support/placed-cluster.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import type { StoryNode } from '../../../test/support/wired-cluster.ts'
import { present } from '../../base/util/index.ts'
import type { Placement } from './contract.ts'
import { movedTo, placementChange } from './placement-table.ts'
import { hasChild } from './replica-host.ts'

/** Three voters and two data nodes. Each group of the topic is pinned to the next list of nodes. */
async function create(...layouts: readonly (readonly string[])[]): Promise<PlacedCluster> {
  const cluster = new PlacedCluster(3)
  await cluster.startAll()
  await cluster.createTopic(4)
  await cluster.ask((control) => control.activate())
  await cluster.ask((control) => control.configure({ isPaused: true }))
  await cluster.addDataNodes(['d1', 'd2'])
  await untilMoved(cluster)
  const {
    catalog,
    cluster: { placements },
  } = cluster.wired('n1')
  const plan = () => ({
    value: undefined,
    changes: placements.all().map((placement, at) => {
      const voters = present(layouts[at % layouts.length], 'a layout').map((name) => cluster.idOf(name))
      const next = { ...movedTo(placement, voters, 'operator'), isPinned: true, copies: voters.length }
      return placementChange(next, placements.versionOf(placement.number))
    }),
  })
  await cluster.scheduler.complete(catalog.update(5_000, plan))
  await untilMoved(cluster)
  await cluster.write()
  return cluster
}

function untilMoved(cluster: PlacedCluster): Promise<void> {
  const isAtRest = (): boolean =>
    cluster.placements.length > 0 && cluster.placements.every(({ former }) => !former)
  return cluster.until(isAtRest, 'the moves end')
}

function start(cluster: PlacedCluster, ...names: readonly string[]): Promise<unknown> {
  return cluster.scheduler.complete(Promise.all(names.map((name) => cluster.start(cluster.named(name)))))
}

/** Restarts the node. The result puts the disk of that moment back. */
async function copyDisk(cluster: PlacedCluster, node: StoryNode): Promise<() => void> {
  cluster.crash(node)
  const copy = node.machine.disk.copy()
  await start(cluster, node.name)
  return () => {
    cluster.crash(node)
    node.machine.disk.restore(copy)
    node.store = {}
  }
}

function eventsOf(cluster: PlacedCluster, wanted: string): string[] {
  const names: string[] = []
  cluster.logged = ({ name }, event) => void (event === wanted && names.push(name))
  return names
}

for (const [kind, old, lagging, complete] of [
  ['data node', 'd1', 'd2', 'n3'],
  ['voter', 'n3', 'd2', 'd1'],
] as const) {
  test(`a ${kind} with an old copy of its disk elects no leader that lacks acknowledged records`, async (t) => {
    if (isLeftOut(t)) return
    const cluster = await create(['n3', 'd1', 'd2'])
    const restore = await copyDisk(cluster, cluster.named(old))
    await cluster.write()
    await cluster.scheduler.run(5_000)
    cluster.crash(cluster.named(lagging))
    await cluster.write()
    cluster.crash(cluster.named(complete))
    restore()
    const found = eventsOf(cluster, 'old-copy-of-log')
    await start(cluster, lagging, old)
    await cluster.scheduler.run(8_000)
    assert.deepEqual(found, [old])
    // The mark protects the next start, whose journal has outgrown the evidence.
    cluster.crash(cluster.named(old))
    await start(cluster, old)
    await cluster.scheduler.run(8_000)
    const replicas = (): boolean[] =>
      [...cluster.wired(old).cluster.replicas.all].map(({ group }) => group.leader !== 0n)
    assert.deepEqual(new Set(replicas()), new Set([false]))
    await start(cluster, complete)
    await cluster.checkRecords()
    await cluster.scheduler.run(3_000)
    // It has its vote again.
    cluster.crash(cluster.named(complete))
    await cluster.checkRecords()
    assert.deepEqual(found, [old])
  })
}

test('an old copy that has caught up abstains after a restart, but only within two minutes', async (t) => {
  if (isLeftOut(t)) return
  const cluster = new PlacedCluster(3)
  await cluster.startAll()
  await cluster.createTopic(1)
  const restore = await copyDisk(cluster, cluster.named('n3'))
  await cluster.write()
  await cluster.scheduler.run(5_000)
  restore()
  await start(cluster, 'n3')
  for (const [wholeMs, isElected] of [
    [10_000, false],
    [130_000, true],
  ] as const) {
    await cluster.scheduler.run(wholeMs)
    for (const name of ['n1', 'n3']) cluster.crash(cluster.named(name))
    await cluster.scheduler.run(5_000)
    const started = cluster.start(cluster.named('n3'))
    await cluster.scheduler.run(10_000)
    assert.equal(cluster.wired('n2').node.group.leader !== 0n, isElected)
    await start(cluster, 'n1')
    await cluster.scheduler.complete(started)
  }
})

test('a cluster whose disks were all copied at different times elects leaders again', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await create(['n3', 'd1', 'd2'])
  const restores: (() => void)[] = []
  // The voters come last, because they stop if a data node has a newer catalog.
  for (const node of cluster.nodes.toReversed()) {
    restores.push(await copyDisk(cluster, node))
    await cluster.scheduler.complete(
      cluster
        .wired(node.name)
        .catalog.commit([{ name: node.name, value: Uint8Array.of(1), expected: 0 }], { timeoutMs: 10_000 }),
    )
    await cluster.scheduler.run(5_000)
  }
  for (const restore of restores) restore()
  const found = eventsOf(cluster, 'old-copy-of-log')
  await cluster.startAll()
  await cluster.checkRecords()
  assert.deepEqual(found.toSorted(), ['d1', 'd2', 'n2', 'n3'])
})

test('after --force-new-cluster, each group continues on the nodes that are left, and gets its copies back', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await create(
    ['n2', 'n3', 'd1'],
    ['n1', 'd1', 'd2'],
    ['n1', 'n2', 'n3'],
    ['n1', 'n2', 'n3', 'd2'],
  )
  assert.ok(cluster.placements.length >= 4)
  await cluster.scheduler.run(1_000)
  for (const name of ['n1', 'n2', 'n3']) cluster.crash(cluster.named(name))
  const forced = eventsOf(cluster, 'group-forced')
  const survivor = cluster.named('n1')
  survivor.flags = [...survivor.flags, '--force-new-cluster']
  await start(cluster, 'n1')
  await cluster.checkRecords()
  await cluster.scheduler.run(10_000)
  assert.equal(forced.length, cluster.placements.filter((_, at) => at % 4 !== 1).length)
  await cluster.ask((control) => control.configure({ isPaused: false }))
  const left = ['n1', 'd1', 'd2'].map((name) => cluster.idOf(name))
  const isRepaired = ({ voters, former }: Placement): boolean =>
    !former && voters.length === 3 && left.every((id) => voters.includes(id))
  await cluster.until(() => cluster.placements.every(isRepaired), 'all groups have three copies')
  await cluster.checkRecords()
})

/** Ends n2 and n3 for good. */
async function forceFirst(cluster: PlacedCluster): Promise<void> {
  for (const node of cluster.nodes.slice(0, 3)) if (node.machine.isRunning) cluster.crash(node)
  const survivor = cluster.named('n1')
  survivor.flags = [...survivor.flags, '--force-new-cluster']
  await start(cluster, 'n1')
}

function change(cluster: PlacedCluster, edit: (placement: Placement) => Placement): Promise<void> {
  const wired = present(cluster.coreLeader?.wired, 'the core has a leader')
  const { placements } = wired.cluster
  const plan = () => ({
    value: undefined,
    changes: placements.all().map((one) => placementChange(edit(one), placements.versionOf(one.number))),
  })
  return cluster.scheduler.complete(wired.catalog.update(5_000, plan))
}

test('a dead voter can be given up although its groups have no majority', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await create(['n3', 'd1', 'd2'])
  const [voter, dataNode] = [cluster.idOf('n3'), cluster.idOf('d1')]
  for (const name of ['n3', 'd1']) cluster.crash(cluster.named(name))
  await cluster.scheduler.run(10_000)
  for (const id of [voter, dataNode]) {
    await cluster.ask((control) => control.abandon(id))
    await cluster.ask((control) => control.beforeRemoval(id, 100))
  }
  const first = cluster.wired('n1')
  await cluster.scheduler.complete(first.cluster.nodes.remove(dataNode))
  await cluster.scheduler.complete(first.node.group.removeMember(voter, { timeoutMs: 10_000 }))
  await cluster.checkRecords()
})

test('a split ends although --force-new-cluster has removed the majority of its child', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await create(['n2', 'n3', 'd1'])
  const child = 100
  await change(cluster, (placement) =>
    placement.number === 1 ? { ...placement, split: { child } } : placement,
  )
  await cluster.until(() => hasChild(cluster.wired('d1').cluster.replicas.get(1), child), 'the group splits')
  await forceFirst(cluster)
  const { placements } = cluster.wired('n1').cluster
  assert.equal(placements.pendingSplits().length, 1)
  await cluster.until(() => placements.get(child) !== undefined, 'the split ends', 30_000)
  await cluster.checkRecords()
})

for (const layout of [
  ['n2', 'd1', 'd2'],
  ['n2', 'n3', 'd1'],
]) {
  test(`a forced survivor does not revive its replica of a group that has moved to ${layout}`, async (t) => {
    if (isLeftOut(t)) return
    const cluster = await create(['n1', 'n2', 'n3'])
    const voters = layout.map((name) => cluster.idOf(name))
    cluster.crash(cluster.named('n1'))
    await cluster.until(() => cluster.coreLeader !== undefined, 'the core has a leader')
    await change(cluster, (placement) => movedTo(placement, voters, 'operator'))
    await untilMoved(cluster)
    await cluster.write()
    await cluster.scheduler.run(1_000)
    await forceFirst(cluster)
    await cluster.scheduler.run(10_000)
    await cluster.checkRecords()
  })
}
