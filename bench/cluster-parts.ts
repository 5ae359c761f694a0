// Parts that need three nodes: a follower that comes back from far behind, and a long run of many kinds of requests. Each
// function measures one server once, on a new cluster with default timers.
import { spawnSync } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  type ProcessCluster,
  type ProcessNode,
  splitCommand,
  startCluster,
} from '../test/processes/harness.ts'
import { GrpcClient } from '../test/support/grpc-client.ts'
import { revisionOf } from '../test/support/keys.ts'
import { processorMs } from '../test/support/processes.ts'
import type { Message } from '../test/support/protobuf.ts'
import { Generator, targetOf } from './generator.ts'
import type { ProbeReport } from './load/probe.ts'
import { loadKey } from './load/requests.ts'
import { loadUntilStopped, requireOnlySuccess } from './many-clients.ts'
import { fill, leaderOf } from './parts.ts'
import type { Sample } from './rounds.ts'

interface LoadShape {
  readonly connections: number
  readonly streams: number
  readonly perSecondMax?: number | undefined
  readonly keyCount: number
  readonly warmUpMs: number
}

/** The shape is that of the load that runs meanwhile. */
export interface CatchUpSizes extends LoadShape {
  /** Data that is written while the follower is down. */
  readonly behindMib: number
  readonly countedMs: number
}

export interface StabilitySizes {
  readonly keyCount: number
  readonly warmUpMs: number
  readonly compactEveryMs: number
  readonly ms: number
}

const valueBytes = 256
/** The largest value that fits into one frame of the load. 1 GiB are 69,905 such puts. */
const bigValueBytes = 15 * 1024
const pollMs = 100
const askDeadlineMs = 5_000
const hashDeadlineMs = 60_000
/** A follower has caught up when its state is at most this much older than the leader's. */
const caughtUpLagMs = 1_000
const catchUpDeadlineMs = 180_000
const probesPerSecond = 50
const sampleEveryMs = 1_000
const progressEveryMs = 30_000
const mebibyte = 1024 * 1024

/**
 * Kills one of two followers and starts it again after the others have written `behindMib`. A load of puts runs before and
 * meanwhile. In the end, leader and follower must have the same hash.
 */
export async function measureCatchUp(command: string, sizes: CatchUpSizes): Promise<Sample> {
  return await withThree(command, 'bench-catch-up', async (cluster) => {
    const leader = await leaderOf(cluster)
    const follower = cluster.nodes.find((node) => node !== leader) as ProcessNode
    const ofAll = await putsOn(leader, sizes, sizes.countedMs).report()
    requireOnlySuccess(ofAll.statuses)
    const terms = new Terms(cluster.nodes)
    await terms.sample()
    await follower.end('SIGKILL')
    const behindBytes = await writeBigValues(leader, sizes)
    const load = putsOn(leader, sizes, loadUntilStopped)
    await load.begun
    const without = await watchLeader(leader, () => sleep(sizes.countedMs))
    follower.start()
    const startMs = performance.now()
    let missing = 0
    const withFollower = await watchLeader(leader, async (history) => {
      missing = await caughtUp(follower, history)
    })
    const seconds = (performance.now() - startMs) / 1_000
    const { statuses, generatorBusy } = await load.stop()
    await terms.sample()
    terms.close()
    if (missing === 0) await requireSame(leader, follower)
    return {
      behindMib: behindBytes / mebibyte,
      caughtUpSeconds: missing === 0 ? seconds : Number.POSITIVE_INFINITY,
      revisionsMissing: missing,
      putsPerSecondOfThree: ofAll.requestsPerSecond,
      putsPerSecondWithout: without.putsPerSecond,
      putsPerSecondMeanwhile: withFollower.putsPerSecond,
      shareKept: withFollower.putsPerSecond / without.putsPerSecond,
      shareOfThree: withFollower.putsPerSecond / ofAll.requestsPerSecond,
      slowestSecondPutsPerSecond: withFollower.slowestSecondPutsPerSecond,
      leaderBusyWithout: without.busy,
      leaderBusyMeanwhile: withFollower.busy,
      otherPutsP99MsWithout: without.probe.puts.p99Ms,
      otherPutsP99Ms: withFollower.probe.puts.p99Ms,
      otherPutsGapMs: withFollower.probe.puts.gapMaxMs,
      otherLateMaxMs: withFollower.probe.lateMaxMs,
      errors: errorsOf(statuses) + errorsOf(without.probe.statuses) + errorsOf(withFollower.probe.statuses),
      elections: terms.elections,
      generatorBusy,
    }
  })
}

