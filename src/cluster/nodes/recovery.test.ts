// Whole nodes in virtual time, whose core goes back to a catalog that is older than the copies of the data nodes.
import assert from 'node:assert/strict'
import test from 'node:test'
import { PlacedCluster } from '../../../test/support/placed-cluster.ts'
import { portFlag, ShardCluster, show } from '../../../test/support/redis-shards.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { initialCluster } from '../../../test/support/wired-cluster.ts'
import { present } from '../../base/util/index.ts'
import { movedTo, type Placement, placementChange } from '../placement/index.ts'

const dataNodes = ['d1', 'd2', 'd3']
const force = '--force-new-cluster'
/** Longer than two rounds of the housekeeping. */
const houseMs = 25_000

class Story extends PlacedCluster {
  /** Such as "n1 catalog-recovered". */
  readonly log: string[] = []
  readonly failures: string[] = []

  /** The voters hold only group 0, and the planner moves nothing. */
  static async begin(voters: number, names = dataNodes, flags: readonly string[] = []): Promise<Story> {
    const story = new Story(voters, ['--roles=etcd', '--listen-redis-urls=', ...flags])
    story.logged = ({ name }, event, fields) =>
      void story.log.push(`${name} ${event} ${fields?.nodes ?? ''}`.trim())
    story.failed = (node, error) => {
      story.failures.push(`${node.name} ${error}`)
      story.scheduler.after(0, () => story.crash(node))
    }
    await story.startAll()
    if (names.length === 0) return story
    await story.addDataNodes(names)
    await story.ask((control) => control.configure({ isPaused: true }))
    return story
  }

  boot(name: string, ...flags: readonly string[]): Promise<void> {
    const node = this.named(name)
    node.flags = [...node.flags.filter((flag) => flag !== force), ...flags]
    return this.start(node)
  }

  restart(name: string, ...flags: readonly string[]): Promise<void> {
    this.stop(name)
    return this.scheduler.complete(this.boot(name, ...flags))
  }

  stop(...names: readonly string[]): void {
    for (const node of names.map((name) => this.named(name))) if (node.machine.isRunning) this.crash(node)
  }

  /** From now on, n1 misses what happens. */
  async leaveBehind(): Promise<void> {
    await this.scheduler.run(1_000)
    this.stop('n1')
    await this.scheduler.run(4_000)
  }

  async forceFirst(...flags: readonly string[]): Promise<void> {
    await this.scheduler.run(1_000)
    this.stop('n2', 'n3')
    await this.restart('n1', force, ...flags)
  }

  create(name: string, at = 'd1'): Promise<{ readonly partitions: readonly number[] }> {
    const created = this.wired(at).broker.createTopic({ name, partitions: 12, configuration: {} }, 30_000)
    return this.scheduler.complete(created)
  }

  async change(edit: (placement: Placement) => Placement | undefined): Promise<void> {
    const { catalog, cluster } = this.wired('d1')
    const changes = () =>
      cluster.placements.all().flatMap((placement) => {
        const next = edit(placement)
        return next ? [placementChange(next, cluster.placements.versionOf(next.number))] : []
      })
    await this.scheduler.complete(catalog.update(10_000, () => ({ value: undefined, changes: changes() })))
    const isAtRest = (): boolean => cluster.placements.all().every(({ former, split }) => !former && !split)
    await this.until(isAtRest, 'the change is carried out')
  }

  /** The result stops the node and puts the disk of this moment back. */
  async copyDisk(name: string): Promise<() => void> {
    const node = this.named(name)
    this.stop(name)
    const copy = node.machine.disk.copy()
    await this.restart(name)
    return () => {
      this.stop(name)
      node.machine.disk.restore(copy)
      node.store = {}
    }
  }

  async checkIntact(): Promise<void> {
    await this.scheduler.run(houseMs)
    assert.deepEqual(
      this.log.filter((line) => line.includes('partitions-deleted')),
      [],
    )
    await this.checkRecords()
    assert.deepEqual(this.failures, [])
  }
}

