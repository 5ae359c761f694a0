// The seeding of a child beside the parent's own snapshots. Whole splits are tested with the protocols.

import assert from 'node:assert/strict'
import test from 'node:test'
import { silentLogger } from '../../../base/io/index.ts'
import { emptyBytes, SeededRandom } from '../../../base/util/index.ts'
import { Scheduler, SimulatedMachine, SimulatedNetwork } from '../../../testing/simulator/index.ts'
import { openSnapshotStore, type SnapshotStore } from '../../wal/index.ts'
import { defaultGroupLimits } from '../contract/options.ts'
import type { Split } from '../contract/state-machine.ts'
import { Seeding } from './seeding.ts'
import { Seeds } from './seeds.ts'
import { SnapshotWriter, type SnapshotWriterOptions } from './snapshot-writer.ts'

const [parent, child] = [1, 2]

/** Node 1 with a parent that has applied entry 4. Its files take nothing until `flush`. */
async function openParent({ voters = [1n], hasRun = false } = {}) {
  const [scheduler, random] = [new Scheduler(), new SeededRandom(1)]
  const network = new SimulatedNetwork({ scheduler, random })
  const { disk, time } = new SimulatedMachine({ name: 'n1', scheduler, network, random }).boot()
  const open = (group: number): Promise<SnapshotStore> =>
    openSnapshotStore({ disk, time, logger: silentLogger, directory: '/snapshots', clusterId: 1n, group })
  const files = Promise.withResolvers<void>()
  const replica = { appliedEnd: { index: 4, term: 3, chain: 0 }, isStopped: false, discarded: 0 }
  const common = {
    group: parent,
    nodeId: 1n,
    time,
    logger: silentLogger,
    raft: { role: 'follower' as const },
    members: { index: 1, configuration: { voters, outgoing: [], learners: [], context: emptyBytes } },
    flusher: { reach: () => files.promise },
    condition: { phase: 'serving', lossCount: 0 },
    isStopped: () => replica.isStopped,
    failed: (error: unknown) => assert.fail(String(error)),
  }
  const seeds = new Seeds({ recovered: () => undefined, openSnapshots: open, allSaved: () => undefined })
  if (hasRun) seeds.starting(child)
  const seeding = new Seeding({ ...common, seeds })
  const writer = new SnapshotWriter({
    ...common,
    seeding,
    limits: defaultGroupLimits,
    log: { bytesAfter: () => 0, gauges: { bytes: 0 }, damage: { endOf: () => undefined } },
    snapshots: await scheduler.complete(open(parent)),
    restore: { base: { index: 0 } },
    host: { appliedBytes: 0 },
    applier: Object.assign(replica, { pausedCommand: () => undefined, appliedBytes: 0 }),
    machine: {
      openSnapshot: () => ({ appliedIndex: replica.appliedEnd.index, next: () => undefined, done: () => 0 }),
    },
  } as unknown as SnapshotWriterOptions<unknown>)
  return {
    replica,
    seeds,
    writer,
    scheduler,
    condition: common.condition,
    flush: files.resolve,
    split(more: Partial<Split> = {}): void {
      replica.appliedEnd = { index: 5, term: 3, chain: 0 }
      const split = { child, chunks: () => [Uint8Array.of(1)], discard: () => replica.discarded++ }
      seeding.applied({ ...split, ...more }, replica.appliedEnd)
    },
    /** The ends of the snapshots that the next start would find. */
    async saved(group: number): Promise<string[]> {
      await scheduler.run(1_000)
      const store = await scheduler.complete(open(group))
      return store.list().map(({ mark: { end } }) => `index ${end.index}, term ${end.term}`)
    },
  }
}

test("the child's snapshot waits for the files, and the parent's for that of the child", async () => {
  const node = await openParent()
  node.split()
  node.writer.start()
  assert.deepEqual([await node.saved(parent), await node.saved(child)], [[], []])
  assert.ok(node.seeds.isSeeding(child))
  node.flush()
  assert.deepEqual(await node.saved(child), ['index 5, term 1003'])
  assert.deepEqual(await node.saved(parent), ['index 5, term 3'])
  assert.ok(!node.seeds.isSeeding(child))
})

test('a snapshot of the parent that was open at the split entry is dropped', async () => {
  const node = await openParent()
  node.flush()
  node.writer.start()
  await node.scheduler.step()
  node.split()
  assert.deepEqual(await node.saved(parent), [])
})

test('a parent that stops before it has seeded saves no snapshot after the entry', async () => {
  const node = await openParent()
  node.split()
  node.writer.start()
  await node.scheduler.run(1_000)
  node.replica.isStopped = true
  node.flush()
  assert.deepEqual([await node.saved(parent), await node.saved(child)], [[], []])
})

test('a state that has proved wrong seeds nothing', async () => {
  const node = await openParent()
  node.split()
  node.condition.lossCount++
  node.flush()
  assert.deepEqual(await node.saved(child), [])
})

for (const [name, options] of [
  ['has run the child before', { hasRun: true }],
  ['joined the parent after the entry', { voters: [2n] }],
] satisfies [string, Parameters<typeof openParent>[0]][])
  test(`a node that ${name} does not seed it`, async () => {
    const node = await openParent(options)
    node.flush()
    node.split()
    assert.deepEqual([await node.saved(child), node.replica.discarded], [[], 1])
  })

test('a child that takes over a state in memory may start at once, and holds back the snapshots of its parent', async () => {
  const node = await openParent()
  node.split({ handOver: () => undefined })
  node.writer.start()
  assert.deepEqual([node.seeds.isSeeding(child), node.seeds.isBase(parent)], [false, true])
  assert.deepEqual([await node.saved(parent), await node.saved(child)], [[], []])
  node.seeds.release(child)
  assert.deepEqual(await node.saved(parent), ['index 5, term 3'])
})

test('a parent that has no snapshot itself cannot be the base of a child, and writes the snapshot for it', async () => {
  const node = await openParent()
  void node.seeds.addUnsaved(parent, 7)
  node.flush()
  node.split({ handOver: () => undefined })
  assert.deepEqual([node.seeds.isSeeding(child), await node.saved(child)], [true, ['index 5, term 1003']])
})
