/**
 * nodes: the node table, and the cluster services that every node runs on top of it.
 *
 * Terms
 * - core: the voters and learners of group 0.
 * - data member: a node without a replica of group 0. It polls the core for a copy of the catalog entries that it needs.
 *
 * The table joins three sources, each with one writer: the Raft configuration of group 0 (the core), one catalog entry (the data
 * members), and gossip (each node's own zone).
 *
 * Invariants
 * 1. The id of a removed node is never used again.
 * 2. A data member never replaces its copy of the catalog with an older one.
 *
 * Files in reading order: `cluster`, `node-table`, `catalog-copy`, `members-view`, and the catalog entries `data-members` and
 * `core-members`.
 */
export { type Cluster, type ClusterOptions, openCluster } from './cluster.ts'
export { membersViewOf } from './members-view.ts'
export type { NodeTable } from './node-table.ts'
