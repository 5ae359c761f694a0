// The replies of CLUSTER. There is no cluster bus, so its port and its counters are 0.
import type { NodeId } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { slotCount } from '../structures/index.ts'
import type { Endpoint, Primary, Topology } from './topology.ts'

/** A node's id with the 40 digits that clients expect. */
export function nameOf(id: NodeId): string {
  return id.toString(16).padStart(16, '0').padEnd(40, '0')
}

/** CLUSTER SLOTS. */
export function describeSlots({ primaries }: Topology): Reply {
  const describe = ({ host, port, id }: Endpoint): Reply => [host, port, nameOf(id), { map: [] }]
  return primaries
    .flatMap((primary) => primary.ranges.map((range) => ({ ...range, ...primary })))
    .sort((one, other) => one.first - other.first)
    .map(({ first, end, node, replicas }) => [first, end - 1, ...[node, ...replicas].map(describe)])
}

/**
 * CLUSTER SHARDS.
 * The replication offset is always 1: no real offset spans several logs, and clients take 0 for a replica that has no data yet.
 */
export function describeShards({ primaries }: Topology): Reply {
  const describe = ({ id, host, port, isSecure, isUp }: Endpoint, at: number): Reply => ({
    map: [
      ...['id', nameOf(id), isSecure ? 'tls-port' : 'port', port, 'ip', host, 'endpoint', host],
      ...[
        'role',
        at === 0 ? 'master' : 'replica',
        'replication-offset',
        1,
        'health',
        isUp ? 'online' : 'fail',
      ],
    ],
  })
  return primaries.map(({ node, ranges, replicas }) => ({
    map: [
      ...['slots', ranges.flatMap(({ first, end }) => [first, end - 1])],
      ...['nodes', [node, ...replicas].map(describe)],
    ],
  }))
}

/** Returns the lines of CLUSTER NODES for one primary: its own, and then those of its replicas. */
export function describeNodes(
  { self, epoch }: Topology,
  { node: primary, ranges, replicas }: Primary,
): string[] {
  return [primary, ...replicas].map((node) => {
    const { id, host, port, isUp } = node
    const isPrimary = node === primary
    const flags = [
      ...(id === self ? ['myself'] : []),
      isPrimary ? 'master' : 'slave',
      ...(isUp ? [] : ['fail']),
    ]
    const slots = ranges.map(({ first, end }) => (end === first + 1 ? `${first}` : `${first}-${end - 1}`))
    return [
      ...[nameOf(id), `${host}:${port}@0`, flags.join(), isPrimary ? '-' : nameOf(primary.id), 0, 0, epoch],
      ...[isUp ? 'connected' : 'disconnected', ...(isPrimary ? slots : [])],
    ].join(' ')
  })
}

/** CLUSTER INFO. As in a Redis without `cluster-require-full-coverage`, the state is `ok` while some slots are served. */
export function describeCluster({ primaries, failedSlotCount, epoch }: Topology): string {
  const fields = {
    state: failedSlotCount === slotCount ? 'fail' : 'ok',
    slots_assigned: slotCount,
    slots_ok: slotCount - failedSlotCount,
    slots_pfail: 0,
    slots_fail: failedSlotCount,
    known_nodes: primaries.reduce((sum, { replicas }) => sum + 1 + replicas.length, 0),
    size: primaries.filter(({ ranges }) => ranges.length > 0).length,
    current_epoch: epoch,
    my_epoch: epoch,
    stats_messages_sent: 0,
    stats_messages_received: 0,
  }
  return Object.entries(fields)
    .map(([name, value]) => `cluster_${name}:${value}\r\n`)
    .join('')
}
