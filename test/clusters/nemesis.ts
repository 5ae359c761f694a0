// Draws and injects real faults of processes, links, clocks and disks, and ends them after a while.
import { setTimeout as sleep } from 'node:timers/promises'
import type { SeededRandom } from '../../src/base/util/index.ts'
import type { Cluster, Node } from './cluster.ts'

export const faultKinds = [
  'kill',
  'killLeader',
  'killAll',
  'powerCut',
  'powerCutAll',
  'pause',
  'pauseLeader',
  'isolate',
  'deaf',
  'mute',
  'mesh',
  'reset',
  'strobe',
  'slowDisk',
  'wallJump',
  'clockRate',
] as const
export type FaultKind = (typeof faultKinds)[number]

/** Faults that need control over a program's clocks. That is impossible for etcd, which reads them from the kernel. */
const clockKinds: ReadonlySet<FaultKind> = new Set(['wallJump', 'clockRate'])

/** The rate of a node's clocks under `clockRate`, compared with true time. */
export const fastClockRate = 1.5

/** Draws the faults of one history: mostly few kinds, so that each is frequent. Both systems get the same ones. */
export function drawFaults(random: SeededRandom, system: Cluster['settings']['system']): FaultKind[] {
  // The clocks of a program are faked in one way only. With both kinds at once, a jump of the wall clock would move timers too.
  const excluded: FaultKind = random.chance(0.5) ? 'wallJump' : 'clockRate'
  const possible = faultKinds.filter((kind) => kind !== excluded)
  const count = random.chance(0.15) ? possible.length : random.between(1, 5)
  const chosen = new Set<FaultKind>([random.pick(possible.filter((kind) => !clockKinds.has(kind)))])
  while (chosen.size < count) chosen.add(random.pick(possible))
  return faultKinds.filter((kind) => chosen.has(kind) && !(system === 'etcd' && clockKinds.has(kind)))
}

const progressDeadlineMs = 2_000

type Undo = () => Promise<void> | void

export class Nemesis {
  readonly counts: Map<FaultKind, number> = new Map()
  readonly #cluster: Cluster
  readonly #random: SeededRandom
  readonly #kinds: readonly FaultKind[]
  /** Cuts the connections of some clients. */
  readonly #cutClients: () => void
  readonly #answeredCount: () => number
  readonly #stopping = new AbortController()

  constructor(setup: {
    cluster: Cluster
    random: SeededRandom
    kinds: readonly FaultKind[]
    cutClients: () => void
    /** Returns the number of completed calls, which shows that the cluster works again. */
    answeredCount: () => number
  }) {
    this.#cluster = setup.cluster
    this.#random = setup.random
    this.#kinds = setup.kinds
    this.#cutClients = setup.cutClients
    this.#answeredCount = setup.answeredCount
  }

  /** Injects faults for this time, several at once. Then ends all of them and starts every node. */
  async run(durationMs: number): Promise<void> {
    const until = performance.now() + durationMs
    const taking: Promise<void>[] = []
    while (performance.now() < until) {
      taking.push(this.#inject(this.#random.pick(this.#kinds)))
      await sleep(Math.max(0, Math.min(1_400 * this.#random.unit(), until - performance.now())))
      // On a slow machine, faults in quick succession would leave no completed calls to check.
      if (this.#random.chance(0.6)) await this.#progress()
    }
    this.#stopping.abort()
    await Promise.all(taking)
    await this.#cluster.healAll()
  }

  /** Waits until some calls have completed. The wait is limited, because active faults may prevent responses. */
  async #progress(): Promise<void> {
    const before = this.#answeredCount()
    const until = performance.now() + progressDeadlineMs
    while (performance.now() < until && this.#answeredCount() < before + 30) await sleep(20)
  }

  async #inject(kind: FaultKind): Promise<void> {
    this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1)
    const durationMs = this.#drawDurationMs()
    const undo = await this.#start(kind, durationMs)
    await sleep(durationMs, undefined, { signal: this.#stopping.signal }).catch(() => undefined)
    await undo()
  }

  /** Mostly about as long as an election timeout, sometimes several times that. */
  #drawDurationMs(): number {
    const { electionMs } = this.#cluster.settings
    const elections = this.#random.chance(0.25) ? 1 + 3 * this.#random.unit() : 2 * this.#random.unit()
    return Math.min(electionMs * elections, 3_000)
  }

  async #leaderOrAny(): Promise<Node> {
    return (await this.#cluster.findLeader())?.node ?? this.#random.pick(this.#cluster.nodes)
  }

  async #start(kind: FaultKind, durationMs: number): Promise<Undo> {
    const drawn = this.#random.pick(this.#cluster.nodes)
    switch (kind) {
      case 'kill':
        return this.#kill([drawn])
      case 'killLeader':
        return this.#kill([await this.#leaderOrAny()])
      case 'killAll':
        return this.#kill(this.#cluster.nodes)
      case 'powerCut':
        return this.#cutPower([drawn])
      case 'powerCutAll':
        return this.#cutPower(this.#cluster.nodes)
      case 'pause':
        return this.#cluster.hang(drawn)
      case 'pauseLeader':
        return this.#cluster.hang(await this.#leaderOrAny())
      case 'isolate':
      case 'deaf':
      case 'mute':
      case 'mesh':
        return this.#silence(kind, this.#random.chance(0.5) ? await this.#leaderOrAny() : drawn)
      case 'reset':
        return this.#reset(drawn)
      case 'strobe':
        await this.#cluster.strobe(await this.#leaderOrAny(), durationMs)
        return () => undefined
      case 'slowDisk':
        return drawn.isDown
          ? () => undefined
          : this.#cluster.slowDisk(drawn, this.#random.pick([10, 50, 200]))
      case 'wallJump':
        this.#cluster.setClock(drawn, `${this.#random.between(-3_600, 3_600)}`.replace(/^(?=\d)/, '+'))
        return () => undefined
      default:
        return this.#restartWithFastClock(drawn)
    }
  }

  async #kill(nodes: readonly Node[]): Promise<Undo> {
    await Promise.all(nodes.map((node) => this.#cluster.kill(node)))
    return () => this.#startAll(nodes)
  }

  async #cutPower(nodes: readonly Node[]): Promise<Undo> {
    await Promise.all(nodes.map((node) => this.#cluster.cutPower(node)))
    return () => this.#startAll(nodes)
  }

  #startAll(nodes: readonly Node[]): void {
    for (const node of nodes) this.#cluster.start(node)
  }

  async #silence(kind: 'isolate' | 'deaf' | 'mute' | 'mesh', node: Node): Promise<Undo> {
    const { laboratory } = this.#cluster
    const one = this.#random.pick(this.#cluster.others(node)).place
    const links = this.#cluster.linksAround(node).filter(({ from, to }) => {
      if (kind === 'deaf') return to === node.place
      if (kind === 'mute') return from === node.place
      return kind === 'isolate' || from === one || to === one
    })
    await laboratory.drop(...links)
    return () => laboratory.heal(...links)
  }

  async #reset(node: Node): Promise<Undo> {
    this.#cutClients()
    const other = this.#random.pick(this.#cluster.others(node))
    return await this.#cluster.laboratory.reset({ from: other.place, to: node.place })
  }

  /** Restarts the node, because the clock rate of a process cannot change. The clock stays fast when the fault ends. */
  async #restartWithFastClock(node: Node): Promise<Undo> {
    await this.#cluster.kill(node)
    this.#cluster.setClock(node, `+0 x${fastClockRate}`)
    this.#cluster.start(node)
    return () => undefined
  }
}
