// The sharded database, for metrics, readiness and the operator.
import type { RedisServer } from '../../redis/server/index.ts'
import type { ShardedRedis } from '../../redis-raft/sharded/index.ts'
import { groupProblems } from '../../replication/groups/index.ts'

export interface ShardsStatus {
  /** In the cluster. */
  readonly count: number
  readonly leaderlessCount: number
  /** On this node. */
  readonly replicaCount: number
  readonly ledCount: number
  /** In the shards that it leads. */
  readonly keyCount: number
  /** An estimate of the memory of its replicas. */
  readonly bytes: number
  /** Of the clients at its port. */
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

/** Group 0 reports those of the disk. */
export function problemsOfShards(sharded: ShardedRedis): readonly string[] {
  const ofGroups = [...sharded.held].flatMap(({ number, hasReplica, group }) =>
    (hasReplica ? (group?.status().problems ?? []) : [])
      .filter((text) => text === groupProblems.noLeader || text.startsWith(groupProblems.corruptPrefix))
      .map((text) => `the Redis shard in group ${number}: ${text}`),
  )
  return [...failuresOfShards(sharded), ...ofGroups]
}
