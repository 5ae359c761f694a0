import assert from 'node:assert/strict'
import test from 'node:test'
import { LeaderlessCluster, type SimulatedMember } from '../../../test/support/leaderless-cluster.ts'
import { clusterOf, newDisk } from '../../../test/support/paxos-members.ts'
import { isLeftOut, isThorough } from '../../../test/support/slow.ts'
import { type NodeId, present, QuorateError, SeededRandom } from '../../base/util/index.ts'
import {
  createSimulatedTime,
  MachineClock,
  Scheduler,
  SimulatedProcess,
} from '../../testing/simulator/index.ts'
import { DiskCheck, encodeKnown } from './disk-check.ts'

function run({ running }: SimulatedMember, line: string): unknown {
  return present(running, 'it runs').store.execute(line.split(' '))
}

test('a member that starts from an old copy of its disk loses no write of the others, and none of its own', async () => {
  for (const isCutOff of isThorough ? [false, true] : [true]) {
    const scheduler = new Scheduler()
    const cluster = new LeaderlessCluster(scheduler, new SeededRandom(1), 3)
    for (const member of cluster.members) await scheduler.complete(cluster.start(member))
    const [one, ...others] = cluster.members as [SimulatedMember, SimulatedMember]
    await scheduler.run(3_000)
    run(one, 'INCR count')
    await scheduler.run(1_000)
    const old = { ...one.log, entries: [...one.log.entries] }
    const copiedMs = one.clock.wallMs
    for (let count = 0; count < 3; count++) run(one, 'INCR count')
    run(one, 'SET text before')
    await scheduler.run(1_000)

    cluster.crash(one)
    Object.assign(one.log, old)
    // A virtual machine that goes on from a saved state also has its old clock.
    one.clock.jumpWall(copiedMs - one.clock.wallMs)
    if (isCutOff) cluster.cut([one], others)
    await scheduler.complete(cluster.start(one))
    const burnt = one.running?.store.identity.actor
    run(one, 'INCR count')
    for (let count = 0; count < 3; count++) run(one, `SET text ${count}`)
    await scheduler.run(1_000)
    cluster.heal()
    await scheduler.run(60_000)
    for (const member of cluster.members) assert.equal(run(member, 'GET count'), '5')
    assert(cluster.isEqual)
    // It never writes as before again, and knows what was accepted.
    const { identity, acceptors } = present(one.running, 'it runs').store
    assert.notEqual(identity.actor, burnt)
    assert(acceptors.isBootstrapped)
    cluster.crash(one)
    await scheduler.complete(cluster.start(one))
    assert.equal(one.running?.store.identity.actor, identity.actor)
  }
})

test('a member that has only failed writes as before when the others have confirmed it', async (t) => {
  if (isLeftOut(t)) return
  const scheduler = new Scheduler()
  const cluster = new LeaderlessCluster(scheduler, new SeededRandom(1), 3)
  for (const member of cluster.members) await scheduler.complete(cluster.start(member))
  const one = present(cluster.members[0], 'a member')
  await scheduler.run(3_000)
  for (let restart = 0; restart < 5; restart++) {
    run(one, 'INCR count')
    await scheduler.run(500)
    cluster.crash(one)
    await scheduler.complete(cluster.start(one))
    await scheduler.run(1_000)
  }
  run(one, 'INCR count')
  assert.equal(one.running?.store.data.key('count')?.register('string', '').seen.length, 1)
})

test('while members cannot confirm the disk, or are removed, they are asked with pauses', async () => {
  const after: readonly (readonly NodeId[])[] = [[], [2n, 3n], [1n, 3n]]
  for (const ids of after) {
    const scheduler = new Scheduler()
    const clock = new MachineClock(scheduler, { monotonicStartMs: 0, wallStartMs: 0 })
    const process = new SimulatedProcess(scheduler)
    let looks = 0
    const check = new DiskCheck({
      local: { identity: { ...newDisk, startedAt: 1, confirm: () => assert.fail('it is not confirmed') } },
      members: {
        self: 1n,
        cluster: () => {
          assert(++looks < 10, 'there is no pause')
          return clusterOf(looks === 1 ? [1n, 2n, 3n] : ids)
        },
        hasData: () => true,
        ask: async (member) => {
          if (member === 2n) return encodeKnown(0)
          throw new QuorateError('timeout', 'no answer')
        },
      },
      time: createSimulatedTime({ clock, process, random: new SeededRandom(1) }),
      found: () => assert.fail('it is no old copy'),
    })
    const ended = check.run()
    await scheduler.run(1_000)
    check.stop()
    await scheduler.run(1_000)
    await ended
    assert(looks > 2, 'it goes on')
  }
})
