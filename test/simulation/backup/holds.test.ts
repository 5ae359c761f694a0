// Backups read while their groups get other leaders, move and split, and while records are deleted and compacted.
// SIMULATION_SEED selects the runs: 1,2,3.
import assert from 'node:assert/strict'
import test from 'node:test'
import { present, SeededRandom, utf8Decode } from '../../../src/base/util/index.ts'
import { type BackupRow, type PartitionRow, withBeginning } from '../../../src/kafka/backup/index.ts'
import { type OpenTopics, partitionName, type TopicConfiguration } from '../../../src/kafka/broker/index.ts'
import { readRecords, writeBatch } from '../../../src/kafka/codec/index.ts'
import { recordFrom } from '../../support/broker/compacted-partition.ts'
import { SpreadCluster } from '../../support/kafka/spread-cluster.ts'
import { isLeftOut } from '../../support/slow.ts'

const seeds = (process.env.SIMULATION_SEED ?? '1').split(',').map(Number)
const timeoutMs = 20_000
const dataNodes = ['d1', 'd2', 'd3', 'd4']
const faults = ['failover', 'move', 'split', 'restart'] as const
const queue = { 'retention.ms': '-1' }
const compacted = { 'cleanup.policy': 'compact', 'segment.ms': '1000', 'min.cleanable.dirty.ratio': '0' }

/** One partition of a cluster whose only voter saves it, and has no replica of it. */
class Run {
  readonly cluster: SpreadCluster
  readonly random: SeededRandom
  /** All records by offset, as `KEY=VALUE`. A tombstone has only its key. */
  readonly written: string[] = []
  compactionCount = 0
  installCount = 0
  readonly #partition: number

  static async start(configuration: TopicConfiguration, seed: number): Promise<Run> {
    return new Run(await SpreadCluster.start(configuration, seed), seed)
  }

  private constructor(cluster: SpreadCluster, seed: number) {
    this.cluster = cluster
    this.random = new SeededRandom(seed)
    this.#partition = cluster.farPartition
    cluster.logged = (_, event) => {
      if (event === 'partition-compacted') this.compactionCount++
      if (event === 'partition-files-received') this.installCount++
    }
  }

  get backups(): ReturnType<SpreadCluster['wired']>['broker']['backups'] {
    return this.cluster.wired('n1').broker.backups
  }

