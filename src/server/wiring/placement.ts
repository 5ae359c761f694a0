import { isQuorateError } from '../../base/util/index.ts'
import { PlacementControl, type SpareSpace } from '../../cluster/controller/index.ts'
import type { Cluster } from '../../cluster/nodes/index.ts'
import { slotHolders } from '../../redis-leaderless/rebalance/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import type { NodeConfig, NodePlatform } from './contract.ts'
import type { ServedKafka } from './kafka.ts'

interface ControlledNode {
  readonly node: QuorateNode<unknown>
  readonly cluster: Cluster
  readonly isOutsideCore: boolean
  readonly served: { readonly kafka: ServedKafka } | undefined
}

export function openPlacementControl(
  config: NodeConfig,
  platform: NodePlatform,
  wired: ControlledNode,
): PlacementControl {
  const { node, cluster, isOutsideCore } = wired
  const { time, logger, budget, disk } = platform
  const spareSpace = async (): Promise<SpareSpace> => {
    if (budget?.spare !== undefined) return budget.spare()
    const diskBytes = await disk.freeBytes(config.dataDirectory).catch((error: unknown) => {
      if (!isQuorateError(error)) throw error
      return undefined
    })
    return { diskBytes, memoryBytes: undefined }
  }
  return new PlacementControl({
    ...cluster,
    node,
    time,
    logger,
    isOutsideCore,
    spareSpace,
    slotHolders: () => slotHolders(cluster.catalog, (id) => cluster.nodes.get(id)?.isDraining === true),
    flags: config.placement ?? {},
    hasKafkaListener: () => wired.served && wired.served.kafka.addresses.length > 0,
  })
}
