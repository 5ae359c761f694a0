import { formatId, type NodeId } from '../../base/util/index.ts'
import { actorOf } from './contract.ts'

/**
 * The nodes that take part in replication. One pair of node ids in two billion maps to the same actor id. Their writes would
 * silently replace each other, so only the lower id takes part.
 */
export function participantsOf(members: readonly NodeId[]): readonly NodeId[] {
  const lowest = new Map<number, NodeId>()
  for (const id of members) {
    const known = lowest.get(actorOf(id))
    if (known === undefined || id < known) lowest.set(actorOf(id), id)
  }
  return members.filter((id) => lowest.get(actorOf(id)) === id)
}

/** Why a node does not converge with the others. */
export type ProblemKind = 'twin' | 'ahead' | 'behind' | 'away'

/** A message for the operator, with the remedy. */
export function describeProblem(kind: ProblemKind, member: NodeId): string {
  const id = formatId(member)
  const replace = `remove it (quorate members remove ${id}) and add it again with an empty data directory`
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
