import { formatId, type NodeId, utf8Encode } from '../../base/util/index.ts'
import type { MemberIds } from '../../replication/groups/index.ts'
import { arrayOf, idsOf, objectOf, stringsOf } from '../catalog/index.ts'

/** The members of group 0, as data members know them. */
export interface CoreMembers extends MemberIds {
  /** Undefined on the members themselves, which reach each other anyway. */
  readonly members?: readonly { readonly id: NodeId; readonly peerUrls: readonly string[] }[]
}

/** A position in the log of group 0. Even after a forced new cluster, a later position has a higher term or index. */
export interface LogPosition {
  readonly term: number
  readonly index: number
}

export const coreMembersName = 'core-members'

export function encodeCoreMembers(
  { ids, removed, members = [] }: CoreMembers,
  position: LogPosition,
): Uint8Array {
  const reachable = members.map(({ id, peerUrls }) => ({ id: formatId(id), peerUrls }))
  const text = JSON.stringify({
    ...{ term: position.term, index: position.index },
    ...{ ids: ids.map(formatId), removed: removed.map(formatId), members: reachable },
  })
  return utf8Encode(text)
}

export function decodeCoreMembers(value: Uint8Array): CoreMembers {
  const json = objectOf(value)
  const members = arrayOf(json.members).flatMap((member) => {
    const { id, peerUrls } = Object(member)
    return idsOf([id]).map((known) => ({ id: known, peerUrls: stringsOf(peerUrls) }))
  })
  return { ids: idsOf(json.ids), removed: idsOf(json.removed), members }
}

/** The position at which the entry was made. A missing entry is before all others. */
export function positionOfCoreMembers(value: Uint8Array | undefined): LogPosition {
  const { term, index } = objectOf(value)
  return { term: Number(term ?? 0), index: Number(index ?? 0) }
}

export function isBefore(one: LogPosition, other: LogPosition): boolean {
  return one.term < other.term || (one.term === other.term && one.index < other.index)
}
