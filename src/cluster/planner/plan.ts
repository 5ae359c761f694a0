import { type NodeId, noNode } from '../../base/util/index.ts'
import { Balance, differing } from './balance.ts'
import type { Balancing, GroupRole, Move, Plan, PlannerInput, Split, WaitingMove } from './contract.ts'
import { checkPlan } from './invariants.ts'
import {
  type HeldGroup,
  type Holder,
  hasMajority,
  hasRoom,
  Layout,
  mayKeep,
  reachable,
  replaced,
  type Step,
  spaceLevels,
} from './layout.ts'
import { placeLeaders } from './leaders.ts'
import { NeededMoves } from './needed-moves.ts'
import { wantedSplits } from './splits.ts'

/** The most moves that a node takes part in at a time, as source or target. The same limit holds for splits. */
const movesPerNodeMax = 2
/** A target that restarts keeps what it has copied, so a move waits this long for it. */
const targetSilentMsMax = 60_000
const ledNoise = { share: 0.6, meanMin: 1_000 } as const

/** What should happen next. The same input gives the same plan. */
export function plan(input: PlannerInput): Plan {
  const { settings, isSettling } = input
  const layout = new Layout(input)
  const reversals = layout.groups.flatMap((group) => {
    const cause = causeToReverse(layout, group)
    return cause === undefined ? [] : [{ group: group.number, cause }]
  })
  new NeededMoves(layout, settings).plan()
  const splits = new Map<HeldGroup, Split['reason']>()
  const balance = (role: GroupRole): Balancing[GroupRole] => {
    const evened = new Balance(layout, role)
    const stances = evened.plan(input.balancing?.[role])
    if (!settings.isPaused)
      for (const [group, reason] of wantedSplits(layout, role, evened.coarse, settings))
        splits.set(group, reason)
    return stances
  }
  const led = changedLedLoads(input)
  // Redis goes first, because Kafka's groups level out what it leaves.
  const balancing = isSettling
    ? input.balancing
    : { redis: balance('redis'), kafka: balance('kafka'), led: led ?? input.balancing?.led ?? new Map() }
  const starts = new Starts(layout, settings.isPaused)
  for (const step of layout.steps) if (step.reason !== 'balance') starts.move(step)
  for (const [group, reason] of splits) starts.split(group, reason)
  for (const step of layout.steps) if (step.reason === 'balance') starts.move(step)
  const { moves, waiting } = starts
  const leaders = leadersAfter(layout, moves, { isPaused: settings.isPaused, weighsLoad: led !== undefined })
  const next = { moves, waiting, reversals, leaders, splits: starts.splits, balancing }
  checkPlan(layout, next)
  return next
}

function causeToReverse(layout: Layout, { move, role, broken }: HeldGroup): string | undefined {
  for (const target of move?.joining.map((id) => layout.holder(id)) ?? []) {
    if (target.state === 'removed') return `${target.name} was removed`
    if (target.state === 'dead' || target.silentMs > targetSilentMsMax) return `${target.name} is silent`
    if (broken?.includes(target.id)) return `${target.name} cannot run its replica`
    if (!mayKeep(target, role)) return `${target.name} is being drained`
    if (!hasRoom(target, role, 0, spaceLevels.overflowing)) return `${target.name} is full`
  }
  return undefined
}

/** Decides which of the wanted moves and splits begin now. */
class Starts {
  readonly moves: Plan['moves'][number][] = []
  readonly waiting: WaitingMove[] = []
  readonly splits: Split[] = []
  readonly #layout: Layout
  readonly #isPaused: boolean
  readonly #moving = new Tally()
  readonly #splitting = new Tally()
  /** The groups that have an earlier step in this plan, and what their further steps wait for. */
  readonly #taken = new Map<HeldGroup, string>()

