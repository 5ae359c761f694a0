import { type Address, type Entropy, randomU64 } from '../../../base/io/index.ts'
import { compareIds, formatId, isQuorateError, present, QuorateError } from '../../../base/util/index.ts'
import type { NodeOptions } from '../contract/index.ts'
import {
  clearMark,
  hasMark,
  type Identity,
  readIdentity,
  setMark,
  writeIdentity,
} from '../directory/index.ts'
import {
  clusterIdOf,
  decodeMemberList,
  encodeMemberList,
  findMember,
  type MemberRecord,
  memberIdOf,
  withMember,
} from '../membership/index.ts'
import { askWhoIAm } from '../peers/index.ts'
import { dialledAddresses, outdatedPeerText, type YouAre } from '../wire/index.ts'
import { findCluster } from './find-cluster.ts'

const joinTimeoutMs = 30_000

/**
 * The identity in the data directory. A new directory gets one, either from the flags or from a running cluster that the
 * member joins. Errors: `flag-invalid`; `data-damaged` and `format-unsupported` from an existing file, `data-damaged` after an
 * interrupted restore; `data-wiped`; those of `beforeJoining`, `askWhoIAm` and `findCluster`.
 */
export async function establishIdentity<Result>(options: NodeOptions<Result>): Promise<Identity> {
  const { disk, dataDirectory, joinAddresses = [] } = options
  const isOutsideCore = joinAddresses.length > 0
  await disk.makeDirectory(dataDirectory)
  if (await hasMark(disk, dataDirectory, 'restoring')) {
    const advice =
      'run "quorate backup restore" or "quorate snapshot restore" again; for --cluster, delete all node directories first'
    const text = `a backup was not completely restored into ${dataDirectory}: ${advice}`
    throw new QuorateError('data-damaged', text)
  }
  const found = await readIdentity(disk, dataDirectory)
  if (found !== undefined) {
    if ((found.isOutsideCore ?? false) !== isOutsideCore) throw otherRoleError(dataDirectory, isOutsideCore)
    return found
  }
  if (isOutsideCore) return await joinWithLastingId(options, joinAddresses)
  const identity = await { new: newIdentity, existing: joinCluster, auto: joinOrFound }[options.initialState](
    options,
  )
  await writeIdentity(disk, dataDirectory, identity)
  return identity
}

/**
 * Refuses the first start of a directory that was restored for one voter, if the flags name several. Each of those machines would
 * otherwise serve its copy as a cluster of its own. `newestList` is the member list at the end of the log.
 * Error: `flag-invalid`.
 */
export function refuseRestoredAlone(
  { dataDirectory, initialCluster }: Pick<NodeOptions<unknown>, 'dataDirectory' | 'initialCluster'>,
  identity: Identity,
  newestList: Uint8Array,
): void {
  if (initialCluster.length < 2 || identity.isJoined || identity.isOutsideCore === true) return
  if (decodeMemberList(identity.members).members.length > 1) return
  // A member publishes the id of its directory at its first start.
  if (decodeMemberList(newestList).members.some(({ directoryId }) => directoryId !== 0n)) return
  const facts = `${dataDirectory} was made for a cluster of one voter, but --initial-cluster names ${initialCluster.length}`
  const advice =
    'Restore again with the same --name and --initial-cluster as here, or start alone and add the voters'
  throw new QuorateError('flag-invalid', `${facts}. ${advice}`)
}

/**
 * Joins as a data member with an id that a mark keeps across restarts. After a lost response, the next start must ask with the
 * same id: the cluster would refuse a new one, because the first holds the peer URL.
 */
async function joinWithLastingId<Result>(
  options: NodeOptions<Result>,
  addresses: readonly Address[],
): Promise<Identity> {
  const { disk, dataDirectory, entropy } = options
  await options.beforeJoining?.()
  const [earlier] = (await disk.list(dataDirectory)).flatMap(
    (name) => /(?<=^joining-)[0-9a-f]{16}$/.exec(name) ?? [],
  )
  const id = earlier === undefined ? randomU64(entropy) || 1n : BigInt(`0x${earlier}`)
  const mark = `joining-${formatId(id)}` as const
  await setMark(disk, dataDirectory, mark)
  const identity = await joinAsDataMember(options, addresses, id).catch(async (error: unknown) => {
    // The next start takes a new id, because an operator may have removed this one meanwhile.
    if (isQuorateError(error, 'handshake-refused')) await clearMark(disk, dataDirectory, mark)
    throw error
  })
  await writeIdentity(disk, dataDirectory, identity)
  await clearMark(disk, dataDirectory, mark)
  return identity
}

