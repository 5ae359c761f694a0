import { isQuorateError, type SeededRandom } from '../../../src/base/util/index.ts'
import type { Violation } from '../../../src/testing/simulator/checkers/history.ts'
import type { EarlierResponses, RelayFaults } from '../../../src/testing/simulator/clients/broker-relay.ts'
import type { SimulatedCluster } from '../../../src/testing/simulator/cluster/cluster.ts'
import type { TopicServers } from '../../../src/testing/simulator/cluster/topic-servers.ts'
import { newSdkHistory, type SdkHistory } from './sdk-history.ts'
import { SdkJobs } from './sdk-jobs.ts'
import { type Role, type SdkFeature, SdkProgram, type SdkRun } from './sdk-program.ts'
import { SdkTopics } from './sdk-topics.ts'

const retryAfterMs = 500
const programFaultEveryMs = 2_500
const absencesMs = [300, 2_000, 12_000]
/** A paused worker cannot abort its jobs, so no pause lasts until their locks expire. */
const pauseMsMax = 8_000
/** The lock of a job, the longest job and the backlog, after an absence that began with the last fault. */
const settleMs = 110_000
const hourMs = 3_600_000

/** Programs that use the SDK, and their faults. Their brokers lag, and their responses are late or lost. */
export class SdkLoad {
  readonly violations: Violation[] = []
  readonly history: SdkHistory = newSdkHistory()
  readonly #cluster: SimulatedCluster
  readonly #servers: TopicServers
  readonly #random: SeededRandom
  readonly #features: readonly SdkFeature[]
  readonly #earlier: EarlierResponses = new Map()
  /** How often a response is stale, late or lost. */
  readonly #chances: { readonly stale: number; readonly late: number; readonly lost: number }
  readonly #running = new Set<SdkProgram>()
  /** Those with a role. */
  readonly #exposed = new Set<SdkProgram>()
  #programCount = 0
  /** The features whose programs have begun. Each resolves when its writers have ended. */
  readonly #writing = new Map<SdkFeature, Promise<unknown>>()
  #isOver = false

