import { formatId, type NodeId, utf8Encode } from '../../base/util/index.ts'
import type { MemberIds, QuorateNode } from '../../replication/groups/index.ts'
import { arrayOf, countOf, idsOf, objectOf, stringsOf, textOf } from '../catalog/index.ts'

/** The members of group 0. Nodes that have joined get them as JSON. */
export interface CoreMembers extends MemberIds {
  readonly members: readonly CoreMember[]
  readonly clusterVersion: number
}

interface CoreMember {
  readonly id: NodeId
  readonly name: string
  readonly peerUrls: readonly string[]
  readonly clientUrls: readonly string[]
  readonly isLearner: boolean
  /** The id of the member's data directory. 0n until the member has published it. */
  readonly directoryId: bigint
}

/** Returns the members of group 0. Only a core node can call it. */
export function coreMembersOf({
  group,
  memberIds,
  peers,
}: Pick<QuorateNode<unknown>, 'group' | 'memberIds' | 'peers'>): CoreMembers {
  const members = group.members().map(({ id, name, peerUrls, clientUrls, isLearner }) => {
    return { id, name, peerUrls, clientUrls, isLearner, directoryId: peers.directoryOf(id) }
  })
  const { ids, removed } = memberIds
  return { ids, removed, members, clusterVersion: group.status().clusterVersion }
}

export function encodeCoreMembers(core: CoreMembers): Uint8Array {
  return utf8Encode(JSON.stringify(core, (_, value) => (typeof value === 'bigint' ? formatId(value) : value)))
}

export function decodeCoreMembers(value: Uint8Array): CoreMembers {
  const json = objectOf(value)
  const members = arrayOf(json.members).flatMap((member) => {
    const { id, name, peerUrls, clientUrls, isLearner, directoryId } = Object(member)
    return idsOf([id]).map((known) => ({
      id: known,
      name: textOf(name),
      peerUrls: stringsOf(peerUrls),
      clientUrls: stringsOf(clientUrls),
      isLearner: isLearner === true,
      directoryId: idsOf([directoryId])[0] ?? 0n,
    }))
  })
  return {
    ids: idsOf(json.ids),
    removed: idsOf(json.removed),
    members,
    clusterVersion: countOf(json.clusterVersion),
  }
}
