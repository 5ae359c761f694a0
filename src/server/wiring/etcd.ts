import { QuorateError } from '../../base/util/index.ts'
import { membersViewOf } from '../../cluster/nodes/index.ts'
import { storageVersion } from '../../etcd/backup/index.ts'
import { CallHost, forwardedServices } from '../../etcd/forwarding/index.ts'
import {
  createEtcdServices,
  defaultEtcdOptions,
  type EtcdNode,
  type MaintenanceHooks,
  type SnapshotDownload,
  toGrpcError,
} from '../../etcd/server/index.ts'
import type { GrpcError, GrpcMethod, GrpcServices } from '../../net/grpc/index.ts'
import { drain } from '../../redis-leaderless/service/index.ts'
import { loggedEntry, type SnapshotSource } from '../../replication/groups/index.ts'
import { describePart, redisGroupNumber } from '../redis/index.ts'
import { backupCallsOf } from './backup-calls.ts'
import { allowUndrainedRemoval } from './direct-report.ts'
import type { WiredNode } from './node.ts'
import { topicRestoreOf } from './topic-restore.ts'
import { etcdVersion } from './version.ts'

/** The platform's part of `etcdctl snapshot save`. */
export interface SnapshotDownloads extends Pick<MaintenanceHooks, 'createSha256'> {
  /** See `MaintenanceHooks`. A backup passes the state that it has cut, which this call ends. */
  openSnapshot(isWanted: () => boolean, cut?: SnapshotSource): Promise<SnapshotDownload>
}

/**
 * The gRPC services of the etcd API, without a transport. Call it once. A data node forwards every call, and a data member
 * refuses it.
 */
export function etcdServicesOf(
  wired: WiredNode,
  downloads: SnapshotDownloads,
  checkup?: EtcdNode['checkup'],
): GrpcServices {
  const services = createEtcdServices({ ...etcdNodeOf(wired, downloads), checkup })
  const { platform, node, cluster } = wired
  if (!wired.isOutsideCore) {
    wired.parts.add(new CallHost({ ...platform, services, group: node.group, rpc: cluster.rpc }))
    return services
  }
  const [core, { voters }] = [cluster.coreCalls, cluster.liveness]
  if (core !== undefined && voters !== undefined)
    return forwardedServices(services, { ...platform, core, voters })
  return new Map([...services].map(([path, method]) => [path, refused(method)]))
}

function etcdNodeOf(wired: WiredNode, downloads: SnapshotDownloads): EtcdNode {
  const { config, platform, node, core, backend, access, quota, health, transact } = wired
  const { rpc, nodes, gossip } = wired.cluster
  const readerOf = (group: number) => async (first: number, end: number, bytesMax: number) =>
    (await node.log.read(group, first, end, bytesMax)).entries.map(loggedEntry)
  return {
    group: node.group,
    viewMembers: () => membersViewOf(gossip, nodes),
    dataMembers: nodes,
    placement: wired.controller,
    beforeGrowth: () => wired.beforeGrowth(),
    drain: async (id) =>
      (await drain(rpc, id)) === 'silent' ? await allowUndrainedRemoval(wired, id) : undefined,
    core,
    time: platform.time,
    entropy: platform.entropy,
    access,
    quota,
    proposalFailed: () => void wired.failedProposals++,
    transact,
    jobs: wired.jobs,
    ...backupCallsOf(wired, downloads.openSnapshot),
    restoreTopic: topicRestoreOf(wired.broker),
    readLog: readerOf(0),
    redisLog: () => {
      const group = wired.redis?.consistent.group
      return group && { group, read: readerOf(redisGroupNumber), describe: describePart }
    },
    maintenance: {
      ...downloads,
      sizes: () => {
        const { total, used, jobs } = backend.sizeBytes()
        return { total, inUse: used - jobs, quota: quota.bytes }
      },
      alarms: () => health.alarms.list(),
      settleAlarms: () => health.settleAlarms(),
      serveAlarms: (request) => health.alarms.respond(request),
      defragment: async (timeoutMs) => {
        // Without this, the copy would have the rows that a compaction is about to delete.
        await compactionStored(wired, timeoutMs).catch(() => undefined)
        await node.defragment()
      },
      compacted: (timeoutMs) => compacted(wired, timeoutMs),
    },
    options: {
      ...defaultEtcdOptions,
      version: etcdVersion,
      storageVersion,
      requestBytesMax: config.requestBytesMax,
      transactionOperationsMax: config.transactionOperationsMax,
      electionTimeoutMs: config.electionMs,
      progressNotifyIntervalMs: config.progressNotifyMs,
    },
  }
}

/** The method fails with the status that learners have for it in etcd. */
function refused({ kind }: GrpcMethod): GrpcMethod {
  if (kind === 'unary') {
    return {
      kind,
      handle: () => {
        throw refusal()
      },
    }
  }
  return {
    kind,
    handle(stream) {
      stream.setHandlers({ onMessage() {}, onHalfClose() {}, onDrain() {}, onClose() {} })
      stream.fail(refusal())
    },
  }
}

function refusal(): GrpcError {
  const text =
    'this member serves only Redis clients: connect to one that "quorate members" shows with a vote'
  return toGrpcError(new QuorateError('learner-unsupported', text), 'write')
}

function compacted({ node, core }: WiredNode, timeoutMs: number): Promise<void> {
  // Read the revision now, so that this call does not wait for later compactions.
  const revision = core.compactRevision
  return node.group.waitApplied(() => core.compactionFinishedRevision >= revision, { timeoutMs })
}

/** Resolves when the deletions of the last compaction have reached the store. */
async function compactionStored(wired: WiredNode, timeoutMs: number): Promise<void> {
  const { node, core } = wired
  await compacted(wired, timeoutMs)
  const { appliedIndex } = core
  const isStored = (): boolean =>
    core.pending.operations === 0 || node.marks.durableAppliedIndex > appliedIndex
  await node.group.waitApplied(isStored, { timeoutMs })
}