test('a forced survivor keeps the topics that it has missed, and not those that were deleted', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.begin(3)
  await story.create('gone')
  await story.leaveBehind()
  await story.scheduler.complete(story.wired('d1').broker.deleteTopic('gone', 10_000))
  await story.createTopic(4, 'd1')
  await story.write()
  // More than one command holds.
  for (const part of [1, 2]) {
    const changes = Array.from({ length: 600 }, (_, i) => ({
      name: `x/${part}/${i}`,
      value: Uint8Array.of(1),
      expected: 0,
    }))
    await story.scheduler.complete(story.wired('d1').catalog.commit(changes, { timeoutMs: 10_000 }))
  }
  await story.forceFirst()
  await story.checkIntact()
  const { broker, catalog } = story.wired('n1')
  assert.deepEqual([broker.topic('gone'), catalog.entries('x/').length], [undefined, 1_200])
  await story.create('later')
  await story.restart('n1')
  await story.restart('d1')
  await story.checkIntact()
  assert.equal(story.log.filter((line) => line === 'n1 catalog-recovered').length, 1)
})

test('partitions keep their route through a split that a forced survivor has missed', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.begin(3)
  await story.createTopic(24, 'd1')
  await story.write()
  await story.leaveBehind()
  await story.change((one) => (one.number === 1 ? { ...one, split: { child: 100 } } : undefined))
  await story.write()
  await story.forceFirst()
  await story.checkIntact()
  assert.ok(story.wired('n1').broker.topic('orders')?.partitions.includes(100))
})

test('Redis slots keep their route through a split that a forced survivor has missed', async (t) => {
  if (isLeftOut(t)) return
  const cluster = new ShardCluster(3, ['--roles=etcd'])
  await cluster.startAll()
  const voters = cluster.nodes.splice(0, 3)
  for (const name of dataNodes)
    cluster.plan(name, ['--join=http://n1:2380', '--roles=redis'], [portFlag(name)])
  await cluster.startAll()
  await cluster.call('SET', 'a', 'before')
  await cluster.settled()
  const survivor = present(voters[0], 'there are three')
  cluster.crash(survivor)
  await cluster.scheduler.run(4_000)
  const parent = cluster.shardOf('a').group
  await cluster.splitOff('a')
  await cluster.settled()
  const child = cluster.shardOf('a').group
  assert.notEqual(child, parent)
  assert.equal(show(await cluster.call('APPEND', 'a', '+after')), ':12')
  for (const voter of voters.slice(1)) cluster.crash(voter)
  survivor.flags = [...survivor.flags, force, portFlag(survivor.name)]
  await cluster.scheduler.complete(cluster.start(survivor))
  await cluster.scheduler.run(10_000)
  // It has no replica of the parent that could tell it.
  cluster.nodes.unshift(survivor)
  assert.equal(cluster.shardOf('a').group, child)
  assert.equal(show(await cluster.call('GET', 'a')), '$12 before+after')
})

test('a forced survivor waits for the data node that may have the newest catalog, also after a crash', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.begin(3)
  await story.leaveBehind()
  story.stop('d3')
  await story.createTopic(4, 'd1')
  await story.write()
  story.stop('n2', 'n3', 'd1', 'd2')
  await story.restart('d3')
  void story.boot('n1', force)
  await story.until(
    () => story.log.some((line) => /^n1 waiting-for-data-nodes (d1,d2|d2,d1)$/.test(line)),
    'it waits',
  )
  await story.scheduler.run(houseMs)
  assert.equal(story.named('n1').wired, undefined)
  story.stop('n1')
  await story.scheduler.complete(Promise.all(['n1', 'd1', 'd2'].map((name) => story.boot(name))))
  await story.checkIntact()
})

test('--lost-nodes removes the data nodes that do not answer, and their groups continue', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.begin(3)
  await story.leaveBehind()
  await story.createTopic(4, 'd1')
  await story.write()
  await story.scheduler.run(1_000)
  story.stop('d2', 'd3')
  await story.forceFirst(`--lost-nodes=d1,d2,${story.idOf('d3').toString(16).padStart(16, '0')}`)
  assert.deepEqual(
    story
      .wired('n1')
      .cluster.nodes.all()
      .map(({ name }) => name),
    ['n1', 'd1'],
  )
  await story.checkIntact()
})

test('a forced survivor learns of the data nodes and voters that joined after its time', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.begin(3, [])
  await story.scheduler.run(1_000)
  await story.leaveBehind()
  const added = story.wired('n2').node.group.addMember(['http://n4:2380'], true, { timeoutMs: 10_000 })
  await story.scheduler.complete(added)
  story.plan(
    'n4',
    [initialCluster(['n1', 'n2', 'n3', 'n4']), '--initial-cluster-state=existing'],
    ['--listen-redis-urls='],
  )
  for (const name of dataNodes) story.plan(name, ['--join=http://n2:2380', '--roles=kafka'])
  await story.scheduler.complete(Promise.all(['n4', ...dataNodes].map((name) => story.boot(name))))
  await story.createTopic(4, 'd1')
  await story.write()
  const stranger = story.idOf('n4')
  story.stop('n4')
  await story.forceFirst()
  await story.checkIntact()
  assert.ok(story.wired('d1').cluster.nodes.list().removed.includes(stranger))
})

