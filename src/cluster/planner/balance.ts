import type { NodeId } from '../../base/util/index.ts'
import type { Balancing, GroupRole, Stance } from './contract.ts'
import {
  type Amount,
  type HeldGroup,
  type Holder,
  hasMajority,
  type Layout,
  mayShift,
  type Step,
} from './layout.ts'
import { amountOf, hasChanged, Scale } from './scale.ts'
import { lowest } from './spread.ts'

type Need = 'filling' | 'emptying'

/**
 * The margin that a move needs, as a share of the mean. A node begins to balance only for a clear gain, and then goes on until
 * hardly any is left.
 */
const margins = { begin: 0.1, goOn: 0.02 } as const
/** The factor on the gain of a group that cannot move right now. So among groups that help about as much, a free one wins. */
const occupiedDiscount = 0.8
/** The most balancing steps in one plan. */
const stepsMax = 200

/** Evens out bytes, load and replica counts among the nodes of one role. Only uneven nodes take part, each in one direction. */
export class Balance {
  /** The groups that are too large to even out the nodes by a move, although their halves would. They should split. */
  readonly coarse: Set<HeldGroup> = new Set()
  readonly #needs = new Map<NodeId, Need>()
  readonly #layout: Layout
  readonly #nodes: readonly Holder[]
  readonly #scale: Scale
  readonly #movable: ReadonlySet<HeldGroup>

  constructor(layout: Layout, role: GroupRole) {
    this.#layout = layout
    this.#nodes = layout.takers(role)
    this.#scale = new Scale(role, this.#nodes)
    this.#movable = new Set(
      layout.groups.filter((group) => group.role === role && !group.isPinned && hasMajority(group.holders)),
    )
  }

  /** Adds the balancing steps to the layout. Returns the stance of each node for the next plan. */
  plan(before: Balancing[GroupRole] | undefined): Map<NodeId, Stance> {
    const running = [...this.#movable].filter(({ move }) => move?.isForBalance === true)
    const resting = new Map<NodeId, Stance>()
    for (const node of this.#nodes) {
      const isTarget = running.some(
        ({ voters, move }) => voters.includes(node.id) && !move?.former.includes(node.id),
      )
      const resumed = before === undefined && isTarget && this.#scale.excess(node) < 0 ? 'filling' : undefined
      const stance = before?.get(node.id) ?? resumed
      if (typeof stance === 'string') this.#needs.set(node.id, stance)
      else if (stance !== undefined && !hasChanged(stance, this.#scale.levelsOf(node)))
        resting.set(node.id, stance)
    }
    for (const node of this.#nodes) {
      if (this.#needs.has(node.id) || resting.has(node.id)) continue
      const need = this.#scale
        .needsOf(node)
        .find((one) => (this.#bestStep(node, one, margins.begin) ?? this.#coarseGroup(node)) !== undefined)
      if (need === undefined) resting.set(node.id, this.#scale.levelsOf(node))
      else this.#needs.set(node.id, need)
    }
    this.#takeSteps(running)
    return new Map([...resting, ...this.#needs])
  }

  /**
   * Takes steps for the nodes that are filling or emptying. A node's need ends when it has no further step and none is running.
   */
  #takeSteps(running: readonly HeldGroup[]): void {
    const active = new Set(running.flatMap(({ voters, move }) => differing(voters, move?.former ?? [])))
    const open = new Set(this.#nodes.filter(({ id }) => this.#needs.has(id)))
    for (let steps = 0; steps < stepsMax;) {
      const node = lowest(open, (one) => [-Math.abs(this.#scale.excess(one))])
      if (node === undefined) break
      const step = this.#bestStep(node, this.#needs.get(node.id), margins.goOn)
      if (step === undefined) open.delete(node)
      else {
        this.#layout.take(step)
        active.add(step.from.id).add(step.to.id)
        steps++
      }
    }
    for (const node of this.#nodes) {
      if (!this.#needs.has(node.id) || open.has(node)) continue
      const coarse = open.size === 0 ? this.#coarseGroup(node) : undefined
      if (coarse !== undefined) this.coarse.add(coarse)
      else if (!active.has(node.id)) this.#needs.delete(node.id)
    }
  }

  /**
   * Returns the best move between `node` and the fullest or emptiest other node that allows one. It never takes `node` further
   * from the mean.
   */
  #bestStep(
    node: Holder,
    need: Need | undefined,
    marginMin: number,
  ): (Step & { from: Holder; to: Holder }) | undefined {
    const scale = this.#scale
    const sign = need === 'filling' ? -1 : 1
    const others = this.#nodes
      .filter((other) => other !== node && this.#needs.get(other.id) !== need)
      .map((other) => ({ other, excess: scale.excess(other) }))
    for (const { other } of others.sort((left, right) => sign * (left.excess - right.excess))) {
      const [from, to] = need === 'filling' ? [other, node] : [node, other]
      let best: { readonly group: HeldGroup; readonly gain: number } | undefined
      for (const group of from.groups) {
        if (!this.#movable.has(group) || to.groups.has(group)) continue
        const amount = amountOf(group)
        const margin = scale.margin(from, to, amount)
        if (margin <= marginMin || sign * scale.excessFor(node, amount) < scale.size(amount) / 2) continue
        // The small power prefers a group that fits the gap in all measures to one that is merely large.
        const gain = margin * scale.size(amount) ** 0.2 * (isFree(group) ? 1 : occupiedDiscount)
        if (gain > (best?.gain ?? 0) && mayShift(group, from, to)) best = { group, gain }
      }
      if (best !== undefined) return { group: best.group, from, to, reason: 'balance' }
    }
    return undefined
  }

  #coarseGroup(from: Holder): HeldGroup | undefined {
    const scale = this.#scale
    const helps = (group: HeldGroup, to: Holder): boolean =>
      scale.margin(from, to, halfOf(group)) > margins.begin && mayShift(group, from, to)
    // Only a group whose split would relieve the node counts. The excess may be in a group that cannot split, and splits of the
    // small ones beside it would then never end.
    const splittable = [...from.groups].filter(
      (group) => this.#movable.has(group) && group.units > 1 && scale.relieves(from, halfOf(group)),
    )
    return lowest(
      splittable.filter((group) => this.#nodes.some((to) => helps(group, to))),
      (group) => [-scale.size(amountOf(group))],
    )
  }
}

/** Returns what a node gives away if the group splits and one half moves. Its number of replicas stays the same. */
function halfOf({ bytes, load }: HeldGroup): Amount {
  return { bytes: bytes / 2, load: load / 2, count: 0 }
}

function isFree({ move, isSplitting, isHeld, holders, voters }: HeldGroup): boolean {
  return move === undefined && !isSplitting && !isHeld && holders.every(({ id }) => voters.includes(id))
}

/** The nodes that are in only one of the two lists. */
export function differing(one: readonly NodeId[], other: readonly NodeId[]): NodeId[] {
  return [...one.filter((id) => !other.includes(id)), ...other.filter((id) => !one.includes(id))]
}
