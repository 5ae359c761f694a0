/**
 * One simulated run. The seed draws the cluster, its configuration, load and faults. Clients and watchers record what they
 * see. Then the faults end, and the cluster must serve requests and agree again. At the end the checkers test the records.
 * The same seed and options give the same run, event by event, and therefore the same `digest`.
 */

import { SeededRandom } from '../../base/util/index.ts'
import { checkOptions } from '../../sdk/api/index.ts'
import type { LeasePeace, RecordedCall, Violation, WatchMessage, WatchRequest } from './checkers/index.ts'
import {
  type CallResult,
  ClientPaths,
  checkHashes,
  drawOptions,
  gossipProblem,
  gossipPromise,
  type Journal,
  optionNames,
  type Recorder,
  type ServerRequest,
  SimulatedCluster,
  type SimulationOptions,
  type StartServer,
  type TopicServers,
} from './cluster/index.ts'
import { Scheduler } from './environment/index.ts'
import { clockRateMax, Nemesis } from './faults/index.ts'
import {
  Administrator,
  ClosingLoad,
  ConsistentLoad,
  DataMemberOperator,
  DegradedLoad,
  ExpiryLoad,
  ImpatientLoad,
  JobLoad,
  LockLoad,
  LogCollector,
  Operator,
  PlacementOperator,
  RedisLoad,
  SimulatedClient,
  SimulatedWatcher,
  TopicLoad,
  WatchBrowser,
  wholeSpan,
} from './loads/index.ts'
import { checkHistory, type RunHistory, type SimulationResult } from './run-result.ts'

/** Clients or operators that only some runs have. They check their own promises. */
interface Workload {
  readonly violations: readonly Violation[]
  start(): void
  /** Called after the faults. Resolves when the last checks are done, or at `deadline`. */
  finish(deadline: number): Promise<void>
}

/** Upper limit for the time to live of the load's leases. */
const leaseTtlMsMax = 4_000

/** Runs one seed. `journal` records the events of the run for `tellStory`. */
export async function simulate(
  seed: number,
  startServer: StartServer,
  options: SimulationOptions = drawOptions(seed),
  journal?: Journal,
): Promise<SimulationResult> {
  checkOptions('simulate', options, optionNames)
  const run = new Run(seed, startServer, options, journal)
  return run.execute()
}

/** Creates a workload that lives outside the simulator, because it uses code that the simulator may not import. */
type CreateWorkload = (cluster: SimulatedCluster, topics: TopicServers, random: SeededRandom) => Workload

/** Like `simulate`, with one more workload. The options must have `partitions`. */
export function simulateWith(
  seed: number,
  startServer: StartServer,
  options: SimulationOptions,
  createWorkload: CreateWorkload,
): Promise<SimulationResult> {
  return new Run(seed, startServer, options, undefined, createWorkload).execute()
}

/** The name of the guarantee that `simulateTwice` checks. */
export const repeats = 'a seed repeats'

/** Runs the seed twice. Different digests are a violation. */
export async function simulateTwice(
  seed: number,
  startServer: StartServer,
  options: SimulationOptions = drawOptions(seed),
): Promise<SimulationResult> {
  const first = await simulate(seed, startServer, options)
  const second = await simulate(seed, startServer, options)
  if (first.digest === second.digest) return first
  const facts = `digests ${first.digest} and ${second.digest} after ${first.events} and ${second.events} events`
  return { ...first, violations: [...first.violations, { promise: repeats, facts }] }
}

class Run {
  readonly #seed: number
  readonly #options: SimulationOptions
  readonly #scheduler = new Scheduler()
  readonly #random: SeededRandom
  readonly #cluster: SimulatedCluster
  readonly #paths: ClientPaths
  readonly #collector = new LogCollector()
  readonly #recorder: Recorder
  readonly #watchers: SimulatedWatcher[] = []
  readonly #browsers: WatchBrowser[] = []
  readonly #operator: Operator | undefined
  readonly #topics: TopicLoad | undefined
  readonly #shared: RedisLoad | undefined
  readonly #consistent: ConsistentLoad | undefined
  /** The workloads, in the order in which they finish. */
  readonly #workloads: Workload[] = []
  readonly #violations: Violation[] = []
  #leasePeace: LeasePeace | undefined
  /** How many servers the run starts at first. */
  readonly #startedFirst: number
  readonly #journal: Journal | undefined

