// Three simulated members run several groups.
import assert from 'node:assert/strict'
import test from 'node:test'
import { ManyGroups, type Name, names, timeout } from '../../../test/support/many-groups.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { bytesFromLatin1, present } from '../../base/util/index.ts'
import { TallyMachine } from '../../testing/simulator/cluster/tally-machine.ts'
import { localGroupFirst } from './contract/node-options.ts'
import { defaultGroupLimits } from './contract/options.ts'

test('every group commits on its own, and the leaders are spread over the nodes', async () => {
  const cluster = new ManyGroups(6)
  await cluster.start()
  await cluster.until(() =>
    names.every((name) => cluster.leaders().filter((leader) => leader === name).length === 2),
  )
  assert.equal(await cluster.write('n1', 1, 'a'), 1)
  assert.equal(await cluster.write('n2', 1, 'a'), 2)
  assert.equal(await cluster.write('n3', 2, 'a'), 1)
  await cluster.untilEqual()
  assert.deepEqual(
    cluster.of('n3').machines.map(({ counts }) => counts.get('a')),
    [2, 1, undefined, undefined, undefined, undefined],
  )
})

test('after a node is killed, every group has a leader within an election timeout, and the node catches up later', async () => {
  const cluster = new ManyGroups(6)
  await cluster.start()
  await cluster.until(() => cluster.leaders().filter((leader) => leader === 'n2').length === 2)
  const killedMs = cluster.scheduler.now
  cluster.kill('n2')
  await cluster.until(() => cluster.leaders().every((leader) => leader !== undefined))
  assert.ok(cluster.scheduler.now - killedMs < 1_000, `${cluster.scheduler.now - killedMs} ms`)
  for (let group = 1; group <= 6; group++) await cluster.write('n1', group, 'b')
  await cluster.start(['n2'])
  await cluster.untilEqual()
  assert.ok(cluster.of('n2').machines.every(({ counts }) => counts.get('b') === 1))
  await cluster.until(() => cluster.leaders().filter((leader) => leader === 'n2').length === 2)
})

test('a group without a store is restored from its snapshot and the log', async () => {
  const cluster = new ManyGroups(1, { snapshotCount: 10, snapshotLogBytesMin: 0, snapshotLogShare: 0 })
  await cluster.start()
  for (let i = 0; i < 35; i++) await cluster.write('n1', 1, `k${i % 7}`)
  await cluster.untilEqual()
  await cluster.until(() => cluster.of('n1').groups.every((group) => group.status().firstIndex > 1))
  for (const name of names) cluster.kill(name)
  await cluster.start()
  assert.equal(await cluster.write('n3', 1, 'k0'), 6)
  await cluster.untilEqual()
  assert.equal(cluster.of('n1').machines[0]?.counts.get('k6'), 5)
})

test('when a group fails, its node and the other groups continue', async () => {
  const cluster = new ManyGroups(2)
  await cluster.start()
  await cluster.write('n1', 1, 'a')
  const failing = cluster.of('n1').groups[0]?.propose(bytesFromLatin1('fail'), timeout)
  await assert.rejects(cluster.scheduler.complete(present(failing, 'the group runs')))
  // Each leader fails when it applies the command. The last replica has no majority, so it does not apply it.
  const failed = (): Name[] => names.filter((name) => cluster.of(name).failures.length === 1)
  await cluster.until(() => failed().length === 2)
  for (const name of failed()) {
    assert.match(String(cluster.of(name).failures[0]), /this command fails the group/)
  }
  assert.equal(await cluster.write('n1', 2, 'a'), 1)
  const { group } = cluster.of('n2').node
  await cluster.scheduler.complete(group.readBarrier(timeout))
})

