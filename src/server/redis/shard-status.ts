// The sharded database, for metrics, readiness and the operator.
import type { RedisServer } from '../../redis/server/index.ts'
import type { ShardedRedis } from '../../redis-raft/sharded/index.ts'
import { groupProblems } from '../../replication/groups/index.ts'

export interface ShardsStatus {
  /** The number of shards in the cluster. */
  readonly count: number
  readonly leaderlessCount: number
  /** The number of replicas on this node. */
  readonly replicaCount: number
  readonly ledCount: number
  /** The keys in the shards that this node leads. */
  readonly keyCount: number
  /** An estimate of the memory of this node's replicas. */
  readonly bytes: number
  /** The open connections at this node's port for the sharded database. */
  readonly connections: number
  readonly commands: number
}

/** Undefined before the first use. */
export function statusOfShards(
  { table, map, held }: ShardedRedis,
  { counts }: RedisServer,
): ShardsStatus | undefined {
  if (table === undefined) return undefined
  const running = [...held].filter(({ group }) => group !== undefined)
  const led = running.filter(({ group, self }) => group?.leader === self)
  return {
    count: table.shards.length,
    leaderlessCount: table.shards.filter(({ group }) => map.leaderOf(group) === undefined).length,
    replicaCount: running.length,
    ledCount: led.length,
    keyCount: led.reduce((sum, { replica }) => sum + replica.dataset.counts(0).keys, 0),
    bytes: running.reduce((sum, { replica }) => sum + replica.dataset.usedBytes, 0),
    connections: counts.connections,
    commands: counts.commands,
  }
}

/** Resolves when each replica that votes here is up to date. Errors: those of a read barrier. */
export async function catchUpShards(sharded: ShardedRedis, timeoutMs: number): Promise<void> {
  await Promise.all(
    Array.from(sharded.held, ({ hasReplica, group }) =>
      hasReplica ? group?.readBarrier({ timeoutMs }) : undefined,
    ),
  )
}

export function failuresOfShards({ held }: ShardedRedis): readonly string[] {
  return [...held].flatMap(({ number, failure }) =>
    failure === undefined ? [] : `the Redis shard in group ${number} has stopped: ${failure}`,
  )
}

/** Returns the problems of this node's shards, except those of the disk, which group 0 reports. */
export function problemsOfShards(sharded: ShardedRedis): readonly string[] {
  const ofGroups = [...sharded.held].flatMap(({ number, hasReplica, group }) =>
    (hasReplica ? (group?.status().problems ?? []) : [])
      .filter((text) => text === groupProblems.noLeader || text.startsWith(groupProblems.corruptPrefix))
      .map((text) => `the Redis shard in group ${number}: ${text}`),
  )
  return [...failuresOfShards(sharded), ...ofGroups]
}
