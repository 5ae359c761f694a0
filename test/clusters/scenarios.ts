// Directed scenarios: one fault each, at a chosen node, with measurements. Milliseconds are informative, and most exact when a
// scenario runs alone. The verdict does not depend on the speed of the machine. It depends on the recorded history, on whether
// writes succeed again, and on the number of elections.
import { setTimeout as sleep } from 'node:timers/promises'
import { present, SeededRandom } from '../../src/base/util/index.ts'
import { GrpcClient } from '../support/grpc-client.ts'
import type { Laboratory } from '../support/laboratory.ts'
import { type ClusterSettings, defaultSettings, type Node, type NodeStatus, type System } from './cluster.ts'
import { LeaseHolders } from './lease-holders.ts'
import { fastClockRate } from './nemesis.ts'
import { keyOfProbe } from './probe.ts'
import { Connection } from './recorder.ts'
import { runRedis } from './redis.ts'
import { type Load, type Result, runSession, type Session } from './session.ts'
import { runTopics } from './topics.ts'

export interface ScenarioContext {
  readonly session: Session
  readonly samples: number
  /** Records one figure. */
  readonly figure: (name: string, value: number | string) => void
}

export interface Scenario {
  readonly name: string
  readonly systems: readonly System[]
  readonly settings?: Partial<ClusterSettings>
  readonly clockRateMax?: number
  readonly load?: Partial<Load>
  readonly script: (context: ScenarioContext) => Promise<void>
}

const both: readonly System[] = ['quorate', 'etcd']
const fast = { heartbeatMs: 15, electionMs: 150 }
/** After the loss of a leader one election is enough, but votes are sometimes split. */
const electionsMax = 4
/** No election is necessary while a majority hears its leader, but a stalled machine may cause one. */
const needlessElectionsMax = 2

export interface ScenarioSetup {
  /** Name of one of `scenarios`. */
  readonly name: string
  readonly system: System
  readonly program: string
  readonly seed: number
  readonly samples: number
  readonly keepData: boolean
}

export async function runScenario(setup: ScenarioSetup, laboratory: Laboratory): Promise<Result> {
  const { name, system, program, samples, keepData } = setup
  const scenario = present(
    scenarios.find((one) => one.name === name),
    'the scenario exists',
  )
  const settings = { ...defaultSettings, ...scenario.settings, system, program }
  const figures: Record<string, number | string> = {}
  const result = await runSession(
    {
      settings,
      laboratory,
      random: new SeededRandom(setup.seed),
      load: { clients: 2, probes: true, ...scenario.load },
      clockRateMax: scenario.clockRateMax ?? 1,
      keepData,
    },
    async (session) => {
      const figure = (name: string, value: number | string): void => {
        figures[name] = value
      }
      await session.nextWriteMs(performance.now())
      await scenario.script({ session, samples, figure })
    },
  )
  return { ...result, name, system, figures, faults: new Map() }
}

/** Returns the number of new terms. Reports a violation if the fault does not explain so many. */
async function countElections(session: Session, before: NodeStatus, elections: number): Promise<number> {
  const terms = (await session.cluster.leader()).term - before.term
  if (terms > elections)
    session.report('a fault takes few elections', `${terms}, at most ${elections} are due`)
  return terms
}

/** Kills the leader, measures the gap, and restarts the node, several times. */
async function killLeaders({ session, samples, figure }: ScenarioContext): Promise<void> {
  const { cluster } = session
  const gaps: number[] = []
  for (let i = 0; i < samples; i++) {
    const leader = await cluster.leader()
    const { node } = leader
    const at = performance.now()
    await cluster.kill(node)
    gaps.push(await session.nextWriteMs(at))
    await countElections(session, leader, electionsMax)
    cluster.start(node)
    await cluster.ready()
  }
  figure('n', samples)
  figure('p50 ms', percentile(gaps, 0.5))
  figure('p99 ms', percentile(gaps, 0.99))
}

