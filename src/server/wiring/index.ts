/**
 * wiring: assembles one node from all layers. It does no I/O of its own, so the executable, embedded nodes, test clusters and the
 * simulator run the same node. They differ in their `NodePlatform`, and in the transport of the etcd services.
 *
 * Invariants:
 * 1. Parts stop in the reverse order of their start: clients first, the write-ahead log last.
 * 2. Protocols meet only here. `record-transactions` joins keys and topics; `backup-calls` gives a backup all three.
 *
 * Files in reading order:
 * - `contract`, `node`, `parts`: the inputs of a node, the steps of its start, and its stop.
 * - `group-zero`, `etcd`, `kafka`, `webhooks`: one layer each. `own-broker` connects Kafka clients inside the node.
 * - `local-route`, `pipe-network`: the same for a program that embeds the node, without a socket.
 * - `member-health`, `condition`, `store-quota`, `budget-cluster`: alarms, health and shortages.
 * - `process-health`, `temporary-broker`: what a main process does for its role processes.
 * - `initial-root`: the first user of a cluster, before any client is served.
 * - `direct-report`, `founder`: guards for a member that is cut off, and for the first member of a cluster that has grown.
 * - `auto-compaction` with `history-rules`, `token-key`: background work of the leader.
 */

export { budgetClusterOf } from './budget-cluster.ts'
export type { Condition } from './condition.ts'
export type {
  CompactionPolicy,
  KafkaAddress,
  NodeConfig,
  NodePlatform,
} from './contract.ts'
export { directReportOf } from './direct-report.ts'
export { etcdServicesOf, type SnapshotDownloads } from './etcd.ts'
export { founderWarningOf, wasSecondCluster } from './founder.ts'
export { openGroupZero } from './group-zero.ts'
export type { ServedKafka } from './kafka.ts'
export { kafkaAccess } from './kafka.ts'
export type { LocalRoute } from './local-route.ts'
export type { ProbedMember } from './member-health.ts'
export { type StopStep, stopSteps, WiredNode } from './node.ts'
export { isWildcard, memberLogin, type OwnBroker, visitorLogin, withShortCut } from './own-broker.ts'
export { Parts } from './parts.ts'
export type { OwnProcess } from './process-health.ts'
export { recordTransactions } from './record-transactions.ts'
export { type Build, etcdVersion, simulatedBuild } from './version.ts'
