import type { NodeId } from '../../base/util/index.ts'
import { noNode } from '../../base/util/index.ts'
import type { GroupDirectory } from '../../cluster/placement/index.ts'
import {
  type ShardStart,
  type SlotRange,
  SlotTable,
  type Topology,
  topologyOf,
} from '../../redis/slots/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import type { RedisGroup } from '../service/index.ts'
import type { Endpoints } from './endpoints.ts'

interface ShardMapOptions {
  readonly self: NodeId
  readonly node: Pick<QuorateNode<unknown>, 'unreachableMs'>
  readonly directory: Pick<GroupDirectory, 'locate'>
  readonly endpoints: Endpoints
  /** By number. */
  readonly groups: ReadonlyMap<number, RedisGroup>
}

/** Where the slots are, as far as this node knows. */
export class ShardMap {
  /** Undefined before the first use. */
  table: SlotTable | undefined
  readonly #options: ShardMapOptions

  constructor(options: ShardMapOptions) {
    this.#options = options
  }

  /** The first shards must be among the first starts that it learns. */
  learn(starts: readonly ShardStart[]): void {
    const { table } = this
    if (starts.some(({ first, group }) => table?.at(first).group !== group))
      this.table = new SlotTable([...(table?.shards ?? []), ...starts])
  }

  /** See `Sharding`. */
  redirectOf(slot: number): string | undefined {
    const { self, groups, endpoints } = this.#options
    const number = this.table?.at(slot).group
    if (number === undefined || groups.get(number)?.group?.leader === self) return undefined
    const leader = endpoints.all.get(this.leaderOf(number) ?? self)
    return leader === undefined || leader.id === self ? undefined : `${leader.host}:${leader.port}`
  }

  hasReplicaOf(slot: number): boolean {
    return this.#options.groups.get(this.table?.at(slot).group ?? 0)?.hasReplica === true
  }

  /** Undefined if none is known, or this node cannot reach it. */
  leaderOf(group: number): NodeId | undefined {
    const { directory, node } = this.#options
    const { leader } = directory.locate(group)
    return leader === noNode || node.unreachableMs(leader) > 0 ? undefined : leader
  }

  topology(): Topology {
    const { self, directory, endpoints } = this.#options
    const shards = (this.table?.shards ?? []).map((shard) => {
      const { term, voters, lagging } = directory.locate(shard.group)
      const replicas = voters.filter((id) => !lagging.includes(id))
      return { ...shard, term, replicas, leader: this.leaderOf(shard.group) }
    })
    return topologyOf(self, [...endpoints.all.values()], shards)
  }

  /** Those of which this node is the primary. */
  ownRanges(): readonly SlotRange[] {
    return this.topology().primaries.find(({ node }) => node.id === this.#options.self)?.ranges ?? []
  }
}
