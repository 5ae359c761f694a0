// Members join and leave simulated clusters while producers write to all partitions of a topic.
import assert from 'node:assert/strict'
import test from 'node:test'
import { isLeftOut } from '../../../test/support/slow.ts'
import { TopicMachines, timeoutMs } from '../../../test/support/topic-machines.ts'
import { isQuorateError, present, utf8Encode } from '../../base/util/index.ts'
import { writeBatch } from '../codec/index.ts'
import type { Topic } from './index.ts'

const partitionCount = 12
const all = Array.from({ length: partitionCount }, (_, i) => i)
const stepMs = 50

test('a fourth member takes over a quarter of the partitions under load, and the others stay where they are', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await Writing.start(['n1', 'n2', 'n3'])
  const before = cluster.epochs()
  await cluster.machines.join('n4')
  await cluster.until(() => cluster.isSettled, 'the leaders are spread anew')
  await cluster.machines.scheduler.run(1_000)
  const after = cluster.epochs()
  const moved = all.filter((partition) => before[partition] !== after[partition])
  assert.equal(moved.length, partitionCount / 4, `${before} became ${after}`)
  assert.ok(moved.every((partition) => after[partition]?.startsWith('n4 ') === true))
  // Each producer asked the old leader once, and then looked for the new one.
  assert.ok(cluster.refusals <= 2 * moved.length, `${cluster.refusals} refusals`)
  for (const partition of moved) {
    const [old = ''] = before[partition]?.split(' ') ?? []
    await assert.rejects(cluster.read(old, partition), { code: 'not-leader' })
  }
  await cluster.checkRecords()
})

test('when a member leaves, only its partitions move, and only once', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await Writing.start(['n1', 'n2', 'n3'])
  const before = cluster.epochs()
  await cluster.machines.leave('n2')
  await cluster.until(() => cluster.isSettled, 'the leaders are spread anew')
  await cluster.machines.scheduler.run(1_000)
  const after = cluster.epochs()
  for (const partition of all) {
    const [was = '', is = ''] = [before[partition], after[partition]]
    if (was.startsWith('n2 ')) assert.equal(termOf(is), termOf(was) + 1, `${was} became ${is}`)
    else assert.equal(is, was)
  }
  await cluster.checkRecords()
})

for (const victim of ['the source', 'the target', 'the leader of group 0'] as const)
  test(`${victim} is killed while partitions move: each has one owner, and nothing is lost`, async (t) => {
    if (isLeftOut(t)) return
    for (const delayMs of [0, 50, 100, 150, 200, 300, 500]) {
      const cluster = await Writing.start(['n1', 'n2', 'n3'])
      await cluster.machines.join('n4')
      await cluster.until(() => cluster.planned().includes('n4'), 'the new member is to lead')
      await cluster.machines.scheduler.run(delayMs)
      const source = all.map((partition) => cluster.leader(partition)).find((name) => name !== 'n4')
      const names = {
        'the source': source,
        'the target': 'n4',
        'the leader of group 0': cluster.leaderOfGroupZero,
      }
      const killed = present(names[victim], 'the victim runs')
      cluster.machines.kill(killed)
      await cluster.machines.scheduler.run(3_000)
      await cluster.machines.start([killed])
      await cluster.until(() => cluster.isSettled, `all partitions are where they should be, ${delayMs} ms`)
      await cluster.checkRecords()
    }
  })

function termOf(epoch: string): number {
  return Number(epoch.split(' ')[1])
}

/** One idempotent producer for each partition, which retries a record until that is acknowledged. */
class Writing {
  readonly machines: TopicMachines
  /** Responses of members that do not lead. */
  refusals = 0
  readonly #topic: Topic
  readonly #acknowledged: number[] = all.map(() => 0)
  /** The leader to which each producer sends, as it has learned from some member. */
  readonly #known: (string | undefined)[] = all.map(() => undefined)
  /** When the request that is on its way was sent. */
  readonly #sentMs: (number | undefined)[] = all.map(() => undefined)
  #isOver = false

  static async start(names: readonly string[]): Promise<Writing> {
    const machines = new TopicMachines(names, {}, partitionCount)
    await machines.start()
    const created = { name: 'orders', partitions: partitionCount, configuration: {} }
    const topic = await machines.run(() => machines.brokerOf('n1').createTopic(created, timeoutMs))
    const writing = new Writing(machines, topic)
    await writing.until(() => writing.isSettled, 'the leaders are spread')
    writing.#sendAll()
    await machines.scheduler.run(500)
    return writing
  }