  get group(): number {
    return present(this.cluster.topic.partitions[this.#partition], 'the partition exists')
  }

  get name(): string {
    return partitionName(this.cluster.topic, this.#partition)
  }

  /** From then on, a restart begins at a snapshot, and a new replica gets one. */
  async shortenLogs(): Promise<void> {
    for (const node of this.cluster.nodes)
      node.configure = (config) => ({ ...config, snapshotLogBytesMin: 0 })
    await this.inject('restart')
  }

  /** Each record gets a segment. */
  async write(...texts: readonly string[]): Promise<void> {
    const { cluster } = this
    for (const text of texts) {
      const batch = writeBatch([recordFrom(text)], { timestamp: 1_700_000_000_000 })
      const append = { topic: cluster.topic, partition: this.#partition, batch }
      const { baseOffset } = await cluster.complete(
        cluster.wired('n1').broker.appendAnywhere(append, timeoutMs),
      )
      assert.equal(baseOffset, this.written.length)
      this.written.push(text)
      await cluster.scheduler.run(1_100)
    }
  }

  async deleteAll(): Promise<void> {
    const { broker } = this.cluster.wired(this.#leader)
    await this.cluster.complete(broker.deleteRecords(this.cluster.topic, this.#partition, -1, timeoutMs))
  }

  async inject(fault: (typeof faults)[number]): Promise<void> {
    const { cluster, group } = this
    if (fault === 'failover') await cluster.failOver(group)
    if (fault === 'split') await cluster.split(group, this.#partition)
    if (fault === 'move') {
      const [stranger] = dataNodes.filter(
        (name) => cluster.wired(name).cluster.replicas.get(group) === undefined,
      )
      const staying = dataNodes.filter((name) => name !== stranger && name !== this.#leader)
      await cluster.move(group, [stranger, ...staying].join(' '))
    }
    if (fault === 'restart') {
      for (const name of dataNodes) cluster.crash(cluster.named(name))
      await cluster.startAll()
    }
    await cluster.untilPlaced()
    await cluster.scheduler.run(3_000)
  }

  rowIn(rows: Iterable<BackupRow>): PartitionRow {
    const row = [...rows].filter((each) => each.kind === 'partition').find(({ name }) => name === this.name)
    return present(row, 'the backup has the partition')
  }

  /** The first batch from `offset` on. */
  async read(source: Pick<OpenTopics, 'read'>, offset: number, end: number): Promise<Map<number, string>> {
    const part = await this.cluster.complete(source.read(this.name, { offset, end, bytesMax: 1 }))
    const records = present(part, 'the topic exists').batches.flatMap((batch) => readRecords(batch))
    const textOf = (...parts: (Uint8Array | undefined)[]): string =>
      parts.flatMap((bytes) => (bytes === undefined ? [] : utf8Decode(bytes))).join('=')
    return new Map(records.map(({ offset: at, key, value }) => [at, textOf(key, value)]))
  }

  /** The segments of the partition that any data node has on its disk. */
  get storedCount(): number {
    const paths = dataNodes.flatMap((name) => this.cluster.named(name).machine.disk.paths('cached'))
    return paths.filter((path) => path.includes(this.name) && path.endsWith('.log')).length
  }

  get #leader(): string {
    return present(this.cluster.leaderOf(this.group), 'the group has a leader')
  }
}

function shuffled(random: SeededRandom): (typeof faults)[number][] {
  const ranked = faults.map((fault) => ({ fault, rank: random.unit() }))
  return ranked.sort((left, right) => left.rank - right.rank).map(({ fault }) => fault)
}

function stateOf(texts: Iterable<string>): Map<string, string> {
  const state = new Map<string, string>()
  for (const [key = '', value] of Array.from(texts, (text) => text.split('='))) {
    if (value === undefined) state.delete(key)
    else state.set(key, value)
  }
  return state
}

for (const seed of seeds) {
  test(`a base gets the records that are deleted while their group changes, seed ${seed}`, async (t) => {
    if (isLeftOut(t)) return
    const run = await Run.start(queue, seed)
    const { cluster, backups, written } = run
    await run.shortenLogs()
    await run.write('a=0')
    const first = await cluster.complete(backups.open(timeoutMs))
    for (const fault of shuffled(run.random)) {
      await run.deleteAll()
      await run.write(`${fault}=1`)
      await run.inject(fault)
      assert.equal(run.storedCount, 3 * written.length, `after a ${fault}, each replica has all segments`)
    }
    const last = await cluster.complete(backups.open(timeoutMs))
    const { start, end } = run.rowIn(withBeginning([...first.rows], [...last.rows]))
    await run.deleteAll()
    const saved: string[] = []
    for (let offset = start; offset < end; offset++) {
      if (offset < 2) await run.inject(offset === 0 ? 'move' : 'failover')
      saved.push(...(await run.read(backups, offset, end)).values())
    }
    assert.deepEqual(saved, written)
    assert.ok(run.installCount > 0, 'a replica has got a snapshot')
    for (const { close } of [first, last]) close()
    await cluster.until(() => run.storedCount === 0, 'the files go')
  })

  test(`a base gets a compacted partition from replicas that have compacted differently, seed ${seed}`, async (t) => {
    if (isLeftOut(t)) return
    const run = await Run.start(compacted, seed)
    const { cluster, backups, written } = run
    // The leader is away while the others compact, and the backup begins before its own first round.
    await run.write('a=1', 'b=1', 'c=1')
    cluster.crash(cluster.named('d4'))
    await cluster.scheduler.run(5_000)
    await run.write('a=2', 'b', 'd=1', 'e=1')
    await cluster.scheduler.run(11_000)
    await cluster.startAll()
    await cluster.untilPlaced()
    const { rows, close } = await cluster.complete(backups.open(timeoutMs))
    const { end, compactedEnd } = run.rowIn(rows)
    const expected = stateOf(written)
    const saved = await run.read(backups, 0, end)
    assert.deepEqual([...saved.values()], ['a=1'])
    const { compactionCount } = run
    cluster.crash(cluster.named('d4'))
    for (const [at, text] of await run.read(backups, 1, end)) saved.set(at, text)
    assert.ok(!saved.has(1), 'the next replica has compacted')
    await cluster.startAll()
    await cluster.untilPlaced()
    const plan = shuffled(run.random)
    for (let offset = 2; offset < end; offset++) {
      await run.write(`${run.random.pick(['a', 'c', 'd'])}=late`)
      const fault = plan.shift()
      if (fault !== undefined) await run.inject(fault)
      for (const [at, text] of await run.read(backups, offset, end)) saved.set(at, text)
    }
    assert.deepEqual(stateOf(saved.values()), expected)
    for (let offset = compactedEnd; offset < end; offset++) assert.ok(saved.has(offset), `offset ${offset}`)
    assert.equal(run.compactionCount, compactionCount)
    close()
    await cluster.until(() => run.compactionCount > compactionCount, 'compaction goes on')
  })

  test(`a base goes on while retention deletes its records, seed ${seed}`, async (t) => {
    if (isLeftOut(t)) return
    const run = await Run.start({ 'retention.bytes': '300', 'segment.ms': '1000' }, seed)
    const { cluster, backups, written } = run
    await run.write('a=0', 'a=1', 'a=2', 'a=3')
    // Topics like this one get a hold only if another one has raised the cluster version.
    const other = { name: 'queue', partitions: 1, configuration: queue }
    await cluster.complete(cluster.wired('n1').broker.createTopic(other, timeoutMs))
    const { end } = run.rowIn((await cluster.complete(backups.open(timeoutMs))).rows)
    await run.write('a=4', 'a=5', 'a=6')
    await run.inject(run.random.pick(faults))
    await cluster.until(() => run.storedCount === 3 * 5, 'each replica has five segments')
    const part = await cluster.complete(backups.read(run.name, { offset: 0, end, bytesMax: 1_000 }))
    assert.equal(part?.start, 2)
    assert.deepEqual([...(await run.read(backups, 2, end)).values()], [written[2]])
  })

  test(`an increment gets the records that are deleted under it, and the next one frees them, seed ${seed}`, async (t) => {
    if (isLeftOut(t)) return
    const run = await Run.start(queue, seed)
    const { cluster, backups } = run
    const hold = backups.newHold('series')
    await run.shortenLogs()
    for (const fault of shuffled(run.random)) {
      const increment = { id: fault, hold }
      await run.write(`${fault}=1`)
      const beginning = await cluster.complete(backups.beginIncrement(increment, timeoutMs))
      await cluster.until(() => run.storedCount === 3, 'only the new record is stored')
      await run.deleteAll()
      await run.inject(fault)
      const topics = await cluster.complete(backups.openIncrement(increment, timeoutMs, async () => ''))
      const { start, end } = run.rowIn(withBeginning(beginning.rows, topics.rows))
      assert.deepEqual([...(await run.read(topics, start, end)).values()], [`${fault}=1`])
      for (const { close } of [beginning, topics]) close()
    }
  })

  test(`compaction stays behind a series of increments on every replica, seed ${seed}`, async (t) => {
    if (isLeftOut(t)) return
    const run = await Run.start(compacted, seed)
    const { cluster, backups, written } = run
    const saved: string[] = []
    for (const fault of shuffled(run.random)) {
      // As after a takeover, each increment has another holder.
      const increment = { id: fault, hold: backups.newHold('series') }
      await run.write('a=1', 'a=2', 'a=3')
      await cluster.scheduler.run(11_000)
      const beginning = await cluster.complete(backups.beginIncrement(increment, timeoutMs))
      const topics = await cluster.complete(backups.openIncrement(increment, timeoutMs, async () => ''))
      const { end } = run.rowIn(topics.rows)
      await run.inject(fault)
      await cluster.scheduler.run(11_000)
      // The first increment has no hold before it.
      if (saved.length === 0) saved.push(...written)
      while (saved.length < end) saved.push(...(await run.read(topics, saved.length, end)).values())
      for (const { close } of [beginning, topics]) close()
      increment.hold.leave()
    }
    assert.deepEqual(saved, written)
    assert.ok(run.compactionCount >= 6, `${run.compactionCount} compactions`)
  })
}

test('a base fails rather than continue with a replica that lacks a tombstone for its values', async (t) => {
  if (isLeftOut(t)) return
  const run = await Run.start({ ...compacted, 'delete.retention.ms': '1' }, 1)
  const { cluster, backups } = run
  await run.write('a=1')
  cluster.crash(cluster.named('d4'))
  await cluster.scheduler.run(5_000)
  await run.write('a', 'b=1', 'c=1')
  for (const text of ['d=1', 'e=1', 'f=1']) {
    await cluster.scheduler.run(10_000)
    await run.write(text)
  }
  await cluster.startAll()
  await cluster.untilPlaced()
  const { end } = run.rowIn((await cluster.complete(backups.open(timeoutMs))).rows)
  assert.deepEqual([...(await run.read(backups, 0, end)).values()], ['a=1'])
  cluster.crash(cluster.named('d4'))
  await assert.rejects(run.read(backups, 1, end), /was compacted during the save/)
})