async function transferLeadership({ session, samples, figure }: ScenarioContext): Promise<void> {
  const { cluster } = session
  const gaps: number[] = []
  // The longest gap without a transfer. It shows how much the machine itself contributes.
  const quiet: number[] = []
  for (let i = 0; i < samples; i++) {
    const leader = await cluster.leader()
    const others = (await cluster.statuses()).filter((status) => status.memberId !== leader.memberId)
    const target = others[i % others.length]
    if (target === undefined) continue
    await sleep(500)
    const at = performance.now()
    quiet.push(session.longestGapMs(at - 500, at))
    const client = new GrpcClient(leader.node.server.endpoint)
    const answer = await client.call('moveLeader', { targetID: target.memberId }, 10_000)
    client.close()
    if (answer.code !== 0) session.report('leadership moves when asked', answer.text)
    await sleep(500)
    gaps.push(session.longestGapMs(at, performance.now()))
    await countElections(session, leader, electionsMax)
  }
  figure('n', samples)
  figure('gap p50 ms', percentile(gaps, 0.5))
  figure('gap p99 ms', percentile(gaps, 0.99))
  figure('without transfer p50 ms', percentile(quiet, 0.5))
}

async function restartInTurn({ session, figure }: ScenarioContext): Promise<void> {
  const { cluster } = session
  await sleep(2_000)
  const from = performance.now()
  figure('gap before ms', Math.round(session.longestGapMs(from - 2_000, from)))
  for (const node of cluster.nodes) {
    const before = await cluster.leader()
    await cluster.terminate(node)
    cluster.start(node)
    await cluster.ready()
    await countElections(session, before, electionsMax)
  }
  figure('longest gap ms', Math.round(session.longestGapMs(from, performance.now())))
}

/** Pauses the leader with reads and renewals in its sockets. Its responses after the pause must be correct. */
async function pauseLeader({ session, figure }: ScenarioContext): Promise<void> {
  const { cluster, recorder } = session
  const holders = new LeaseHolders(cluster.nodes, recorder)
  await holders.open()
  const gaps: number[] = []
  let answered = 0
  for (const pauseMs of [2_000, 3_000, 6_000]) {
    const leader = await cluster.leader()
    const { node } = leader
    const connection = new Connection(node)
    await connection.grpc.call('status', {}, 2_000)
    const at = performance.now()
    cluster.pause(node)
    const reads = Array.from({ length: 20 }, (_, i) => {
      const client = { name: `queued ${node.life} ${i}`, connection }
      const read = { kind: 'range', key: keyOfProbe(i % 3), end: '', limit: 0 } as const
      return recorder.call(client, read, { deadlineMs: 20_000 })
    })
    gaps.push(await session.nextWriteMs(at))
    await sleep(Math.max(0, pauseMs - (performance.now() - at)))
    cluster.resume(node)
    answered += (await Promise.all(reads)).filter((answer) => answer.code === 0).length
    connection.close()
    await cluster.ready()
    await countElections(session, leader, electionsMax)
  }
  figure('gap max ms', Math.round(Math.max(...gaps)))
  figure('queued reads answered', `${answered}/60`)
  figure('leases kept', `${await holders.close()}/${holders.total}`)
}

type Cut =
  | 'leader deaf'
  | 'leader mute'
  | 'leader alone'
  | 'mesh without leader'
  | 'mesh with leader'
  | 'follower deaf'

/** Cuts some links for several election timeouts. Measures the time without writes and the number of new terms. */
async function cutLinks(cut: Cut, { session, figure }: ScenarioContext): Promise<void> {
  const { cluster } = session
  const { electionMs } = cluster.settings
  const leader = await cluster.leader()
  const [first, second] = cluster.others(leader.node) as [Node, Node]
  const around = cluster.linksAround(leader.node)
  const between = (left: Node, right: Node) => [
    { from: left.place, to: right.place },
    { from: right.place, to: left.place },
  ]
  const links = {
    'leader deaf': around.filter((link) => link.to === leader.node.place),
    'leader mute': around.filter((link) => link.from === leader.node.place),
    'leader alone': around,
    'mesh without leader': between(first, second),
    'mesh with leader': between(leader.node, first),
    'follower deaf': cluster.linksAround(first).filter((link) => link.to === first.place),
  }[cut]
  const at = performance.now()
  await cluster.laboratory.drop(...links)
  await sleep(6 * electionMs)
  await session.nextWriteMs(performance.now())
  const gapMs = session.longestGapMs(at, performance.now())
  await cluster.laboratory.heal(...links)
  const healedAt = performance.now()
  await cluster.ready()
  figure('elections without writes', (gapMs / electionMs).toFixed(2))
  const hasMajority = cut.startsWith('mesh') || cut.startsWith('follower')
  figure('terms', await countElections(session, leader, hasMajority ? needlessElectionsMax : electionsMax))
  figure('whole again ms', Math.round(performance.now() - healedAt))
}