test('groups that each member has for itself take no part in changes of the members', async () => {
  const cluster = new ManyGroups(1)
  await cluster.start()
  await cluster.finishUpgrade()
  const startLocal = async (name: Name): Promise<unknown> => {
    const { node } = cluster.of(name)
    const { nodeId } = node.group
    const definition = { group: localGroupFirst, voters: [nodeId], createMachine: () => new TallyMachine() }
    const group = await node.startGroup({ ...definition, failed: assert.fail })
    return group.propose(bytesFromLatin1('own'), timeout)
  }
  await cluster.scheduler.complete(Promise.all(names.map(startLocal)))
  const findLeader = (): Name | undefined => names.find((name) => cluster.of(name).node.group.isSettledLeader)
  await cluster.until(() => findLeader() !== undefined)
  const leader = present(findLeader(), 'a node leads')
  const { group } = cluster.of(leader).node
  await cluster.scheduler.complete(group.removeMember(group.nodeId, timeout)).catch(() => undefined)
  const left = names.filter((name) => name !== leader)
  await cluster.until(() => left.every((name) => cluster.of(name).node.group.members().length === 2))
  for (const name of left) cluster.kill(name)
  await cluster.start(left)
  // The log still has these groups, and nobody has started them.
  const [first, second] = left.map((name) => cluster.of(name).node.group)
  assert.ok(first !== undefined && second !== undefined)
  const learner = await cluster.scheduler.complete(first.addMember(['http://n4:2380'], true, timeout))
  await cluster.scheduler.complete(first.removeMember(learner.added.id, timeout))
})

test('the snapshots of all quiet groups together cost no more than the log that they release', async (t) => {
  if (isLeftOut(t)) return
  const cluster = new ManyGroups(11, { snapshotLogBytesMin: 100_000 })
  await cluster.start()
  for (let group = 2; group <= 11; group++) await cluster.write('n1', group, 'q'.repeat(100_000))
  await cluster.scheduler.run(3_000)
  const entries = (): number => cluster.of('n1').groups[1]?.status().lastIndex ?? 0
  const before = entries()
  for (let i = 0; i < 60; i++) {
    await cluster.write('n1', 1, 'x'.repeat(50_000))
    await cluster.scheduler.run(2 * defaultGroupLimits.tickMs)
  }
  // Each snapshot of a quiet group needs a new entry. Ten of them have 1 MB, and the busy group has written 3 MB.
  assert.ok(entries() - before >= 2 && entries() - before <= 5, `${entries() - before} snapshots`)
})

test('a quiet group does not keep the log files that other groups fill', async () => {
  const limits = { snapshotCount: 20, snapshotLogBytesMin: 100_000, snapshotLogShare: 0 }
  const cluster = new ManyGroups(2, limits)
  await cluster.start()
  await cluster.write('n1', 2, 'quiet')
  const text = 'x'.repeat(20_000)
  const segments = (): number => cluster.of('n1').node.log.gauges.segments
  for (let i = 0; i < 100; i++) {
    await cluster.write('n1', 1, text)
    await cluster.scheduler.run(defaultGroupLimits.tickMs)
  }
  assert.ok(segments() < 20, `${segments()} files after 2 MB in files of 64 KiB`)
  assert.equal(await cluster.write('n1', 2, 'quiet'), 2)
})

test('a member that was away for minutes catches up with the entries that the others have only on their disks', async () => {
  const cluster = new ManyGroups(1)
  await cluster.start()
  await cluster.write('n1', 1, 'a')
  cluster.kill('n3')
  await cluster.write('n1', 1, 'b')
  const missed = present(cluster.of('n1').machines[0], 'the group runs').appliedIndex
  await cluster.write('n1', 1, 'b')
  await cluster.write('n1', 1, 'b')
  await cluster.until(
    () => [...cluster.running.values()].every(({ groups }) => !groups[0]?.holdsEntry(missed)),
    61_000,
  )
  await cluster.start(['n3'])
  await cluster.untilEqual()
  assert.equal(cluster.of('n3').machines[0]?.counts.get('b'), 3)
})
