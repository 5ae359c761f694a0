import assert from 'node:assert/strict'
import test from 'node:test'
import { clockErrorMsMax, PaxosCluster } from '../../../test/support/paxos-members.ts'
import { isThorough } from '../../../test/support/slow.ts'
import { SeededRandom } from '../../base/util/index.ts'
import { execute } from '../../redis/commands/index.ts'
import { Scheduler } from '../../testing/simulator/index.ts'
import type { PaxosNode } from './index.ts'

const durationMs = 1_000

function take(paxos: PaxosNode, name: string): Promise<unknown> {
  return paxos.run({
    keys: ['lock'],
    isRead: false,
    size: 100,
    run: (keyspace) => execute(keyspace, ['SET', 'lock', name, 'NX', 'PX', `${durationMs}`]),
  })
}

/** A lock script, as some libraries have it. */
function takeAfterLook(paxos: PaxosNode, name: string): Promise<unknown> {
  return paxos.run({
    keys: ['lock'],
    isRead: false,
    waitsForExpiry: true,
    size: 100,
    run: (keyspace) =>
      execute(keyspace, ['GET', 'lock']) === null
        ? execute(keyspace, ['SET', 'lock', name, 'PX', `${durationMs}`])
        : null,
  })
}

/** Another script: only the owner gets more time. */
function extend(paxos: PaxosNode, name: string): Promise<unknown> {
  return paxos.run({
    keys: ['lock'],
    isRead: false,
    waitsForExpiry: true,
    size: 100,
    run: (keyspace) =>
      execute(keyspace, ['GET', 'lock']) === name
        ? execute(keyspace, ['PEXPIRE', 'lock', `${durationMs}`])
        : 0,
  })
}

test('a lock that ends by itself has one owner at a time, also while clocks are moved and members fail', async () => {
  let taken = 0
  for (let seed = 1; seed <= (isThorough ? 60 : 1); seed++) {
    const random = new SeededRandom(seed)
    const scheduler = new Scheduler()
    const cluster = new PaxosCluster(scheduler, random, 3)
    const endMs = 8_000
    /** The clients that believe they hold the lock, and until when. */
    let owner = { name: '', untilMs: 0 }
    const believe = (name: string, untilMs: number): void => {
      const isFree = owner.name === name || owner.untilMs <= scheduler.now
      assert(isFree, `seed ${seed}: ${name} has the lock ${owner.untilMs - scheduler.now} ms too early`)
      if (untilMs > scheduler.now) owner = { name, untilMs }
    }
    const client = async (name: string): Promise<void> => {
      while (scheduler.now < endMs) {
        const sentMs = scheduler.now
        const isOwner = owner.name === name && owner.untilMs > sentMs
        const request = (isOwner ? extend : random.pick([take, takeAfterLook]))(
          random.pick(cluster.members).paxos,
          name,
        )
        const reply = await Promise.race([request, scheduler.wait(6_000)])
        if (JSON.stringify(reply) === (isOwner ? '1' : '{"status":"OK"}')) {
          believe(name, sentMs + durationMs)
          taken += isOwner ? 0 : 1
        }
        // The owner lets the lock expire now and then.
        await scheduler.wait(random.pick([50, owner.name === name ? 1_500 : 100]))
      }
    }
    const moveClocks = async (): Promise<void> => {
      while (scheduler.now < endMs) {
        await scheduler.wait(random.between(100, 1_000))
        const { clock } = random.pick(cluster.members)
        // Stays within the bound.
        const errorMs = random.between(0, clockErrorMsMax / 2)
        clock.jumpWall(cluster.trueWallMs + errorMs - clock.wallMs)
        if (random.chance(0.2)) random.pick(cluster.members).isCutOff = true
        if (random.chance(0.5)) cluster.heal()
      }
      cluster.heal()
    }
    await scheduler.complete(Promise.all([moveClocks(), ...['ada', 'bob', 'eve'].map(client)]))
  }
  assert(taken > 1, `${taken} times`)
})

test('two members that want the same key in the same moment both get an answer soon', async () => {
  const times: number[] = []
  const runs = isThorough ? 1_000 : 20
  for (let seed = 1; seed <= runs; seed++) {
    const random = new SeededRandom(seed)
    const scheduler = new Scheduler()
    const { members } = new PaxosCluster(scheduler, random, 5)
    const replies = await scheduler.complete(
      Promise.all(members.slice(0, 2).map(({ paxos }, number) => take(paxos, `client ${number}`))),
    )
    assert.deepEqual(
      replies.filter((reply) => reply !== null),
      [{ status: 'OK' }],
      `seed ${seed}`,
    )
    times.push(scheduler.now)
  }
  times.sort((one, other) => one - other)
  const slow = times[Math.floor(runs * 0.99)] ?? 0
  assert(slow < 500, `one of a hundred needs ${slow} ms`)
})

test('without a majority nothing changes, and the client hears so in time', async () => {
  const scheduler = new Scheduler()
  const cluster = new PaxosCluster(scheduler, new SeededRandom(1), 3)
  const [one, other, third] = cluster.members
  assert(one !== undefined && other !== undefined && third !== undefined)
  other.isCutOff = third.isCutOff = true
  const reply = await scheduler.complete(take(one.paxos, 'ada'))
  assert.match(JSON.stringify(reply), /NOQUORUM/)
  assert(scheduler.now < 6_500, `${scheduler.now} ms`)
  cluster.heal()
  assert.deepEqual(await scheduler.complete(take(third.paxos, 'bob')), { status: 'OK' })
})
