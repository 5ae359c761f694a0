// Placement while nodes of release 0.3.0 may run. Delete this file when `clusterVersionMin` reaches `allVotersClusterVersion`.
//
// Such a node carries out placements, but maintains them only while the planner is active. So the groups get no placements, and
// keep their voters. If those must change, the cluster borrows the planner until the upgrade ends.
import { utf8Encode } from '../../base/util/index.ts'
import { type CatalogChange, type CatalogReads, objectOf } from '../catalog/index.ts'
import { type PlacementTable, settingsName } from './placement-table.ts'
import type { Nodes } from './replica-host.ts'

interface LoanSources {
  readonly catalog: CatalogReads
  readonly nodes: Pick<Nodes, 'all'>
  readonly placements: PlacementTable
}

/** From this cluster version on, every node maintains the placements on all voters. */
export const allVotersClusterVersion = 7

/** The entry of the shards of Redis Cluster. */
const shardsName = 'redis/slots'

/** Activates the planner for the rest of the upgrade. The pause keeps it from splitting groups. */
export function borrowPlanner(): CatalogChange {
  return { name: settingsName, value: utf8Encode(JSON.stringify({ flags: { isPaused: true } })), expected: 0 }
}

/** The pause among the flags marks the loan, because no flag of a node can set it. */
export function isPlannerBorrowed(catalog: CatalogReads): boolean {
  return Object(objectOf(catalog.get(settingsName)?.value).flags).isPaused === true
}

/** Returns the change that ends the loan. The planner stays active, without the pause, if it has become needed meanwhile. */
export function returnPlanner(sources: LoanSources): CatalogChange {
  const entry = sources.catalog.get(settingsName)
  const json = objectOf(entry?.value)
  const { isPaused: _, ...flags } = Object(json.flags)
  const stays = json.set !== undefined || flags.replicas !== undefined || needsPlanner(sources)
  const value = stays ? utf8Encode(JSON.stringify({ ...json, flags })) : undefined
  return { name: settingsName, value, expected: entry?.version ?? 0 }
}

/** Whether the catalog has something that only the planner can place. */
export function needsPlanner({ catalog, nodes, placements }: LoanSources): boolean {
  return (
    nodes.all().some(({ role, roles }) => role === 'data' && roles.length > 0) ||
    catalog.get(shardsName) !== undefined ||
    placements
      .all()
      .some(({ isPinned, copies, split }) => isPinned || copies !== undefined || split !== undefined)
  )
}
