import type { NodeId } from '../../../base/util/index.ts'
import type { Configuration } from '../../raft/index.ts'
import { decodeMemberList, type MemberList } from './members.ts'

/**
 * Returns the members that can have data outside the log, such as that of Redis clients.
 * After a start without a majority, the members that were added last may be only in the `newest` configuration, but they hold
 * replicas already. A learner that has never started has no data, and must not count for a majority: it may never come.
 */
export function idsWithData(applied: MemberList, newest: Configuration, self: NodeId): readonly NodeId[] {
  const known = [...applied.members, ...applied.leaving]
  const records = [...known, ...decodeMemberList(newest.context).members]
  const hasNotStarted = (id: NodeId): boolean =>
    id !== self && records.every((one) => one.id !== id || (one.isLearner && one.directoryId === 0n))
  const { voters, outgoing, learners } = newest
  const ids = new Set([...known.map(({ id }) => id), ...voters, ...outgoing, ...learners])
  return [...ids].filter((id) => voters.includes(id) || outgoing.includes(id) || !hasNotStarted(id))
}