/** Runs many kinds of requests at once on three nodes that hold `keyCount` keys. */
export async function measureStability(command: string, sizes: StabilitySizes): Promise<Sample> {
  return await withThree(command, 'bench-stability', (cluster) => keepBusy(cluster, sizes))
}

/**
 * Sends puts, paced small requests and many other kinds of requests to the leader, and asks each node for its term every second.
 * Refusals are counted and do not end the run, because an election may cause some.
 */
export async function keepBusy(cluster: ProcessCluster, sizes: StabilitySizes): Promise<Sample> {
  const leader = await leaderOf(cluster)
  const { keyCount, ms, warmUpMs, compactEveryMs } = sizes
  await fill(leader.endpoint, keyCount)
  const terms = new Terms(cluster.nodes)
  await terms.sample()
  const load = putsOn(leader, { keyCount, warmUpMs, connections: 10, streams: 5 }, loadUntilStopped)
  const churn = new Generator('churn', { ...targetOf(leader), keyCount, seed: 2, compactEveryMs })
  const probe = new Generator('probe', { ...targetOf(leader), perSecond: probesPerSecond, puts: true })
  const generators = [load, churn, probe]
  await Promise.all(generators.map((generator) => generator.begun))
  const startMs = performance.now()
  let reportedMs = startMs
  while (performance.now() - startMs < ms && generators.every((generator) => generator.isRunning)) {
    await sleep(sampleEveryMs)
    await terms.sample()
    if (performance.now() - reportedMs < progressEveryMs) continue
    reportedMs += progressEveryMs
    console.error(`${Math.round((reportedMs - startMs) / 1_000)} of ${ms / 1_000} s: ${terms.describe()}`)
  }
  const probed = await probe.stop()
  const { refused, ...churned } = await churn.stop()
  const loaded = await load.stop()
  await terms.sample()
  terms.close()
  for (const [callAndStatus, count] of Object.entries(refused)) console.error(`${count} of ${callAndStatus}`)
  const refusals = Object.values(refused).reduce((sum, count) => sum + count, 0)
  const { generatorBusy, ...counts } = churned
  return {
    elections: terms.elections,
    leaderChanges: terms.leaderChanges,
    statusUnanswered: terms.unanswered,
    errors: refusals + errorsOf(loaded.statuses) + errorsOf(probed.statuses),
    putsPerSecond: loaded.requestsPerSecond,
    ...counts,
    otherPutsP99Ms: probed.puts.p99Ms,
    otherPutsGapMs: probed.puts.gapMaxMs,
    otherGetsP99Ms: probed.gets.p99Ms,
    otherLateMaxMs: probed.lateMaxMs,
    residentBytes: leader.residentBytes(),
    generatorBusy: generatorBusy + loaded.generatorBusy,
  }
}

async function withThree(
  command: string,
  label: string,
  measure: (cluster: ProcessCluster) => Promise<Sample>,
): Promise<Sample> {
  const cluster = await startCluster(command, { label, size: 3, extraFlags: quotaFlags(command) })
  try {
    return await measure(cluster)
  } finally {
    Generator.killAll()
    await cluster.stop()
  }
}

