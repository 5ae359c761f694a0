import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LeaderlessCluster, type SimulatedMember } from '../../../test/support/leaderless-cluster.ts'
import { present, SeededRandom } from '../../base/util/index.ts'
import { wallTimeOf } from '../../redis/clocks/index.ts'
import { Scheduler } from '../../testing/simulator/index.ts'

type Three = readonly [SimulatedMember, SimulatedMember, SimulatedMember]

/** Three members that have compared their data. */
async function start(): Promise<{ scheduler: Scheduler; cluster: LeaderlessCluster; members: Three }> {
  const scheduler = new Scheduler()
  const cluster = new LeaderlessCluster(scheduler, new SeededRandom(1), 3)
  for (const member of cluster.members) await scheduler.complete(cluster.start(member))
  await scheduler.run(3_000)
  return { scheduler, cluster, members: cluster.members as unknown as Three }
}

function run({ running }: SimulatedMember, line: string): unknown {
  return present(running, 'the member runs').store.execute(line.split(' '))
}

function all(members: readonly SimulatedMember[], line: string): unknown[] {
  return members.map((member) => run(member, line))
}

test('both sides of a cut take writes, and have the same data five seconds after its end', async () => {
  const { scheduler, cluster, members } = await start()
  const [one, two, three] = members
  run(one, 'SET visits 10')
  await scheduler.run(100)
  assert.deepEqual(all(members, 'GET visits'), ['10', '10', '10'])
  cluster.cut([one], [two, three])
  run(one, 'INCR visits')
  run(two, 'INCRBY visits 5')
  // Longer than the RPC timeout, and shorter than the anti-entropy interval.
  await scheduler.run(6_000)
  assert.deepEqual(all(members, 'GET visits'), ['11', '15', '15'])
  cluster.heal()
  await scheduler.run(5_000)
  assert.deepEqual(all(members, 'GET visits'), ['16', '16', '16'])
})

test('what was removed while a member was away does not come back, and is forgotten later', async () => {
  const { scheduler, cluster, members } = await start()
  const [one, two, three] = members
  run(one, 'SET session x')
  await scheduler.run(100)
  cluster.crash(three)
  run(two, 'DEL session')
  await scheduler.run(400_000)
  assert.notEqual(one.running?.store.data.key('session'), undefined)
  assert.match(
    present(one.running, 'it runs').antiEntropy.problems.join(),
    /3 has not taken changes for minutes/,
  )
  await scheduler.complete(cluster.start(three))
  await scheduler.run(30_000)
  assert.deepEqual(all(members, 'GET session'), [null, null, null])
  for (const { running } of members) assert.equal(running?.store.data.key('session'), undefined)
  assert.deepEqual(one.running?.antiEntropy.problems, [])
})

test('a restarted node waits for the replication of its earlier writes', async () => {
  const { scheduler, cluster, members } = await start()
  const [one, two, three] = members
  cluster.cut([one], [two, three])
  run(one, 'SET a 1')
  await scheduler.run(100)
  cluster.crash(one)
  await scheduler.complete(cluster.start(one))
  const copies = (): Promise<number> =>
    scheduler.complete(present(one.running, 'it runs').antiEntropy.waitForReplicas(3, 10_000))
  assert.equal(await copies(), 1)
  cluster.heal()
  assert.equal(await copies(), 3)
})

test('a write counts as replicated only on nodes that have all data, also that of a removed node', async () => {
  const { scheduler, cluster, members } = await start()
  const [one, two, three] = members
  cluster.cut([two], [three])
  run(two, 'SET a 1')
  await scheduler.run(100)
  assert.deepEqual(all(members, 'GET a'), ['1', '1', null])
  cluster.remove(two)
  await cluster.add()
  run(one, 'SET leaving 1')
  const { antiEntropy } = present(one.running, 'it runs')
  assert.equal(await scheduler.complete(antiEntropy.waitForReplicas(3, 60_000)), 3)
  assert.deepEqual(all(cluster.members, 'GET a'), ['1', '1', '1'])
})

test('a member with a full disk takes the changes of others when there is space again', async () => {
  const { scheduler, members } = await start()
  const [one, two] = members
  const { store } = present(two.running, 'it runs')
  store.isDiskFull = true
  run(one, 'SET a 1')
  await scheduler.run(10_000)
  assert.equal(store.data.key('a'), undefined)
  store.isDiskFull = false
  await scheduler.run(5_000)
  assert.equal(run(two, 'GET a'), '1')
})

test('expired keys are deleted, also if all requests are in transactions', async () => {
  const scheduler = new Scheduler()
  const cluster = new LeaderlessCluster(scheduler, new SeededRandom(1), 1)
  const [one] = cluster.members as [SimulatedMember]
  await scheduler.complete(cluster.start(one))
  const { store } = present(one.running, 'it runs')
  for (const line of ['SET session x PX 500', 'PING', 'PING', 'PING']) {
    store.atOnce(() => run(one, line))
    await scheduler.run(1_100)
  }
  assert.equal(store.data.key('session')?.type, undefined)
})

test('an old message to a member that has started again does not bring back what was removed', async () => {
  const { scheduler, cluster, members } = await start()
  const [one, two, three] = members
  const old: Uint8Array[] = []
  cluster.asked = (to, question) => {
    if (to === three.id) old.push(question)
  }
  run(one, 'SET session x')
  await scheduler.run(100)
  // The later messages have the tombstone, which would hide the write again.
  cluster.asked = () => undefined
  run(two, 'DEL session')
  await scheduler.run(30_000)
  // So has the log, until a snapshot replaces it.
  for (let count = 0; three.log.before === 0; count++) {
    run(three, `SET other ${count}`)
    await scheduler.run(100)
  }
  cluster.crash(three)
  cluster.cut([three], [one, two])
  await scheduler.complete(cluster.start(three))
  const { antiEntropy, store } = present(three.running, 'it runs')
  assert.equal(store.data.key('session'), undefined)
  await scheduler.complete(Promise.all(old.map((question) => antiEntropy.handle(question))))
  assert.equal(run(three, 'GET session'), null)
  cluster.heal()
  await scheduler.run(5_000)
  assert.deepEqual(all(members, 'GET session'), [null, null, null])
})

