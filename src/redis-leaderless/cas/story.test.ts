import assert from 'node:assert/strict'
import test from 'node:test'
import { LeaderlessCluster, type SimulatedMember } from '../../../test/support/leaderless-cluster.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { present, SeededRandom } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { execute } from '../../redis/commands/index.ts'
import { Scheduler } from '../../testing/simulator/index.ts'

/** The reply of a member. Undefined if the member fails before. */
async function run(
  scheduler: Scheduler,
  { running }: SimulatedMember,
  line: string,
): Promise<Reply | undefined> {
  const args = line.split(' ')
  const reply = running?.paxos.run({
    keys: ['counter'],
    isRead: args[0] === 'GET',
    size: 100,
    run: (keyspace) => execute(keyspace, args),
  })
  return (await Promise.race([reply, scheduler.wait(8_000)])) ?? undefined
}

test('a counter never gives a number twice, on the disks of members that fail and are replaced', async (t) => {
  if (isLeftOut(t)) return
  let [count, replaced] = [0, 0]
  const runs = 10
  for (let seed = 1; seed <= runs; seed++) {
    const random = new SeededRandom(seed)
    const scheduler = new Scheduler()
    const cluster = new LeaderlessCluster(scheduler, random.fork(), 3)
    for (const member of cluster.members) await scheduler.complete(cluster.start(member))
    const numbers: number[] = []
    const endMs = scheduler.now + 10_000
    const client = async (): Promise<void> => {
      while (scheduler.now < endMs) {
        const reply = await run(scheduler, random.pick(cluster.members), 'INCR counter')
        if (typeof reply === 'bigint') numbers.push(Number(reply))
        await scheduler.wait(random.between(1, 100))
      }
    }
    const disturb = async (): Promise<void> => {
      while (scheduler.now < endMs) {
        await scheduler.wait(random.between(100, 1_500))
        const member = random.pick(cluster.members)
        const others = cluster.members.filter((one) => one !== member)
        // Losing another disk before the new node has bootstrapped could lose a majority.
        const isWhole = cluster.members.every(({ running }) => running?.store.acceptors.isBootstrapped)
        if (isWhole && random.chance(0.4)) {
          cluster.remove(member)
          await cluster.add()
          replaced++
        } else if (random.chance(0.3)) cluster.cut([member], others)
        else if (random.chance(0.4)) cluster.heal()
        else if (member.running === undefined) await cluster.start(member)
        else cluster.crash(member)
      }
      cluster.heal()
      for (const member of cluster.members) if (member.running === undefined) await cluster.start(member)
    }
    await scheduler.complete(Promise.all([client(), client(), client(), disturb()]))
    assert.equal(new Set(numbers).size, numbers.length, `seed ${seed}: a number was given twice`)
    const last = await scheduler.complete(run(scheduler, present(cluster.members[0], 'one'), 'GET counter'))
    assert(Number(last) >= Math.max(...numbers), `seed ${seed}: ${last} after ${Math.max(...numbers)}`)
    count += numbers.length
  }
  assert(count > 20 * runs && replaced > 3, `${count} numbers, ${replaced} members`)
})
