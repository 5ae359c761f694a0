import { utf8Encode } from '../../base/util/index.ts'
import type { MemberList, QuorateNode } from '../../replication/groups/index.ts'
import type { Catalog } from '../catalog/index.ts'
import { settingsName } from './placement-table.ts'

/** The first one with placed groups, data nodes and `GroupCalls`. */
const clusterVersion = 4

/** Whether `GroupCalls` work, also before placement is active. A member without a version has never started. */
export function allServeGroupCalls({ members, leaving }: MemberList): boolean {
  return [...members, ...leaving].every(
    ({ commandVersion }) => commandVersion === 0 || commandVersion >= clusterVersion,
  )
}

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