  private constructor(machines: TopicMachines, topic: Topic) {
    this.machines = machines
    this.#topic = topic
  }

  async until(isReached: () => boolean, what: string): Promise<void> {
    const { scheduler } = this.machines
    for (const endMs = scheduler.now + 60_000; !isReached(); await scheduler.run(stepMs)) {
      assert.ok(scheduler.now < endMs, `${what}, in time: ${this.epochs()}; planned ${this.planned()}`)
    }
  }

  #sendAll(): void {
    if (this.#isOver) return
    for (const partition of all) this.#send(partition)
    this.machines.scheduler.after(stepMs, () => this.#sendAll())
  }

  #send(partition: number): void {
    const { scheduler } = this.machines
    const sentMs = this.#sentMs[partition]
    if (sentMs !== undefined && scheduler.now < sentMs + timeoutMs) return
    const name = this.#known[partition] ?? this.leader(partition)
    const isRunning = name !== undefined && this.machines.running.includes(name)
    this.#known[partition] = isRunning ? name : undefined
    if (!isRunning) return
    this.#sentMs[partition] = scheduler.now
    const sequence = this.#acknowledged[partition] ?? 0
    const batch = writeBatch([{ value: utf8Encode(`${sequence}`) }], {
      timestamp: 1,
      producerId: 1_000 + partition,
      producerEpoch: 0,
      baseSequence: sequence,
    })
    const isCurrent = (): boolean => this.#acknowledged[partition] === sequence
    this.machines
      .brokerOf(name)
      .append([{ topic: this.#topic, partition, batch }], timeoutMs)
      .then(([result]) => {
        assert.equal(result?.errorCode, 0)
        assert.equal(result.baseOffset, sequence)
        if (!isCurrent()) return
        this.#acknowledged[partition] = sequence + 1
        this.#sentMs[partition] = undefined
      })
      .catch((error: unknown) => {
        if (!isQuorateError(error)) throw error
        if (error.code === 'not-leader') this.refusals++
        if (!isCurrent()) return
        this.#known[partition] = undefined
        this.#sentMs[partition] = undefined
      })
  }

  /** The member that serves this partition. */
  leader(partition: number): string | undefined {
    return this.machines.leaderOf(this.#topic, partition)
  }

  async read(name: string, partition: number): Promise<void> {
    await this.machines.run(() => this.machines.brokerOf(name).read(this.#topic, partition, 0, 1_000))
  }

  /** Leader and term of each partition. */
  epochs(): string[] {
    return all.map((partition) => {
      const leader = this.leader(partition)
      if (leader === undefined) return '- 0'
      return `${leader} ${this.machines.brokerOf(leader).leaderOf(this.#topic, partition).epoch}`
    })
  }

  /** The member that should lead each partition, as the catalog says. */
  planned(): string[] {
    const name = present(this.machines.running[0], 'a member runs')
    const { placements } = this.machines.placementOf(name)
    return this.#topic.partitions.map((group) => {
      const leader = placements.get(group)?.leader ?? 0n
      return this.machines.nameOf(leader) ?? `${leader}`
    })
  }

  get leaderOfGroupZero(): string | undefined {
    return this.machines.running.find((name) => this.machines.nodeOf(name).group.isSettledLeader)
  }

  /** Each partition is served by the planned member and by no other, and the members have equal shares. */
  get isSettled(): boolean {
    const planned = this.planned()
    const { running, names } = this.machines
    const shares = names.map((name) => planned.filter((each) => each === name).length)
    const isOwned = all.every((partition) => {
      const owners = running.filter((name) => this.machines.serves(name, this.#topic, partition))
      return owners.length === 1 && owners[0] === planned[partition]
    })
    return isOwned && Math.max(...shares) - Math.min(...shares) <= 1
  }

  /** Every acknowledged record is there once, and in order. Only the last of the other records may be present. */
  async checkRecords(): Promise<void> {
    this.#isOver = true
    for (const partition of all) {
      const values = await this.machines.valuesOf(this.#topic, partition)
      const acknowledged = this.#acknowledged[partition] ?? 0
      assert.deepEqual(
        values,
        Array.from(values, (_, i) => `${i}`),
      )
      assert.ok(acknowledged > 10, `${acknowledged} records were acknowledged`)
      assert.ok(values.length - acknowledged <= 1 && values.length >= acknowledged)
    }
    await this.machines.stop()
  }
}
