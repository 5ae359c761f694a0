import assert from 'node:assert/strict'
import test from 'node:test'
import { LeaderlessCluster, type SimulatedMember } from '../../../test/support/leaderless-cluster.ts'
import { clusterOf, newDisk } from '../../../test/support/paxos-members.ts'
import { isLeftOut, isThorough } from '../../../test/support/slow.ts'
import { present, SeededRandom } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { execute } from '../../redis/commands/index.ts'
import { CrdtMap, slotCount, slotOf } from '../../redis/crdt/index.ts'
import {
  createSimulatedTime,
  MachineClock,
  Scheduler,
  SimulatedProcess,
} from '../../testing/simulator/index.ts'
import { SlotAcceptors } from '../paxos/index.ts'
import { Bootstrap } from './bootstrap.ts'
import { encodeAcceptedSlots } from './copy-codec.ts'
import { decodeRpc } from './rpc-codec.ts'

async function open(
  count: number,
  seed: number,
): Promise<{ scheduler: Scheduler; cluster: LeaderlessCluster }> {
  const scheduler = new Scheduler()
  const cluster = new LeaderlessCluster(scheduler, new SeededRandom(seed), count)
  for (const member of cluster.members) await scheduler.complete(cluster.start(member))
  return { scheduler, cluster }
}

function run({ running }: SimulatedMember, line: string): Promise<Reply> {
  const args = line.split(' ')
  return present(running, 'it runs').paxos.run({
    keys: [args[1] ?? ''],
    isRead: args[0] === 'GET',
    size: 100,
    run: (keyspace) => execute(keyspace, args),
  })
}

function isBootstrapped({ running }: SimulatedMember): boolean {
  return running?.store.acceptors.isBootstrapped === true
}

test('a member that replaces a lost one does not give away its locks', async () => {
  for (let seed = 1; seed <= (isThorough ? 50 : 1); seed++) {
    const { scheduler, cluster } = await open(3, seed)
    const [one, two, lost] = cluster.members as [SimulatedMember, SimulatedMember, SimulatedMember]
    cluster.cut([two], [one, lost])
    const taken = run(lost, 'SET lock ada NX')
    assert.deepEqual(await scheduler.complete(taken), { status: 'OK' }, `seed ${seed}`)
    cluster.cut([one], [lost])
    cluster.remove(lost)
    await scheduler.complete(cluster.add())
    const added = cluster.members.at(-1) as SimulatedMember
    // Only these two can talk, and they are a majority.
    cluster.heal()
    cluster.cut([one], [two, added])
    await scheduler.run(seed % 2 === 0 ? 5_000 : 20_000)
    const refused = await scheduler.complete(run(added, 'SET lock bob NX'))
    assert.match(JSON.stringify(refused), /NOQUORUM/, `seed ${seed}`)
    if (seed % 2 === 1) assert.match(`${added.running?.paxos.problems}`, /hear from 0*1: start them/)
    cluster.heal()
    await scheduler.run(30_000)
    assert(isBootstrapped(added), `seed ${seed}: it is not complete`)
    assert.deepEqual(added.running?.paxos.problems, [])
    cluster.crash(one)
    assert.equal(await scheduler.complete(run(added, 'SET lock bob NX')), null, `seed ${seed}`)
    // Also after a restart, it need not ask again.
    cluster.crash(added)
    cluster.cut([added], [two])
    await scheduler.complete(cluster.start(added))
    assert(isBootstrapped(added), `seed ${seed}: it has forgotten that it is complete`)
  }
})

test('members of a new cluster decide at once, and so does a member that is left alone', async () => {
  const { scheduler, cluster } = await open(3, 1)
  const [one, two, three] = cluster.members as [SimulatedMember, SimulatedMember, SimulatedMember]
  cluster.crash(three)
  assert.deepEqual(await scheduler.complete(run(one, 'SET lock ada NX')), { status: 'OK' })
  cluster.remove(three)
  await scheduler.complete(cluster.add())
  cluster.remove(one)
  cluster.remove(two)
  await scheduler.run(10_000)
  const last = present(cluster.members[0], 'the new member')
  assert(isBootstrapped(last))
  assert.deepEqual(await scheduler.complete(run(last, 'SET other ada NX')), { status: 'OK' })
})

test('members that are all new to a cluster decide when they have heard from each other', async (t) => {
  if (isLeftOut(t)) return
  const { scheduler, cluster } = await open(3, 1)
  const old = [...cluster.members]
  // They have never served Redis clients.
  for (const member of old) cluster.crash(member)
  for (let count = 0; count < 3; count++) await scheduler.complete(cluster.add())
  for (const member of old) cluster.remove(member)
  await scheduler.run(10_000)
  assert(cluster.members.every(isBootstrapped))
})

