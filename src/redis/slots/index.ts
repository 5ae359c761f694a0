/**
 * slots: the slots of the sharded database, and its nodes as clients of Redis Cluster must see them. Pure.
 *
 * Terms
 * - shard: a Raft group with one range of slots. A split gives the upper part of the range to a new one.
 * - primary: the node to which clients should send the commands of a shard.
 *
 * In Redis Cluster a node is a primary or a replica of one primary, and clients rely on it: they keep one connection for each
 * address, and send READONLY on that of a replica. A node here leads some shards and follows others. So a node is shown with all
 * the shards that it leads, and as a replica only if it leads none.
 *
 * Invariants
 * 1. The first slot of a shard never changes. So tables from any sources and of any age can be joined.
 * 2. Each slot has one primary, and CLUSTER SLOTS, SHARDS and NODES agree.
 *
 * Files in reading order: `slot-table`, `topology`, `descriptions`. Sources: cluster.c and cluster_legacy.c of Redis.
 */
export { describeCluster, describeNodes, describeShards, describeSlots, nameOf } from './descriptions.ts'
export { evenStarts, type Shard, type ShardStart, type SlotRange, SlotTable } from './slot-table.ts'
export { type Endpoint, type Topology, topologyOf } from './topology.ts'
