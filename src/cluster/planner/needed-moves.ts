// The moves that a rule demands, in the order of their priority. Each adds its steps to the layout.

import type { GroupRole, MoveReason, PlannerSettings } from './contract.ts'
import {
  type HeldGroup,
  type Holder,
  hasMajority,
  hasRoom,
  isNewCopy,
  type Layout,
  mayKeep,
  mayShift,
  replaced,
  spaceLevels,
} from './layout.ts'
import { amountOf, Scale } from './scale.ts'
import { isAmong, memberCount } from './siblings.ts'
import { crowding, lowest } from './spread.ts'

const noMajority = 'the group has no majority, and only its missing nodes can bring it back'

export class NeededMoves {
  readonly #layout: Layout
  readonly #settings: PlannerSettings
  readonly #takers: Readonly<Record<GroupRole, readonly Holder[]>>
  readonly #scales: Readonly<Record<GroupRole, Scale>>

  constructor(layout: Layout, settings: PlannerSettings) {
    const [kafka, redis] = [layout.takers('kafka'), layout.takers('redis')]
    this.#layout = layout
    this.#settings = settings
    this.#takers = { kafka, redis }
    this.#scales = { kafka: new Scale('kafka', kafka), redis: new Scale('redis', redis) }
  }

  plan(): void {
    const { groups, nodes } = this.#layout
    const liveIn = ({ holders }: HeldGroup): number => holders.filter(({ state }) => state === 'live').length
    // Large groups go first, so that the small ones can even out the targets.
    const bySize = groups.toSorted((left, right) => right.bytes - left.bytes)
    const hurt = bySize.filter((group) => liveIn(group) < group.holders.length)
    const [silent, all] = [memberCount(nodes.filter(({ state }) => state !== 'live')), memberCount(nodes)]
    const pause = `repair pauses while over a third of the nodes are silent: ${silent} of ${all}`
    for (const group of hurt.sort((left, right) => liveIn(left) - liveIn(right)))
      this.#repair(group, 3 * silent > all ? pause : undefined)
    for (const group of bySize)
      for (const from of group.holders)
        if (from.state === 'live' && group.broken?.includes(from.id)) this.#replace(group, from, 'repair')
    for (const group of bySize) this.#separateSiblings(group)
    for (const group of bySize) this.#keepCopies(group)
    for (const group of bySize) this.#spread(group)
    for (const group of bySize) this.#drain(group)
    for (const node of nodes) this.#relieveDisk(node)
  }

