// A data node has the only replicas of some groups, and is away for longer than the retention of the backup.
import assert from 'node:assert/strict'
import test from 'node:test'
import {
  emptyBytes,
  present,
  QuorateError,
  SeededRandom,
  utf8Decode,
  utf8Encode,
} from '../../../src/base/util/index.ts'
import { movedTo, type Placement, placementChange } from '../../../src/cluster/placement/index.ts'
import { partitionName, type Topic } from '../../../src/kafka/broker/index.ts'
import { writeBatch } from '../../../src/kafka/codec/index.ts'
import { slotOf } from '../../../src/kafka/state/index.ts'
import { redisGroupNumber } from '../../../src/redis-raft/service/index.ts'
import { contentLines } from '../../../src/server/backup/files/index.ts'
import { temporaryDirectory } from '../../processes/harness.ts'
import { CountingWorker, countedPartitions } from '../../support/kafka/counting-worker.ts'
import { isLeftOut } from '../../support/slow.ts'
import { BackedUpCluster } from './backed-up-cluster.ts'
import { Clients } from './counters.ts'
import { SavingClient } from './saved-by-hand.ts'

const flags = ['--heartbeat-interval=500', '--election-timeout=2500', '--redis-mode=consistent']
const timeoutMs = 3_000
/** One in the first shard, and one in the last. */
const [firstKey, lastKey] = ['{06S}', '{6ZJ}']

class Story {
  readonly cluster = new BackedUpCluster(1, flags)
  readonly clients = new Clients(this.cluster, new SeededRandom(1))
  /** The groups on d1. */
  lost: readonly number[] = []

  get topic(): Topic {
    return present(this.cluster.wired('n1').broker.topic('orders'), 'the topic exists')
  }

  get status(): ReturnType<NonNullable<ReturnType<BackedUpCluster['wired']>['backupSchedule']>['status']> {
    return present(this.cluster.wired('n1').backupSchedule, 'it backs up').status()
  }

