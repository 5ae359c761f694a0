import { formatId, type NodeId } from '../../base/util/index.ts'
import { actorOf } from './contract.ts'

/**
 * The members that exchange data. Two ids can give the same number in stamps, one pair in two thousand million. Writes of such
 * a pair would replace each other unseen, so only the lower id takes part.
 */
export function participantsOf(members: readonly NodeId[]): readonly NodeId[] {
  const lowest = new Map<number, NodeId>()
  for (const id of members) {
    const known = lowest.get(actorOf(id))
    if (known === undefined || id < known) lowest.set(actorOf(id), id)
  }
  return members.filter((id) => lowest.get(actorOf(id)) === id)
}

/** Why the data of a member is not that of the others, or will not be. */
export type ProblemKind = 'twin' | 'ahead' | 'behind' | 'away'

/** For the operator, with the next step. */
export function describeProblem(kind: ProblemKind, member: NodeId): string {
  const id = formatId(member)
  const replace = `remove it (etcdctl member remove ${id}) and add it again with an empty data directory`
  switch (kind) {
    case 'twin':
      return `member ${id} takes no part in the data of Redis clients, because its id is like that of another one: ${replace}`
    case 'ahead':
      return `the clock of member ${id} is far ahead, so its changes are refused: set it, and if that does not help, ${replace}`
    case 'behind':
      return `member ${id} refuses the changes of this member, because the clock here is far ahead of its own: set both clocks`
    case 'away':
      return `member ${id} has not taken changes for minutes, so the others must remember all removals: start it, or ${replace}`
  }
}
