import { formatId, type NodeId } from '../../../base/util/index.ts'
import type { GossipView } from './server-interface.ts'

export const gossipPromise = 'the gossip of a healed cluster agrees'

export interface GossipWitness {
  readonly name: string
  readonly id: NodeId
  readonly view: GossipView
}

/**
 * Returns the first way in which the views of the healthy nodes are wrong; undefined if they have converged. Each must see all
 * healthy nodes alive, with their versions, and name the same coordinator. `running`: all nodes that they can reach.
 */
export function gossipProblem(
  healthy: readonly GossipWitness[],
  running: readonly NodeId[],
): string | undefined {
  for (const { name, view } of healthy) {
    for (const other of healthy) {
      const seen = view.members.find(({ id }) => id === other.id)
      if (seen?.state !== 'alive') return `${name} sees ${other.name} as ${seen?.state ?? 'missing'}`
      if (seen.entries.every((entry) => entry.name !== 'version'))
        return `${name} lacks the version of ${other.name}`
      if (view.coordinator !== other.view.coordinator)
        return `${name} and ${other.name} have different coordinators`
    }
    const ghost = view.members.find(({ id, state }) => state === 'alive' && !running.includes(id))
    if (ghost !== undefined) return `${name} sees ${formatId(ghost.id)} as alive, which it cannot reach`
    if (!running.includes(view.coordinator))
      return `${name} has the coordinator ${formatId(view.coordinator)}`
  }
  return undefined
}
