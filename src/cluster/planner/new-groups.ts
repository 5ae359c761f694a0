import { type NodeId, SeededRandom } from '../../base/util/index.ts'
import type { GroupRole, PlannedGroup, PlannedNode } from './contract.ts'
import { quietMsMax, reachable } from './layout.ts'
import { placeLeaders } from './leaders.ts'
import { isAmong, memberCount } from './siblings.ts'
import { crowding, lowest } from './spread.ts'

export interface NewGroup {
  readonly voters: readonly NodeId[]
  readonly leader: NodeId
}

export interface WantedGroups {
  readonly role: GroupRole
  readonly count: number
  readonly copies: number
  /** Nodes that must be among the voters of each. */
  readonly including?: readonly NodeId[] | undefined
}

/** Three replicas are the fewest that survive a failure. */
const safeCopies = 3

/**
 * The copies of a group for which nobody has named a number: one for each voter of group 0, and three once three nodes can hold
 * it. The range keeps all replicas while a voter is replaced.
 */
export function defaultCopies(voters: number, nodes: number): Pick<PlannedGroup, 'copies' | 'copiesMax'> {
  const copies = Math.max(1, Math.min(nodes, Math.max(voters, nodes < safeCopies ? 1 : safeCopies)))
  return { copies, copiesMax: Math.max(safeCopies, voters % 2 === 0 ? voters + 1 : voters) }
}

/**
 * The voters and leaders of new groups, or the reason for a refusal. Replicas go to different zones and hosts, and then to the
 * nodes that have the fewest. A silent node gets one only if the others are too few, and a draining node only after that: a
 * drain waits rather than leave a group too few copies.
 */
export function placeNewGroups(
  nodes: readonly PlannedNode[],
  groups: readonly Pick<PlannedGroup, 'voters' | 'leader'>[],
  { role, count, copies, including = [] }: WantedGroups,
): readonly NewGroup[] | string {
  const able = nodes.filter((node) => node.roles.includes(role) && !node.isLeaving)
  if (memberCount(able) < copies) return tooFewNodes(copies, memberCount(able), role)
  const included = able.filter(({ id, isDraining }) => including.includes(id) && !isDraining)
  if (memberCount(included) < included.length) return 'two processes of one node cannot hold the same group'
  const held = new Map<NodeId, number>()
  const hold = (id: NodeId): void => void held.set(id, (held.get(id) ?? 0) + 1)
  for (const group of groups) group.voters.forEach(hold)
  // Random numbers break ties, so that a node shares its groups with many others, which can all help to rebuild it.
  const random = new SeededRandom(groups.length)
  const added = Array.from({ length: count }, (_, number) => {
    const chosen = [...included]
    while (chosen.length < copies) {
      const next = lowest(
        able.filter((node) => !isAmong(node, chosen)),
        (node) => [
          Number(node.isDraining),
          Number(node.silentMs > quietMsMax),
          crowding(node, chosen),
          held.get(node.id) ?? 0,
          random.between(0, 1_000),
        ],
      )
      if (next !== undefined) chosen.push(next)
    }
    const voters = chosen.map(({ id }) => id)
    const live = reachable(
      chosen.filter(({ silentMs, isDraining }) => silentMs <= quietMsMax && !isDraining),
      role,
    ).map(({ id }) => id)
    voters.forEach(hold)
    return { number, voters, leader: undefined, candidates: live.length > 0 ? live : voters, units: 1 }
  })
  const fixed = groups.flatMap(({ leader }) =>
    leader === undefined ? [] : [{ number: -1, leader, candidates: [leader], units: 1 }],
  )
  const leaders = placeLeaders(
    [...fixed, ...added],
    able.map(({ id }) => id),
  )
  return added.map(({ number, voters }) => ({ voters, leader: leaders.get(number) ?? voters[0] ?? 0n }))
}

export function tooFewNodes(copies: number, nodes: number, role: GroupRole): string {
  return `${copies} replicas need ${copies} nodes with the role ${role}, and there ${nodes === 1 ? 'is' : 'are'} ${nodes}`
}