/** Ends connections in different ways. The cluster must recover from each by its own deadlines. */
async function endConnections({ session, figure }: ScenarioContext): Promise<void> {
  const { cluster } = session
  const measure = async (name: string, hurt: (node: Node) => Promise<() => Promise<void>>): Promise<void> => {
    const leader = await cluster.leader()
    const heal = await hurt(leader.node)
    // Writes that began earlier may still complete, so they do not count.
    const at = performance.now()
    figure(`${name}: next write ms`, Math.round(await session.nextWriteMs(at)))
    await sleep(1_000)
    await heal()
    const healedAt = performance.now()
    await cluster.ready()
    figure(`${name}: all serve ms`, Math.round(performance.now() - healedAt))
    await countElections(session, leader, electionsMax)
  }
  await measure('silence', async (node) => {
    await cluster.isolate(node)
    return () => cluster.rejoin(node)
  })
  await measure('resets', async (node) => {
    const froms = cluster.others(node).map((other) => other.place)
    const undos = await Promise.all(froms.map((from) => cluster.laboratory.reset({ from, to: node.place })))
    return async () => {
      for (const undo of undos) await undo()
    }
  })
  await measure('refused', async (node) => {
    await cluster.kill(node)
    return async () => cluster.start(node)
  })
  // The process ends during the isolation, so the others keep their ends of the connections open.
  await measure('half-open', async (node) => {
    await cluster.isolate(node)
    await cluster.kill(node)
    return async () => {
      cluster.start(node)
      await cluster.rejoin(node)
    }
  })
}

async function jumpClocks({ session, figure }: ScenarioContext): Promise<void> {
  const { cluster, recorder } = session
  const holders = new LeaseHolders(cluster.nodes, recorder)
  await holders.open()
  const before = await cluster.leader()
  const [follower] = cluster.others(before.node) as [Node, Node]
  const from = performance.now()
  for (const [node, jump] of [
    [before.node, '+3600'],
    [before.node, '-3600'],
    [follower, '+3600'],
    [follower, '-3600'],
  ] as const) {
    cluster.setClock(node, jump)
    // The library reads its file once a second.
    await sleep(1_500)
    await session.nextWriteMs(performance.now())
  }
  figure('longest gap ms', Math.round(session.longestGapMs(from, performance.now())))
  figure('terms', await countElections(session, before, needlessElectionsMax))
  figure('leases kept', `${await holders.close()}/${holders.total}`)
}

/** Makes the leader's clocks fast, and then those of both followers. */
async function runClocksFast({ session, figure }: ScenarioContext): Promise<void> {
  const { cluster, recorder } = session
  const setRates = async (isFast: (node: Node) => boolean): Promise<void> => {
    for (const node of cluster.nodes) {
      const words = isFast(node) ? `+0 x${fastClockRate}` : '+0'
      await cluster.kill(node)
      cluster.setClock(node, words)
      cluster.start(node)
      await cluster.ready()
    }
  }
  const node = cluster.nodes[0] as Node
  for (const who of ['leader', 'followers'] as const) {
    await setRates((one) => (one === node) === (who === 'leader'))
    await leadBy(session, node)
    const holders = new LeaseHolders(cluster.nodes, recorder)
    await holders.open()
    const before = await cluster.leader()
    const from = performance.now()
    await sleep(5_000)
    figure(`${who} fast: longest gap ms`, Math.round(session.longestGapMs(from, performance.now())))
    figure(`${who} fast: terms`, await countElections(session, before, needlessElectionsMax))
    figure(`${who} fast: leases kept`, `${await holders.close()}/${holders.total}`)
  }
}