  /** By slot. */
  get #coordinators(): readonly number[] {
    return JSON.parse(
      utf8Decode(this.cluster.wired('n1').catalog.get('coordinators')?.value ?? emptyBytes) ?? '',
    ).groups
  }

  /** d1 gets a partition, a coordinator, the Redis databases and the first shard. d2 gets the other groups. */
  async start(isFirstLost: boolean): Promise<void> {
    const { cluster, clients } = this
    cluster.retentionMs = 1
    cluster.intervalMs = 8_000
    await cluster.startAll()
    await cluster.createTopic(countedPartitions.length)
    await this.do(clients.redis(7000, `SET ${firstKey} 0`))
    await this.do(clients.redis(6379, 'SELECT 1', 'SET count 0'))
    await cluster.ask((control) => control.configure({ isPaused: true }))
    await cluster.addDataNodes(['d1', 'd2'], flags)
    await this.#place((placement) =>
      placement.number === 1 ? { ...placement, split: { child: 2 } } : placement,
    )
    const [shard] = await this.do(
      present(cluster.wired('n1').redis, 'it serves').sharded.settled(() => false),
    )
    const isOther = (number: number): boolean => number !== 1
    const groups = isFirstLost
      ? [1]
      : [this.topic.partitions, this.#coordinators].flatMap((numbers) => numbers.find(isOther) ?? [])
    this.lost = [...groups, present(shard, 'there are shards').group.number, redisGroupNumber]
    await this.#place((placement) => {
      const voter = cluster.idOf(this.lost.includes(placement.number) ? 'd1' : 'd2')
      return { ...movedTo(placement, [voter], 'test'), copies: 1, isPinned: true }
    })
  }

  async #place(change: (placement: Placement) => Placement): Promise<void> {
    const { cluster } = this
    const { catalog, cluster: parts } = cluster.wired('n1')
    await cluster.until(
      () => cluster.placements.some(({ number }) => number === 1),
      'the groups are placed',
      30_000,
    )
    const changes = cluster.placements.map((each) =>
      placementChange(change(each), parts.placements.versionOf(each.number)),
    )
    await this.do(catalog.commit(changes, { timeoutMs }))
    await cluster.until(
      () => cluster.placements.every(({ former, split }) => !former && !split),
      'the groups rest',
      60_000,
    )
  }

  /** The names whose consumer group and transactions are both coordinated on d1, or both on d2. */
  namesAt(isLost: boolean): string[] {
    const fits = (name: string): boolean =>
      [name, `producer of ${name}`].every(
        (id) => this.lost.includes(this.#coordinators[slotOf(id)] ?? 1) === isLost,
      )
    return Array.from({ length: 100 }, (_, at) => 'worker'.padEnd(6 + at, 's')).filter(fits)
  }

  commit(group: string, partition: number, offset: number): Promise<void> {
    const committed = {
      partition: partitionName(this.topic, partition),
      offset,
      leaderEpoch: -1,
      metadata: '',
    }
    return this.do(this.clients.anywhere(({ broker }) => broker.groups.commit(group, [committed], timeoutMs)))
  }

  do<Result>(work: Promise<Result>): Promise<Result> {
    return this.cluster.scheduler.complete(work)
  }

  isLost(partition: number): boolean {
    return this.lost.includes(this.topic.partitions[partition] ?? 0)
  }

  /** Writes `value` to all data, or only to that on d2. */
  async write(value: string, hasLost: boolean): Promise<void> {
    const { clients, topic } = this
    const batch = writeBatch([{ value: utf8Encode(value) }], { timestamp: 1_700_000_000_000 })
    const writes = countedPartitions
      .filter((partition) => hasLost || !this.isLost(partition))
      .map((partition) =>
        clients.anywhere(async ({ broker }) => {
          const [result] = await broker.append([{ topic, partition, batch }], timeoutMs)
          if (result?.errorCode !== 0) throw new QuorateError('not-leader', 'another node leads')
        }),
      )
    const ofLost = hasLost
      ? [
          clients.redis(7000, `SET ${firstKey} ${value}`),
          clients.redis(6379, 'SELECT 1', `SET count ${value}`),
        ]
      : []
    await this.do(Promise.all([...writes, ...ofLost, clients.redis(7000, `SET ${lastKey} ${value}`)]))
  }

  async until(holds: () => boolean | Promise<boolean>, claim: string): Promise<void> {
    for (const endMs = this.cluster.wallMs + 90_000; !(await holds()); await this.cluster.pass(100))
      assert.ok(this.cluster.wallMs < endMs, `not in time: ${claim}. ${this.status.problem}`)
  }

  async untilSaved(): Promise<void> {
    const { wallMs } = this.cluster
    await this.until(() => this.cluster.savedMs > wallMs + 100, 'the backup catches up')
  }

  /** Clients write `value` until all retained bases have begun after now. */
  async untilBasesExpire(value: string): Promise<void> {
    const { cluster } = this
    const { wallMs } = cluster
    const hasExpired = async (): Promise<boolean> => {
      await this.do(this.clients.redis(7000, `SET ${lastKey} ${value}`))
      await cluster.pass(1_000)
      return (await cluster.store.index()).backups.every(({ beganMs }) => beganMs > wallMs)
    }
    await this.until(hasExpired, 'the bases expire')
  }

  /** The values of the lost data and of the other data in a restore. All their parts must agree. */
  async restored(): Promise<
    Awaited<ReturnType<BackedUpCluster['restore']>> & Record<'lost' | 'others' | 'lines', string>
  > {
    const { restored, manifest } = await this.cluster.restore(undefined)
    const clients = new Clients(restored, new SeededRandom(1))
    const read = async (isLost: boolean, redis: readonly Promise<unknown>[]): Promise<string> => {
      const partitions = countedPartitions.filter((partition) => this.isLost(partition) === isLost)
      const lists = await Promise.all(partitions.map((partition) => clients.values('orders', partition)))
      const [list = [], ...others] = lists
      for (const other of others) assert.deepEqual(other, list)
      for (const value of await Promise.all(redis))
        assert.equal(
          value ?? undefined,
          list.findLast((each) => each.length === 1),
        )
      return list.join()
    }
    const [lost, others] = await restored.scheduler.complete(
      Promise.all([
        read(true, [clients.redis(7000, `GET ${firstKey}`), clients.redis(6379, 'SELECT 1', 'GET count')]),
        read(false, [clients.redis(7000, `GET ${lastKey}`)]),
      ]),
    )
    return { restored, manifest, lost, others, lines: contentLines(manifest).join('\n') }
  }
}

