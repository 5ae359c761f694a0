import type { NodeId } from '../../../base/util/index.ts'
import type { Placement } from '../../../cluster/placement/index.ts'
import type { WiredNode } from '../../../server/wiring/index.ts'
import { topicName } from '../clients/index.ts'
import type { ClusterNode } from './cluster-node.ts'

/** The servers of a run with data nodes, as its operator and its checker see them. */
export class PlacedServers {
  /** Called for each log event of a server that is about a group. */
  stepped: (event: string, group: number) => void = () => undefined
  /** The latest server of each machine, by name. */
  readonly #wired = new Map<string, WiredNode>()

  opened(name: string, wired: WiredNode): void {
    this.#wired.set(name, wired)
  }

  /** Returns the server on a machine, or undefined unless it runs. */
  at({ name, life }: ClusterNode): WiredNode | undefined {
    return life?.server === undefined ? undefined : this.#wired.get(name)
  }

  /** Returns the id of a node, also while it is down. */
  idOf({ name }: ClusterNode): NodeId | undefined {
    return this.#wired.get(name)?.node.group.nodeId
  }

  /** Whether the node is a voter for this partition of the topic, as far as it knows. */
  holdsPartition(node: ClusterNode, partition: number): boolean {
    const wired = this.at(node)
    const group = wired?.broker.topic(topicName)?.partitions[partition]
    if (wired === undefined || group === undefined) return node.membership !== undefined
    return (
      wired.cluster.placements.get(group)?.voters.includes(wired.node.group.nodeId) ?? !wired.isOutsideCore
    )
  }

  /** Whether a group needs this node for its copies, or is held on it by a cancelled move. Its removal is then refused. */
  isNeeded(id: NodeId, asked: ClusterNode | undefined): boolean {
    const nodes = (asked && this.at(asked))?.cluster.nodes.all() ?? []
    const others = nodes.filter((other) => other.id !== id && !other.isDraining)
    return (asked === undefined ? [] : this.placementsAt(asked)).some(
      ({ voters, reason }) =>
        voters.length > others.length || (reason === 'cancelled' && voters.includes(id)),
    )
  }

  placementsAt(node: ClusterNode): readonly Placement[] {
    return this.at(node)?.cluster.placements.all() ?? []
  }
}
