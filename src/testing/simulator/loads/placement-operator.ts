import { isQuorateError, type SeededRandom } from '../../../base/util/index.ts'
import { movedTo, placementChange } from '../../../cluster/placement/index.ts'
import type { WiredNode } from '../../../server/wiring/index.ts'
import type { Violation } from '../checkers/index.ts'
import { topicName } from '../clients/index.ts'
import {
  type ClusterNode,
  type PlacedServers,
  PlacementChecker,
  placementPromises,
  type SimulatedCluster,
} from '../cluster/index.ts'

const observeEveryMs = 20
const actEveryMs = 2_000
const timeoutMs = 2_000
/** The cluster is at rest when no placement has changed for this long. */
const restMs = 8_000
const killChance = 0.04
/** The chance of a kill at a step of a split. It is higher, because a split has fewer steps than a move. */
const seedKillChance = 0.2
const seedSteps: readonly string[] = ['group-seeded', 'group-handed-over']
/** The log events at which a move can be interrupted. */
const moveSteps: readonly string[] = [
  'move-started',
  'members-changed',
  'snapshot-receiving',
  'partition-files-received',
  'snapshot-installed',
  'move-ended',
  'replica-dropped',
  ...seedSteps,
]

/**
 * Adds to what the planner does by itself: moves groups to any nodes, cancels moves, splits groups and drains nodes. If the run
 * has faults that end processes, it also kills a source, a target or the planner at the steps of a move or a split.
 */
export class PlacementOperator {
  readonly violations: Violation[]
  readonly #cluster: SimulatedCluster
  readonly #servers: PlacedServers
  readonly #random: SeededRandom
  readonly #checker: PlacementChecker

  constructor(cluster: SimulatedCluster, servers: PlacedServers, random: SeededRandom) {
    this.#cluster = cluster
    this.#servers = servers
    this.#random = random
    this.#checker = new PlacementChecker(servers, cluster.options.nodes)
    this.violations = this.#checker.violations
  }

  start(): void {
    const { faults } = this.#cluster.options
    if (faults.includes('crash') || faults.includes('kill'))
      this.#servers.stepped = (event, group) => this.#killAt(event, group)
    this.#observe()
    this.#actLater()
  }

