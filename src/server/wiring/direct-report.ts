/**
 * A member that is silent on its peer port is down or cut off, and the others cannot tell which. So before `auth enable` or a
 * removal goes on without it, they ask at its client URLs too. A response can only stop the call: it proves that the member runs,
 * and that the call would have a wrong result.
 *
 * `Liveness` cannot tell: all its evidence comes through peer ports, and the report has what changed after the contact was lost.
 */
import { formatId, isQuorateError, type NodeId, parseShaped, QuorateError } from '../../base/util/index.ts'
import type { Cluster } from '../../cluster/nodes/index.ts'
import type { NodeAccess } from '../../etcd/server/index.ts'
import type { Databases } from '../redis/index.ts'
import type { NodePlatform } from './contract.ts'
import type { GroupZero } from './group-zero.ts'

interface Reporting extends Pick<GroupZero, 'node'> {
  readonly access: NodeAccess
  readonly redis: Databases | undefined
}

interface Asking extends Pick<GroupZero, 'node'> {
  readonly platform: NodePlatform
  readonly cluster: Cluster
}

/** The body of `GET /direct-report`, as JSON. It needs no login. */
export interface DirectReport {
  readonly clusterId: string
  readonly memberId: string
  readonly needsLogin: boolean
  /** The member has acknowledged always-writable Redis writes since its start, and no other has confirmed the last one. */
  readonly hasUnreplicatedWrites: boolean
}

export const directReportPath = '/direct-report'
const responseMsMax = 900
const urlsMax = 4

export function directReportOf({ node, access, redis }: Reporting): DirectReport {
  return {
    clusterId: formatId(node.group.clusterId),
    memberId: formatId(node.group.nodeId),
    needsLogin: access.control.isEnabled,
    hasUnreplicatedWrites: redis?.replica.data?.hasUnreplicatedWrites() === true,
  }
}

/** Asks a member at its client URLs, and resolves within a second. Undefined: the member is down or out of reach. */
export async function askDirectly(
  { platform, node, cluster }: Asking,
  id: NodeId,
): Promise<DirectReport | undefined> {
  const urls = cluster.nodes.get(id)?.clientUrls.slice(0, urlsMax) ?? []
  const texts = await Promise.all(urls.map((url) => platform.httpGet?.(url, directReportPath, responseMsMax)))
  // A URL such as that of localhost may lead to another node.
  return texts
    .map(parseReport)
    .find(
      (report) => report?.memberId === formatId(id) && report.clusterId === formatId(node.group.clusterId),
    )
}

/** Resolves with a warning when a member that could not be drained may be removed. Error: `cluster-unhealthy`. */
export async function allowUndrainedRemoval(wired: Asking, id: NodeId): Promise<string | undefined> {
  const member = wired.cluster.nodes.get(id)
  if (member === undefined) return undefined
  const name = member.name || formatId(id)
  if ((await askDirectly(wired, id))?.hasUnreplicatedWrites === true)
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

function parseReport(text: string | undefined): DirectReport | undefined {
  if (text === undefined) return undefined
  try {
    return parseShaped<DirectReport>(text, { clusterId: 'string', memberId: 'string' }, 'direct report')
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return undefined
  }
}