/** Raises etcd's default quota of 2 GiB, if the server has such a flag. */
function quotaFlags(command: string): string[] {
  const [file = '', ...args] = splitCommand(command)
  const { stdout } = spawnSync(file, [...args, '--help'], { encoding: 'utf8' })
  return stdout.includes('--quota-backend-bytes') ? [`--quota-backend-bytes=${8 * 1024 * mebibyte}`] : []
}

function putsOn(node: ProcessNode, shape: LoadShape, countedMs: number): Generator<'load'> {
  const { keyCount, connections, streams, perSecondMax, warmUpMs } = shape
  const plan = { keyCount, connections, streams, perSecondMax, warmUpMs, countedMs, valueBytes, seed: 1 }
  return new Generator('load', { ...targetOf(node), ...plan, operation: 'put' })
}

/** Returns the bytes of the values that were written. Keeps few requests in flight, so that queues stay short. */
async function writeBigValues(leader: ProcessNode, { behindMib, keyCount }: CatchUpSizes): Promise<number> {
  const wanted = Math.ceil((behindMib * mebibyte) / bigValueBytes)
  const client = new NodeClient(leader)
  const before = await client.revision()
  const shape = { operation: 'put', connections: 20, streams: 5, keyCount, seed: 2 } as const
  const load = new Generator('load', {
    ...targetOf(leader),
    ...shape,
    valueBytes: bigValueBytes,
    warmUpMs: 0,
    countedMs: loadUntilStopped,
  })
  await load.begun
  while (load.isRunning && (await client.revision()) - before < wanted) await sleep(pollMs)
  const { statuses } = await load.stop()
  requireOnlySuccess(statuses)
  client.close()
  return (statuses[0] ?? 0) * bigValueBytes
}

interface Moment {
  readonly ms: number
  readonly revision: number
}

interface Watched {
  readonly putsPerSecond: number
  readonly slowestSecondPutsPerSecond: number
  /** Number of processors that the leader used. */
  readonly busy: number
  readonly probe: ProbeReport
}

/** Polls the leader's revision and sends small paced puts until `until` resolves. `until` gets the growing history. */
async function watchLeader(
  leader: ProcessNode,
  until: (history: readonly Moment[]) => Promise<unknown>,
): Promise<Watched> {
  const probe = new Generator('probe', { ...targetOf(leader), perSecond: probesPerSecond, puts: true })
  await probe.begun
  const client = new NodeClient(leader)
  const history: Moment[] = []
  const pid = leader.servingPid()
  const before = processorMs(pid)
  let isOver = false
  const polling = (async () => {
    for (;;) {
      const isLast = isOver
      history.push({ revision: await client.revision(), ms: performance.now() })
      if (isLast) return
      await sleep(pollMs)
    }
  })()
  try {
    await Promise.race([until(history), polling])
  } finally {
    isOver = true
  }
  await polling
  client.close()
  const [first, last] = [history[0] as Moment, history.at(-1) as Moment]
  return {
    putsPerSecond: rateOf(first, last),
    slowestSecondPutsPerSecond: slowestSecondOf(history),
    busy: (processorMs(pid) - before) / (last.ms - first.ms),
    probe: await probe.stop(),
  }
}

function rateOf(first: Moment, last: Moment): number {
  return ((last.revision - first.revision) * 1_000) / (last.ms - first.ms)
}

/** The lowest rate of all intervals of about a second. A shorter history counts as one interval. */
function slowestSecondOf(history: readonly Moment[]): number {
  const rates = history.flatMap((first) => {
    const end = history.find(({ ms }) => ms >= first.ms + 1_000)
    return end === undefined ? [] : [rateOf(first, end)]
  })
  return rates.length === 0 ? rateOf(history[0] as Moment, history.at(-1) as Moment) : Math.min(...rates)
}

