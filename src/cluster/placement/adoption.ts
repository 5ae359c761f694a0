import type { NodeId } from '../../base/util/index.ts'
import type { Placement } from './contract.ts'
import type { PlacementTable } from './placement-table.ts'
import type { ReplicaHost } from './replica-host.ts'

interface AdoptionSources {
  readonly nodes: { all(): readonly { readonly id: NodeId; readonly role: string }[] }
  readonly placements: PlacementTable
  readonly replicas: Pick<ReplicaHost, 'named'>
}

/**
 * Returns the first placements of the groups that have none: those of release 0.3.0, those of a restored backup, and the group of
 * the consistent Redis databases at its first use. Any member may vote in such a group, so its entry begins as a move from all
 * members to `voters`.
 */
export function adoptions(
  { nodes, placements, replicas }: AdoptionSources,
  voters: readonly NodeId[],
): Placement[] {
  const former = nodes.all().flatMap(({ id, role }) => (role === 'data' ? [] : [id]))
  return [...replicas.named].flatMap(({ kind: { role }, named: { number, leader } }) =>
    placements.isTaken(number)
      ? []
      : [{ number, role, epoch: 1, voters, former, leader, reason: 'adoption' }],
  )
}
