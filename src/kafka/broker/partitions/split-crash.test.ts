// A split of a partition group, with a power cut or a full disk at its operations on the disk.
import assert from 'node:assert/strict'
import test from 'node:test'
import { recordFrom } from '../../../../test/support/broker/compacted-partition.ts'
import { isLeftOut } from '../../../../test/support/slow.ts'
import { holders, SplitMachines } from '../../../../test/support/split-machines.ts'
import { timeoutMs } from '../../../../test/support/topic-machines.ts'
import { isQuorateError, utf8Encode } from '../../../base/util/index.ts'
import type { TransactionOperation } from '../../../etcd/mvcc/index.ts'
import { writeBatch } from '../../codec/index.ts'
import type { Topic } from '../index.ts'

/** `SPLIT_STRIDE=1` tries every operation. */
const stride = Number(process.env.SPLIT_STRIDE ?? 17)
const noChange: TransactionOperation = { kind: 'transaction', compare: [], success: [], failure: [] }
const numbered = writeBatch([{ value: utf8Encode('once') }], {
  timestamp: 1,
  producerId: 7,
  producerEpoch: 0,
  baseSequence: 0,
})
const compaction = { 'cleanup.policy': 'compact', 'segment.bytes': '100', 'min.cleanable.dirty.ratio': '0' }

/** A group with every kind of state that a split carries over. */
class Story {
  readonly cluster: SplitMachines
  readonly #plain: Topic
  readonly #compacted: Topic

  private constructor(cluster: SplitMachines, plain: Topic, compacted: Topic) {
    this.cluster = cluster
    this.#plain = plain
    this.#compacted = compacted
  }

  static async begin(): Promise<Story> {
    const cluster = await SplitMachines.of(3)
    const story = new Story(
      cluster,
      await cluster.create('plain', 3),
      await cluster.create('state', 1, compaction),
    )
    for (const text of ['a=1', 'a=2', 'b=1'])
      await story.#append(story.#compacted, 0, writeBatch([recordFrom(text)], { timestamp: 1 }))
    await cluster.until(() => cluster.count('partition-compacted') === 3, 'all replicas have compacted')
    // A restart begins at this snapshot, which refers to files that will leave.
    await story.#append(story.#plain, 0, numbered)
    for (const name of holders) cluster.nodeOf(name).shortenLog()
    await cluster.until(
      () => holders.every((name) => cluster.count(`${name} snapshot-saved`) > 0),
      'it is saved',
    )
    await cluster.scheduler.run(1_000)
    return story
  }

