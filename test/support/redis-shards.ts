// Whole nodes that serve the sharded Redis database, in virtual time.
import assert from 'node:assert/strict'
import { type NodeId, present } from '../../src/base/util/index.ts'
import { type Placement, placementChange } from '../../src/cluster/placement/index.ts'
import { type Reply, writeReply } from '../../src/redis/codec/index.ts'
import { isError } from '../../src/redis/server/index.ts'
import type { Shard } from '../../src/redis/slots/index.ts'
import { slotOf } from '../../src/redis/structures/index.ts'
import type { ShardedRedis } from '../../src/redis-raft/sharded/index.ts'
import type { WiredNode } from '../../src/server/wiring/index.ts'
import { RedisConnection, SimulatedProcess } from '../../src/testing/simulator/index.ts'
import { type StoryNode, WiredCluster } from './wired-cluster.ts'

const port = 7000
export const replyMsMax = 30_000

export function portFlag(name: string): string {
  return `--listen-redis-cluster-urls=${name}:${port}`
}

/** A reply in one line. */
export function show(reply: Reply): string {
  return writeReply(reply, 2).trimEnd().replaceAll('\r\n', ' ')
}

export class ShardCluster extends WiredCluster {
  readonly #clients = this.network.attach('cluster clients', new SimulatedProcess(this.scheduler), true)

  /** Resolves when each shard has its planned leader, and all nodes know it and each other's addresses. */
  static async started(count: number, flags: readonly string[] = [], seed = 1): Promise<ShardCluster> {
    const cluster = new ShardCluster(count, flags, seed)
    for (const node of cluster.nodes) node.flags = [...flags, portFlag(node.name)]
    await cluster.startAll()
    await cluster.at(cluster.node(0), 'CLUSTER INFO')
    await cluster.settled()
    return cluster
  }

  get running(): readonly StoryNode[] {
    return this.nodes.filter(({ wired }) => wired?.served !== undefined)
  }

  /** Of a node that runs. */
  get wired(): WiredNode {
    return present(this.running[0]?.wired, 'a node runs')
  }

  shardsOf({ wired }: StoryNode): ShardedRedis {
    return present(wired?.redis, 'the node runs').sharded
  }

  shardOf(key: string): Shard {
    return present(this.wired.redis?.sharded.table, 'there are shards').at(slotOf(key))
  }

  idOf({ wired }: StoryNode): NodeId {
    return present(wired, 'the node runs').node.group.nodeId
  }

  leaderOf(key: string): StoryNode {
    const { leader } = this.wired.cluster.directory.locate(this.shardOf(key).group)
    return present(
      this.running.find((node) => this.idOf(node) === leader),
      'the leader runs',
    )
  }

  /** Lets time pass until no shard moves, splits or changes its leader, and all nodes agree. */
  settled(): Promise<void> {
    const isSettled = ({ wired }: StoryNode): boolean => {
      const { placements, directory } = present(wired, 'the node runs').cluster
      return (wired?.redis?.sharded.table?.shards ?? [{ group: 0 }]).every(({ group }) => {
        const placement = placements.get(group)
        const isAtRest = placement !== undefined && !placement.split && !placement.former
        return (
          isAtRest && directory.locate(group).leader === (placement.leader ?? directory.locate(group).leader)
        )
      })
    }
    const viewOf = (node: StoryNode): string => {
      const { primaries, failedSlotCount } = this.shardsOf(node).map.topology()
      return `${failedSlotCount} ${primaries.map(({ node, ranges }) => `${node.host} ${JSON.stringify(ranges)}`)}`
    }
    return this.until(() => {
      if (!this.running.every(isSettled)) return false
      const views = new Set(this.running.map(viewOf))
      return views.size === 1 && [...views].every((view) => view.startsWith('0 '))
    }, 'the shards are settled')
  }

  /** Changes the placement of a shard, as the planner would. It does nothing unless the shard is at rest. */
  async order(
    group: number,
    change: (placement: Placement) => Partial<Placement>,
    { cluster }: WiredNode = this.wired,
  ): Promise<void> {
    const { catalog, placements } = cluster
    await catalog.update(5_000, () => {
      const placement = placements.get(group)
      const isAtRest = placement !== undefined && !placement.split && !placement.former
      const changes = isAtRest
        ? [placementChange({ ...placement, ...change(placement) }, placements.versionOf(group))]
        : []
      return { value: undefined, changes }
    })
  }

  /** Orders the split of a key's shard, so that the child gets the key. */
  splitOff(key: string): Promise<void> {
    const { group } = this.shardOf(key)
    return this.scheduler.complete(
      this.order(group, () => ({ split: { child: group, part: { first: slotOf(key) } } })),
    )
  }

  /** Error `connect-failed`. */
  override connect({ name }: Pick<StoryNode, 'name'>): Promise<RedisConnection> {
    return RedisConnection.open(this.scheduler, this.#clients, { host: name, port })
  }

  /** The replies of one node to a pipeline, in one line. */
  async at(node: StoryNode, ...commands: readonly string[]): Promise<string> {
    return (await this.run(node, ...commands)).map(show).join(' ')
  }

  /** Sends a command to any node, and follows MOVED. */
  async call(...args: readonly string[]): Promise<Reply> {
    let name = this.running[0]?.name ?? ''
    for (let hops = 0; hops < 5; hops++) {
      const connection = await this.scheduler.complete(this.connect({ name }))
      const reply = await this.scheduler.complete(connection.call(args, replyMsMax), 2 * replyMsMax)
      connection.close('the client ends')
      const moved = isError(reply) ? /^MOVED \d+ (\w+):/.exec(reply.error)?.[1] : undefined
      if (moved === undefined) return reply
      name = moved
    }
    assert.fail(`too many redirections for ${args.join(' ')}`)
  }
}