  constructor(
    seed: number,
    startServer: StartServer,
    options: SimulationOptions,
    journal?: Journal,
    createWorkload?: CreateWorkload,
  ) {
    this.#seed = seed
    this.#journal = journal
    this.#options = options
    this.#random = new SeededRandom(seed)
    const random = this.#random.fork()
    this.#cluster = new SimulatedCluster({
      scheduler: this.#scheduler,
      random,
      options,
      startServer,
      journal,
    })
    this.#startedFirst = options.nodes
    this.#paths = new ClientPaths(this.#cluster, this.#random.fork())
    this.#recorder = {
      calls: [],
      leases: [],
      numbered: [],
      revokedLeases: new Set(),
      hashes: [],
      violations: [],
      recordedRevision: () => this.#collector.contiguousRevision,
    }
    if (journal !== undefined) {
      journal.calls = this.#recorder.calls
      journal.leases = this.#recorder.leases
    }
    if (options.members) {
      this.#operator = new Operator({
        cluster: this.#cluster,
        paths: this.#paths,
        random: this.#random.fork(),
      })
    }
    const { topics, shared, placed } = this.#cluster
    const { users, dataMembers } = this.#cluster.options
    if (users) this.#workloads.push(new Administrator(this.#cluster, this.#paths, seed))
    if (options.lockClients) this.#workloads.push(new LockLoad(this.#cluster, seed, this.#recorder.calls))
    if (dataMembers || placed !== undefined) {
      this.#workloads.push(new DataMemberOperator(this.#cluster, this.#paths, this.#random.fork()))
    }
    if (topics !== undefined) {
      const keys = { paths: this.#paths, calls: this.#recorder.calls }
      this.#topics = new TopicLoad(this.#cluster, topics, this.#random.fork(), keys)
      this.#workloads.push(this.#topics)
    }
    if (options.redisClients && options.consistentRedis) {
      this.#consistent = new ConsistentLoad(this.#cluster, this.#random.fork(), options.redisClients)
      this.#workloads.push(this.#consistent)
    } else if (options.redisClients && shared !== undefined) {
      this.#shared = new RedisLoad(this.#cluster, shared, this.#random.fork(), options.redisClients)
      this.#workloads.push(this.#shared)
    }
    if (options.impatient)
      this.#workloads.push(new ImpatientLoad(this.#cluster, seed, this.#recorder.calls, journal))
    if (options.degradedNodes) this.#workloads.push(new DegradedLoad(this.#cluster, seed, journal))
    if (placed !== undefined)
      this.#workloads.push(new PlacementOperator(this.#cluster, placed, this.#random.fork()))
    if (topics !== undefined && createWorkload !== undefined)
      this.#workloads.push(createWorkload(this.#cluster, topics, this.#random.fork()))
    if (options.impatient) this.#workloads.push(new ClosingLoad(this.#cluster, seed, journal))
    if (options.jobWorkers) this.#workloads.push(new JobLoad(this.#cluster, seed))
    if (options.checksExpiry) this.#workloads.push(new ExpiryLoad(this.#cluster, seed))
  }

  async execute(): Promise<SimulationResult> {
    const scheduler = this.#scheduler
    this.#cluster.startAll()
    this.#startWatchers()
    const clients = Array.from({ length: this.#options.clients }, (_, i) => this.#createClient(`c${i + 1}`))
    if (this.#options.rot) this.#rotLater(this.#random.fork())
    for (const workload of this.#workloads) workload.start()
    const ended = Promise.all([...clients.map((client) => client.run()), this.#operator?.run()])
    const nemesis = new Nemesis(this.#cluster, this.#random.fork(), this.#options, this.#journal)
    await scheduler.run(this.#options.chaosMs)
    nemesis.stop()
    this.#operator?.stop()
    this.#cluster.heal()
    const healedAt = scheduler.now
    // The load continues while the cluster heals, because nodes must also reach agreement under load.
    await scheduler.run(Math.min(2_000, this.#options.healMs / 4))
    for (const client of clients) client.stop()
    for (const browser of this.#browsers) browser.rest()
    await scheduler.complete(ended)
    if (this.#operator !== undefined) {
      await scheduler.complete(
        this.#operator.settle(healedAt + this.#options.healMs),
        2 * this.#options.healMs,
      )
    }
    for (const workload of this.#workloads) {
      await scheduler.complete(workload.finish(healedAt + this.#options.healMs), 2 * this.#options.healMs)
    }
    await this.#checkRecovery(scheduler.now + this.#options.healMs)
    return this.#result(nemesis)
  }

  /** Flips bits in files of one node, once. The node must notice the corruption or work correctly despite it. */
  #rotLater(random: SeededRandom): void {
    this.#scheduler.after(this.#options.chaosMs * (0.3 + 0.5 * random.unit()), () => {
      this.#cluster.rot(random.pick(this.#cluster.nodes), random)
    })
  }

  #createClient(name: string): SimulatedClient {
    return new SimulatedClient({
      name,
      paths: this.#paths,
      cluster: this.#cluster,
      random: this.#random.fork(),
      options: this.#options,
      recorder: this.#recorder,
    })
  }

  #startWatchers(): void {
    const whole: WatchRequest = {
      ...wholeSpan,
      startRevision: 2,
      previous: true,
      noPut: false,
      noDelete: false,
      fragment: false,
    }
    this.#watch('log watcher', whole)
    const random = this.#random.fork()
    for (let i = 0; i < 2; i++) {
      this.#watch(`watcher${i + 1}`, {
        key: random.pick(['a', 'k0', 'k1']),
        end: random.pick(['', 'k3', '\0']),
        startRevision: random.pick([0, 2]),
        previous: random.chance(0.5),
        noPut: random.chance(0.2),
        noDelete: random.chance(0.2),
        fragment: random.chance(0.3),
      })
    }
    for (let count = random.between(0, 3), i = 0; i < count; i++) {
      const browser = new WatchBrowser({
        name: `browser${i + 1}`,
        cluster: this.#cluster,
        paths: this.#paths,
        random: random.fork(),
        recordedRevision: this.#recorder.recordedRevision,
      })
      this.#browsers.push(browser)
      void browser.run()
    }
  }

  #watch(name: string, request: WatchRequest, pinned?: string): SimulatedWatcher {
    const watcher = new SimulatedWatcher({
      name,
      cluster: this.#cluster,
      paths: this.#paths,
      random: this.#random.fork(),
      collector: this.#collector,
      request,
      journal: this.#journal,
      ...(pinned === undefined ? {} : { pinned }),
    })
    this.#watchers.push(watcher)
    return watcher
  }

  /** Checks the healed cluster: all nodes serve, abandoned leases expire, watches see one history, and all states are equal. */
  async #checkRecovery(deadline: number): Promise<void> {
    const last = await this.#checkService(deadline)
    if (last !== undefined) await this.#checkAgreement(last)
    if (last !== undefined && this.#options.checksGossip) await this.#checkGossip()
    // A watcher of a narrow span cannot tell that it has received everything, so all get one more second. If the last revision
    // is unknown, watchers may be behind; the events that they received are checked all the same.
    await this.#scheduler.run(1_000)
    for (const watcher of [...this.#watchers, ...this.#browsers]) watcher.stop(last ?? 0)
  }

  /** Returns the last revision; undefined if the cluster does not serve. */
  async #checkService(deadline: number): Promise<number | undefined> {
    const scheduler = this.#scheduler
    for (const { name } of this.#cluster.healableNodes) {
      if (!(await this.#servesAgain(name, deadline))) {
        const facts = `${name} answers no write within ${this.#options.healMs} ms: ${this.#describeNodes()}`
        this.#report('a healed cluster serves', facts)
        return undefined
      }
    }
    const { groups } = this.#cluster
    const healedAt = scheduler.now
    if (!(await scheduler.runUntil(() => groups.haveServedSince(healedAt), deadline))) {
      this.#report('a healed cluster serves', 'a group beside group 0 acknowledges nothing')
    }
    const since = scheduler.now
    const lateMsMax = leaseTtlMsMax / 2 + 4 * this.#options.tuning.electionMs
    await scheduler.run(this.#options.leases ? leaseTtlMsMax * clockRateMax + lateMsMax : 0)
    const last = await this.#lastRevision()
    if (last === undefined) {
      this.#report('a healed cluster serves', 'no server answers a linearizable read')
      return undefined
    }
    // Each new leader restarts the clocks of all leases. Elections repeat if timeouts are short beside delays, so the quiet
    // period may be short.
    const quietSince = Math.max(since, this.#cluster.lastElectedAt)
    this.#leasePeace = { since: quietSince, until: scheduler.now, lateMsMax }
    return last
  }

  async #checkAgreement(last: number): Promise<void> {
    const scheduler = this.#scheduler
    const learners = this.#learners()
    const voters = this.#cluster.healableNodes.filter(
      (node) => !learners.has(node.membership?.memberId ?? 0n),
    )
    const finals = voters.map(({ name }) => this.#watchFinally(name))
    const isCaughtUp = await scheduler.runUntil(
      () =>
        this.#isAgreed() &&
        [...finals, ...this.#watchers.slice(0, 1)].every((one) => one.nextRevision > last),
      scheduler.now + this.#options.healMs,
    )
    if (!isCaughtUp) {
      const facts = `${this.#describeNodes()}; watched through ${finals.map((one) => one.nextRevision - 1).join(', ')}`
      this.#report('a healed cluster agrees', `revision ${last}: ${facts}`)
    }
  }

  async #checkGossip(): Promise<void> {
    const cluster = this.#cluster
    const deadline = this.#scheduler.now + this.#options.healMs
    for (;;) {
      const healthy = [...cluster.healableNodes, ...cluster.dataMembers].flatMap(({ name, life }) => {
        const view = life?.server?.viewMembers?.()
        return view && life?.raft ? [{ name, id: life.raft.id, view }] : []
      })
      const running = cluster.nodes.flatMap((node) =>
        cluster.unreachable.has(node) ? [] : (node.life?.raft?.id ?? []),
      )
      const problem = gossipProblem(healthy, running)
      if (problem === undefined) return healthy.length > 1 ? cluster.mark('gossip converged') : undefined
      if (this.#scheduler.now >= deadline) return this.#report(gossipPromise, problem)
      await this.#scheduler.run(200)
    }
  }

  /** Watches all keys at one node, from the first revision that is not compacted there. */
  #watchFinally(name: string): SimulatedWatcher {
    const request = {
      ...wholeSpan,
      startRevision: 2,
      previous: false,
      noPut: false,
      noDelete: false,
      fragment: false,
    }
    return this.#watch(`final ${name}`, request, name)
  }

  async #servesAgain(name: string, deadline: number): Promise<boolean> {
    for (let attempt = 1; this.#scheduler.now < deadline; attempt++) {
      const value = `heal ${name} ${attempt}`
      const result = await this.#callRecorded(name, value)
      // A learner rejects writes and watches. That counts as serving.
      const isLearner = result?.kind === 'failed' && result.code === 'learner-unsupported'
      if (result?.kind === 'answered' || isLearner) return true
      await this.#scheduler.run(100)
    }
    return false
  }

  /** Learners as the leader lists them: a new member may not know its own role yet. */
  #learners(): Set<bigint> {
    const listed = this.#cluster.leader?.life?.server?.status().members ?? []
    return new Set(listed.filter(({ isLearner }) => isLearner).map(({ id }) => id))
  }

  async #callRecorded(name: string, value: string): Promise<CallResult | undefined> {
    const life = this.#cluster.serving.find(({ node }) => node.name === name)
    if (life === undefined) return undefined
    const request = { kind: 'put', key: 'healed', value, lease: 0n } as const
    const call: RecordedCall = {
      id: this.#recorder.calls.length + 1,
      client: 'healer',
      server: `${name}.${life.number}`,
      request,
      isSerializable: false,
      atRevision: 0,
      calledAt: this.#scheduler.now,
      outcome: { kind: 'unknown' },
    }
    this.#recorder.calls.push(call)
    const wire: ServerRequest = { kind: 'keyValue', request, isSerializable: false, atRevision: 0 }
    const result = await this.#scheduler.complete(this.#paths.call(life, wire))
    if (result.kind !== 'answered') call.outcome = { kind: result.kind }
    else if (result.answer.result !== undefined) {
      const { revision, result: modelResult } = result.answer
      call.outcome = { kind: 'answered', returnedAt: this.#scheduler.now, revision, result: modelResult }
    }
    return result
  }

  async #lastRevision(): Promise<number | undefined> {
    const request = { kind: 'range', ...wholeSpan, limit: 0 } as const
    const wire: ServerRequest = { kind: 'keyValue', request, isSerializable: false, atRevision: 0 }
    for (let attempt = 0; attempt < 100; attempt++) {
      const life = this.#paths.pickServer()
      const result = life && (await this.#scheduler.complete(this.#paths.call(life, wire)))
      if (result?.kind === 'answered') return result.answer.revision
      await this.#scheduler.run(100)
    }
    return undefined
  }

  #isAgreed(): boolean {
    const all = this.#cluster.serving.map(({ server }) => server?.status())
    const first = all[0]
    return (
      all.length >= this.#cluster.healableNodes.length &&
      all.every((one) => one?.appliedIndex === first?.appliedIndex && one?.digest === first?.digest)
    )
  }

  #describeNodes(): string {
    const describe = ({ name, life }: SimulatedCluster['nodes'][number]): string => {
      const status = life?.server?.status()
      if (status === undefined) return `${name} is down`
      const { isLeader, term, commitIndex, appliedIndex, digest } = status
      const role = isLeader ? 'leads' : 'follows'
      return `${name} ${role} term ${term} commit ${commitIndex} applied ${appliedIndex} digest ${digest}`
    }
    return this.#cluster.nodes.map(describe).join('; ')
  }

  #report(promise: string, facts: string): void {
    this.#violations.push({ promise, facts })
  }

  #result(nemesis: Nemesis): SimulationResult {
    const { calls, leases, numbered } = this.#recorder
    const watches = [...this.#watchers, ...this.#browsers].flatMap((watcher) => watcher.recorded)
    const history: RunHistory = {
      calls,
      log: this.#collector.records(),
      sightings: this.#collector.sightings,
      leases: leases.map(({ id }) => id),
      leaseRecords: leases,
      leasePeace: this.#leasePeace,
      numbered,
      watches,
      topics: this.#topics?.history,
      shared: this.#shared?.history,
      consistent: this.#consistent?.history,
    }
    for (const node of this.#cluster.nodes) {
      for (const facts of node.machine.disk.misuse)
        this.#report('a file is not written after a failure', `${node.name}: ${facts}`)
    }
    const violations = [
      // Violations found during the run come first: later ones may be their consequence.
      ...this.#cluster.checker.violations,
      ...this.#cluster.violations,
      ...this.#cluster.groups.violations,
      ...this.#cluster.groups.catalog.violations,
      ...(this.#cluster.topics?.produceTerms.violations ?? []),
      ...this.#workloads.flatMap((workload) => workload.violations),
      ...this.#recorder.violations,
      ...this.#paths.violations,
      ...this.#browsers.flatMap((browser) => browser.violations),
      ...checkHashes(this.#recorder.hashes),
      ...(this.#operator?.violations ?? []),
      ...this.#violations,
      ...this.#collector.violations,
      ...checkHistory(history),
    ]
    const count = (kind: RecordedCall['outcome']['kind']): number =>
      calls.filter((call) => call.outcome.kind === kind).length
    return {
      seed: this.#seed,
      options: this.#options,
      violations,
      digest: this.#scheduler.digest,
      events: this.#scheduler.eventCount,
      virtualMs: this.#scheduler.now,
      calls: { answered: count('answered'), failed: count('failed'), unknown: count('unknown') },
      acknowledgedWrites: calls.filter(isAcknowledgedWrite).length,
      watchedEvents: watches.reduce((sum, { messages }) => sum + countEvents(messages), 0),
      revisions: history.log.length,
      faults: nemesis.counts,
      changes: this.#operator?.counts ?? new Map(),
      marks: this.#cluster.marks,
      restarts: this.#cluster.nodes.reduce((sum, node) => sum + node.lives, 0) - this.#startedFirst,
      history,
    }
  }
}

function isAcknowledgedWrite({ outcome, request }: RecordedCall): boolean {
  return outcome.kind === 'answered' && request.kind !== 'range'
}

function countEvents(messages: readonly WatchMessage[]): number {
  return messages.reduce((sum, message) => sum + (message.kind === 'events' ? message.events.length : 0), 0)
}