test('a lock whose tombstone was collected does not come back with a restart', async (t) => {
  if (isLeftOut(t)) return
  const { scheduler, cluster } = await open(3, 1)
  const one = present(cluster.members[0], 'a member')
  await scheduler.complete(run(one, 'SET lock ada NX'))
  one.running?.store.execute(['FLUSHALL'])
  // Snapshots replace the log.
  for (let count = 0; count < 100; count++) {
    one.running?.store.execute(['SET', 'other', `${count}`])
    await scheduler.run(1_200)
  }
  assert.equal(one.running?.store.data.key('lock'), undefined)
  cluster.crash(one)
  await scheduler.complete(cluster.start(one))
  assert.equal(one.running?.store.data.key('lock'), undefined)
})

test('a lock whose tombstone was collected does not come back with a later request', async (t) => {
  if (isLeftOut(t)) return
  for (const missed of ['commit', 'everything']) {
    const { scheduler, cluster } = await open(3, 1)
    const [one, two, three] = cluster.members as [SimulatedMember, SimulatedMember, SimulatedMember]
    if (missed === 'everything') cluster.cut([three], [one, two])
    cluster.asked = (_, rpc) => {
      if (rpc[1] === 6 && decodeRpc(rpc).request.kind === 'commit') cluster.cut([three], [one, two])
    }
    assert.deepEqual(await scheduler.complete(run(one, 'SET lock ada NX')), { status: 'OK' })
    cluster.asked = () => undefined
    cluster.crash(three)
    await scheduler.complete(cluster.start(three))
    const { last, isCommitted } = present(three.running, 'it runs').store.acceptors.of(slotOf('lock'))
    assert.deepEqual([last !== undefined, isCommitted], [missed === 'commit', false])
    // No earlier RPC arrives after that.
    await scheduler.run(25_000)
    cluster.heal()
    await scheduler.run(10_000)
    one.running?.store.execute(['FLUSHALL'])
    await scheduler.run(100_000)
    for (const { running } of cluster.running) assert.equal(running.store.data.key('lock'), undefined)
    cluster.crash(missed === 'commit' ? one : two)
    assert.deepEqual(await scheduler.complete(run(three, 'SET {lock}2 bob NX')), { status: 'OK' })
    assert.deepEqual(await scheduler.complete(run(three, 'SET lock bob NX')), { status: 'OK' }, missed)
  }
})

/** A new node whose only peer has too old a GC watermark for two seconds. */
function besideLaggingPeer(): { scheduler: Scheduler; bootstrap: Bootstrap; acceptors: SlotAcceptors } {
  const scheduler = new Scheduler()
  const clock = new MachineClock(scheduler, { monotonicStartMs: 0, wallStartMs: 0 })
  const process = new SimulatedProcess(scheduler)
  const [data, acceptors] = [new CrdtMap(), new SlotAcceptors(false)]
  data.watermark = 1
  let count = 0
  const bootstrap = new Bootstrap({
    local: {
      data,
      acceptors,
      stringSizeMax: 1_000,
      identity: newDisk,
      handleProposer: () => assert.fail('nobody proposes'),
      durable: async () => undefined,
      send: () => undefined,
      adopt: () => undefined,
      complete: () => {
        acceptors.isBootstrapped = true
      },
    },
    members: {
      self: 1n,
      cluster: () => clusterOf([1n, 2n]),
      hasData: () => true,
      ask: async () => {
        assert(++count < 10, 'there is no pause')
        const watermark = clock.wallMs < 2_000 ? 0 : 1
        return encodeAcceptedSlots({
          state: 'ready',
          watermark,
          nextSlot: slotCount,
          requests: [],
          updates: [],
        })
      },
    },
    time: createSimulatedTime({ clock, process, random: new SeededRandom(1) }),
    failed: (error) => assert.fail(String(error)),
  })
  return { scheduler, bootstrap, acceptors }
}

test('a node whose GC watermark is too old is asked again after a pause', async () => {
  const { scheduler, bootstrap, acceptors } = besideLaggingPeer()
  const ended = bootstrap.run()
  await scheduler.run(4_000)
  await ended
  assert(acceptors.isBootstrapped)
})

test('a copy that a stop cuts short does not count as complete', async () => {
  const { scheduler, bootstrap, acceptors } = besideLaggingPeer()
  const ended = bootstrap.run()
  await scheduler.run(100)
  bootstrap.stop()
  await scheduler.complete(ended)
  assert.equal(acceptors.isBootstrapped, false)
  assert.equal(bootstrap.hasHeardAll, false)
})