/** Computes all ids from the flags, so the first members of a cluster start independently and still agree. */
export function newIdentity(
  options: Pick<NodeOptions<unknown>, 'initialCluster' | 'initialToken' | 'name' | 'entropy'>,
): Identity {
  const { initialCluster, initialToken, name, entropy } = options
  const members: MemberRecord[] = initialCluster
    .map((member) => ({ ...newMember(member.peerUrls), id: memberIdOf(member.peerUrls, initialToken) }))
    .sort((left, right) => compareIds(left.id, right.id))
  const self = initialCluster.find((member) => member.name === name)
  if (self === undefined) {
    throw new QuorateError('flag-invalid', `--initial-cluster does not name this member, "${name}"`)
  }
  return {
    clusterId: clusterIdOf(
      members.map((member) => member.id),
      initialToken,
    ),
    nodeId: memberIdOf(self.peerUrls, initialToken),
    directoryId: randomU64(entropy) || 1n,
    isReady: false,
    isJoined: false,
    members: encodeMemberList({ members, leaving: [], removed: [], clusterVersion: 1 }),
  }
}

function newMember(peerUrls: readonly string[]): Omit<MemberRecord, 'id'> {
  return {
    directoryId: 0n,
    name: '',
    peerUrls: [...peerUrls],
    clientUrls: [],
    commandVersion: 0,
    isLearner: false,
    promoteWhenReady: false,
  }
}

/** Asks a running cluster for the id that this member got when it was added. */
async function joinCluster<Result>(options: NodeOptions<Result>): Promise<Identity> {
  const { network, time, entropy, logger, peerUrls, initialCluster, name, dialAddresses } = options
  const addresses = initialCluster
    .filter((member) => member.name !== name)
    .flatMap((member) => dialledAddresses(member.peerUrls, dialAddresses.get(member.name)))
  if (addresses.length === 0) {
    const text = 'with --initial-cluster-state existing, --initial-cluster must also name the other members'
    throw new QuorateError('flag-invalid', text)
  }
  const asked = addresses.map(({ host, port }) => `${host}:${port}`).join()
  logger.log('info', 'joining', { asked, peerUrls: peerUrls.join(), forAtMostMs: joinTimeoutMs })
  const response = await askWhoIAm({
    network,
    time,
    addresses,
    request: { peerUrls },
    timeoutMs: joinTimeoutMs,
  })
  return joinedIdentity(response, entropy)
}

/**
 * Joins the cluster if it exists, and founds it otherwise. A refusal leaves the directory empty, so that the same start succeeds
 * when the member has been added again.
 */
async function joinOrFound<Result>(options: NodeOptions<Result>): Promise<Identity> {
  const isInitial = options.initialCluster.some(({ name }) => name === options.name)
  const planned = isInitial ? newIdentity(options) : undefined
  const found = await findCluster(options, planned?.clusterId)
  if (found === undefined) return present(planned, 'only an initial member founds a cluster')
  if (findMember(decodeMemberList(found.members), found.nodeId)?.directoryId !== 0n) {
    const { dataDirectory, name, peerUrls } = options
    throw new QuorateError(
      'data-wiped',
      `${dataDirectory} is empty, but the cluster knows this member with data. If that is lost, run "quorate members remove ` +
        `${formatId(found.nodeId)}" and "quorate members add-voter ${name} ${peerUrls.join()}", and start it again.`,
    )
  }
  const isLateFounder = found.clusterId === planned?.clusterId && found.nodeId === planned.nodeId
  return isLateFounder ? planned : joinedIdentity(found, options.entropy)
}

function joinedIdentity({ clusterId, nodeId, members }: YouAre, entropy: Entropy): Identity {
  const directoryId = randomU64(entropy) || 1n
  return { clusterId, nodeId, directoryId, isReady: false, isJoined: true, members: members.slice() }
}

/** Asks a running cluster to admit this node as a data member. Its id is that of its data directory. */
async function joinAsDataMember<Result>(
  { network, time, logger, peerUrls, name, joinToken, joinDescription }: NodeOptions<Result>,
  addresses: readonly Address[],
  id: bigint,
): Promise<Identity> {
  const asked = addresses.map(({ host, port }) => `${host}:${port}`).join()
  logger.log('info', 'joining', { asked, peerUrls: peerUrls.join(), forAtMostMs: joinTimeoutMs })
  const request = {
    peerUrls,
    joining: {
      id,
      name,
      isChecked: true,
      ...(joinToken && { token: joinToken }),
      ...(joinDescription && { description: joinDescription }),
    },
  }
  const response = await askWhoIAm({ network, time, addresses, request, timeoutMs: joinTimeoutMs })
  // A member of the first release knows no data members. It takes the request as a lookup of these URLs, and returns another id.
  if (response.nodeId !== id) throw new QuorateError('handshake-refused', outdatedPeerText(response.nodeId))
  const self = { ...newMember(peerUrls), id, directoryId: id }
  const members = encodeMemberList(withMember(decodeMemberList(response.members), self))
  const { clusterId } = response
  return {
    clusterId,
    nodeId: id,
    directoryId: id,
    isReady: false,
    isJoined: false,
    isOutsideCore: true,
    members,
  }
}

function otherRoleError(dataDirectory: string, isOutsideCore: boolean): QuorateError {
  const text = isOutsideCore
    ? 'a member with a copy of the log, which cannot become a data member: start it without --join, or use another directory'
    : 'a data member: start it with --join, or use another directory'
  return new QuorateError('data-wrong-cluster', `${dataDirectory} belongs to ${text}`)
}
