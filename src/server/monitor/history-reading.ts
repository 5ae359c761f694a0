import type { CallCounts } from '../../net/grpc/index.ts'
import type { RedisServer } from '../../redis/server/index.ts'
import type { WiredNode } from '../wiring/index.ts'
import type { Reading } from './history.ts'

/** The gRPC methods that count as etcd calls. The other services are left out, because probes and the console call them. */
const etcdMethods = /^\/(etcdserverpb\.(KV|Lease|Watch)|v3lockpb\.\w+|v3electionpb\.\w+)\//

/** The present counters of a node. */
export function readingOf(wired: WiredNode, calls: CallCounts): Reading {
  const { role, commitIndex } = wired.node.group.status()
  const { durableWrites, writeTimes } = wired.node.log.gauges
  const { recordsIn, bytesOut } = wired.broker.traffic.total()
  const servers = Object.values<RedisServer>(wired.served?.redis.servers ?? {})
  const ofRedis = (count: (server: RedisServer) => number): number =>
    servers.reduce((sum, server) => sum + count(server), 0)
  let etcdCalls = 0
  for (const [path, { started }] of calls.methods) if (etcdMethods.test(path)) etcdCalls += started
  return {
    counters: {
      etcdCalls,
      entries: role === 'leader' && !wired.isOutsideCore ? commitIndex : undefined,
      diskWrites: durableWrites,
      diskWriteMs: writeTimes.sumMs,
      kafkaRecordsIn: recordsIn,
      kafkaBytesOut: bytesOut,
      redisCommands: ofRedis(({ counts }) => counts.commands),
      redisHits: ofRedis(({ admin }) => admin.totals().hits),
      redisMisses: ofRedis(({ admin }) => admin.totals().misses),
      redisEvicted: ofRedis(({ admin }) => admin.totals().evicted),
      redisExpired: ofRedis(({ admin }) => admin.totals().expired),
    },
    gauges: {
      redisBytes: ofRedis(({ admin }) =>
        admin.allLimits.reduce((sum, { data }) => sum + data.usedBytes(), 0),
      ),
      redisClients: ofRedis(({ counts }) => counts.connections),
    },
  }
}
