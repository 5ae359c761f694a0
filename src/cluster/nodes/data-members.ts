import { formatId, type NodeId, utf8Encode } from '../../base/util/index.ts'
import { normalizeUrl } from '../../replication/groups/index.ts'
import { arrayOf, idsOf, objectOf, stringsOf, textOf } from '../catalog/index.ts'

/** A data node, with or without roles, as the list names it. */
export interface DataMember {
  readonly id: NodeId
  readonly name: string
  readonly peerUrls: readonly string[]
}

/** The nodes that have joined. It is the value of the catalog entry `data-members`. */
export interface DataMemberList {
  readonly members: readonly DataMember[]
  /** The ids of removed nodes, which are never used again. */
  readonly removed: readonly NodeId[]
  /** Peer URLs of nodes that an operator has allowed to join. */
  readonly expected: readonly string[]
}

export const dataMembersName = 'data-members'
/**
 * The most nodes that may join. Each may connect to every other member, a peer port takes 256 connections, and the voters need
 * theirs.
 */
const membersMax = 200
/** Limit for the name and peer URLs of one member, because a catalog entry has at most 1 MiB. */
const textLengthMax = 1_000
const removedMax = 10_000

/** Decodes the list. An entry that cannot be read counts as empty. */
export function decodeDataMembers(value: Uint8Array | undefined): DataMemberList {
  const json = objectOf(value)
  const members = arrayOf(json.members).flatMap((member): DataMember[] => {
    const { id, name, peerUrls } = Object(member)
    return idsOf([id]).map((valid) => ({ id: valid, name: textOf(name), peerUrls: stringsOf(peerUrls) }))
  })
  return { members, removed: idsOf(json.removed), expected: stringsOf(json.expected) }
}

/** Encodes the list, and keeps the fields that a later release has added to the entry `before`. */
export function encodeDataMembers(list: DataMemberList, before: Uint8Array | undefined): Uint8Array {
  const members = list.members.map(({ id, name, peerUrls }) => ({ id: formatId(id), name, peerUrls }))
  const changed = { members, removed: list.removed.map(formatId), expected: list.expected }
  return utf8Encode(JSON.stringify({ ...objectOf(before), ...changed }))
}

/**
 * Returns the list with a new or changed member, or the reason for a refusal. `isChecked`: the node has shown a certificate, so
 * it needs no operator's approval.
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
    const advice = `run "quorate members add ${urls}", or give this node and the voters the same --join-token`
    return `the members check no certificates, so an operator must allow this first: ${advice}`
  }
  if (isNew && others.length >= membersMax) return `there are ${membersMax} data members already`
  const members = [...others, { id, name, peerUrls }].sort((one, other) => (one.id < other.id ? -1 : 1))
  return { ...list, members, expected: list.expected.filter((url) => !hasOwn(url)) }
}

export function isSameAddress(one: DataMember, other: DataMember): boolean {
  return one.name === other.name && one.peerUrls.join() === other.peerUrls.join()
}

/** Returns the list with the member moved to `removed`, or undefined if there is no such member. */
export function withoutDataMember(list: DataMemberList, id: NodeId): DataMemberList | undefined {
  const members = list.members.filter((member) => member.id !== id)
  if (members.length === list.members.length) return undefined
  return { ...list, members, removed: [...list.removed, id].slice(-removedMax) }
}

/** Returns a list that lets a node with this peer URL join without a certificate. Error `address-invalid`. */
export function withExpected(list: DataMemberList, peerUrl: string): DataMemberList {
  const url = normalizeUrl(peerUrl)
  return { ...list, expected: [...list.expected.filter((other) => other !== url), url].slice(-membersMax) }
}

/** Compares two tokens in a time that does not depend on how much of `given` is right. */
export function isSameToken(given: string | undefined, wanted: string | undefined): boolean {
  if (given === undefined || wanted === undefined) return false
  let difference = given.length ^ wanted.length
  for (let i = 0; i < wanted.length; i++) difference |= wanted.charCodeAt(i) ^ given.charCodeAt(i)
  return difference === 0
}
