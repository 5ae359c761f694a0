import type { BudgetCluster } from '../budget/index.ts'
import type { WiredNode } from './node.ts'

/** The other members and the log, as the budget of a node sees them. */
export function budgetClusterOf(wired: WiredNode): BudgetCluster {
  const { node } = wired
  const { gossip, nodes, placements, replicas } = wired.cluster
  return {
    gossip,
    self: node.group.nodeId,
    quorums() {
      const { voters } = node.raft.configuration
      if (!placements.isActive)
        return (['etcd', 'kafka', 'redis'] as const).map((protocol) => ({ protocol, voters }))
      // Only the groups that this node leads count. For the others, their leaders decide.
      const led = [...replicas.all].filter(({ group }) => group.isSettledLeader)
      return [
        { protocol: 'etcd', voters },
        ...led.map(({ role, group }) => ({ protocol: role, voters: group.replicas.voters })),
      ]
    },
    redisMembers: () => nodes.membersWith('redis'),
    diskMeasured: (disk) => node.diskMeasured(disk),
    reportShort(resources) {
      wired.degradation.shortages = resources.map((resource) =>
        resource === 'disk' ? 'disk-space' : resource,
      )
    },
    refuseKeys: wired.isOutsideCore ? undefined : (isRefused) => wired.quota.setDiskShort(isRefused),
    limitKeys: wired.isOutsideCore
      ? undefined
      : (bytes) =>
          wired.quota.diskMeasured(bytes - wired.core.pending.bytes, wired.node.log.gauges.queuedBytes),
  }
}