/** Resolves with 0 once the follower has caught up, or at the deadline with the number of revisions that it lacks. */
async function caughtUp(follower: ProcessNode, history: readonly Moment[]): Promise<number> {
  const client = new NodeClient(follower)
  const untilMs = performance.now() + catchUpDeadlineMs
  for (;;) {
    const awaited = history.findLast(({ ms }) => ms <= performance.now() - caughtUpLagMs)?.revision
    const revision = await client.revision().catch(() => 0)
    const missing = awaited === undefined ? Number.POSITIVE_INFINITY : Math.max(0, awaited - revision)
    if (missing === 0 || performance.now() > untilMs) {
      client.close()
      return missing
    }
    if (follower.endedByItself) throw new Error(`the follower ended:\n${follower.lastLogLines(20)}`)
    await sleep(pollMs)
  }
}

/** Call it when nothing is written any more. */
async function requireSame(leader: ProcessNode, follower: ProcessNode): Promise<void> {
  const clients = [leader, follower].map((node) => new NodeClient(node)) as [NodeClient, NodeClient]
  const [ofLeader, ofFollower] = clients
  const revision = await ofLeader.revision()
  const untilMs = performance.now() + catchUpDeadlineMs
  while ((await ofFollower.revision()) < revision) {
    if (performance.now() > untilMs) throw new Error('the follower does not reach the last revision')
    await sleep(pollMs)
  }
  const [left, right] = await Promise.all(
    clients.map(async (client) => (await client.must('hashKv', { revision }, hashDeadlineMs)).hash),
  )
  for (const client of clients) client.close()
  if (left !== right)
    throw new Error(`at revision ${revision} the leader has hash ${left}, the follower ${right}`)
}

function errorsOf(statuses: Readonly<Record<string, number>>): number {
  const { 0: _, ...others } = statuses
  return Object.values(others).reduce((sum, count) => sum + count, 0)
}

/** Counts elections and changes of the leader, as the nodes report them. */
export class Terms {
  readonly #clients: readonly NodeClient[]
  #first = 0
  #newest = 0
  #leader: unknown
  #revision = 0
  leaderChanges = 0
  /** Status requests without an answer in time. */
  unanswered = 0

  constructor(nodes: readonly ProcessNode[]) {
    this.#clients = nodes.map((node) => new NodeClient(node))
  }

  /** Terms that began since the first sample. Each is an election. */
  get elections(): number {
    return this.#newest - this.#first
  }

  async sample(): Promise<void> {
    const answers = await Promise.all(
      this.#clients.map((client) => client.must('status', {}).catch(() => undefined)),
    )
    for (const answer of answers) {
      if (answer === undefined) this.unanswered++
      else this.#take(answer)
    }
    if (this.#first === 0) this.#first = this.#newest
  }

  describe(): string {
    return `revision ${this.#revision}, ${this.elections} elections, ${this.unanswered} status requests unanswered`
  }

  close(): void {
    for (const client of this.#clients) client.close()
  }

  #take(answer: Message): void {
    const { raftTerm, leader } = answer
    this.#revision = Math.max(this.#revision, revisionOf(answer))
    const isKnown = leader !== undefined && Number(leader) !== 0
    if (isKnown && Number(raftTerm) >= this.#newest && leader !== this.#leader) {
      if (this.#leader !== undefined) this.leaderChanges++
      this.#leader = leader
    }
    this.#newest = Math.max(this.#newest, Number(raftTerm))
  }
}

/** Calls one node and reconnects after a lost connection. */
class NodeClient {
  readonly #node: ProcessNode
  #client: GrpcClient

  constructor(node: ProcessNode) {
    this.#node = node
    this.#client = new GrpcClient(node.endpoint)
  }

  async must(
    method: 'status' | 'range' | 'hashKv',
    request: Message,
    deadlineMs = askDeadlineMs,
  ): Promise<Message> {
    if (!this.#client.usable) {
      this.#client.close()
      this.#client = new GrpcClient(this.#node.endpoint)
    }
    return await this.#client.must(method, request, deadlineMs)
  }

  /** The newest revision that this node has applied. */
  async revision(): Promise<number> {
    return revisionOf(await this.must('range', { key: loadKey(0), serializable: true }))
  }

  close(): void {
    this.#client.close()
  }
}
