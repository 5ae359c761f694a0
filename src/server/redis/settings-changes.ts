import type { CatalogReads } from '../../cluster/catalog/index.ts'
import type { ChangeKind, GroupCalls } from '../../cluster/placement/index.ts'
import { unfinishedSettingsName } from '../../redis/admin-state/index.ts'
import { groupEntryName, learnRedisSettings, redisGroupNumber } from '../../redis-raft/service/index.ts'
import { storedShards } from '../../redis-raft/sharded/index.ts'

/** A group that is created later needs no call: a node that starts it has the change in its catalog. */
export function changesOfSettings(catalog: CatalogReads, calls: GroupCalls): ChangeKind {
  return {
    prefixes: [unfinishedSettingsName],
    groupsOf: () => [
      ...(catalog.get(groupEntryName) === undefined ? [] : [redisGroupNumber]),
      ...storedShards(catalog).map(({ group }) => group),
    ],
    teach: (group, _, timeoutMs) => calls.call(group, learnRedisSettings, undefined, timeoutMs),
  }
}
