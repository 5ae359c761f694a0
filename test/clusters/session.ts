// Runs a new cluster with recorded clients and watches while a script injects faults. At the end all faults are healed, the
// cluster must serve and agree again, and the checkers test all records.
import { setTimeout as sleep } from 'node:timers/promises'
import type { SeededRandom } from '../../src/base/util/index.ts'
import { type Violation, type WatchRequest, wholeSpan } from '../../src/testing/simulator/index.ts'
import { messagesOf, numberOf, revisionOf } from '../support/keys.ts'
import type { Laboratory } from '../support/laboratory.ts'
import { RecordedClient } from './client.ts'
import { type Cluster, type ClusterSettings, type Node, type System, startCluster } from './cluster.ts'
import { countLost, judge } from './judge.ts'
import { spanMessage } from './messages.ts'
import { Probe } from './probe.ts'
import { Connection, Recorder } from './recorder.ts'
import { RecordedWatcher } from './watcher.ts'

export interface SessionResult {
  readonly answered: number
  /** Completed calls that are not reads. */
  readonly acknowledgedWrites: number
  readonly failed: number
  readonly unknown: number
  readonly revisions: number
  readonly watchedEvents: number
  /** Acknowledged writes that are missing in the log. */
  readonly lost: number
  readonly violations: readonly Violation[]
  /** Violations that are known bugs of the system, by issue. They do not fail the test. */
  readonly known: ReadonlyMap<string, number>
  readonly seconds: number
}

/** Known bug of etcd 3.4 in Debian: after a pause, a leader revokes leases that were renewed at another leader. */
const knownOfEtcd: ReadonlyMap<string, string> = new Map([
  ['a lease lives as long as it was promised', 'etcd-io/etcd #15247'],
])

/** The result of one history or scenario with one system. */
export interface Result extends SessionResult {
  /** `seed N`, or the name of the scenario. */
  readonly name: string
  readonly system: System
  readonly figures: Readonly<Record<string, number | string>>
  /** Numbers of the drawn faults, by kind. */
  readonly faults: ReadonlyMap<string, number>
}

/** The clients of a session. */
export interface Load {
  readonly clients: number
  /** Adds a client at each node that only writes, to measure gaps. */
  readonly probes: boolean
}

export interface SessionSetup {
  readonly settings: ClusterSettings
  readonly laboratory: Laboratory
  readonly random: SeededRandom
  readonly load: Load
  /** The highest rate of a node's clocks compared with true time. */
  readonly clockRateMax: number
  /** Keeps logs and data after a violation. */
  readonly keepData: boolean
}

/** A long deadline, because this only checks that the cluster recovers. The scenarios measure how fast. */
const healDeadlineMs = 120_000

/** Starts a cluster and its clients, runs the script, heals all faults, and checks the records. */
export async function runSession(
  setup: SessionSetup,
  script: (session: Session) => Promise<void>,
): Promise<SessionResult> {
  const cluster = await startCluster(setup.settings, setup.laboratory)
  let keepsData = setup.keepData
  try {
    const session = new Session(cluster, setup)
    const result = await session.run(script)
    keepsData &&= result.violations.length > 0
    if (keepsData) console.error(`logs and data: ${cluster.directory}`)
    return result
  } finally {
    await cluster.stop(keepsData)
  }
}

export class Session {
  readonly cluster: Cluster
  readonly random: SeededRandom
  readonly recorder: Recorder = new Recorder()
  readonly #clockRateMax: number
  readonly #clients: RecordedClient[]
  readonly #probes: Probe[]
  readonly #logWatchers: RecordedWatcher[]
  readonly #watchers: RecordedWatcher[]
  readonly #violations: Violation[] = []
  readonly #startedAt: number

