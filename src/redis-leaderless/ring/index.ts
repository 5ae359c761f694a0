/**
 * ring: consistent hashing with virtual nodes, which maps each slot to its replicas. Pure.
 *
 * Each node has 256 points on a ring of 2^32 positions, and each slot has one. The replicas of a slot are the next nodes
 * clockwise. So a joining node takes a small share from each of the others, and nothing else moves.
 *
 * Terms
 * - layout: the nodes on the ring and the replication factor, or `all` for full replication.
 * - placement: the layout that serves clients and, during a rebalance, the target layout.
 *
 * Invariants
 * 1. All nodes with the same placement compute the same replicas: the points follow from the node ids.
 * 2. The replicas of a slot are distinct nodes, and in distinct zones as far as there are enough.
 * 3. During a rebalance, the old replicas serve clients until the new ones have all data.
 * 4. During a rebalance, a decision needs a majority of the old replicas and one of the new. So any two decisions about a slot
 *    share a node, however many nodes join or leave at once.
 *
 * Files in reading order: `ring`, `placement`, `replicas`, `placement-codec`.
 *
 * Sources: DeCandia et al., Dynamo: Amazon's Highly Available Key-value Store (SOSP 2007), section 4.2; joint consensus is from
 * Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm (2014), section 6.
 */

export {
  everywhere,
  type MemberReport,
  nextPlacement,
  type Placement,
  type ReplicationFactor,
  replicationFactorOf,
} from './placement.ts'
export { decodePlacement, encodePlacement } from './placement-codec.ts'
export { isSharded, type MemberIds, Replicas, type SlotReplicas } from './replicas.ts'
