import { present, SeededRandom } from '../../../base/util/index.ts'
import { checkHandover, type DegradedPeriod, type SeenLeader, type Violation } from '../checkers/index.ts'
import type { ClusterNode, Journal, SimulatedCluster } from '../cluster/index.ts'

const degradedStream = 0x51c4
/** After this time, the groups are at their preferred leaders. */
const calmMs = 8_000
const lookMs = 250
/** A node announces that it is degraded for thirty more seconds. The rest is time to notice the cure and tell the others. */
const returnMsMax = 45_000
/** When all nodes degrade, they do so within this time of each other. */
const staggerMsMax = 300
/** A shortage may end for a while, and come again. */
const respite = { afterMs: 7_000, ms: 8_000 }

const causes = ['short disk', 'short memory', 'slow disk', 'stalled disk'] as const
type Cause = (typeof causes)[number]

/** The range of sync times for each cause. Below an election timeout, a disk never counts as hung. */
const syncsMs = { 'slow disk': [600, 900], 'stalled disk': [1_500, 3_000] } as const

/**
 * Degrades one node, or all alike, and cures them when the faults end. The other loads check that nothing is lost meanwhile.
 * The bounds for the leaderships are checked only in runs without other faults.
 */
export class DegradedLoad {
  readonly #cluster: SimulatedCluster
  readonly #random: SeededRandom
  readonly #journal: Journal | undefined
  readonly #seen: SeenLeader[] = []
  #period: DegradedPeriod | undefined
  #running: Promise<void> = Promise.resolve()

  constructor(cluster: SimulatedCluster, seed: number, journal: Journal | undefined) {
    this.#cluster = cluster
    this.#random = new SeededRandom(seed ^ degradedStream)
    this.#journal = journal
  }

  get violations(): readonly Violation[] {
    return this.#period === undefined ? [] : checkHandover(this.#period, this.#seen)
  }

  start(): void {
    if (this.#cluster.options.chaosMs > calmMs) this.#running = this.#run()
  }

  finish(): Promise<void> {
    return this.#running
  }

  async #run(): Promise<void> {
    const { scheduler, options, nodes } = this.#cluster
    const random = this.#random
    const cause = random.pick(causes)
    const isShortage = cause === 'short disk' || cause === 'short memory'
    const areAllDegraded = random.chance(0.4)
    await scheduler.wait(calmMs)
    this.#look()
    const node = areAllDegraded
      ? undefined
      : random.pick(this.#seen.length > 0 ? this.#seen.map((one) => one.node) : ['n1'])
    const [fromAt, untilAt] = [scheduler.now, options.chaosMs]
    const hasRespite = isShortage && random.chance(0.5) && fromAt + respite.afterMs + respite.ms < untilAt
    for (const degraded of nodes.filter(({ name }) => name === (node ?? name))) {
      const beginMs = areAllDegraded ? staggerMsMax * random.unit() : 0
      const changesMs = hasRespite ? [0, respite.afterMs, respite.afterMs + respite.ms] : [0]
      for (const [count, ms] of changesMs.entries())
        scheduler.after(beginMs + ms, () => this.#set(degraded, cause, count % 2 === 0))
      scheduler.after(untilAt - fromAt, () => this.#set(degraded, cause, false))
    }
    this.#cluster.mark(
      `${cause} at ${areAllDegraded ? 'all nodes' : 'one node'}${hasRespite ? ', twice' : ''}`,
    )
    if (options.faults.length > 0) return
    // The first and the last slow write can look like a hung disk, which moves a leadership away and back.
    const hung = cause === 'stalled disk' ? 2 : 0
    const electionsMax = areAllDegraded ? { during: hung, after: hung } : { during: 1 + hung, after: 1 }
    const handoverMsMax = isShortage ? 4_000 : 10_000
    while (scheduler.now < untilAt + returnMsMax) {
      await scheduler.wait(lookMs)
      this.#look()
    }
    this.#period = { cause, node, fromAt, untilAt, handoverMsMax, returnMsMax, electionsMax }
  }

  #set({ name, machine }: ClusterNode, cause: Cause, isDegraded: boolean): void {
    const { scheduler, resources } = this.#cluster
    const random = this.#random
    this.#journal?.fault(scheduler.now, `${isDegraded ? '' : 'end of '}${cause} ${name}`)
    const own = present(resources?.get(name), 'a run with degraded nodes has budgets')
    if (cause === 'short memory') own.memoryShare = isDegraded ? 0.97 : 0
    else if (cause === 'short disk') own.freeReserves = isDegraded ? random.pick([0.45, 0.9]) : 10
    // A slow disk is cured by the cluster's `heal`.
    else if (isDegraded) {
      const [least, most] = syncsMs[cause]
      machine.disk.setLatency((_operation, _bytes, isDurable) =>
        isDurable ? random.between(least, most) : 0.05,
      )
    }
  }

  #look(): void {
    const { scheduler, nodes } = this.#cluster
    for (const { name, life } of nodes)
      for (const { group, term, isSpread } of life?.server?.ledGroups?.() ?? [])
        this.#seen.push({ at: scheduler.now, group, node: name, term, isSpread })
  }
}