  constructor(cluster: Cluster, { random, load, clockRateMax }: SessionSetup) {
    this.cluster = cluster
    this.random = random
    this.#clockRateMax = clockRateMax
    this.#startedAt = this.recorder.now
    const { nodes } = cluster
    const { recorder } = this
    this.#clients = Array.from({ length: load.clients }, (_, i) => {
      const system = cluster.settings.system
      return new RecordedClient({ name: `c${i + 1}`, nodes, recorder, random: random.fork(), system })
    })
    this.#probes = load.probes ? nodes.map((node) => new Probe(node, recorder)) : []
    this.#logWatchers = nodes.map((node) =>
      this.#createWatcher(`log watcher ${node.name}`, this.#wholeRequest(), [node]),
    )
    this.#watchers = ['k0', 'k1', 'k3'].map((key, i) =>
      this.#createWatcher(`watcher${i + 1}`, this.#narrowRequest(key), nodes),
    )
  }

  async run(script: (session: Session) => Promise<void>): Promise<SessionResult> {
    const clients = Promise.all([...this.#clients, ...this.#probes].map((client) => client.run()))
    const watching = Promise.all([...this.#logWatchers, ...this.#watchers].map((watcher) => watcher.run()))
    try {
      await script(this)
    } catch (error) {
      this.report('the scenario runs to its end', String(error))
    }
    await this.cluster.healAll()
    // The load continues while the cluster heals: agreement must not need silence.
    await sleep(1_000)
    for (const client of [...this.#clients, ...this.#probes]) client.stop()
    await clients
    await this.#checkRecovery()
    await watching
    return this.#result()
  }

  /** Reports a violation that the script found itself. */
  report(promise: string, facts: string): void {
    this.#violations.push({ promise, facts })
  }

  /** Cuts the connections of about half of the clients, with calls in flight. */
  cutClients(): void {
    for (const client of this.#clients) if (this.random.chance(0.5)) client.cut()
    for (const watcher of this.#watchers) if (this.random.chance(0.5)) watcher.cut()
  }

  /** Returns the time from `since` to the first acknowledgement of a write that began later, in milliseconds. */
  async nextWriteMs(since: number, deadlineMs = 30_000): Promise<number> {
    const seen = this.recorder.calls.length
    const until = performance.now() + deadlineMs
    for (;;) {
      let first = Number.POSITIVE_INFINITY
      for (let i = seen - 200; i < this.recorder.calls.length; i++) {
        const call = this.recorder.calls[i]
        if (call?.outcome.kind !== 'answered' || call.request.kind !== 'put' || call.calledAt < since)
          continue
        first = Math.min(first, call.outcome.returnedAt)
      }
      if (first < Number.POSITIVE_INFINITY) return first - since
      if (performance.now() > until) {
        this.report('the cluster serves within the deadline', `no write within ${deadlineMs} ms`)
        return deadlineMs
      }
      await sleep(5)
    }
  }

  /** Returns the longest time between two acknowledged writes within the span, in milliseconds. */
  longestGapMs(from: number, to: number): number {
    const ends = this.recorder.calls.flatMap(({ request, outcome }) =>
      outcome.kind === 'answered' && request.kind === 'put' ? [outcome.returnedAt] : [],
    )
    const inside = [from, ...ends.filter((end) => end > from && end < to).sort((a, b) => a - b), to]
    return inside.reduce((longest, end, i) => Math.max(longest, end - (inside[i - 1] ?? end)), 0)
  }

  /** Counts writes that began at `from` or later and were acknowledged within `belowMs`. */
  writesSooner(from: number, belowMs: number): number {
    return this.recorder.calls.filter(
      ({ request, outcome, calledAt }) =>
        request.kind === 'put' &&
        calledAt >= from &&
        outcome.kind === 'answered' &&
        outcome.returnedAt - calledAt < belowMs,
    ).length
  }

  #wholeRequest(): WatchRequest {
    return { ...wholeSpan, startRevision: 2, ...plain, previous: this.#requestsPrevious }
  }

  #narrowRequest(key: string): WatchRequest {
    const { random } = this
    return {
      key,
      end: random.pick(['', 'k5', '\0']),
      startRevision: random.pick([0, 2]),
      previous: this.#requestsPrevious && random.chance(0.5),
      noPut: false,
      noDelete: random.chance(0.3),
      fragment: random.chance(0.3),
    }
  }

  /** etcd reads the previous value when it sends the event, and omits it if it was compacted meanwhile. */
  get #requestsPrevious(): boolean {
    return this.cluster.settings.system === 'quorate'
  }

  #createWatcher(name: string, request: WatchRequest, nodes: readonly Node[]): RecordedWatcher {
    return new RecordedWatcher({
      name,
      request,
      nodes,
      recorder: this.recorder,
      random: this.random.fork(),
      // etcd before 3.4.25 sends the requested progress before earlier events (etcd-io/etcd #15220).
      requestsProgress: this.cluster.settings.system === 'quorate',
    })
  }

  /** After the faults: all nodes serve, abandoned leases expire, all watches receive everything, and all hashes are equal. */
  async #checkRecovery(): Promise<void> {
    const deadline = performance.now() + healDeadlineMs
    for (const node of this.cluster.nodes) {
      const revision = await this.#put(node, 'healed', deadline)
      if (revision === undefined) this.report('a healed cluster serves', `${node.name} accepts no write`)
    }
    for (const node of this.cluster.crashed) {
      this.report('a node lives until it is killed', `${node.name}:\n${node.server.lastLogLines(5)}`)
    }
    if (this.#violations.length === 0) await this.#leasesEnd(deadline)
    // Write one last event for each narrow watch. It shows that the watch has received everything.
    let last = 0
    for (const watcher of this.#watchers) {
      last = (await this.#put(this.random.pick(this.cluster.nodes), watcher.request.key, deadline)) ?? last
    }
    const whole = this.#logWatchers.every((watcher) => watcher.nextRevision > last)
    if (!whole) await until(deadline, () => this.#logWatchers.every((watcher) => watcher.nextRevision > last))
    const late = this.#logWatchers.filter((watcher) => watcher.nextRevision <= last)
    for (const watcher of late) {
      const facts = `${watcher.name} received revision ${watcher.nextRevision - 1} of ${last}`
      this.report('a healed cluster sends all events', facts)
    }
    await this.#watchersArrive(deadline)
    for (const watcher of this.#logWatchers) watcher.stop(last)
    for (const watcher of this.#watchers) watcher.stop(this.#lastOf(watcher))
    await this.#compareHashes(last, deadline)
  }

  /** Returns the revision of the last event that the watch must receive. */
  #lastOf(watcher: RecordedWatcher): number {
    const { request } = watcher
    const finals = this.recorder.calls.flatMap((call) =>
      call.client === healer && call.request.kind === 'put' && call.request.key === request.key
        ? [call.outcome]
        : [],
    )
    const last = finals.findLast((outcome) => outcome.kind === 'answered')
    return last?.kind === 'answered' ? last.revision : 0
  }

  async #watchersArrive(deadline: number): Promise<void> {
    const isThrough = (watcher: RecordedWatcher): boolean => watcher.nextRevision > this.#lastOf(watcher)
    await until(deadline, () => this.#watchers.every(isThrough))
    for (const watcher of this.#watchers.filter((one) => !isThrough(one))) {
      const facts = `${watcher.name} received revision ${watcher.nextRevision - 1} of ${this.#lastOf(watcher)}`
      this.report('a healed cluster sends all events', facts)
    }
  }

  /** Makes a recorded write until it is acknowledged, and returns its revision. Undefined after the deadline. */
  async #put(node: Node, key: string, deadline: number): Promise<number | undefined> {
    for (let attempt = 1; performance.now() < deadline; attempt++) {
      const connection = new Connection(node)
      const value = `${healer} ${this.recorder.calls.length} ${attempt}`
      const request = { kind: 'put', key, value, lease: 0n } as const
      const answer = await this.recorder.call({ name: healer, connection }, request)
      connection.close()
      if (answer.code === 0) return revisionOf(answer.message)
      await sleep(50)
    }
    return undefined
  }

  async #leasesEnd(deadline: number): Promise<void> {
    let left: number | undefined
    await until(deadline, async () => {
      const [node] = this.cluster.nodes
      if (node === undefined) return true
      const connection = new Connection(node)
      const answer = await connection.grpc.call('range', spanMessage({ key: 'a', end: 'b' }), 2_000)
      connection.close()
      left = answer.code === 0 ? messagesOf(answer.message.kvs).length : undefined
      return left === 0
    })
    if (left !== 0) this.report('an abandoned lease expires', `${left} keys with a lease are left`)
  }

  /** Compares the hashes at one revision, once all nodes have the same compact revision. */
  async #compareHashes(revision: number, deadline: number): Promise<void> {
    let facts: string[] = []
    await until(Math.min(deadline, performance.now() + 10_000), async () => {
      facts = await Promise.all(
        this.cluster.nodes.map(async (node) => {
          const connection = new Connection(node)
          const { code, text, message } = await connection.grpc.call('hashKv', { revision }, 2_000)
          connection.close()
          if (code !== 0) return `${node.name}: ${text}`
          return `${numberOf(message.hash)} compacted ${numberOf(message.compact_revision)}`
        }),
      )
      return new Set(facts).size === 1
    })
    if (new Set(facts).size !== 1) this.report('equal hash at equal revision', facts.join(' | '))
  }

  #result(): SessionResult {
    const { calls, collector } = this.recorder
    const log = collector.records()
    const count = (kind: string): number => calls.filter((call) => call.outcome.kind === kind).length
    const all = [...this.#violations, ...judge(this.recorder, this.#clockRateMax)]
    const isKnown = ({ promise }: Violation): boolean =>
      this.cluster.settings.system === 'etcd' && knownOfEtcd.has(promise)
    const known = new Map<string, number>()
    for (const { promise } of all.filter(isKnown)) {
      const issue = knownOfEtcd.get(promise) ?? promise
      known.set(issue, (known.get(issue) ?? 0) + 1)
    }
    return {
      answered: count('answered'),
      acknowledgedWrites: calls.filter(
        ({ outcome, request }) => outcome.kind === 'answered' && request.kind !== 'range',
      ).length,
      failed: count('failed'),
      unknown: count('unknown'),
      revisions: log.length,
      watchedEvents: [...this.#logWatchers, ...this.#watchers].reduce((sum, one) => sum + one.eventCount, 0),
      lost: countLost(calls, log),
      violations: all.filter((violation) => !isKnown(violation)),
      known,
      seconds: Math.round((performance.now() - this.#startedAt) / 1_000),
    }
  }
}

const healer = 'healer'
const plain = { noPut: false, noDelete: false, fragment: false } as const

async function until(deadline: number, ask: () => boolean | Promise<boolean>): Promise<void> {
  while (performance.now() < deadline && !(await ask())) await sleep(20)
}

export function describeSession(result: SessionResult): string {
  const { answered, failed, unknown } = result
  const promises = new Set(result.violations.map((violation) => violation.promise))
  return [
    `calls ${answered}/${failed}/${unknown}`,
    `revisions ${result.revisions}`,
    `watched ${result.watchedEvents}`,
    promises.size === 0 ? 'ok' : `VIOLATED ${[...promises].join(', ')}`,
    ...[...result.known].map(([issue, count]) => `known ${issue}: ${count}`),
    `${result.seconds} s`,
  ].join('  ')
}
