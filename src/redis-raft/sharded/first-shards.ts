import type { Catalog, CatalogChange } from '../../cluster/catalog/index.ts'
import type { PlacementControl } from '../../cluster/controller/index.ts'
import type { NodeTable } from '../../cluster/nodes/index.ts'
import { activatePlacement, placementChange, removalFence } from '../../cluster/placement/index.ts'
import { evenStarts } from '../../redis/slots/index.ts'
import { redisGroupNumber } from '../service/index.ts'
import { encodeShards, slotsEntryName } from './slots-entry.ts'

export interface FirstShardsOptions {
  readonly catalog: Catalog
  readonly nodes: Pick<NodeTable, 'all'>
  readonly controller: Pick<PlacementControl, 'newGroups'>
}

/** The first shards for each node. With fewer, the planner would split them as soon as they have keys. */
const shardsPerNode = 2
const firstCountMax = 64

/** Creates the first shards in the catalog, unless they exist. Errors: `placement-refused`, and those of `activatePlacement`. */
export async function createShards(options: FirstShardsOptions, timeoutMs: number): Promise<void> {
  const { catalog } = options
  await activatePlacement(catalog, timeoutMs)
  await catalog.update(timeoutMs, () => ({
    value: undefined,
    changes: catalog.get(slotsEntryName) === undefined ? firstEntries(options) : [],
  }))
}

function firstEntries({ catalog, nodes, controller }: FirstShardsOptions): readonly CatalogChange[] {
  const nodeCount = nodes.all().filter(({ heldRoles }) => heldRoles.includes('redis')).length
  const placed = controller.newGroups({
    role: 'redis',
    count: Math.min(shardsPerNode * nodeCount, firstCountMax),
  })
  const starts = evenStarts(placed.map((_, at) => redisGroupNumber + 1 + at))
  const shards = starts.map((start, at) => ({ ...start, voters: [], ...placed[at] }))
  return [
    { name: slotsEntryName, value: encodeShards(shards), expected: 0 },
    ...shards.map(({ group, voters, leader }) =>
      placementChange({ number: group, role: 'redis', epoch: 1, voters, leader }, 0),
    ),
    removalFence(catalog),
  ]
}
