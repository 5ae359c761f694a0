import type { WiredNode } from '../wiring/index.ts'
import { counter, type Family, gauge } from './metric-text.ts'

/** These metrics ask no other node, so a scrape works without a majority. Only the leader of group 0 knows which moves wait. */
export function placementFamilies({ controller, cluster, node }: WiredNode): readonly Family[] {
  const { groups, moves, isMeasured } = controller.localView()
  const own = [...cluster.replicas.all]
  const leaders = own.filter(({ group }) => group.isSettledLeader)
  const ownBytes = own.reduce((sum, replica) => sum + replica.measure().bytes, 0)
  const short = groups.filter(({ copies, liveCopies }) => liveCopies < copies)
  const leaderless = groups.filter(({ leader }) => leader === '')
  const running = moves.filter(({ isRunning }) => isRunning)
  const counts = [
    { labels: { state: 'running' }, value: running.length },
    ...(isMeasured ? [{ labels: { state: 'waiting' }, value: moves.length - running.length }] : []),
  ]
  const leftBytes = moves.reduce((sum, { bytes, copiedBytes }) => sum + bytes - copiedBytes, 0)
  return [
    gauge('quorate_groups', 'Groups of topics and Redis data in the cluster.', groups.length),
    gauge(
      'quorate_groups_under_replicated',
      'Groups with fewer running replicas than they should have.',
      short.length,
    ),
    gauge('quorate_groups_leaderless', 'Groups without a leader that this node reaches.', leaderless.length),
    gauge('quorate_node_replicas', 'Replicas of topics and Redis data on this node.', own.length),
    gauge('quorate_node_leaders', 'Groups of topics and Redis data that this node leads.', leaders.length),
    gauge('quorate_node_replica_bytes', 'Size of the replicas on this node.', ownBytes),
    gauge('quorate_moves', 'Moves of replicas in the cluster.', counts),
    gauge(
      'quorate_moves_remaining_bytes',
      'Bytes that all moves have still to copy; only on the leader of the voters.',
      isMeasured ? leftBytes : [],
    ),
    counter(
      'quorate_moved_bytes_total',
      'Bytes that this node has copied for moves. Sum over all nodes.',
      node.transfers.movedBytes,
    ),
  ]
}