  constructor(cluster: SimulatedCluster, servers: TopicServers, random: SeededRandom) {
    this.#cluster = cluster
    this.#servers = servers
    this.#random = random
    this.#chances = {
      stale: random.pick([0.2, 0.5]),
      late: random.pick([0, 0.003, 0.03]),
      lost: random.pick([0.003, 0.03]),
    }
    const run: SdkRun = {
      scheduler: cluster.scheduler,
      history: this.history,
      isCalm: () => this.#isCalm,
      cutOff: (program, durationMs) => this.#cutOff(program, durationMs),
      outrunJumps: () => {
        if (cluster.options.faults.includes('wallJump'))
          for (const { machine } of cluster.nodes) machine.clock.jumpWall(hourMs)
      },
      report: (promise, facts) => void this.violations.push({ promise, facts }),
    }
    this.#features = random.chance(0.5) ? [new SdkTopics(run), new SdkJobs(run)] : [new SdkTopics(run)]
  }

  start(): void {
    for (const feature of this.#features) void this.#begin(feature)
    void this.#injectFaults()
  }

  /** Waits until the writers have their outcomes and the readers have done all their work. */
  async finish(): Promise<void> {
    const { scheduler } = this.#cluster
    const unsettled = new Map(
      [...this.#writing.keys()].map((feature) => [feature, 'a writer gets no outcome']),
    )
    const settling = [...this.#writing].map(async ([feature, writing]) => {
      await writing
      const program = this.#newProgram('checker', {})
      unsettled.set(feature, 'the checker gets no response')
      while (!this.#isOver) {
        const left = await feature.settle(program).catch(messageOfFailure)
        if (left === undefined) break
        unsettled.set(feature, left)
        await scheduler.wait(retryAfterMs)
      }
      unsettled.delete(feature)
    })
    await Promise.race([Promise.all(settling), scheduler.wait(settleMs)])
    for (const facts of unsettled.values())
      this.violations.push({ promise: 'programs catch up in a healed cluster', facts })
    this.#isOver = true
    for (const program of this.#running) program.kill()
  }

  get #isCalm(): boolean {
    return this.#cluster.scheduler.now >= this.#cluster.options.chaosMs
  }

  /** A feature that cannot be prepared before the faults end is left out. */
  async #begin(feature: SdkFeature): Promise<void> {
    const { scheduler } = this.#cluster
    const program = this.#newProgram('founder', {})
    let isPrepared = false
    while (!isPrepared && !this.#isCalm) {
      await scheduler.wait(retryAfterMs / 5)
      // The servers tell their own topic from these by its id.
      if (this.#servers.isCreated)
        isPrepared = (await feature.prepare(program).catch(messageOfFailure)) === undefined
    }
    program.kill()
    if (this.#isCalm) return
    for (const role of feature.readers) void this.#play(role, () => this.#isOver)
    this.#writing.set(
      feature,
      Promise.all(feature.writers.map((role) => this.#play(role, () => this.#isCalm))),
    )
  }

  /** Starts a program for the role, and another one whenever it has ended or was killed. */
  async #play(role: Role, isOver: () => boolean): Promise<void> {
    while (!isOver()) {
      const hidesTopicIds = role.worksWithoutIds === true && this.#random.chance(0.5)
      const program = this.#newProgram(role.name, { ...this.#relayFaults(), hidesTopicIds })
      const killed = new Promise<void>((resolve) => void program.onKilled.add(resolve))
      this.#exposed.add(program)
      await Promise.race([role.run(program).catch(messageOfFailure), killed])
      program.kill()
      await this.#cluster.scheduler.wait(retryAfterMs)
    }
  }

  #newProgram(role: string, faults: RelayFaults): SdkProgram {
    const name = `${role}${++this.#programCount}`
    const random = this.#random.fork()
    const program = new SdkProgram({ cluster: this.#cluster, name, random, earlier: this.#earlier, faults })
    this.#running.add(program)
    program.onKilled.add(() => {
      this.#running.delete(program)
      this.#exposed.delete(program)
    })
    return program
  }

  // ---- faults -----------------------------------------------------------------------------------------------------

  #relayFaults(): RelayFaults {
    const random = this.#random.fork()
    const happens = (kind: 'stale' | 'late' | 'lost'): boolean => {
      if (this.#isCalm || !random.chance(this.#chances[kind])) return false
      this.#cluster.mark(`sdk: ${kind} response`)
      return true
    }
    return {
      stale: (_, earlier) => (happens('stale') ? random.pick(earlier) : undefined),
      // The longest delay outlasts the patience of the client.
      delayMs: () => (happens('late') ? random.pick([20, 20, 200, 200, 1_500, 11_000]) : 0),
      losesResponse: () => happens('lost'),
    }
  }

  async #injectFaults(): Promise<void> {
    const { scheduler } = this.#cluster
    const random = this.#random.fork()
    for (;;) {
      await scheduler.wait(2 * programFaultEveryMs * random.unit())
      if (this.#isCalm) return
      if (this.#exposed.size > 0) this.#strike(random.pick([...this.#exposed]), random)
    }
  }

  #strike(program: SdkProgram, random: SeededRandom): void {
    const { scheduler } = this.#cluster
    const fault = random.pick(['kill', 'crash', 'pause', 'absence'] as const)
    this.#cluster.mark(`sdk: ${fault} of a program`)
    if (fault === 'kill' || fault === 'crash') program.kill(fault === 'kill')
    else if (fault === 'pause' && !program.process.isPaused) {
      program.process.pause()
      scheduler.after(pauseMsMax * random.unit(), () => program.process.resume())
    } else if (fault === 'absence') this.#cutOff(program, random.pick(absencesMs))
  }

  #cutOff({ name }: Pick<SdkProgram, 'name'>, durationMs: number): void {
    const { scheduler, network, nodes } = this.#cluster
    const untilMs = scheduler.now + durationMs
    // The nemesis opens all links when one of its faults ends.
    const keepAway = (): void => {
      for (const node of nodes) {
        if (scheduler.now < untilMs) network.partition([name], [node.name], 'one-way')
        else network.unblock(name, node.name)
      }
      if (scheduler.now < untilMs) scheduler.after(retryAfterMs / 5, keepAway)
    }
    keepAway()
  }
}

/** Any other error is a bug, and ends the run. */
function messageOfFailure(error: unknown): string {
  if (!isQuorateError(error)) throw error
  return error.message
}
