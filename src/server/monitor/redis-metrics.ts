import { noNode } from '../../base/util/index.ts'
import type { RedisServer } from '../../redis/server/index.ts'
import type { DatabasesStatus } from '../redis/index.ts'
import type { Family } from './metric-text.ts'

/** The counters of this member's Redis server. */
type ServedClients = Pick<RedisServer, 'counts' | 'keyCount' | 'admin'>

/** `clients` is undefined if this member serves none, and `databases` while it starts. */
export function redisFamilies(
  clients: ServedClients | undefined,
  databases: DatabasesStatus | undefined,
): readonly Family[] {
  return [
    ...(clients ? clientFamilies(clients, databases) : []),
    ...(databases ? modeFamilies(databases) : []),
  ]
}

/** The keys on this member, by database. */
export function keyCountsOf(
  clients: ServedClients,
  databases: DatabasesStatus | undefined,
): readonly number[] {
  const [first = 0, ...others] = databases?.group?.keys ?? []
  return [databases?.mode === 'consistent' ? first : clients.keyCount(), ...others]
}

function modeFamilies({ mode, group, shards, forwardedCalls }: DatabasesStatus): readonly Family[] {
  const family = (name: string, help: string, value: number | boolean): Family => ({
    name: `quorate_redis_${name}`,
    help,
    type: name.endsWith('_total') ? 'counter' : 'gauge',
    samples: [{ labels: {}, value: Number(value) }],
  })
  const ofGroup = group && [
    family('has_leader', 'Whether the consistent databases have a leader.', group.leader !== noNode),
    family('is_leader', 'Whether this member leads the consistent databases.', group.role === 'leader'),
    family('dataset_bytes', 'An estimate of the memory of the consistent databases.', group.bytes),
    family('index_bytes', 'The memory of the search indexes on this member.', group.indexBytes),
    family('index_backlog', 'Changed keys that the search indexes have not read yet.', group.indexBacklog),
  ]
  const ofShards = shards && [
    family('shards', 'Shards of the sharded database.', shards.count),
    family(
      'shards_without_leader',
      'Shards whose leader this member does not reach.',
      shards.leaderlessCount,
    ),
    family('shard_replicas', 'Replicas of shards on this member.', shards.replicaCount),
    family('shards_led', 'Shards that this member leads.', shards.ledCount),
    family('shard_keys', 'Keys in the shards that this member leads.', shards.keyCount),
    family('shard_bytes', 'An estimate of the memory of the shards on this member.', shards.bytes),
    family('shard_clients', 'Open connections at the port of the sharded database.', shards.connections),
    family('shard_commands_total', 'Commands at the port of the sharded database.', shards.commands),
  ]
  return [
    family('is_consistent', 'Whether Redis database 0 is consistent.', mode === 'consistent'),
    family('forwarded_calls_total', 'Pipelines that were sent to the leader.', forwardedCalls),
    ...(ofGroup ?? []),
    ...(ofShards ?? []),
  ]
}

/** The names are those of `redis_exporter`, so that its dashboards work. */
function clientFamilies(clients: ServedClients, databases: DatabasesStatus | undefined): readonly Family[] {
  const { counts, admin } = clients
  const { hits, misses, expired, evicted } = admin.totals()
  const family =
    (type: Family['type']) =>
    (name: string, help: string, value: number): Family => ({
      name: `redis_${name}`,
      help,
      type,
      samples: [{ labels: {}, value }],
    })
  const [gauge, counter] = [family('gauge'), family('counter')]
  return [
    gauge('connected_clients', 'Open connections of Redis clients.', counts.connections),
    counter('connections_received_total', 'Connections of Redis clients.', counts.connectionsAccepted),
    counter('rejected_connections_total', 'Connections above the limit.', counts.connectionsRefused),
    counter(
      'evicted_clients_total',
      'Connections that were closed because they held too much memory.',
      counts.connectionsOverfull,
    ),
    counter('commands_processed_total', 'Commands of Redis clients.', counts.commands),
    counter('total_error_replies', 'Error replies to Redis clients.', counts.errors),
    counter('net_input_bytes_total', 'Bytes from Redis clients.', counts.bytesReceived),
    counter('net_output_bytes_total', 'Bytes to Redis clients.', counts.bytesSent),
    counter('keyspace_hits_total', 'Reads that found their key.', hits),
    counter('keyspace_misses_total', 'Reads that did not find their key.', misses),
    counter('expired_keys_total', 'Keys that were deleted after their TTL.', expired),
    counter('evicted_keys_total', 'Keys that were deleted for lack of memory.', evicted),
    gauge('memory_used_bytes', 'An estimate of the memory of all databases.', admin.memory().usedBytes),
    gauge('memory_max_bytes', 'The setting maxmemory; 0: none.', admin.settings.current.maxmemory),
    {
      ...gauge('db_keys', 'Keys of Redis clients.', 0),
      samples: keyCountsOf(clients, databases).flatMap((value, number) =>
        value === 0 && number > 0 ? [] : { labels: { db: `db${number}` }, value },
      ),
    },
  ]
}
