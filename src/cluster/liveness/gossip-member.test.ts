import assert from 'node:assert/strict'
import test from 'node:test'
import { GossipMachines } from '../../../test/support/gossip/machines.ts'
import { present } from '../../base/util/index.ts'

const names = (count: number): string[] => Array.from({ length: count }, (_, i) => `m${i + 1}`)

async function startMembers(count: number): Promise<GossipMachines> {
  const cluster = new GossipMachines(1)
  for (const name of names(count)) cluster.start(name)
  await cluster.until('all know each other', 20_000, () => cluster.allAreRight)
  return cluster
}

test('a killed member fails for all, and is alive again when it restarts although its clock went back by a day', async () => {
  const cluster = await startMembers(4)
  cluster.kill('m3')
  await cluster.until('its failure is noticed', 60_000, () => cluster.seen('m1', 'm3')?.status === 'failed')
  assert.ok((cluster.seen('m1', 'm3')?.phi ?? 0) > 3)
  const startedMs = cluster.seen('m1', 'm3')?.startedMs ?? 0
  cluster.at('m3').machine.clock.jumpWall(-86_400_000)
  cluster.start('m3')
  await cluster.until('it is back', 10_000, () => cluster.allAreRight)
  assert.equal(cluster.seen('m1', 'm3')?.startedMs, startedMs + 1)
})

test('a member that stops in order has left at once for the others, and nobody suspects it', async () => {
  const cluster = await startMembers(3)
  await cluster.stop('m2')
  const status = (): unknown[] => ['m1', 'm3'].map((name) => cluster.seen(name, 'm2')?.status)
  assert.deepEqual(status(), ['left', 'left'])
  await cluster.scheduler.run(60_000)
  assert.deepEqual(status(), ['left', 'left'])
})

test('a cluster of one writes and sends nothing until another member finds it', async () => {
  const cluster = new GossipMachines(1)
  cluster.seeds = ['m1']
  const only = cluster.start('m1')
  await cluster.scheduler.run(60_000)
  const report = only.member?.report()
  assert.deepEqual([report?.coordinator, report?.members.map(({ status }) => status)], [1n, ['alive']])
  assert.equal(only.sent, 0)
  assert.equal(cluster.scheduler.eventCount, 0)
  cluster.start('m2')
  await cluster.until('both know each other', 5_000, () => cluster.allAreRight)
})

test('a member that does not know the others at its start looks again', async () => {
  const cluster = new GossipMachines(1)
  cluster.seeds = []
  for (const name of names(3)) cluster.start(name)
  await cluster.scheduler.run(10_000)
  assert.equal(cluster.allAreRight, false)
  cluster.seeds = names(3)
  await cluster.until('all know each other', 10_000, () => cluster.allAreRight)
})

test('a member that disappears from the node table is removed for good', async () => {
  const cluster = new GossipMachines(1)
  cluster.listed = [1n, 2n, 3n]
  for (const name of names(3)) cluster.start(name)
  await cluster.until('all know each other', 20_000, () => cluster.allAreRight)
  cluster.listed = [1n, 2n]
  await cluster.until('all know it', 5_000, () => cluster.seen('m1', 'm3')?.status === 'removed')
  cluster.kill('m3')
  cluster.start('m3')
  await cluster.scheduler.run(10_000)
  assert.equal(cluster.seen('m1', 'm3')?.status, 'removed')
})

test('a member that is removed before gossip has seen it listed does not count as the other side of a split', async () => {
  const cluster = new GossipMachines(1)
  cluster.listed = [1n]
  for (const name of names(3)) cluster.start(name)
  await cluster.until('all know each other', 20_000, () => cluster.allAreRight)
  cluster.removed = [2n, 3n]
  for (const name of ['m2', 'm3']) cluster.kill(name)
  await cluster.scheduler.run(60_000)
  assert.deepEqual(
    ['m2', 'm3'].map((name) => cluster.seen('m1', name)?.status),
    ['removed', 'removed'],
  )
})

test('what a member tells about itself reaches all', async () => {
  const cluster = await startMembers(3)
  const { member } = cluster.at('m1')
  member?.tell('zone', 'north')
  member?.tell('zone', 'south')
  const zone = (): string | undefined => cluster.seen('m3', 'm1')?.entries.get('zone')
  await cluster.until('m3 knows it', 10_000, () => zone() === 'south')
  assert.throws(() => member?.tell('zone', 'x'.repeat(600)), /the limit is 512/)
})

test('what a member pushes reaches all in a fraction of a period', async () => {
  const cluster = await startMembers(9)
  const { member } = cluster.at('m1')
  member?.tell('sick', 'memory')
  member?.push()
  const knows = (name: string): boolean => cluster.seen(name, 'm1')?.entries.get('sick') === 'memory'
  await cluster.until('all know it', 200, () => names(9).every(knows))
})

test('a message without an answer is not sent again', async () => {
  const cluster = await startMembers(2)
  cluster.cuts.add('m2>m1')
  const sender = present(cluster.at('m1').member, 'it runs')
  // Its last messages are still without an answer when it has stopped.
  await cluster.scheduler.complete(sender.stop())
  const { sent } = cluster.at('m1')
  await cluster.scheduler.run(60_000)
  assert.equal(cluster.at('m1').sent, sent)
})
