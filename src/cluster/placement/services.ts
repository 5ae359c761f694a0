import { type Entropy, type Logger, randomU32, type Time } from '../../base/io/index.ts'
import type { MemberIds, QuorateNode } from '../../replication/groups/index.ts'
import type { Catalog } from '../catalog/index.ts'
import type { NodeRpc } from '../rpc/index.ts'
import { AllVoters } from './all-voters.ts'
import { GroupDirectory } from './directory.ts'
import { GroupCalls } from './group-calls.ts'
import { PlacementTable } from './placement-table.ts'
import { type Nodes, ReplicaHost } from './replica-host.ts'
import { GroupSplits } from './splits.ts'

interface PlacementOptions {
  readonly node: QuorateNode<unknown>
  readonly isOutsideCore: boolean
  readonly catalog: Catalog
  readonly nodes: Nodes & { list(): MemberIds }
  readonly rpc: NodeRpc
  readonly time: Time
  readonly entropy: Entropy
  readonly logger: Logger
}

/** The groups of the cluster, as one node holds and reaches them. */
export interface PlacementServices {
  readonly placements: PlacementTable
  readonly replicas: ReplicaHost
  readonly allVoters: AllVoters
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
      if (named !== undefined && !options.isOutsideCore) allVoters.start()
      splits.changed()
    },
  })
  const allVoters: AllVoters = new AllVoters({ ...common, placements, replicas })
  options.node.cataloged = {
    placedOn: (id) =>
      placements.isActive && !replicas.isAbandoned(id)
        ? placements.groupsOn(...options.nodes.processesOf(id))
        : [],
    mayCountVote: (id) => replicas.hasUnadopted || (!placements.isActive && allVoters.mayCountVote(id)),
    owesVote: (id) => !placements.isActive && (replicas.hasUnadopted || allVoters.owesVote(id)),
  }
  const calls = new GroupCalls({ ...common, directory, replicas })
  const splits: GroupSplits = new GroupSplits({ ...common, placements, directory, replicas })
  return {
    placements,
    replicas,
    allVoters,
    directory,
    calls,
    splits,
    stop() {
      allVoters.stop()
      splits.stop()
      calls.stop()
      directory.stop()
      return replicas.stop()
    },
  }
}