test('a removal counts although the clock was set back while the member was down', async () => {
  const { scheduler, cluster, members } = await start()
  const [one, two, three] = members
  run(two, 'SET session x')
  await scheduler.run(60_000)
  cluster.crash(one)
  one.clock.jumpWall(-50_000)
  cluster.cut([one], [two, three])
  await scheduler.complete(cluster.start(one))
  run(one, 'DEL session')
  await scheduler.run(10_000)
  cluster.heal()
  await scheduler.run(90_000)
  assert.deepEqual(all(members, 'GET session'), [null, null, null])
})

test('what only one member has from a removed one reaches all others before it is forgotten', async () => {
  const { scheduler, cluster, members } = await start()
  const [one, two, three] = members
  run(one, 'SET session x')
  await scheduler.run(100)
  cluster.cut([two], [three])
  run(three, 'DEL session')
  await scheduler.run(100)
  assert.deepEqual(all([one, two], 'GET session'), [null, 'x'])
  cluster.remove(three)
  await scheduler.run(60_000)
  assert.deepEqual(all([one, two], 'GET session'), [null, null])
})

test('after a removal, a peer counts as up to date only when it has been compared again', async () => {
  const { scheduler, cluster, members } = await start()
  const [one, two, three] = members
  const { antiEntropy } = present(one.running, 'it runs')
  await cluster.until(() => antiEntropy.isReplicatedTo(two.id), 'the peer is up to date')
  cluster.cut([one], [two])
  cluster.remove(three)
  await scheduler.run(15_000)
  assert.ok(!antiEntropy.isReplicatedTo(two.id))
  cluster.heal()
  await cluster.until(() => antiEntropy.isReplicatedTo(two.id), 'the peer is compared')
})

test('a member whose clock shows the year 3000 refuses its clients, and is well again when the clock is', async () => {
  const { scheduler, members } = await start()
  const [one, two] = members
  const aheadMs = Date.UTC(3000, 0) - one.clock.wallMs
  run(one, 'SET a old EX 1000')
  one.clock.jumpWall(aheadMs)
  assert.match(JSON.stringify(run(one, 'SET a wrong')), /MISCONF The clock/)
  run(two, 'SET b x')
  await scheduler.run(10_000)
  one.clock.jumpWall(-aheadMs)
  run(one, 'SET c y')
  await scheduler.run(1_000)
  assert.deepEqual(all(members, 'MGET a b c'), Array(3).fill(['old', 'x', 'y']))
})

test('a clock that is far ahead moves no other clock, and its member still gets the changes of the others', async () => {
  const { scheduler, members } = await start()
  const [one, two, three] = members
  one.clock.jumpWall(90_000)
  run(one, 'SET a early')
  run(two, 'SET b x')
  await scheduler.run(5_000)
  assert.deepEqual(all(members, 'GET a'), ['early', null, null])
  assert.deepEqual(all(members, 'GET b'), ['x', 'x', 'x'])
  for (const { running, clock } of [two, three]) {
    assert(wallTimeOf(present(running, 'it runs').store.mark()) < clock.wallMs + 2_000)
    assert.match(String(running?.antiEntropy.problems), /clock of member 0*1 is far ahead/)
  }
  assert.match(String(one.running?.antiEntropy.problems), /the clock here is far ahead/)
  one.clock.jumpWall(-90_000)
  await scheduler.run(100_000)
  assert.deepEqual(all(members, 'GET a'), ['early', 'early', 'early'])
  assert.deepEqual(two.running?.antiEntropy.problems, [])
})

test('a published message reaches the other members once, after the changes before it', async () => {
  const { scheduler, cluster, members } = await start()
  const [one, two] = members
  const seen: unknown[] = []
  cluster.heard = (member) => seen.push(run(member, 'GET order'))
  for (let order = 1; order <= 50; order++) {
    run(one, `SET order ${order}`)
    one.running?.antiEntropy.publish({ channel: 'orders', text: `${order}` })
    await scheduler.run(20)
  }
  // Requests arrive twice, up to 20 seconds later.
  await scheduler.run(25_000)
  assert.equal(seen.length, 100)
  assert.equal(seen.includes(null), false)
  assert.equal(run(two, 'GET order'), '50')
})

test('a read that asks a majority never shows less than an earlier one', async () => {
  const { scheduler, cluster, members } = await start()
  const [one, two, three] = members
  const read = async (member: SimulatedMember): Promise<unknown> => {
    const { antiEntropy } = present(member.running, 'it runs')
    const isMerged = await scheduler.complete(antiEntropy.readRepair(['a'], 2, 3_000))
    return isMerged ? run(member, 'GET a') : 'too few members'
  }
  cluster.cut([one], [two, three])
  run(one, 'SET a new')
  assert.equal(
    await scheduler.complete(present(one.running, 'it runs').antiEntropy.waitForReplicas(2, 1_000)),
    1,
  )
  assert.equal(await read(one), 'too few members')
  assert.equal(await read(two), null)
  cluster.heal()
  cluster.cut([one], [three])
  assert.equal(await read(one), 'new')
  cluster.crash(one)
  assert.equal(await read(three), 'new')
})
