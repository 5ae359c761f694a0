import { formatId, type NodeId, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import { normalizeUrl } from '../../replication/groups/index.ts'

/** A member without a vote and without the log. It has the data of Redis clients. */
export interface DataMember {
  readonly id: NodeId
  readonly name: string
  readonly peerUrls: readonly string[]
}

/** The list of data members, on which the members of group 0 agree. It is an entry of the catalog. */
export interface DataMemberList {
  readonly members: readonly DataMember[]
  /** Their ids are never used again. */
  readonly removed: readonly NodeId[]
  /** Peer URLs of nodes that an operator has allowed to join. */
  readonly expected: readonly string[]
}

export const dataMembersName = 'data-members'
/** Each may connect to every other member. A peer port takes 256 connections, and the voters need theirs. */
const membersMax = 200
/** Of the name and the peer URLs of one member. The list is one entry of the catalog, which has at most 1 MiB. */
const textLengthMax = 1_000
const removedMax = 10_000

/** An entry that cannot be read counts as empty. */
export function decodeDataMembers(value: Uint8Array | undefined): DataMemberList {
  const json = objectOf(value)
  const members = arrayOf(json.members).flatMap((member): DataMember[] => {
    const { id, name, peerUrls } = Object(member)
    return isId(id) ? [{ id: idOf(id), name: String(name), peerUrls: textsOf(peerUrls) }] : []
  })
  return { members, removed: idsOf(json.removed), expected: textsOf(json.expected) }
}

/** `before` is the entry so far. What a later release has added to it stays. */
export function encodeDataMembers(list: DataMemberList, before: Uint8Array | undefined): Uint8Array {
  const members = list.members.map(({ id, name, peerUrls }) => ({ id: formatId(id), name, peerUrls }))
  const changed = { members, removed: list.removed.map(formatId), expected: list.expected }
  return utf8Encode(JSON.stringify({ ...objectOf(before), ...changed }))
}

/**
 * The list with a node that wants to join, or with what has changed about a member. A text says why it is refused. `isChecked`:
 * the node has shown a certificate, so nobody has to allow it.
 */
export function withDataMember(
  list: DataMemberList,
  joining: DataMember & { readonly isChecked: boolean },
  coreUrls: readonly string[],
): DataMemberList | string {
  const { id, name, isChecked } = joining
  const peerUrls = joining.peerUrls.map(normalizeUrl)
  const urls = peerUrls.join()
  const isNew = list.members.every((member) => member.id !== id)
  const others = list.members.filter((member) => member.id !== id)
  const hasOwn = (url: string): boolean => peerUrls.includes(url)
  if (list.removed.includes(id)) return `member ${formatId(id)} was removed from this cluster`
  if (peerUrls.length === 0) return 'a data member needs a peer URL'
  if (name.length + urls.length > textLengthMax)
    return `its name and peer URLs have more than ${textLengthMax} characters`
  if (coreUrls.map(normalizeUrl).some(hasOwn)) return `another member has the peer URL ${urls}`
  const owner = others.find((other) => other.peerUrls.some(hasOwn))
  if (owner !== undefined) {
    const ownerId = formatId(owner.id)
    return `member ${ownerId} has the peer URL ${urls}; if its data is lost, run "quorate members remove ${ownerId}"`
  }
  if (isNew && !isChecked && !list.expected.some(hasOwn)) {
    return `the members check no certificates, so an operator must allow this first: run "quorate members add ${urls}"`
  }
  if (isNew && others.length >= membersMax) return `there are ${membersMax} data members already`
  const members = [...others, { id, name, peerUrls }].sort((one, other) => (one.id < other.id ? -1 : 1))
  return { ...list, members, expected: list.expected.filter((url) => !hasOwn(url)) }
}

/** Undefined if there is no such member. */
export function withoutDataMember(list: DataMemberList, id: NodeId): DataMemberList | undefined {
  const members = list.members.filter((member) => member.id !== id)
  if (members.length === list.members.length) return undefined
  return { ...list, members, removed: [...list.removed, id].slice(-removedMax) }
}

/** From now on, a node with this peer URL may join without a certificate. Error `address-invalid`. */
export function withExpected(list: DataMemberList, peerUrl: string): DataMemberList {
  const url = normalizeUrl(peerUrl)
  return { ...list, expected: [...list.expected.filter((other) => other !== url), url].slice(-membersMax) }
}

export function objectOf(value: Uint8Array | undefined): Readonly<Record<string, unknown>> {
  try {
    const json: unknown = JSON.parse((value && utf8Decode(value)) ?? '{}')
    return typeof json === 'object' && json !== null ? { ...json } : {}
  } catch {
    return {}
  }
}

export function arrayOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : []
}

export function textsOf(value: unknown): readonly string[] {
  return arrayOf(value).filter((text) => typeof text === 'string')
}

export function idsOf(value: unknown): readonly NodeId[] {
  return arrayOf(value).filter(isId).map(idOf)
}

function isId(value: unknown): value is string {
  return typeof value === 'string' && /^[0-9a-f]{16}$/.test(value)
}

function idOf(text: string): NodeId {
  return BigInt(`0x${text}`)
}
