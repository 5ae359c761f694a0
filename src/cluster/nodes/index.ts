/**
 * nodes: the node table, and the cluster services that every node runs on top of it.
 *
 * Terms
 * - core: the voters and learners of group 0.
 * - data node: a node that has joined. It has no replica of group 0, and follows the `feed` of the catalog. Like every member, it
 *   holds always-writable Redis data. Its roles name the other groups of which it holds replicas.
 * - data member: a data node without roles.
 * - role process: a data node that is a further process of a member, which is then called its main process.
 *
 * The table joins three sources, each with one writer: the Raft configuration of group 0 (the core), one catalog entry (the nodes
 * that have joined), and each node's own record in the catalog (roles, zone, host). So all nodes have the same table.
 *
 * Invariants
 * 1. The id of a removed node is never used again.
 * 2. A data node never replaces its copy of the catalog with an older one.
 * 3. A role of a member is held by its main process or by its role processes, never by both or by none.
 *
 * Files in reading order: `cluster`, `node-table`, `own-record`, `role-processes`, `cluster-version`,
 * `data-node` with `descriptions`, `members-view`,
 * `recovery` (after `--force-new-cluster`), and the catalog entries `data-members`, `node-records` and `core-members`.
 */
export { type Cluster, type ClusterOptions, openCluster } from './cluster.ts'
export { membersViewOf } from './members-view.ts'
export { encodeDescription, type NodeRole, nodeRoles } from './node-records.ts'
export type { ClusterNode, NodeTable } from './node-table.ts'
export { recoverCatalog } from './recovery.ts'
export { type ProcessOptions, processFields } from './role-processes.ts'
