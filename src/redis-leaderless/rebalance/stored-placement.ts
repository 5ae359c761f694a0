import { isQuorateError, type NodeId } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import type { Group } from '../../replication/groups/index.ts'
import { decodePlacement, encodePlacement, everywhere, type Placement } from '../ring/index.ts'

/** The placement in the replicated catalog. */
export interface StoredPlacement {
  /** Whether this node writes the next version. */
  readonly isLeader: boolean
  /** Returns the latest version that this node has. `replace` fails if there is a later one by then. Both throw QuorateErrors. */
  read(): { readonly placement: Placement; replace(next: Placement): Promise<void> }
  /** Whether an operator wants the member to hold no data. By default, no member drains. */
  isDraining?(id: NodeId): boolean
  /** Calls `changed` after each change of the placement. Returns a function that unsubscribes. */
  follow(changed: () => void): () => void
}

const placementName = 'redis-placement'
const changeTimeoutMs = 5_000
/**
 * The versions that are written in a term of group 0 begin at the term times this number. The survivor of a forced new cluster
 * may have missed placements that data members have, and these never return to an earlier version. The survivor's term is far
 * ahead, so its next version is too.
 */
const versionsPerTerm = 1_000

/** The placement of a replica without peers, which never changes. */
export const fixedPlacement: StoredPlacement = {
  isLeader: false,
  read: () => ({ placement: everywhere, replace: () => Promise.resolve() }),
  follow: () => () => undefined,
}

/** Returns the placement in the catalog. Without `group`, the catalog is a data node's copy, which is only read. */
export function placementInCatalog(
  catalog: Catalog,
  group: Pick<Group<unknown>, 'isSettledLeader' | 'term'> | undefined,
): StoredPlacement {
  return {
    get isLeader() {
      return group?.isSettledLeader ?? false
    },
    read: () => {
      const entry = catalog.get(placementName)
      return {
        placement: entry === undefined ? everywhere : decodePlacement(entry.value),
        replace: async (next) => {
          if (group === undefined) return
          const value = encodePlacement({
            ...next,
            version: Math.max(next.version, group.term * versionsPerTerm),
          })
          const change = { name: placementName, value, expected: entry?.version ?? 0 }
          await catalog.commit([change], { timeoutMs: changeTimeoutMs })
        },
      }
    },
    follow: (changed) =>
      catalog.onChange((names) => {
        if (names === undefined || names.has(placementName)) changed()
      }),
  }
}

/**
 * Returns the nodes that hold slots of sharded data. Returns none if too few nodes remain for the draining ones to give up their
 * slots, so that a drain does not wait for ever.
 */
export function slotHolders(catalog: Catalog, isDraining: (id: NodeId) => boolean): readonly NodeId[] {
  try {
    const { now, next = now } = placementInCatalog(catalog, undefined).read().placement
    if (now === 'all' || next === 'all') return []
    const staying = next.members.filter(({ id }) => !isDraining(id))
    return staying.length < next.count ? [] : [...now.members, ...next.members].map(({ id }) => id)
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return []
  }
}