async function leadBy(session: Session, node: Node): Promise<void> {
  const { cluster } = session
  for (let attempt = 0; attempt < 20; attempt++) {
    const leader = await cluster.leader()
    if (leader.node === node) return
    const target = (await cluster.statuses()).find((status) => status.node === node)
    const client = new GrpcClient(leader.node.server.endpoint)
    if (target !== undefined) await client.call('moveLeader', { targetID: target.memberId }, 5_000)
    client.close()
    await sleep(200)
  }
  throw new Error(`${node.name} does not become leader`)
}

async function keepLeaderBusy({ session, figure }: ScenarioContext): Promise<void> {
  const { cluster, recorder } = session
  const holders = new LeaseHolders(cluster.nodes, recorder)
  await holders.open()
  const before = await cluster.leader()
  const from = performance.now()
  await cluster.keepBusy(before.node)
  figure('longest gap ms', Math.round(session.longestGapMs(from, performance.now())))
  figure('terms', await countElections(session, before, needlessElectionsMax))
  figure('leases kept', `${await holders.close()}/${holders.total}`)
}

const countMs = 1_000
const slowSyncMs = 1_000

/**
 * Compares write rates with a healthy and a slow follower. The phases alternate, so that other load on the machine affects both.
 * A leader that waits for the slow disk finishes no write earlier than the disk. A leader that waits for a silent follower
 * finishes none before it may consider the follower dead, which takes an election timeout. One write of each client must be
 * faster than that.
 */
async function slowFollower({ session, samples, figure }: ScenarioContext): Promise<void> {
  const { cluster, recorder } = session
  const leader = await cluster.leader()
  const [follower] = cluster.others(leader.node) as [Node, Node]
  const busy = Array.from({ length: 8 }, (_, i) => new Hammer(session, leader.node, i))
  const work = Promise.all(busy.map((one) => one.run()))
  const count = async (): Promise<number> => {
    const before = recorder.answeredCount
    await sleep(countMs)
    return recorder.answeredCount - before
  }
  await count()
  for (const { name, slowMs, hurt } of [
    { name: 'hung', slowMs: Number.POSITIVE_INFINITY, hurt: async () => cluster.hang(follower) },
    { name: 'slow disk', slowMs: slowSyncMs, hurt: () => cluster.slowDisk(follower, slowSyncMs) },
  ]) {
    let healthy = 0
    let slow = 0
    for (let i = 0; i < samples; i++) {
      healthy += await count()
      const heal = await hurt()
      const from = performance.now()
      slow += await count()
      const sooner = (): number => session.writesSooner(from, slowMs)
      const until = from + cluster.settings.electionMs
      while (sooner() < busy.length && performance.now() < until) await sleep(20)
      const facts = `${name}: ${sooner()} writes of ${busy.length} clients did not wait for it`
      if (sooner() < busy.length) session.report('a slow follower delays no write', facts)
      heal()
    }
    figure(`${name}: percent of healthy`, Math.round((100 * slow) / healthy))
  }
  for (const one of busy) one.stop()
  await work
}

/** Writes through one node without pauses. */
class Hammer {
  readonly #session: Session
  readonly #node: Node
  readonly #number: number
  readonly #padding: string
  #isStopped = false

  constructor(session: Session, node: Node, number: number, valueBytes = 0) {
    this.#padding = ' '.repeat(valueBytes)
    this.#session = session
    this.#node = node
    this.#number = number
  }

  stop(): void {
    this.#isStopped = true
  }

