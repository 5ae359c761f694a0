import { formatId, QuorateError } from '../../../base/util/index.ts'
import type { SnapshotStore, WriteAheadLog } from '../../wal/index.ts'
import type { InitialMember, NodeOptions } from '../contract/index.ts'
import { decodeMemberList, type MemberList, type MemberRecord } from '../membership/index.ts'
import { parseAddress } from '../wire/index.ts'
import type { Identity } from './identity.ts'

/** The flags that say which member a start is for. */
export type StartedAs = Pick<
  NodeOptions<unknown>,
  'dataDirectory' | 'name' | 'peerUrls' | 'initialCluster' | 'initialState' | 'forceNewCluster'
>

/**
 * Refuses to start if the flags clearly name another member than the owner of the data directory. `members` is the newest
 * member list in that directory. Error `data-wrong-cluster`.
 *
 * As in etcd, the identity of a member comes from its data and not from the flags. Its addresses, its name, the token and the
 * other members may all have changed, so a mere difference is accepted. With `--initial-cluster-state existing` every start
 * is accepted, because members may have exchanged their addresses.
 */
export function checkDataOwner(
  start: StartedAs,
  { nodeId, isJoined }: Pick<Identity, 'nodeId' | 'isJoined'>,
  members: readonly MemberRecord[],
): void {
  const owner = members.find(({ id }) => id === nodeId)
  if (owner === undefined || start.initialState === 'existing') return
  const others = members.filter((member) => member !== owner)
  const hasOwnerAddress = shareAddress(start, owner)
  let text = hasOwnerAddress
    ? undefined
    : (ownerHasOtherName(start, owner) ?? startsOtherMember(start, others))
  if (!isJoined && others.length > 0) text ??= startsSingleMember(start, owner, hasOwnerAddress)
  if (text === undefined) return
  const found = `${start.dataDirectory} has the data of member ${describe(owner)}`
  const count = others.length === 0 ? '' : ` in a cluster of ${members.length}`
  throw new QuorateError(
    'data-wrong-cluster',
    `${found}${count}, but ${text}. Use the flags of the member that owns the directory, or another directory. If the member ` +
      'has moved, add --initial-cluster-state existing.',
  )
}

/**
 * Returns a warning if the other members connect to this one with another scheme than its flags have, as after a restore with
 * `http` URLs into a cluster with TLS.
 */
export function schemeWarning(
  { peerUrls }: Pick<StartedAs, 'peerUrls'>,
  owner: MemberRecord | undefined,
): string | undefined {
  const isSecure = (url: string): boolean => parseAddress(url).isSecure === true
  const schemes = new Set(peerUrls.map(isSecure))
  // An embedded node has no peer URL.
  if (owner === undefined || peerUrls.length === 0 || owner.peerUrls.length === 0) return undefined
  if (owner.peerUrls.some((url) => schemes.has(isSecure(url)))) return undefined
  return (
    `the data directory has this member at ${owner.peerUrls.join(', ')}, where the others connect, but its flags have ` +
    `${peerUrls.join(', ')}. Restore with the URLs of the flags, or change them with quorate members update`
  )
}

/** The newest member list on the disk: from the log, else from the newest snapshot, else the `first` one. */
export function newestMembers(found: {
  readonly log: Pick<WriteAheadLog, 'recovered'>
  readonly snapshots: Pick<SnapshotStore, 'list'>
  readonly group: number
  readonly first: MemberList
}): readonly MemberRecord[] {
  const { log, snapshots, group, first } = found
  const inLog = log.recovered.find((candidate) => candidate.group === group)?.configurations.at(-1)
  const newest = inLog?.configuration ?? snapshots.list()[0]?.mark.configuration
  return (newest === undefined ? first : decodeMemberList(newest.context)).members
}

/** Describes the mismatch if `--initial-cluster` has the address of the owner under another name than `--name`. */
function ownerHasOtherName({ name, initialCluster }: StartedAs, owner: MemberRecord): string | undefined {
  const namesake = initialCluster.find((member) => member.name !== name && shareAddress(member, owner))
  if (namesake === undefined) return undefined
  return `--initial-cluster calls that member "${namesake.name}", and this start is "${name}" (--name)`
}

/** Describes the mismatch if the flags have the address of another member. */
function startsOtherMember(start: StartedAs, others: readonly MemberRecord[]): string | undefined {
  const other = others.find((member) => shareAddress(start, member))
  return other === undefined ? undefined : `the flags start member ${describe(other)}`
}

/**
 * Describes the mismatch if the flags are those of a single new member, but the data belongs to a larger cluster. A member may
 * leave the others out of its flags if its name matches, or its address while the data has no name yet.
 */
function startsSingleMember(
  { name, initialCluster, forceNewCluster }: StartedAs,
  owner: MemberRecord,
  hasOwnerAddress: boolean,
): string | undefined {
  const isOwner = owner.name === '' ? hasOwnerAddress : owner.name === name
  if (isOwner || initialCluster.length > 1 || forceNewCluster === true) return undefined
  return `the flags start a single member "${name}" (--name, --initial-cluster)`
}

function describe({ id, name, peerUrls }: MemberRecord): string {
  return `${name === '' ? formatId(id) : `"${name}"`} at ${peerUrls.join(', ')}`
}

function shareAddress(
  left: Pick<InitialMember, 'peerUrls'>,
  right: Pick<InitialMember, 'peerUrls'>,
): boolean {
  const addresses = new Set(left.peerUrls.map(comparableAddress))
  return right.peerUrls.some((url) => addresses.has(comparableAddress(url)))
}

/** The same text for every spelling of an address, and for every name of the local host. */
function comparableAddress(url: string): string {
  const { host, port } = parseAddress(url)
  return `${['localhost', '::1'].includes(host) ? '127.0.0.1' : host}:${port}`
}
