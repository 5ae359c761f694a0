import { sleep, type Time } from '../../base/io/index.ts'
import { type NodeId, noNode } from '../../base/util/index.ts'
import type { GroupDirectory } from '../../cluster/placement/index.ts'
import {
  type ShardStart,
  type SlotRange,
  SlotTable,
  type Topology,
  topologyOf,
} from '../../redis/slots/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import type { Endpoints, RedisGroup } from '../service/index.ts'

interface ShardMapOptions {
  readonly self: NodeId
  readonly node: Pick<QuorateNode<unknown>, 'unreachableMs'>
  readonly directory: Pick<GroupDirectory, 'locate'>
  readonly endpoints: Endpoints
  readonly time: Time
  /** The groups that this node has used, by group number. */
  readonly groups: ReadonlyMap<number, RedisGroup>
}

/** A shard that has no leader for longer has lost its majority, and is not waited for. */
const electionMsMax = 3_000
const pollMs = 20

/** Where the slots are, as far as this node knows. */
export class ShardMap {
  /** The slot table. Undefined until a client has used the sharded database. */
  table: SlotTable | undefined
  readonly #options: ShardMapOptions
  /** For each group without a leader: its term, and when `learnPrimaries` first found it so in that term. */
  readonly #elections = new Map<number, { readonly term: number; readonly sinceMs: number }>()

  constructor(options: ShardMapOptions) {
    this.#options = options
  }

  /** Adds shards to the table. The first call must include the shards with which the database was created. */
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
    return this.groupAt(slot)?.hasReplica === true
  }

  /** Returns the group of a slot. Undefined before the first use of the database, and until this node has used that shard. */
  groupAt(slot: number): RedisGroup | undefined {
    return this.table && this.#options.groups.get(this.table.at(slot).group)
  }

  /** Returns the leader of a group, or undefined if none is known or this node cannot reach it. */
  leaderOf(group: number): NodeId | undefined {
    const { directory, node } = this.#options
    const { leader } = directory.locate(group)
    return leader === noNode || node.unreachableMs(leader) > 0 ? undefined : leader
  }

  /**
   * Resolves when this node has what it needs to name the same primaries as the others: the leaders and their addresses. It would
   * otherwise name itself as the primary of a shard that the leader serves too, and a loop over the primaries would see that
   * shard twice.
   */
  async learnPrimaries(waitMsMax: number = electionMsMax): Promise<void> {
    const { endpoints, time } = this.#options
    const groups = (): number[] => this.table?.shards.map(({ group }) => group) ?? []
    const endMs = time.monotonicMs() + waitMsMax
    // `filter` visits every group, unlike `some`, so that the timeouts of all elections start now.
    while (groups().filter((group) => this.#isElecting(group)).length > 0 && time.monotonicMs() < endMs)
      await sleep(time, pollMs)
    const lacksLeaderAddress = (group: number): boolean => !endpoints.all.has(this.leaderOf(group) ?? noNode)
    if (groups().some(lacksLeaderAddress)) await endpoints.askOthers()
  }

  #isElecting(group: number): boolean {
    const { directory, time } = this.#options
    if (this.leaderOf(group) !== undefined) {
      this.#elections.delete(group)
      return false
    }
    const [{ term }, nowMs] = [directory.locate(group), time.monotonicMs()]
    const known = this.#elections.get(group)
    if (known?.term === term) return nowMs - known.sinceMs < electionMsMax
    this.#elections.set(group, { term, sinceMs: nowMs })
    return true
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

  /** Returns the slots of which this node is the primary. */
  ownRanges(): readonly SlotRange[] {
    return this.topology().primaries.find(({ node }) => node.id === this.#options.self)?.ranges ?? []
  }
}
