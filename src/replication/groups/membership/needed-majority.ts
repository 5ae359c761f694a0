import { formatId, type NodeId, QuorateError } from '../../../base/util/index.ts'
import type { MemberList } from './members.ts'
import type { MembershipRequest } from './membership.ts'

/**
 * The majority that must exist after a change of the voters. A change in the log cannot be undone, and without a majority it
 * never completes. So the leader first adds an empty entry. It proposes the change only when enough of the future voters have
 * stored that entry. This proves that each of them was alive, reachable and able to write after the request arrived.
 * Heartbeats would not prove it: a member that died a moment ago still counts as alive.
 */
export interface NeededMajority {
  /** The voters after the change. For a new member that starts as a learner: the voters before. */
  readonly voters: readonly NodeId[]
  /** Number of these voters that must store the entry. */
  readonly count: number
}

/** Returns the majority that a change needs, or undefined if the change does not affect the voters. */
export function neededMajority(
  { members }: MemberList,
  request: MembershipRequest,
): NeededMajority | undefined {
  const voters = members.filter(({ isLearner }) => !isLearner).map(({ id }) => id)
  switch (request.kind) {
    case 'add':
      // The new member gets its vote when it has caught up, and the majority is checked again then. This early check avoids a
      // member that could never be promoted. A single voter may always add a second one, hence the minimum.
      if (request.isLearner) return undefined
      return { voters, count: Math.min(voters.length, majorityOf(voters.length + 1)) }
    case 'remove': {
      if (!voters.includes(request.id)) return undefined
      const left = voters.filter((id) => id !== request.id)
      return { voters: left, count: majorityOf(left.length) }
    }
    case 'promote':
      return { voters: [...voters, request.id], count: majorityOf(voters.length + 1) }
    case 'update':
    case 'publish':
    case 'raise':
      return undefined
  }
}

/** Whether enough voters have stored the entry. */
export function hasMajority({ voters, count }: NeededMajority, stored: (id: NodeId) => boolean): boolean {
  return voters.filter(stored).length >= count
}

/** Explains the refusal and what to do. `missing` are the voters that have not stored the entry. */
export function noMajorityError(
  { members }: MemberList,
  request: MembershipRequest,
  { voters, count }: NeededMajority,
  missing: readonly NodeId[],
): QuorateError {
  const named = missing.map((id) => {
    const name = members.find((member) => member.id === id)?.name ?? ''
    return name === '' ? formatId(id) : `${formatId(id)} (${name})`
  })
  const facts = `the change needs ${count} of ${voters.length} voters, but these do not answer: ${named.join(', ')}`
  if (request.kind === 'promote' && missing.includes(request.id)) {
    return new QuorateError('learner-not-ready', `${facts}. Wait until the learner has the whole log.`)
  }
  const text = `${facts}. Start them or remove them first.`
  return new QuorateError(request.kind === 'add' ? 'not-enough-started-members' : 'cluster-unhealthy', text)
}

function majorityOf(size: number): number {
  return Math.floor(size / 2) + 1
}
