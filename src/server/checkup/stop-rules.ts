// Whether every Raft group keeps its majority when a node stops, and does not come to depend on a degraded node.
import type { CheckedReplica, Checkup, Finding } from './contract.ts'

interface Quorum {
  readonly group: number
  readonly voters: CheckedReplica['voters']
  /** The voters that could form a majority now. */
  readonly current: CheckedReplica['voters']
  /** Those of the current voters that are degraded. */
  readonly degraded: readonly { readonly node: string; readonly sickness: string }[]
  readonly isSettled: boolean
}

/** Returns the reasons why the node must keep running. Empty: it can stop. */
export function obstaclesToStop({ nodes }: Pick<Checkup, 'nodes'>, name: string): string[] {
  const untold = untoldNames(nodes)
  // A voter that does not tell its own replicas does not pass on those of the others.
  if (untold.length > 1 && nodes.every(({ replicas }) => replicas === undefined))
    return ['the voter that responded is starting, and does not tell the replicas']
  if (untold.length > 0)
    return [`these nodes are starting, and do not tell their replicas: ${untold.join(', ')}`]
  const byObstacle = Map.groupBy(quorumsOf(nodes), (quorum) => obstacleIn(quorum, name))
  return [...byObstacle].flatMap(([obstacle, quorums]) => {
    const groups = [...new Set(quorums.map(({ group }) => group))]
    return obstacle === undefined
      ? []
      : `${groups.length === 1 ? `group ${groups[0]}` : `${groups.length} groups`} ${obstacle}`
  })
}

/** One line for each obstacle, or one that allows the stop. */
export function verdictOnStop(name: string, obstacles: readonly string[]): string[] {
  if (obstacles.length === 0) return [`${name} can stop: every group keeps its majority`]
  return obstacles.map((obstacle) => `keep ${name} running: ${obstacle}`)
}

/** Notes groups that have exactly a majority left. Other rules report those with too few voters, or no majority. */
export function* aboutStops({ nodes }: Checkup): Iterable<Finding> {
  if (untoldNames(nodes).length > 0) return
  const needed = quorumsOf(nodes)
    .filter(
      ({ voters, current, isSettled }) =>
        isSettled && voters.length > 2 && current.length === majorityOf(voters),
    )
    .flatMap(({ current }) => current.map(({ node }) => node))
  if (needed.length > 0)
    yield {
      level: 'note',
      check: 'last-majority',
      nodes: [...new Set(needed)].sort(),
      problem: 'A group would lose its majority if one of these nodes stopped now.',
      remedy: 'Run "quorate members can-stop NAME" before you restart one.',
    }
}

function obstacleIn(quorum: Quorum, name: string): string | undefined {
  const { voters, current, isSettled } = quorum
  if (voters.every(({ node }) => node !== name)) return undefined
  // A joint configuration needs two majorities, and `voters` does not tell them apart.
  if (!isSettled) return 'must first finish a change of replicas'
  if (current.length < majorityOf(voters)) return 'cannot confirm a majority now'
  if (current.filter(({ node }) => node !== name).length >= majorityOf(voters))
    return neededDegraded(quorum, name)
  const missing = voters.filter((voter) => !current.includes(voter)).map(({ node }) => node)
  const cause = missing.length === 0 ? 'too few replicas' : `down or behind: ${missing.sort().join(', ')}`
  return `would lose the majority (${cause})`
}

/**
 * Returns an obstacle if the stop would make the majority depend on a degraded node. If it does already, a restart makes nothing
 * worse, and may be the cure.
 */
function neededDegraded({ voters, current, degraded }: Quorum, name: string): string | undefined {
  const healthy = current.filter(({ node }) => degraded.every((other) => other.node !== node))
  const left = healthy.filter(({ node }) => node !== name)
  if (healthy.length < majorityOf(voters) || left.length >= majorityOf(voters)) return undefined
  const causes = new Set(degraded.map(({ node, sickness }) => `${node}: ${sickness}`))
  return `would depend on a sick node (${[...causes].sort().join('; ')})`
}

/** Returns each group as seen by each current replica, or by all if none is current. Views differ while voters change. */
function quorumsOf(nodes: Checkup['nodes']): Quorum[] {
  const byGroup = Map.groupBy(
    nodes.flatMap(({ replicas = [] }) => replicas),
    ({ group }) => group,
  )
  return [...byGroup.values()].flatMap((replicas) => {
    const current = replicas.filter(({ isCurrent }) => isCurrent)
    return (current.length > 0 ? current : replicas).map(({ group, voters, isSettled }) => ({
      group,
      voters,
      isSettled,
      current: voters.filter((voter) => current.some(({ id }) => id === voter.id)),
      degraded: voters.flatMap(({ id, node }) => {
        const sickness = current.find((replica) => replica.id === id)?.sickness
        return sickness === undefined ? [] : { node, sickness }
      }),
    }))
  })
}

function untoldNames(nodes: Checkup['nodes']): string[] {
  return nodes
    .filter(({ facts, replicas }) => facts !== 'silent' && replicas === undefined)
    .map(({ name }) => name)
}

function majorityOf({ length }: readonly unknown[]): number {
  return Math.floor(length / 2) + 1
}