  constructor(layout: Layout, isPaused: boolean) {
    this.#layout = layout
    this.#isPaused = isPaused
    for (const group of layout.groups) {
      const { voters, move, isSplitting } = group
      if (isSplitting) this.#splitting.add(this.#holders(voters))
      // A move of a group without a majority does nothing, and must not keep others from their turn.
      if (move !== undefined && hasMajority(this.#holders(move.former)))
        this.#moving.add(this.#workers(group, this.#holders(differing(voters, move.former))))
    }
  }

  move(step: Step): void {
    const { group, from, to, reason } = step
    // A replica that is still joining is not moved on. If that target fails, its move is reversed instead.
    if (from !== undefined && group.move?.joining.includes(from.id) === true) return
    const move: Move = { group: group.number, from: from?.id, to: to?.id, reason }
    const workers = to === undefined ? [] : this.#workers(group, from === undefined ? [to] : [to, from])
    const blocked = step.obstacle ?? this.#obstacle(step)
    const busy = workers.find((node) => this.#moving.isFull(node))
    const obstacle = blocked ?? (busy && `${busy.name} is busy with other moves`)
    // A needed move keeps its place in the queues of both nodes, or less urgent ones could take turns to delay it.
    if (blocked === undefined && (busy === undefined || reason !== 'balance')) this.#moving.add(workers)
    if (step.obstacle === undefined) this.#taken.set(group, 'another move of the group comes first')
    if (obstacle === undefined)
      this.moves.push({ ...move, voters: replaced(group.voters, move.from, move.to) })
    else this.waiting.push({ ...move, obstacle })
  }

  split(group: HeldGroup, reason: Split['reason']): void {
    const voters = this.#holders(group.voters)
    if (this.#taken.has(group) || group.isHeld || voters.some(({ state }) => state !== 'live')) return
    this.#taken.set(group, 'the group splits first')
    if (group.move !== undefined || voters.some((node) => this.#splitting.isFull(node))) return
    this.#splitting.add(voters)
    this.splits.push({ group: group.number, reason })
  }

  #obstacle({ group, reason }: Step): string | undefined {
    const isOptional = reason === 'balance' || reason === 'spread'
    if (isOptional && this.#isPaused) return 'balancing is paused'
    if (group.isHeld) return 'a move of the group was cancelled a short time ago'
    // Only a repair goes before a split: a split that cannot begin must not cost the group a copy. One that has begun delays the
    // move by itself.
    if (group.isSplitting && reason !== 'repair') return 'the group splits first'
    if (group.move !== undefined) return 'another move of the group comes first'
    const silent = this.#holders(group.voters).find(({ state }) => state !== 'live')
    return isOptional && silent !== undefined ? `${silent.name} is silent` : this.#taken.get(group)
  }

  /**
   * Returns the nodes against whose limit a move between `ends` counts. Without a live source, a remaining voter sends the data.
   */
  #workers(group: HeldGroup, ends: readonly Holder[]): Holder[] {
    const live = ends.filter(({ state }) => state === 'live')
    const staying = this.#holders(group.voters).filter(
      (node) => node.state === 'live' && !ends.includes(node),
    )
    const sender = staying.find(({ id }) => id === group.leader) ?? staying[0]
    return live.length > 1 || sender === undefined ? live : [...live, sender]
  }

  #holders(ids: readonly NodeId[]): Holder[] {
    return ids.map((id) => this.#layout.holder(id))
  }
}

class Tally {
  readonly #counts = new Map<Holder, number>()

  add(nodes: readonly Holder[]): void {
    for (const node of nodes) this.#counts.set(node, (this.#counts.get(node) ?? 0) + 1)
  }

  isFull(node: Holder): boolean {
    return (this.#counts.get(node) ?? 0) >= movesPerNodeMax
  }
}

/** The load that each node leads. Undefined if it differs from the last check only by noise, or cannot be used now. */
function changedLedLoads({
  nodes,
  groups,
  settings,
  balancing,
  isSettling,
}: PlannerInput): Balancing['led'] | undefined {
  if (
    isSettling ||
    settings.isPaused ||
    groups.some(({ move, isSplitting }) => move !== undefined || isSplitting)
  )
    return undefined
  const mean = Math.max(groups.reduce((sum, { load }) => sum + load, 0) / nodes.length, ledNoise.meanMin)
  const led = new Map(nodes.map(({ id }) => [id, 0]))
  for (const { leader = noNode, load } of groups) led.set(leader, (led.get(leader) ?? 0) + load / mean)
  const isSame = [...led].every(
    ([id, load]) => Math.abs(load - (balancing?.led.get(id) ?? 0)) <= ledNoise.share * Math.max(1, load),
  )
  return isSame ? undefined : led
}

/**
 * Returns the groups that need another leader after `moves`. A leader that is silent for a short time keeps its groups, which
 * elect others until it is back.
 */
function leadersAfter(
  layout: Layout,
  moves: Plan['moves'],
  { isPaused, weighsLoad }: { readonly isPaused: boolean; readonly weighsLoad: boolean },
): Map<number, NodeId> {
  const started = new Map(moves.map(({ group, voters }) => [group, voters]))
  const groups = layout.groups.map((group) => {
    const { number, role, leader, units } = group
    const voters = (started.get(number) ?? group.voters).map((id) => layout.holder(id))
    const staying = reachable(
      voters.filter((node) => mayKeep(node, role) && node.state !== 'dead'),
      role,
    )
    const current = staying.find(({ id }) => id === leader)
    const isBusy = started.has(number) || group.move !== undefined || group.isSplitting
    const isFixed =
      current !== undefined && (isBusy || group.isPinned || isPaused || current.state !== 'live')
    const candidates = (isFixed ? [current] : staying.filter(({ state }) => state === 'live')).map(
      ({ id }) => id,
    )
    return { number, role, leader, units, candidates, load: weighsLoad ? group.load : 0 }
  })
  const nodesOf = (role: GroupRole): NodeId[] =>
    layout.nodes.filter((node) => mayKeep(node, role)).map(({ id }) => id)
  const redis = groups.filter(({ role }) => role === 'redis')
  const ofRedis = placeLeaders(redis, nodesOf('redis'))
  const settled = redis.flatMap((group) => {
    const leader = ofRedis.get(group.number) ?? group.leader
    // Redis groups count with no units among Kafka's, because slots and partitions are not comparable.
    return leader === undefined ? [] : [{ ...group, leader, candidates: [leader], units: 0 }]
  })
  return new Map([
    ...ofRedis,
    ...placeLeaders([...groups.filter(({ role }) => role === 'kafka'), ...settled], nodesOf('kafka')),
  ])
}