  async run(): Promise<void> {
    const { recorder } = this.#session
    const name = `hammer ${this.#number}`
    let connection = new Connection(this.#node)
    for (let i = 0; !this.#isStopped; i++) {
      const put = {
        kind: 'put',
        key: `h${this.#number}`,
        value: `${name} ${i}${this.#padding}`,
        lease: 0n,
      } as const
      const { code } = await recorder.call({ name, connection }, put, { deadlineMs: 5_000 })
      if (code === 0) continue
      connection.close()
      connection = new Connection(this.#node)
      await sleep(20)
    }
    connection.close()
  }
}

/** Isolates a follower until the others have released the log that it needs, and then reconnects it. Repeats that. */
async function leaveBehind({ session, samples, figure }: ScenarioContext): Promise<void> {
  const { cluster } = session
  const leader = await cluster.leader()
  const [follower] = cluster.others(leader.node) as [Node, Node]
  // Values are large because the log is released in whole files.
  const hammers = cluster.others(follower).map((node) => new Hammer(session, node, node.place, 4_000))
  const work = Promise.all(hammers.map((one) => one.run()))
  const installed = (): number => cluster.countInLog(follower, 'snapshot-installed')
  const before = installed()
  const times: number[] = []
  for (let i = 0; i < samples; i++) {
    await cluster.isolate(follower)
    await growPast(session, (await cluster.leader()).node)
    // Restart the others, because they have more of the log in memory than on disk.
    for (const node of cluster.others(follower)) {
      await cluster.kill(node)
      cluster.start(node)
      await session.nextWriteMs(performance.now())
    }
    await cluster.rejoin(follower)
    const at = performance.now()
    await cluster.ready()
    times.push(performance.now() - at)
  }
  for (const one of hammers) one.stop()
  await work
  figure('n', samples)
  figure('snapshots installed', installed() - before)
  figure('rejoin p50 ms', percentile(times, 0.5))
  figure('rejoin max ms', Math.round(Math.max(...times)))
  const loops = installed() - before - 2 * samples
  if (installed() === before)
    session.report('a follower behind the log gets a snapshot', 'none was installed')
  if (loops > 0) session.report('no snapshot loop', `${installed() - before} installed in ${samples} returns`)
}

/** Waits until the node has released its current log. It keeps the log since the previous snapshot, so one release is too few. */
async function growPast(session: Session, node: Node): Promise<void> {
  const released = (): number => session.cluster.countInLog(node, 'log-released')
  const start = released()
  const until = performance.now() + 60_000
  const connection = new Connection(node)
  while (released() < start + 3) {
    if (performance.now() > until) throw new Error(`${node.name} does not release its log`)
    // Without compaction, the state would grow, and snapshots would become large and rare.
    const revision = session.recorder.collector.contiguousRevision - 10
    await connection.grpc.call('compact', { revision }, 2_000)
    await sleep(100)
  }
  connection.close()
}

const cuts: readonly Cut[] = [
  'leader deaf',
  'leader mute',
  'leader alone',
  'mesh without leader',
  'mesh with leader',
  'follower deaf',
]

export const scenarios: readonly Scenario[] = [
  { name: 'leader-kill', systems: both, script: killLeaders },
  { name: 'leader-kill-fast', systems: both, settings: fast, script: killLeaders },
  { name: 'transfer', systems: both, script: transferLeadership },
  { name: 'rolling-restart', systems: both, script: restartInTurn },
  { name: 'pause-leader', systems: both, script: pauseLeader },
  ...cuts.map((cut) => ({
    name: cut.replaceAll(' ', '-'),
    systems: both,
    settings: { heartbeatMs: 50, electionMs: 500 },
    script: (context: ScenarioContext) => cutLinks(cut, context),
  })),
  { name: 'connections', systems: both, script: endConnections },
  { name: 'clock-jump', systems: ['quorate'], settings: { fakeClocks: 'wall' }, script: jumpClocks },
  {
    name: 'clock-rate',
    systems: ['quorate'],
    settings: { fakeClocks: 'all' },
    clockRateMax: fastClockRate,
    script: runClocksFast,
  },
  { name: 'busy-leader', systems: both, script: keepLeaderBusy },
  { name: 'slow-follower', systems: both, settings: { electionMs: 3_000 }, script: slowFollower },
  { name: 'left-behind', systems: ['quorate'], settings: { snapshotCount: 20 }, script: leaveBehind },
  {
    name: 'topics',
    systems: ['quorate'],
    settings: { losesPower: true, snapshotCount: 200 },
    load: { clients: 1, probes: false },
    script: runTopics,
  },
  {
    name: 'redis',
    systems: ['quorate'],
    settings: { losesPower: true, snapshotCount: 200 },
    load: { clients: 1, probes: false },
    script: runRedis,
  },
]

function percentile(values: readonly number[], share: number): number {
  const sorted = [...values].sort((a, b) => a - b)
  return Math.round(sorted[Math.min(sorted.length - 1, Math.floor(share * sorted.length))] ?? Number.NaN)
}
