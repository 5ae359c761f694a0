// Clients that compete for a lock while servers die and the network is cut.
import assert from 'node:assert/strict'
import test from 'node:test'
import { roomy } from '../../../test/support/simulator/requests.ts'
import { Story } from '../../../test/support/simulator/story.ts'
import { isThorough } from '../../../test/support/slow.ts'
import { SeededRandom } from '../../base/util/index.ts'

interface Hold {
  readonly client: number
  readonly from: number
  /** When the client gave the lock back, or could no longer be sure of its lease. */
  until: number
}

const clientCount = 5
const ttlMs = 2_000
const lockWaitMs = 3_000

/** Takes the lock again and again, each time with a new lease, and records when it may rely on it. */
async function compete(story: Story, client: number, holds: Hold[], endMs: number): Promise<void> {
  const { scheduler, paths } = story
  const random = new SeededRandom(1_000 * client + 7)
  for (let round = 1; scheduler.now < endMs; round++) {
    await scheduler.wait(50 * random.unit())
    const lease = BigInt(1_000 * client + round)
    const grantedAt = scheduler.now
    const granter = paths.pickServer()
    if (granter === undefined) continue
    const granted = await paths.call(granter, { kind: 'leaseGrant', id: lease, ttlSeconds: ttlMs / 1_000 })
    const locker = paths.pickServer()
    if (granted.kind !== 'answered' || locker === undefined) continue
    const locked = await paths.call(locker, { kind: 'lock', name: 'l', lease }, lockWaitMs)
    const hold = { client, from: scheduler.now, until: grantedAt + ttlMs }
    if (locked.kind !== 'answered' || hold.from >= hold.until) continue
    holds.push(hold)
    if (random.chance(0.3)) continue
    await scheduler.wait(200 * random.unit())
    hold.until = Math.min(hold.until, scheduler.now)
    const releaser = paths.pickServer()
    if (releaser !== undefined) await paths.call(releaser, { kind: 'leaseRevoke', id: lease })
  }
}

/** Kills, pauses or isolates one server after the other. */
async function disturb(story: Story, seed: number, endMs: number): Promise<void> {
  const { cluster, scheduler } = story
  const random = new SeededRandom(seed)
  while (scheduler.now < endMs) {
    const node = random.chance(0.5)
      ? (cluster.leader ?? random.pick(cluster.nodes))
      : random.pick(cluster.nodes)
    const others = story.others(node).map(({ name }) => name)
    const how = random.pick(['kill', 'pause', 'isolate'] as const)
    if (how === 'kill') cluster.kill(node)
    else if (how === 'pause') node.machine.pause()
    else cluster.network.partition([node.name], others, 'both')
    await scheduler.wait(2_500 * random.unit())
    if (how === 'kill') cluster.restart(node)
    else if (how === 'pause') node.machine.resume()
    else cluster.network.heal()
    await scheduler.wait(1_500 * random.unit())
  }
}

test('two clients never have a lock at the same time while their leases live', async () => {
  for (let seed = 700; seed < (isThorough ? 710 : 701); seed++) {
    const story = new Story(seed, { tuning: roomy })
    await story.leader()
    const holds: Hold[] = []
    const endMs = story.scheduler.now + 45_000
    const clients = Array.from({ length: clientCount }, (_, client) => compete(story, client, holds, endMs))
    await story.scheduler.complete(Promise.all([...clients, disturb(story, seed, endMs)]))
    holds.sort((left, right) => left.from - right.from)
    for (const [index, hold] of holds.entries()) {
      const next = holds[index + 1]
      if (next === undefined) break
      assert.ok(next.from >= hold.until, `seed ${seed}: ${JSON.stringify([hold, next])}`)
    }
    const owners = new Set(holds.map(({ client }) => client))
    assert.equal(owners.size, clientCount, `seed ${seed}: every client had the lock`)
    assert.deepEqual(story.paths.violations, [])
    story.assertSound()
  }
})
