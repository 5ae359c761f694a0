import type { NodeId } from '../../../base/util/index.ts'
import { findPeer, type MemberList } from '../membership/index.ts'

/**
 * Remembers the data directory of each member, to detect a member that lost its data. Such a member has forgotten its votes
 * and the entries that it acknowledged.
 *
 * The member list has the id of the directory once the member has published it. Before that, the first id that this node has seen
 * since its start counts.
 */
export class KnownDirectories {
  readonly #firstSeen = new Map<NodeId, bigint>()

  /** Whether member `id` may use this directory. An id that is not in the list may use any, and is not remembered. */
  admits(members: MemberList, id: NodeId, directoryId: bigint): boolean {
    const member = findPeer(members, id)
    if (member === undefined) return true
    if (member.directoryId !== 0n) {
      this.#firstSeen.delete(id)
      return member.directoryId === directoryId
    }
    const first = this.#firstSeen.get(id)
    if (first === undefined) this.#firstSeen.set(id, directoryId)
    return first === undefined || first === directoryId
  }
}
