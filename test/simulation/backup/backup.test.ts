// A continuous backup under faults, and restores to random times. SIMULATION_SEED selects the runs: 1,2,3.
import assert from 'node:assert/strict'
import test from 'node:test'
import { QuorateError, SeededRandom } from '../../../src/base/util/index.ts'
import { movedTo, type Placement, placementChange } from '../../../src/cluster/placement/index.ts'
import { redisGroupNumber } from '../../../src/redis-raft/service/index.ts'
import { isLeftOut } from '../../support/slow.ts'
import { BackedUpCluster, periodMs } from './backed-up-cluster.ts'
import {
  Clients,
  type Counter,
  jobCounter,
  keyCounter,
  moveCounter,
  redisCounter,
  transactionCounter,
} from './counters.ts'

const seeds = (process.env.SIMULATION_SEED ?? '2,3').split(',').map(Number)
/** The clocks of the machines differ. */
const skewMs = 100
const faultCount = 10
const restoreCount = 8
const topics = [
  {
    name: 'orders',
    partitions: 4,
    configuration: { 'cleanup.policy': 'compact', 'segment.ms': '2000', 'min.cleanable.dirty.ratio': '0.01' },
  },
  { name: 'linked', partitions: 1, configuration: {} },
  { name: 'queue', partitions: 2, configuration: { 'retention.ms': '-1' } },
]

class Run {
  readonly cluster: BackedUpCluster
  readonly random: SeededRandom
  /** How often each event was logged. */
  readonly events = new Map<string, number>()
  readonly #clients: Clients
  /** When each step was acknowledged. */
  readonly #steps = new Map<Counter, number[]>()
  #runningCount = 0
  #isStopped = false

  /** Even seeds have data nodes, and odd ones an always-writable database 0. */
  static async start(seed: number): Promise<Run> {
    const hasDataNodes = seed % 2 === 0
    const flags = [
      '--heartbeat-interval=250',
      '--election-timeout=1250',
      ...(hasDataNodes ? [] : ['--redis-mode=always-writable']),
    ]
    const cluster = new BackedUpCluster(3, flags, seed)
    // Short logs make the backup save whole Redis groups.
    if (seed % 4 >= 2)
      for (const node of cluster.nodes) node.configure = (config) => ({ ...config, snapshotLogBytesMin: 0 })
    await cluster.startAll()
    for (const topic of topics)
      await cluster.scheduler.complete(cluster.wired('n1').broker.createTopic(topic, 30_000))
    if (hasDataNodes) await cluster.addDataNodes(['d1', 'd2'], flags)
    await cluster.until(
      () => cluster.nodes.every(({ wired }) => wired?.broker.topic('queue') !== undefined),
      'all know the topics',
    )
    const run = new Run(cluster, seed)
    await run.until(
      () => [...run.#steps.values()].every(({ length }) => length > 0),
      'all counters have begun',
    )
    await run.untilSaved()
    return run
  }

  private constructor(cluster: BackedUpCluster, seed: number) {
    this.cluster = cluster
    this.random = new SeededRandom(seed)
    cluster.logged = (_, event) => void this.events.set(event, (this.events.get(event) ?? 0) + 1)
    const clients = new Clients(cluster, this.random.fork())
    this.#clients = clients
    const counters = [
      keyCounter(clients),
      jobCounter(clients),
      transactionCounter(clients, 'worker'),
      moveCounter(clients),
      redisCounter(clients, 'zero', 6379, 0),
      redisCounter(clients, 'one', 6379, 1),
      ...['a', 'b', 'c'].map((name) => redisCounter(clients, name, 7000, 0)),
    ]
    for (const counter of counters) void this.#count(counter, this.random.fork())
  }

  async pass(ms: number): Promise<void> {
    const endMs = this.cluster.wallMs + ms
    await this.until(() => this.cluster.wallMs >= endMs, 'time passes')
  }

  async until(holds: () => boolean, claim: string): Promise<void> {
    for (const endMs = this.cluster.wallMs + 180_000; !holds(); await this.cluster.pass(100))
      assert.ok(
        this.cluster.wallMs < endMs,
        `not in time: ${claim}. ${this.cluster.node(0).wired?.backupSchedule?.status().problem}`,
      )
  }

  async untilSaved(): Promise<void> {
    const { wallMs } = this.cluster
    await this.until(() => this.cluster.savedMs > wallMs + 2 * skewMs, 'the backup catches up')
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await this.until(() => this.#runningCount === 0, 'the counters end')
    await this.untilSaved()
  }

  async injectFault(): Promise<void> {
    const { cluster, random } = this
    const node = random.chance(0.4) ? cluster.named(cluster.saver) : random.pick(cluster.nodes)
    const fault = random.pick(['crash', 'crash', 'partition', 'store', 'split', 'split', 'move'])
    if (fault === 'crash') cluster.crash(node)
    if (fault === 'partition')
      cluster.network.partition(
        [node.name],
        cluster.nodes.filter((each) => each !== node).map(({ name }) => name),
        'both',
      )
    if (fault === 'store')
      cluster.objects.around = async (request) => {
        if (random.chance(0.5)) request()
        throw new QuorateError('connect-failed', 'the store is away')
      }
    if (fault === 'split')
      await this.#place((placement) => ({ ...placement, split: { child: placement.number } }))
    if (fault === 'move') {
      const voters = cluster.nodes.slice(-3).map(({ name }) => cluster.idOf(name))
      await this.#place((placement) => movedTo(placement, voters, 'test'))
    }
    await this.pass(random.chance(0.1) ? 35_000 : random.between(500, 5_000))
    cluster.network.heal()
    cluster.objects.around = async (request) => request()
    await cluster.startAll()
    await this.pass(random.between(500, 5_000))
  }

  /** The restored cluster has whole steps: all that its manifest promises, and none from after `atMs`. */
  async checkRestore(atMs: number | undefined): Promise<void> {
    const { restored, manifest } = await this.cluster.restore(atMs)
    const clients = new Clients(restored, this.random.fork())
    for (const [counter, times] of this.#steps) {
      const count = await restored.scheduler.complete(counter.countIn(clients))
      if (atMs === undefined) assert.equal(count, times.length, counter.name)
      const mayLack = counter.name === 'zero' && manifest.parts.redis.absentMembers.length > 0
      const least = mayLack ? 0 : times.filter((ms) => ms < Date.parse(manifest.savedAt) - skewMs).length
      const most = times.filter((ms) => ms < (atMs ?? Infinity) + skewMs).length + 1
      assert.ok(
        least <= count && count <= most,
        `${counter.name} has ${count} steps instead of ${least} to ${most}`,
      )
    }
  }

  async #count(counter: Counter, random: SeededRandom): Promise<void> {
    const times: number[] = []
    this.#steps.set(counter, times)
    this.#runningCount++
    while (!this.#isStopped) {
      await counter.step(times.length)
      times.push(this.cluster.wallMs)
      await this.cluster.scheduler.wait(random.between(0, 1_000))
    }
    this.#runningCount--
  }

  /** Changes the placement of a random group that is at rest. */
  async #place(change: (placement: Placement) => Placement): Promise<void> {
    const placing = this.#clients.anywhere(({ catalog, cluster: { placements } }) =>
      catalog.update(3_000, () => {
        const placement = this.random.pick(
          placements.all().filter(({ number }) => number !== redisGroupNumber),
        )
        const changes =
          placement.split || placement.former
            ? []
            : [placementChange(change(placement), placements.versionOf(placement.number))]
        return { changes, value: undefined }
      }),
    )
    await this.cluster.scheduler.complete(placing)
  }
}