  /**
   * Replaces the replicas on nodes that are not live. `pause` is set while very many nodes are silent: the network is then the
   * likely cause, and copying would only overload the rest.
   */
  #repair(group: HeldGroup, pause: string | undefined): void {
    const seconds = Math.round(this.#settings.repairAfterMs / 1_000)
    for (const from of group.holders.filter(({ state }) => state !== 'live')) {
      const delay =
        from.state === 'silent' ? `${from.name} is silent, and is repaired after ${seconds} s of that` : pause
      // An operator's drain or removal says that the node need not be waited for.
      const obstacle = mayKeep(from, group.role) ? delay : undefined
      if (obstacle === undefined || !this.#hasMajority(group)) this.#replace(group, from, 'repair')
      else this.#layout.take({ group, from, to: undefined, reason: 'repair', obstacle })
    }
  }

  /** Moves or drops one of two replicas that are in the processes of one member, which stored placements can have. */
  #separateSiblings(group: HeldGroup): void {
    const { holders, copies } = group
    const from = holders.findLast((holder) => isAmong(holder, replaced(holders, holder, undefined)))
    if (from === undefined || holders.some(({ state }) => state !== 'live')) return
    if (holders.length <= copies || !this.#hasMajority(group)) this.#replace(group, from, 'copies')
    else this.#layout.take({ group, from, to: undefined, reason: 'copies' })
  }

  #keepCopies(group: HeldGroup): void {
    for (let missing = group.copies - group.holders.length; missing > 0; missing--)
      if (!this.#replace(group, undefined, 'copies')) break
    while (group.holders.length > group.copiesMax && this.#hasMajority(group)) {
      const from = lowest(group.holders, (holder) => [
        Number(holder.state === 'live'),
        Number(mayKeep(holder, group.role)),
        -crowding(holder, replaced(group.holders, holder, undefined)),
        -this.#scales[group.role].excessFor(holder, amountOf(group)),
      ])
      this.#layout.take({ group, from, to: undefined, reason: 'copies' })
    }
  }

  /**
   * Moves a replica that shares its zone or host with another. A group with a silent node waits, because that node may not have
   * reported its zone.
   */
  #spread(group: HeldGroup): void {
    if (
      group.isPinned ||
      group.holders.some((holder) => holder.state !== 'live' || !mayKeep(holder, group.role))
    )
      return
    const crowdingOf = (node: Holder, from: Holder): number =>
      crowding(node, replaced(group.holders, from, undefined))
    const scale = this.#scales[group.role]
    const from = lowest(group.holders, (holder) => [-crowdingOf(holder, holder), -scale.excess(holder)])
    if (from === undefined || crowdingOf(from, from) === 0) return
    const [others, before] = [replaced(group.holders, from, undefined), crowdingOf(from, from)]
    const to = this.#target(
      group,
      from,
      (node) => crowding(node, others) < before && mayShift(group, from, node),
    )
    if (to !== undefined) this.#layout.take({ group, from, to, reason: 'spread' })
  }

  #drain(group: HeldGroup): void {
    for (const from of group.holders)
      if (from.state === 'live' && !mayKeep(from, group.role)) this.#replace(group, from, 'drain')
  }

  #relieveDisk(from: Holder): void {
    const isFull = (): boolean =>
      from.diskBytes !== undefined && from.levels.kafka.bytes > spaceLevels.full * from.diskBytes
    if (from.state !== 'live' || !isFull()) return
    const movable = [...from.groups].filter(
      (group) => !group.isPinned && group.bytes > 0 && mayKeep(from, group.role) && this.#hasMajority(group),
    )
    for (const group of movable.sort((left, right) => right.bytes - left.bytes)) {
      const to = this.#target(group, from, (node) => mayShift(group, from, node))
      if (to !== undefined) this.#layout.take({ group, from, to, reason: 'disk' })
      if (!isFull()) return
    }
    const group = movable.find((left) => from.groups.has(left))
    const obstacle = 'no other node has room for it in a fitting zone'
    if (group !== undefined) this.#layout.take({ group, from, to: undefined, reason: 'disk', obstacle })
  }

  /**
   * Adds the step that replaces the replica on `from`, or adds a replica without `from`. Returns whether the step is possible.
   */
  #replace(group: HeldGroup, from: Holder | undefined, reason: MoveReason): boolean {
    const isSpare = from !== undefined && group.holders.length > group.copiesMax
    const fits = (node: Holder): boolean => hasRoom(node, group.role, group.bytes, spaceLevels.urgent)
    const to = isSpare || !this.#hasMajority(group) ? undefined : this.#target(group, from, fits)
    const obstacle = this.#obstacle(group, from, to)
    this.#layout.take({ group, from, to, reason, ...(obstacle !== undefined && { obstacle }) })
    return obstacle === undefined
  }

  #obstacle(group: HeldGroup, from: Holder | undefined, to: Holder | undefined): string | undefined {
    if (!this.#hasMajority(group)) return noMajority
    if (to !== undefined) return undefined
    const others = this.#layout.nodes.filter(
      (node) => mayKeep(node, group.role) && isNewCopy(group, from, node),
    )
    // A node that only lacks room or is silent may yet take the replica, so a live source keeps it until then.
    const isLost =
      from?.state === 'removed' ||
      (from?.isLeaving === true && (from.state !== 'live' || others.length === 0))
    const isSpare =
      from !== undefined &&
      group.holders.length > (mayKeep(from, group.role) ? group.copiesMax : group.copies)
    if (isLost || isSpare)
      return hasMajority(replaced(group.holders, from, undefined))
        ? undefined
        : 'the group would lose its majority'
    if (others.length === 0) return `no other node has the role ${group.role}`
    return others.some(({ state }) => state === 'live')
      ? 'no other node has room for it'
      : 'all other nodes are silent'
  }

  #target(
    group: HeldGroup,
    from: Holder | undefined,
    isAllowed: (node: Holder) => boolean,
  ): Holder | undefined {
    const [others, amount] = [replaced(group.holders, from, undefined), amountOf(group)]
    return lowest(
      this.#takers[group.role].filter((node) => isNewCopy(group, from, node) && isAllowed(node)),
      (node) => [
        crowding(node, others),
        // A move between siblings leaves the members as even as they were.
        Number(from?.state !== 'live' || !isAmong(node, [from])),
        Number(!hasRoom(node, group.role, group.bytes, spaceLevels.roomy)),
        this.#scales[group.role].excessFor(node, amount),
      ],
    )
  }

  /** Whether the group has a live majority now, before any planned step. */
  #hasMajority(group: HeldGroup): boolean {
    const running = group.voters.filter(
      (id) => this.#layout.holder(id).state === 'live' && !group.broken?.includes(id),
    )
    return 2 * running.length > group.voters.length
  }
}
