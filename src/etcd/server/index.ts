/**
 * server: the services of the etcd v3 API. They decode and check a request, call the Raft group (`node.group`) or read the
 * state machine (`node.core`), and encode the response. Only open streams have state here.
 *
 * Invariants:
 * 1. A request that can be rejected without looking at the state never reaches the log.
 * 2. Reads are linearizable unless the client asks for a serializable one. The revision in the response header is the
 *    revision of the read or write, so a watch from the next revision misses nothing.
 * 3. The leader renews a lease, or reports its remaining time, only after a quorum round that began after the request
 *    arrived. If its leadership is in doubt, the client gets an error and never a wrong number.
 * 4. A slow client blocks only its own stream. The responses that wait for it are bounded; the state machine keeps the
 *    rest.
 * 5. Every error has a code of base/util/error-codes.ts and a row in error-map.ts. A failed write reports in the trailer
 *    `quorate-outcome` whether it may have been applied.
 * 6. While access control is on, nobody reads or writes without permission. A method without an access rule is refused.
 *
 * Reading order:
 * - node.ts: what the services need from their node. methods.ts: the steps that all methods share.
 * - access.ts: the permission for each method, and the checks of reads and writes. watch-access.ts: the same for watchers.
 * - One file for each service: kv.ts with range-stream.ts, watch.ts, lease.ts, cluster.ts, maintenance.ts, auth.ts.
 *   records.ts, jobs.ts, backup.ts and log.ts are Quorate's own.
 * - lock.ts, election.ts: services that call the others for their client. contenders.ts has the recipe, inner-calls.ts the calls.
 * - read-scheduler.ts: keeps large reads from blocking the event loop. transaction-reads.ts: the limit for reads.
 * - deadline-leases.ts: leases that end at a time of the wall clock.
 * - lease-rpc.ts, cluster-alarms.ts: RPCs from members to their leader.
 *
 * Quorate's additions to etcd's methods travel as gRPC metadata (methods.ts): sessions, which make retries safe, and reads at a
 * minimum revision.
 *
 * Sources: etcd 3.6 (api/v3rpc, server/etcdserver/api/v3rpc). docs/reference/compatibility/etcd.md lists all methods, and
 * the differences that matter to a client.
 */

import { Registry, serve } from '../../cluster/rpc/index.ts'
import type { GrpcServices } from '../../net/grpc/index.ts'
import { authService } from './auth.ts'
import { backupService } from './backup.ts'
import { clusterService } from './cluster.ts'
import { exchangeAlarms } from './cluster-alarms.ts'
import { electionService } from './election.ts'
import { innerMethods } from './inner-calls.ts'
import { jobsService } from './jobs.ts'
import { kvService } from './kv.ts'
import { LeaderMonitor } from './leader-monitor.ts'
import { leaseService } from './lease.ts'
import { serveLeases } from './lease-rpc.ts'
import { lockService } from './lock.ts'
import { logService } from './log.ts'
import { maintenanceService } from './maintenance.ts'
import { membersViewService } from './members-view.ts'
import { guardMethods } from './method-rules.ts'
import type { EtcdNode } from './node.ts'
import { placementService } from './placement.ts'
import { rangeStreamService } from './range-stream.ts'
import { recordsService } from './records.ts'
import { watchService } from './watch.ts'

export { catalogOf } from './catalog.ts'
export { ClusterAlarms } from './cluster-alarms.ts'
export { awaitOverdueLeases } from './deadline-leases.ts'
export { codeOfText, toGrpcError } from './error-map.ts'
export { askAboutLeases } from './lease-rpc.ts'
export { describeEntry } from './log.ts'
export { costOf } from './methods.ts'
export {
  type Alarm,
  defaultEtcdOptions,
  type EtcdNode,
  type EtcdOptions,
  type MaintenanceHooks,
  type MembersView,
  type NodeAccess,
  type OpenBackup,
  type SnapshotDownload,
  type TransactRecords,
} from './node.ts'
export { alarmsOfProblems } from './problems.ts'

/** Time limit of the leader for an RPC of another member. That member has a timeout of its own. */
const rpcTimeoutMs = 5000

/** All methods of the v3 API by path. Also registers the handlers for RPCs from other members to their leader. */
export function createEtcdServices(node: EtcdNode): GrpcServices {
  handleRpcs(node)
  const monitor = new LeaderMonitor(node)
  const services = guardMethods(node, [
    ...kvService(node),
    ...rangeStreamService(node, monitor),
    ...watchService(node, monitor),
    ...leaseService(node, monitor),
    ...clusterService(node),
    ...maintenanceService(node, monitor),
    ...recordsService(node),
    ...jobsService(node, monitor),
    ...backupService(node, monitor),
    ...logService(node),
    ...membersViewService(node),
    ...placementService(node),
    ...authService(node),
  ])
  const inner = innerMethods(node, services)
  const lines = [...lockService(inner), ...electionService(inner, monitor)]
  return new Map([...services, ...guardMethods(node, lines)])
}

function handleRpcs(node: EtcdNode): void {
  const registry = new Registry()
  const { serveAlarms } = node.maintenance
  serveLeases(registry, node, { timeoutMs: rpcTimeoutMs })
  if (serveAlarms !== undefined) serve(registry, exchangeAlarms, serveAlarms)
  node.group.setRpcHandler((request) => registry.dispatch(request))
}