for (const seed of seeds) {
  test(`every time can be restored after crashes, splits, moves and outages, seed ${seed}`, async (t) => {
    if (isLeftOut(t)) return
    const run = await Run.start(seed)
    const fromMs = run.cluster.wallMs + skewMs
    for (let i = 0; i < faultCount; i++) await run.injectFault()
    const toMs = run.cluster.wallMs - skewMs
    await run.pass(periodMs)
    await run.stop()
    t.diagnostic([...run.events].filter(([event]) => /backup|split|move|compacted/.test(event)).join(' '))
    await run.checkRestore(undefined)
    for (let i = 0; i < restoreCount; i++)
      await run.checkRestore(Math.round(fromMs + run.random.unit() * (toMs - fromMs)))
  })
}

test('topics are compacted behind the backup, and an idle cluster only reads back', async (t) => {
  if (isLeftOut(t)) return
  const run = await Run.start(1)
  await run.until(() => (run.events.get('partition-compacted') ?? 0) >= 24, 'all replicas compact')
  await run.stop()
  await run.pass(2 * run.cluster.intervalMs + 10_000)
  let requestCount = 0
  run.cluster.objects.around = async (request) => {
    requestCount++
    return request()
  }
  const stored = new Map(run.cluster.objects.objects)
  const groups = [...run.cluster.wired('n1').broker.partitionGroups]
  const indexes = groups.map(({ log }) => log.appliedIndex)
  await run.pass(70_000)
  for (const [i, { log }] of groups.entries()) {
    assert.deepEqual([...log.holds.all.keys()], ['continuous'])
    assert.ok(log.appliedIndex <= (indexes[i] ?? 0) + 2, 'the hold of an idle group needs at most a renewal')
  }
  assert.deepEqual(run.cluster.objects.objects, stored)
  assert.ok(requestCount <= 3 * Math.ceil(70_000 / (6 * periodMs)), `${requestCount} requests`)
  assert.ok((run.cluster.wired('n1').backupSchedule?.status().ageMs ?? Infinity) < 2 * periodMs)
  await run.checkRestore(undefined)
})

test('the survivor of a lost majority continues the timeline with all its data', async (t) => {
  if (isLeftOut(t)) return
  const run = await Run.start(1)
  const { cluster } = run
  await run.stop()
  for (const node of cluster.nodes) cluster.crash(node)
  cluster.node(0).flags = [...cluster.node(0).flags, '--force-new-cluster']
  await cluster.scheduler.complete(cluster.start(cluster.node(0)))
  const restarts: unknown[] = []
  cluster.logged = (_, event, fields) => event === 'backup-series-restarted' && restarts.push(fields?.kinds)
  await run.untilSaved()
  assert.deepEqual(restarts, ['jobs,keys,records,facts,effects,updates'])
  await run.checkRestore(undefined)
})