test('a force by mistake ends its own node, and the data nodes stay with the majority', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.begin(3)
  await story.createTopic(4, 'd1')
  await story.write()
  const mistaken = present(story.coreLeader, 'the core has a leader').name
  const outcome = await story.restart(mistaken, force).catch(String)
  // The data nodes turn to another voter when theirs restarts.
  for (const { name } of story.nodes.slice(0, 3)) if (name !== mistaken) await story.restart(name)
  await story.scheduler.run(10_000)
  for (const name of dataNodes) assert.equal(story.wired(name).cluster.nodes.core.members.length, 3)
  assert.match(String(outcome), /was a mistake/)
  await assert.rejects(story.restart(mistaken), /was a mistake/)
  story.stop(mistaken)
  await story.create('later')
  await story.checkIntact()
})

test('new topics avoid a group whose replicas are all lost', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.begin(4, dataNodes, ['--roles=etcd,kafka', '--replicas=3'])
  await story.create('first')
  await story.scheduler.run(3_000)
  const lost = ['n2', 'n3', 'n4'].map((name) => story.idOf(name))
  await story.change((one) => (one.number === 2 ? movedTo(one, lost, 'operator') : undefined))
  story.stop('n4')
  await story.forceFirst()
  for (const isPaused of [true, false]) {
    await story.ask((control) => control.configure({ isPaused }))
    await story.scheduler.run(10_000)
    for (const name of ['a', 'b'])
      assert.ok(!(await story.create(`${name}-${isPaused}`)).partitions.includes(2))
  }
})

for (const [kind, laterStarts, earlierStarts] of [
  ['lower', 3, 0],
  ['higher', 0, 3],
] as const)
  test(`a voter on an old copy of its disk, with a ${kind} term, stops until it is forced`, async (t) => {
    if (isLeftOut(t)) return
    const story = await Story.begin(1)
    await story.create('first')
    const restore = await story.copyDisk('n1')
    for (let i = 0; i < laterStarts; i++) await story.restart('n1')
    await story.createTopic(4, 'd1')
    await story.write()
    restore()
    // Unseen by the data nodes, its log outgrows theirs.
    story.network.partition(['n1'], dataNodes, 'both')
    for (let i = 0; i < 4 * earlierStarts; i++) await story.restart('n1')
    if (earlierStarts === 0) await story.restart('n1')
    story.network.heal()
    await story.scheduler.run(houseMs)
    await story.checkRecords()
    assert.match(story.failures.splice(0).join(), /^n1 .*gone back in time.*--force-new-cluster/)
    await story.restart('n1', force)
    await story.checkIntact()
    await story.create('later')
  })

test('three voters on old copies of their disks stop, and one continues with the newest catalog', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.begin(3, dataNodes, ['--roles=etcd,kafka'])
  await story.create('first')
  const voters = ['n1', 'n2', 'n3']
  const restores: (() => void)[] = []
  for (const name of voters) restores.push(await story.copyDisk(name))
  await story.createTopic(12, 'd1')
  await story.scheduler.run(3_000)
  const ids = dataNodes.map((name) => story.idOf(name))
  await story.change((one) => movedTo(one, ids, 'operator'))
  await story.write()
  for (const restore of restores) restore()
  for (const name of voters) story.boot(name).catch(() => undefined)
  await story.until(() => story.failures.length >= 2, 'a majority stops')
  await story.scheduler.run(houseMs)
  const stopped = story.failures.splice(0).map((failure) => /^(n\d) .*gone back in time/.exec(failure)?.[1])
  story.stop(...voters)
  await story.restart(present(stopped[0], 'it says why'), force)
  await story.checkIntact()
})

test('a second force from the same old disk gets a term above that of the first', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.begin(1)
  const restore = await story.copyDisk('n1')
  await story.restart('n1', force)
  await story.createTopic(4, 'd1')
  await story.write()
  restore()
  await assert.rejects(story.restart('n1', force), /start once more/)
  await story.restart('n1', force)
  await story.checkIntact()
  await story.create('later')
})
