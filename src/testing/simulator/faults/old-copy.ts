import { present } from '../../../base/util/index.ts'
import type { ClusterNode, SimulatedCluster } from '../cluster/index.ts'
import type { DiskCopy } from '../environment/index.ts'

/**
 * Restarts a node with an old copy of its disk as soon as that is harmless (docs/internals/design/storage.md): all others must
 * durably have every entry that this node may have helped to commit, and be in its term or a later one under a leader. After
 * some time, the node restarts with its current disk instead. Does nothing if the node was restarted meanwhile.
 */
export function startFromCopy(cluster: SimulatedCluster, node: ClusterNode, copy: DiskCopy): void {
  cluster.kill(node)
  const membership = present(node.membership, 'it is a member')
  const mayStart = untilHarmless(cluster, node)
  const attempt = (left: number): void => {
    if (node.life !== undefined || node.membership !== membership) return
    const isHarmless = mayStart() && (!cluster.hasDamage || cluster.canElectWithout([node]))
    if (isHarmless) {
      node.machine.disk.restore(copy)
      // The copy does not contain the state store. The node rebuilds it from snapshot and log.
      membership.data = {}
      cluster.oldCopies.add(node)
      cluster.mark('old-copy-started')
    }
    if (isHarmless || left === 0) cluster.restart(node)
    else cluster.scheduler.after(100, () => attempt(left - 1))
  }
  cluster.scheduler.after(100, () => attempt(50))
}

/** Returns a function that tells whether an old copy is harmless now. Call it repeatedly while `node` is down. */
function untilHarmless(cluster: SimulatedCluster, node: ClusterNode): () => boolean {
  let seen: { readonly leader: string; readonly term: number; readonly index: number } | undefined
  return () => {
    const others = cluster.nodes.filter((other) => other !== node && other.membership !== undefined)
    const areUp = others.every(({ life, machine }) => life?.server !== undefined && !machine.isPaused)
    const leader = others.find(({ life }) => life?.server?.status().isLeader === true)
    const status = leader?.life?.server?.status()
    if (!areUp || leader === undefined || status?.lastIndex === undefined || others.length < 2) return false
    if (seen?.leader !== leader.name || seen.term !== status.term) {
      // Messages that the node sent before it ended may still be in the network. Entries count only after they arrived.
      const isSilent = cluster.network.isSilent(node.name)
      seen = isSilent ? { leader: leader.name, term: status.term, index: status.lastIndex } : undefined
      return false
    }
    const { term, index } = seen
    return others.every(({ life }) => {
      const other = life?.server?.status()
      return other?.term === term && other.appliedIndex >= index
    })
  }
}
