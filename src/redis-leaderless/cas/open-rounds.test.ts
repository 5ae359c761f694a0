import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import { LeaderlessCluster } from '../../../test/support/leaderless-cluster.ts'
import { present, QuorateError, SeededRandom } from '../../base/util/index.ts'
import { Scheduler } from '../../testing/simulator/index.ts'

const seeds = Array.from({ length: 10 }, (_, i) => i + 1)
const takeLock = ['SET', 'lock', 'ada', 'NX']
/** A majority decides it, but its key stays ordinary. */
const takeByScript = [
  'EVAL',
  "if redis.call('GET', KEYS[1]) then return false end return redis.call('SETEX', KEYS[1], 600, 'taken')",
  '1',
  'lock',
]

async function started(seed: number, count = 2) {
  const scheduler = new Scheduler()
  const cluster = new LeaderlessCluster(scheduler, new SeededRandom(seed), count)
  await cluster.startAll()
  const [last, other] = cluster.members
  assert(last !== undefined && other !== undefined)
  const { store, antiEntropy } = present(last.running, 'the member runs')
  const until = async (holds: () => boolean): Promise<void> =>
    assert.ok(await scheduler.runUntil(holds, scheduler.now + 10_000), `seed ${seed}`)
  const removeOther = (): Promise<void> => {
    cluster.remove(other)
    return until(() => antiEntropy.isAlone)
  }
  return { scheduler, cluster, last, other, store, until, removeOther }
}

/** The other member has acknowledged Ada's lock, and its commit has not reached any other. */
async function withUncommittedLock(t: TestContext, seed: number, count = 2, take = takeLock) {
  const members = await started(seed, count)
  const { scheduler, cluster, last, other, store } = members
  const proposer = present(other.running, 'the member runs').store
  const handle = proposer.handleProposer.bind(proposer)
  t.mock.method(proposer, 'handleProposer', (request: Parameters<typeof handle>[0]) => {
    if (request.kind === 'commit')
      for (const member of [last, other])
        cluster.cut(
          [member],
          cluster.members.filter((one) => one !== member),
        )
    return handle(request)
  })
  const ada = await cluster.connect(other)
  assert.deepEqual(await scheduler.complete(ada.call(...take)), { status: 'OK' })
  // The acceptor's own attempt to commit finds no majority.
  await scheduler.run(20_000)
  assert.equal(store.data.key('lock'), undefined)
  return members
}

test('a lock has one winner although the only other member is removed during its round', async () => {
  for (const seed of seeds) {
    const { scheduler, cluster, last, store, until, removeOther } = await started(seed)
    const [ada, bob] = [await cluster.connect(last), await cluster.connect(last)]
    const first = ada.call('SET', 'lock', 'ada', 'NX')
    await until(() => store.acceptors.openSlots.length > 0)
    await removeOther()
    const second = bob.call('SET', 'lock', 'bob', 'NX')
    const replies = await scheduler.complete(Promise.all([first, second]))
    assert.deepEqual(replies, [{ status: 'OK' }, null], `seed ${seed}`)
  }
})

test('the last member does not give away a lock that the removed one has granted', async (t) => {
  for (const seed of seeds) {
    const { scheduler, cluster, last, removeOther } = await withUncommittedLock(t, seed)
    const bob = await cluster.connect(last)
    await removeOther()
    assert.equal(await scheduler.complete(bob.call('SET', 'lock', 'bob', 'NX')), null, `seed ${seed}`)
  }
})

test('a script at the last member sees the write of a script that the removed one has acknowledged', async (t) => {
  for (const seed of seeds) {
    const { scheduler, cluster, last, removeOther } = await withUncommittedLock(t, seed, 2, takeByScript)
    const bob = await cluster.connect(last)
    await removeOther()
    assert.equal(await scheduler.complete(bob.call(...takeByScript)), null, `seed ${seed}`)
  }
})

test('the last member refuses a script while it cannot finish an open round', async (t) => {
  const { scheduler, cluster, last, store, removeOther } = await withUncommittedLock(t, 1, 2, takeByScript)
  const bob = await cluster.connect(last)
  const acceptor = t.mock.method(store, 'handleProposer', () => {
    throw new QuorateError('overloaded', 'the disk is full')
  })
  await removeOther()
  assert.match(JSON.stringify(await scheduler.complete(bob.call(...takeByScript))), /NOQUORUM/)
  acceptor.mock.restore()
  assert.equal(await scheduler.complete(bob.call(...takeByScript)), null)
})

test('the last member commits the open proposals without a request', async (t) => {
  const { scheduler, cluster, last, store, until, removeOther } = await withUncommittedLock(t, 1)
  await removeOther()
  await until(() => store.acceptors.openSlots.length === 0)
  const bob = await cluster.connect(last)
  assert.equal(await scheduler.complete(bob.call('GET', 'lock')), 'ada')
})

test('the acceptors commit the lock of a dead proposer when they have a majority again', async (t) => {
  const { scheduler, cluster, last, other, store } = await withUncommittedLock(t, 1, 3)
  cluster.crash(other)
  // Its last messages must time out, or they would bring the lock.
  await scheduler.run(120_000)
  cluster.heal()
  await cluster.until(() => store.data.key('lock') !== undefined, 'the lock is committed', 40_000)
  const bob = await cluster.connect(last)
  assert.equal(await scheduler.complete(bob.call('GET', 'lock')), 'ada')
})

test('a read at an acceptor never misses the lock of a dead proposer', async (t) => {
  for (const seed of seeds.slice(0, 3)) {
    const { scheduler, cluster, last, other } = await withUncommittedLock(t, seed, 3)
    const bob = await cluster.connect(last)
    cluster.crash(other)
    await scheduler.run(120_000)
    assert.match(
      JSON.stringify(await scheduler.complete(bob.call('GET', 'lock'))),
      /NOQUORUM/,
      `seed ${seed}`,
    )
    assert.equal(await scheduler.complete(bob.call('GET', '{lock}:other')), null, `seed ${seed}`)
    cluster.heal()
    assert.equal(await scheduler.complete(bob.call('GET', 'lock')), 'ada', `seed ${seed}`)
  }
})

test('a read at the last member sees the lock that the removed one has granted', async (t) => {
  for (const seed of seeds) {
    const { scheduler, cluster, last, removeOther } = await withUncommittedLock(t, seed)
    const bob = await cluster.connect(last)
    await removeOther()
    assert.equal(await scheduler.complete(bob.call('GET', 'lock')), 'ada', `seed ${seed}`)
  }
})