test('the backup goes on without offline groups, keeps their data beyond its retention, and catches up', async (t) => {
  if (isLeftOut(t)) return
  const story = new Story()
  const { cluster, clients } = story
  await story.start(false)
  const partition = countedPartitions.findIndex((each) => story.isLost(each))
  await story.untilSaved()
  await story.write('a', true)
  const [online, reader] = story.namesAt(false)
  const [offline] = story.namesAt(true)
  assert.ok(online && reader && offline)
  await story.commit(offline, partition, 1)
  const worker = new CountingWorker(clients.kafka(), online)
  await story.do(worker.open().then(() => worker.begin()))
  await story.untilSaved()

  // The backup lacks these last writes, but has an offset beyond them.
  const lastMs = cluster.savedMs
  await story.write('b', true)
  await story.commit(reader, partition, 3)
  cluster.crash(cluster.named('d1'))
  assert.equal(cluster.savedMs, lastMs)
  // Neither of these transactions can end.
  void worker.end(true).catch(() => undefined)
  const linked = { topic: 'orders', partition, value: utf8Encode('linked') }
  void cluster
    .wired('n1')
    .transact({ kind: 'transaction', compare: [], success: [], failure: [] }, [linked], { timeoutMs })
    .catch(() => undefined)
  await story.write('c', false)
  await story.untilSaved()
  const named = new RegExp(
    `group ${story.lost[0]} as of ${new Date(lastMs).toJSON().slice(0, 19)}.*: orders \\(partitions? ${partition}`,
  )
  const check = async (): Promise<void> => {
    const { restored, manifest, lost, others, lines } = await story.restored()
    assert.deepEqual(
      manifest.parts.older?.map(({ group }) => group),
      story.lost,
    )
    assert.deepEqual([lost, others], ['a', `a,${online} 0,b,c`])
    assert.match(lines, named)
    const reads = [reader, offline].map((name) => restored.wired('n1').broker.groups.offsets(name, timeoutMs))
    const offsets = await restored.scheduler.complete(Promise.all(reads))
    assert.deepEqual(
      offsets.map(({ committed }) => committed[0]?.offset),
      [2, 1],
    )
  }
  await check()
  await story.untilBasesExpire('c')
  await check()
  assert.partialDeepStrictEqual(story.status, { offlineGroups: 4, failures: 1 })
  assert.match(story.status.problem ?? '', named)
  assert.ok(story.status.ageMs >= cluster.wallMs - lastMs - 100)
  await assert.rejects(
    new SavingClient(cluster, 'n1').save(temporaryDirectory(t)),
    /nothing is saved, because these groups are offline/,
  )

  const restarts: unknown[] = []
  cluster.logged = (_, event, fields) => event === 'backup-series-restarted' && restarts.push(fields?.kinds)
  await cluster.startAll()
  await story.until(
    () => story.status.offlineGroups === 0 && story.status.problem === undefined,
    'the groups return',
  )
  await story.write('d', true)
  await story.untilSaved()
  const { restored, manifest } = await cluster.restore(undefined)
  const values = await restored.scheduler.complete(
    new Clients(restored, new SeededRandom(1)).values('orders', partition),
  )
  assert.deepEqual(values.sort(), ['a', 'b', 'd', 'linked', `${online} 0`])
  assert.deepEqual([manifest.parts.older, restarts], [undefined, []])
})

test('a first backup begins without the offline coordinator, and saves it in full when it returns', async (t) => {
  if (isLeftOut(t)) return
  const story = new Story()
  const { cluster, clients } = story
  await story.start(true)
  await story.untilSaved()
  await story.write('a', true)
  const worker = new CountingWorker(clients.kafka(), 'worker')
  await story.do(
    worker
      .open()
      .then(() => worker.begin())
      .then(() => worker.end(true)),
  )
  cluster.crash(cluster.named('d1'))
  cluster.objects.objects.clear()
  await story.until(() => story.status.offlineGroups === 3, 'the backup begins anew')
  const without = await story.restored()
  assert.deepEqual([without.lost, without.others], ['', 'a,worker 0'])
  assert.match(
    without.lines,
    /group 1 without a copy: orders .*, the offsets and transactions that it coordinates/,
  )

  await cluster.startAll()
  await story.until(() => story.status.offlineGroups === 0, 'the groups return')
  await story.untilSaved()
  const whole = await story.restored()
  assert.deepEqual([whole.lost, whole.others], ['a,worker 0', 'a,worker 0'])
  assert.doesNotMatch(whole.lines, /offline/)
})