  async #append(wanted: Topic, partition: number, batch: Uint8Array): Promise<number | undefined> {
    const { cluster } = this
    const topic = cluster.current(wanted)
    await cluster.until(() => cluster.leaderOf(topic, partition) !== undefined, 'the partition has a leader')
    const broker = cluster.brokerOf(cluster.leaderOf(topic, partition) ?? '')
    const [result] = await cluster.run(() => broker.append([{ topic, partition, batch }], timeoutMs))
    return result?.baseOffset
  }

  /** `disturb` is called when the split is ordered, and resolves when all nodes run again. */
  async split(disturb: () => Promise<void>): Promise<void> {
    const { cluster } = this
    const share = { group: 'jobs', version: 0, state: utf8Encode('far') }
    await cluster.run(() => cluster.brokerOf('n1').shares.save(this.#plain, 0, share, timeoutMs))
    const producer = await cluster.initProducer()
    await cluster.produce(producer)
    await cluster.orderSplit(1, 2, [cluster.topic, [1, 2]], [this.#plain, [0, 2]], [this.#compacted, [0]])
    const sent = this.#sendWithKeys()
    await disturb()
    await cluster.awaitSplit(2)
    await cluster.scheduler.run(3_000)
    cluster.sendEnd(producer, true)
    await cluster.until(() => cluster.markers() === 3, 'the transaction has ended in both groups')
    assert.equal(await this.#append(this.#plain, 0, numbered), 0, 'the retry is recognised')
    await cluster.until(() => cluster.coreOf('n1').catalog.entries('outbox/').length === 0, 'nothing waits')
    await this.#check(sent)
    await cluster.stop()
  }

  /** Sends records through the outbox, to a partition of each group. Returns the values that are acknowledged. */
  #sendWithKeys(): readonly number[] {
    const { cluster } = this
    const acknowledged: number[] = []
    for (let value = 0; value < 8; value++) {
      cluster.scheduler.after(20 * value, () => {
        if (!cluster.running.includes('n3')) return
        const records = [1, 2].map((partition) => ({
          topic: 'plain',
          partition,
          value: utf8Encode(`${value}`),
        }))
        cluster
          .transactOn('n3')(noChange, records, { timeoutMs })
          .then(
            () => acknowledged.push(value),
            (error: unknown) => assert.ok(isQuorateError(error), String(error)),
          )
      })
    }
    return acknowledged
  }

  async #check(acknowledged: readonly number[]): Promise<void> {
    const { cluster } = this
    const plain = cluster.current(this.#plain)
    assert.deepEqual(plain.partitions, [2, 1, 2])
    const delivered = await cluster.valuesOn('n1', plain, 1)
    assert.equal(new Set(delivered).size, delivered.length)
    for (const value of acknowledged) assert.ok(delivered.includes(`${value}`), `${value} was delivered`)
    for (const name of holders) {
      assert.deepEqual(await cluster.valuesOn(name, plain, 0), ['once'])
      assert.deepEqual(await cluster.valuesOn(name, plain, 2), delivered)
      for (const partition of [0, 1, 2])
        assert.deepEqual(await cluster.valuesOn(name, cluster.topic, partition), ['x', 'commit'])
      assert.deepEqual(await cluster.valuesOn(name, this.#compacted, 0), ['2', '1'])
      assert.deepEqual(cluster.brokerOf(name).shares.find(plain, 0, 'jobs')?.state, utf8Encode('far'))
      assert.deepEqual(cluster.directoriesOf(name, plain, 0), [2])
    }
    assert.equal(cluster.count('partition-files-received'), 0, 'no files were copied')
    assert.equal(cluster.count('partition-compacted'), 3, 'nothing was compacted again')
  }
}

test('a split loses nothing if all power fails between the move of the files and the snapshots', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.begin()
  const { cluster } = story
  await story.split(async () => {
    const disk = cluster.diskOf('n1')
    await cluster.until(() => disk.paths('durable').some((path) => path.includes('/topics/2/')), 'files move')
    for (const name of holders) cluster.crash(name)
    await cluster.start()
  })
})

for (const victims of [['n1'], ['n2'], holders])
  test(`a split loses nothing, whenever the power of ${victims.join(', ')} fails`, async (t) => {
    if (isLeftOut(t)) return
    const [first = ''] = victims
    for (let step = victims.length, isOver = false; !isOver; step += stride) {
      const story = await Story.begin()
      const { cluster } = story
      const disk = cluster.diskOf(first)
      const startCount = cluster.count(`${first} snapshot-saved`)
      t.diagnostic(`operation ${step}`)
      await story.split(async () => {
        const end = disk.operationCount + step
        const isSaved = (): boolean => cluster.count(`${first} snapshot-saved`) > startCount
        const isFinished = (): boolean => cluster.placement(2) !== undefined && isSaved()
        await cluster.until(() => disk.operationCount >= end || isFinished(), `operation ${step}`)
        isOver = isFinished()
        for (const name of victims) cluster.crash(name)
        await cluster.start(victims)
      })
    }
  })

test('files that a crash left with the child are deleted when both groups have moved away', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await SplitMachines.of(4)
  await cluster.append(cluster.topic, 1, 'a')
  await cluster.orderSplit(1, 2, [cluster.topic, [1]])
  const disk = cluster.diskOf('n3')
  await cluster.until(() => disk.paths('durable').some((path) => path.includes('/topics/2/')), 'files move')
  cluster.crash('n3')
  await cluster.awaitSplit(2)
  for (const number of [2, 1]) await cluster.move(number, ['n1', 'n2', 'n4'])
  // The parent cannot apply the entry again before its node knows of the moves.
  disk.failNext({ operation: 'list', path: '/topics/1', code: 'disk-failed' })
  await cluster.start(['n3'])
  await cluster.until(
    () => !disk.paths('cached').some((path) => path.includes('/topics/')),
    'n3 has no files',
  )
  assert.equal(cluster.count('n3 group-seeded'), 0)
  await cluster.stop()
})

test('a lagging replica that crashes after the move of its files catches up, also by a snapshot', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await SplitMachines.of(3)
  const append = async (value: string, savers: readonly string[] = []): Promise<void> => {
    for (const partition of [0, 1]) await cluster.append(cluster.topic, partition, value)
    for (const name of savers) cluster.nodeOf(name).shortenLog()
    await cluster.scheduler.run(3_000)
  }
  await append('a', holders)
  cluster.crash('n3')
  await append('b')
  await cluster.orderSplit(1, 2, [cluster.topic, [1]])
  await cluster.awaitSplit(2)
  await append('c')
  const disk = cluster.diskOf('n3')
  await cluster.start(['n3'])
  await cluster.until(() => disk.paths('durable').some((path) => path.includes('/topics/2/')), 'files move')
  cluster.crash('n3')
  for (const value of ['d', 'e']) await append(value, ['n1', 'n2'])
  // They would send the entries from their memory.
  await cluster.stop()
  await cluster.start(['n1', 'n2'])
  await cluster.scheduler.run(4_000)
  await cluster.start(['n3'])
  for (const partition of [0, 1]) {
    assert.deepEqual(await cluster.valuesOn('n3', cluster.topic, partition), [...'abcde'])
    await cluster.scheduler.run(3_000)
    assert.deepEqual(cluster.directoriesOf('n3', cluster.topic, partition), [partition + 1])
  }
  assert.ok(cluster.count('n3 snapshot-installed') > 0)
  await cluster.stop()
})

test('a split goes on after a full disk', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.begin()
  const { cluster } = story
  await story.split(async () => {
    cluster.diskOf('n1').failNext({ operation: 'rename', nth: 2, path: '/topics/', code: 'disk-full' })
    cluster.diskOf('n2').failNext({ operation: 'syncDirectory', path: '/topics/2', code: 'disk-full' })
    cluster.diskOf('n3').failNext({ operation: 'write', path: '.saving', code: 'disk-full' })
    await cluster.until(() => cluster.count(' disk-full') >= 2, 'the disks are full')
  })
})
