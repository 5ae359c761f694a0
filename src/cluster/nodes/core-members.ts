import { formatId, type NodeId, utf8Encode } from '../../base/util/index.ts'
import type { MemberIds } from '../../replication/groups/index.ts'
import { arrayOf, idsOf, objectOf, textsOf } from './data-members.ts'

/** The members of group 0, as data members know them. */
export interface CoreMembers extends MemberIds {
  /** Undefined on the members themselves, which reach each other anyway. */
  readonly members?: readonly { readonly id: NodeId; readonly peerUrls: readonly string[] }[]
}

/** A place in the log of group 0. Also after a new cluster was forced, a later place has a higher term or index. */
export interface Place {
  readonly term: number
  readonly index: number
}

export const coreMembersName = 'core-members'

export function encodeCoreMembers({ ids, removed, members = [] }: CoreMembers, place: Place): Uint8Array {
  const reachable = members.map(({ id, peerUrls }) => ({ id: formatId(id), peerUrls }))
  const text = JSON.stringify({
    ...{ term: place.term, index: place.index },
    ...{ ids: ids.map(formatId), removed: removed.map(formatId), members: reachable },
  })
  return utf8Encode(text)
}

export function decodeCoreMembers(value: Uint8Array): CoreMembers {
  const json = objectOf(value)
  const members = arrayOf(json.members).flatMap((member) => {
    const { id, peerUrls } = Object(member)
    return idsOf([id]).map((known) => ({ id: known, peerUrls: textsOf(peerUrls) }))
  })
  return { ids: idsOf(json.ids), removed: idsOf(json.removed), members }
}

/** The place as of which an entry was made. It is before all others if there is no entry. */
export function placeOfCoreMembers(value: Uint8Array | undefined): Place {
  const { term, index } = objectOf(value)
  return { term: Number(term ?? 0), index: Number(index ?? 0) }
}

export function isBefore(one: Place, other: Place): boolean {
  return one.term < other.term || (one.term === other.term && one.index < other.index)
}