  async finish(deadline: number): Promise<void> {
    const { scheduler, healableNodes, dataMembers } = this.#cluster
    const nodes = (): ClusterNode[] => [...healableNodes, ...dataMembers].filter(({ isLost }) => !isLost)
    // The other workloads may have used up the time.
    const endMs = Math.max(deadline, scheduler.now + 2 * restMs)
    let last = { entries: '', sinceMs: scheduler.now }
    for (; ; await scheduler.wait(250)) {
      const entries = nodes()
        .flatMap((node) => this.#servers.placementsAt(node).map(({ epoch }) => epoch))
        .join()
      const problem =
        this.#checker.unrest(nodes()) ?? (entries === last.entries ? undefined : 'groups still move')
      if (problem !== undefined) last = { entries, sinceMs: scheduler.now }
      if (scheduler.now - last.sinceMs >= restMs) return this.#cluster.mark('placement at rest')
      if (problem !== undefined && scheduler.now >= endMs)
        return void this.violations.push({ promise: placementPromises.rest, facts: problem })
    }
  }

  #observe(): void {
    const { scheduler, nodes } = this.#cluster
    for (const node of nodes) this.#checker.observe(node)
    scheduler.after(observeEveryMs, () => this.#observe())
  }

  #actLater(): void {
    const { scheduler, options, nodes } = this.#cluster
    scheduler.after(2 * actEveryMs * this.#random.unit(), () => {
      if (scheduler.now >= options.chaosMs) return
      this.#actLater()
      const node = this.#random.pick(nodes)
      const wired = this.#servers.at(node)
      if (wired === undefined || wired.cluster.placements.all().length === 0) return
      const action = this.#random.pick(['move', 'move', 'move', 'cancel', 'drain', 'split', 'split'] as const)
      node.machine.process.deliver(() => {
        this.#act(action, wired).then(
          () => this.#cluster.mark(`placement: ${action}`),
          (error: unknown) => isQuorateError(error) || wired.node.fail(error),
        )
      })
    })
  }

  async #act(action: 'move' | 'cancel' | 'drain' | 'split', wired: WiredNode): Promise<void> {
    if (action === 'split') return await this.#split(wired)
    const { catalog, cluster, controller } = wired
    const { placements, nodes } = cluster
    const random = this.#random
    if (action === 'drain') {
      const { id, isDraining } = random.pick(nodes.all())
      return await controller.drain(id, !isDraining)
    }
    const moving = placements.all().filter(({ former }) => former !== undefined)
    const { number } = random.pick(action === 'cancel' && moving.length > 0 ? moving : placements.all())
    if (action === 'cancel') return await controller.cancel(number)
    await catalog.update(timeoutMs, () => {
      const placement = placements.get(number)
      const free = nodes.all().filter(({ isDraining }) => !isDraining)
      if (placement === undefined || free.length < placement.voters.length)
        return { changes: [], value: undefined }
      const voters = placement.voters.flatMap(() =>
        free.splice(random.between(0, free.length), 1).map(({ id }) => id),
      )
      const change = placementChange(movedTo(placement, voters, 'reassignment'), placements.versionOf(number))
      return { changes: placements.fenced([change]), value: undefined }
    })
  }

  /** Splits off half of a group, or one partition, even its only one. It proposes a child number that is already in use. */
  #split({ catalog, cluster: { placements }, broker }: WiredNode): Promise<void> {
    const random = this.#random
    return catalog.update(timeoutMs, () => {
      const { id = '', name = '', partitions = [0] } = broker.topic(topicName) ?? {}
      const partition = random.between(0, partitions.length)
      const placement = placements.get(partitions[partition] ?? 0)
      const isFree =
        placement !== undefined && placement.split === undefined && placement.former === undefined
      if (!isFree) return { changes: [], value: undefined }
      const part = random.chance(0.5) ? undefined : { topics: [{ id, name, partitions: [partition] }] }
      const split = { child: placement.number, part }
      const change = placementChange({ ...placement, split }, placements.versionOf(placement.number))
      return { changes: [change], value: undefined }
    })
  }

  #killAt(event: string, group: number): void {
    const cluster = this.#cluster
    const { scheduler, options, nodes, leader } = cluster
    const random = this.#random
    const chance = seedSteps.includes(event) ? seedKillChance : killChance
    if (scheduler.now >= options.chaosMs || !moveSteps.includes(event) || !random.chance(chance)) return
    const placement = leader && this.#servers.at(leader)?.cluster.placements.get(group)
    if (placement?.former === undefined && placement?.split === undefined) return
    const { voters, former = voters } = placement
    const role = random.pick(['source', 'target', 'planner'] as const)
    const ids = role === 'source' ? former : voters.filter((id) => !former.includes(id))
    const victims = nodes.filter((node) =>
      role === 'planner' ? node === leader : ids.includes(this.#servers.idOf(node) ?? 0n),
    )
    if (victims.length === 0) return
    const victim = random.pick(victims)
    // The kill is delayed, since a program cannot end while it logs. A child group runs a tick or two without a snapshot.
    const withinMs = event === 'group-handed-over' ? options.tuning.electionMs / 5 : 2
    scheduler.after(withinMs * random.unit(), () => {
      if (scheduler.now >= options.chaosMs || victim.life === undefined) return
      cluster.mark(`${placement.split === undefined ? 'move' : 'split'}: ${role} killed`)
      if (random.chance(0.5)) cluster.crash(victim)
      else cluster.kill(victim)
      scheduler.after(2 * options.tuning.electionMs * random.unit(), () => cluster.restart(victim))
    })
  }
}
