/**
 * What a member says in its direct report, and the guards of a removal that use it. A report can only stop a call: it proves
 * that the silent member runs, and that the call would have a wrong result.
 */
import { formatId, isQuorateError, type NodeId, QuorateError } from '../../base/util/index.ts'
import type { DirectReport } from '../../cluster/liveness/index.ts'
import type { Cluster } from '../../cluster/nodes/index.ts'
import type { NodeAccess } from '../../etcd/server/index.ts'
import type { Databases } from '../redis/index.ts'
import type { NodePlatform } from './contract.ts'
import type { GroupZero } from './group-zero.ts'

interface Reporting extends Pick<GroupZero, 'node'> {
  readonly access: NodeAccess
  readonly redis: Databases | undefined
}

interface Asking {
  readonly platform: NodePlatform
  readonly cluster: Cluster
}

export function directReportOf({ node, access, redis }: Reporting): DirectReport {
  return {
    clusterId: formatId(node.group.clusterId),
    memberId: formatId(node.group.nodeId),
    needsLogin: access.control.isEnabled,
    hasUnreplicatedWrites: redis?.replica.data?.hasUnreplicatedWrites() === true,
  }
}

/** Resolves with a warning when a member that could not be drained may be removed. Error: `cluster-unhealthy`. */
export async function allowUndrainedRemoval(wired: Asking, id: NodeId): Promise<string | undefined> {
  const member = wired.cluster.nodes.get(id)
  if (member === undefined) return undefined
  const name = member.name || formatId(id)
  if ((await wired.cluster.liveness.directReport(id))?.hasUnreplicatedWrites === true)
    throw new QuorateError(
      'cluster-unhealthy',
      `member ${name} runs but is cut off, and has Redis writes that no other member has: ` +
        'restore its connection, or stop it to give them up',
    )
  wired.platform.logger.log('info', 'removing-without-drain', { member: name })
  return (
    `member ${name} does not respond, so it was not drained. Stop it if it runs. ` +
    'Its data directory may have always-writable Redis writes that no other member has'
  )
}

/**
 * The error with which a node ends. A removed member must not tell its operator to delete the only copy of some writes. It cannot
 * hand them over: the cluster may have dropped the tombstones of keys that were deleted after those writes.
 */
export function withUnreplicatedWrites(error: unknown, wired: Reporting | undefined): unknown {
  if (!isQuorateError(error, 'member-not-found') || wired === undefined) return error
  if (!directReportOf(wired).hasUnreplicatedWrites) return error
  // Only the first sentence is kept, because the others say what to do with the directory.
  const [event] = error.message.split('. ')
  return new QuorateError(
    error.code,
    `${event}. It has acknowledged Redis writes that no other member has confirmed, so keep its data directory. ` +
      'To read them, start it where it cannot reach the cluster.',
    { cause: error },
  )
}
