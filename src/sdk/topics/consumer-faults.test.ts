// A consumer group in virtual time, while its programs and the nodes are killed, paused and cut off.
import assert from 'node:assert/strict'
import test from 'node:test'
import { TopicProgram } from '../../../test/support/kafka/topic-programs.ts'
import { WiredBrokers } from '../../../test/support/kafka/wired-brokers.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { present, SeededRandom } from '../../base/util/index.ts'

const partitionCount = 4
const group = 'billing'

/** Sees what all programs do, and notes each broken promise. */
class Checker {
  /** By partition: all records before this offset were finished by some loop. */
  readonly finished: number[] = Array(partitionCount).fill(0)
  readonly faults: string[] = []
  repeatedCount = 0

  began(partition: number, offset: number, value: number): void {
    const finished = this.finished[partition] ?? 0
    if (value !== offset) this.faults.push(`${partition}:${offset} has the value ${value}`)
    if (offset > finished) this.faults.push(`${partition}:${offset} came before ${finished} was finished`)
    if (offset < finished) this.repeatedCount++
  }

  ended(partition: number, offset: number): void {
    this.finished[partition] = Math.max(this.finished[partition] ?? 0, offset + 1)
  }

  committed(offsets: readonly number[]): void {
    for (const [partition, finished] of this.finished.entries())
      if ((offsets[partition] ?? 0) > finished)
        this.faults.push(`${partition}:${offsets[partition]} was committed before ${finished} was finished`)
  }
}

/** A loop that never has to begin again, unless its own body fails. */
function startMember(cluster: WiredBrokers, checker: Checker, random: SeededRandom): TopicProgram {
  const program = new TopicProgram(cluster)
  const failure = new Error('the body fails')
  const loop = async (): Promise<void> => {
    for await (const { partition, offset, value } of program.topic('orders').consume({ group })) {
      checker.began(partition, offset, value)
      await program.sleep(random.unit() < 0.02 ? 2_500 : 20)
      if (random.unit() < 0.003) throw failure
      checker.ended(partition, offset)
    }
  }
  const run = (): Promise<unknown> =>
    loop().catch((error: unknown) =>
      error === failure ? run() : checker.faults.push(`a loop ended: ${error}`),
    )
  void run()
  return program
}

test('under faults, no record is lost or overtaken, and no commit is ahead of the loop', async (t) => {
  if (isLeftOut(t)) return
  const seed = Number(process.env.SEED ?? Date.now() % 1_000_000)
  t.diagnostic(`SEED=${seed}`)
  const random = new SeededRandom(seed)
  const cluster = await WiredBrokers.start(3)
  const { scheduler, network } = cluster
  const checker = new Checker()
  const shop = new TopicProgram(cluster)
  const orders = shop.topic('orders', { deliveryTimeoutMs: 300_000 })
  await scheduler.complete(orders.create({ partitions: partitionCount }))
  const members = [0, 1, 2].map(() => startMember(cluster, checker, random))
  let isOver = false
  let count = 0
  const publishing = (async () => {
    for (; !isOver; count++) {
      await Promise.all(checker.finished.map((_, partition) => orders.publish(count, { partition })))
      await shop.sleep(300)
    }
  })()
  const watching = (async () => {
    for (; !isOver; await shop.sleep(300)) checker.committed(await shop.committed(group).catch(() => []))
  })()

  const pass = (): Promise<void> => cluster.pass(random.between(1_000, 14_000))
  const anyMember = (): TopicProgram => present(members[random.between(0, members.length)], 'it runs')
  const replace = (how: 'kill' | 'crash') => async (): Promise<void> => {
    members.splice(random.between(0, members.length), 1)[0]?.machine[how]()
    await pass()
    members.push(startMember(cluster, checker, random))
  }
  const faults = [
    ...cluster.nodes.map((node, at) => async () => {
      if ((at + seed) % 2 === 0) node.machine.kill()
      else cluster.crash(node)
      await pass()
      await cluster.startAll()
    }),
    replace('kill'),
    replace('crash'),
    async () => {
      const { machine } = anyMember()
      machine.pause()
      await cluster.pass(15_000)
      machine.resume()
    },
    async () => {
      network.partition([anyMember().machine.name], ['n1', 'n2', 'n3'], 'both')
      await pass()
      network.heal()
    },
    async () => {
      for (const node of cluster.nodes) cluster.crash(node)
      await cluster.pass(45_000)
      await cluster.startAll()
    },
  ]
  while (faults.length > 0) {
    await cluster.pass(random.between(3_000, 8_000))
    await faults.splice(random.between(0, faults.length), 1)[0]?.()
  }
  isOver = true
  await scheduler.complete(Promise.all([publishing, watching]), 120_000)
  const isCommitted = async (): Promise<boolean> => {
    await cluster.pass(1_000)
    const offsets = await scheduler.complete(shop.committed(group))
    return checker.faults.length > 0 || checker.finished.every((_, partition) => offsets[partition] === count)
  }
  await cluster.eventually(isCommitted, 'the group has committed all records', 120_000)
  assert.deepEqual(checker.faults, [])
  assert.deepEqual(checker.finished, Array(partitionCount).fill(count))
  t.diagnostic(`${partitionCount * count} records, ${checker.repeatedCount} of them repeated`)
})
