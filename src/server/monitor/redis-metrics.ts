import type { RedisServer } from '../../redis/server/index.ts'
import type { Family } from './metric-text.ts'

/** The counters of this member's Redis server. */
export type ServedClients = Pick<RedisServer, 'counts' | 'keyCount'>

/** The names are those of `redis_exporter`, so that its dashboards work. */
export function redisFamilies(clients: ServedClients): readonly Family[] {
  const { counts } = clients
  const family =
    (type: Family['type']) =>
    (name: string, help: string, value: number, labels = {}): Family => ({
      name: `redis_${name}`,
      help,
      type,
      samples: [{ labels, value }],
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
    counter('total_error_replies', 'Errors in answers to Redis clients.', counts.errors),
    counter('net_input_bytes_total', 'Bytes from Redis clients.', counts.bytesReceived),
    counter('net_output_bytes_total', 'Bytes to Redis clients.', counts.bytesSent),
    gauge('db_keys', 'Keys of Redis clients.', clients.keyCount(), { db: 'db0' }),
  ]
}
