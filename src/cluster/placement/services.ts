import { type Entropy, type Logger, randomU32, type Time } from '../../base/io/index.ts'
import type { MemberIds, QuorateNode } from '../../replication/groups/index.ts'
import type { Catalog } from '../catalog/index.ts'
import type { NodeRpc } from '../rpc/index.ts'
import { GroupDirectory } from './directory.ts'
import { GroupCalls } from './group-calls.ts'
import { PlacementTable } from './placement-table.ts'
import { type Processes, ReplicaHost } from './replica-host.ts'
import { GroupSplits } from './splits.ts'

interface PlacementOptions {
  readonly node: QuorateNode<unknown>
  readonly isDataMember: boolean
  readonly catalog: Catalog
  readonly nodes: Processes & { list(): MemberIds }
  readonly rpc: NodeRpc
  readonly time: Time
  readonly entropy: Entropy
  readonly logger: Logger
}

/** The groups of the cluster, as one node holds and reaches them. */
export interface PlacementServices {
  readonly placements: PlacementTable
  readonly replicas: ReplicaHost
  readonly directory: GroupDirectory
  readonly calls: GroupCalls
  readonly splits: GroupSplits
}

export function openPlacement(options: PlacementOptions): PlacementServices & { stop(): Promise<void> } {
  const common = { ...options, self: options.node.group.nodeId }
  const placements = new PlacementTable(options.catalog)
  const directory = new GroupDirectory({
    ...common,
    run: randomU32(options.entropy),
    replicas: () => replicas,
  })
  const replicas: ReplicaHost = new ReplicaHost({
    ...common,
    placements,
    changed: () => {
      const [named] = replicas.named
      if (named !== undefined) directory.start()
      splits.changed()
    },
  })
  const calls = new GroupCalls({ ...common, directory, replicas })
  const splits: GroupSplits = new GroupSplits({ ...common, placements, directory, replicas })
  return {
    placements,
    replicas,
    directory,
    calls,
    splits,
    stop() {
      splits.stop()
      calls.stop()
      directory.stop()
      return replicas.stop()
    },
  }
}
