import { utf8Encode } from '../../base/util/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import type { Catalog } from '../catalog/index.ts'
import { settingsName } from './placement-table.ts'

/** The first one with placed groups and data nodes. */
const clusterVersion = 4

/**
 * Resolves when placement is active. From then on, older builds refuse to start.
 * Errors: `cluster-version-too-low`, which names the members with an older build; those of `Catalog.update`.
 */
export async function activatePlacement(
  {
    node,
    catalog,
  }: { readonly node: Pick<QuorateNode<unknown>, 'raiseClusterVersion'>; readonly catalog: Catalog },
  timeoutMs: number,
): Promise<void> {
  if (catalog.get(settingsName) !== undefined) return
  await node.raiseClusterVersion(clusterVersion, { timeoutMs })
  await catalog.update(timeoutMs, () => ({
    changes: catalog.get(settingsName) ? [] : [{ name: settingsName, value: utf8Encode('{}'), expected: 0 }],
    value: undefined,
  }))
}
