import type { GroupContext } from './group-context.ts'
import type { LeadershipTransfer } from './leadership-transfer.ts'
import type { MemberChanges } from './member-changes.ts'
import { hasParticipants, nextChange } from './participants.ts'

/** On each tick of a leader: moves the replicas one change towards the wanted ones, then the leadership to the preferred one. */
export function followParticipants<Result>(
  { raft, nodeId, participants, preferredLeader }: GroupContext<Result>,
  changes: MemberChanges,
  leadership: LeadershipTransfer,
): void {
  const wanted = participants?.()
  if (wanted === undefined) return
  const { configuration } = raft
  const change = nextChange(configuration, wanted, nodeId, changes.view)
  if (change !== undefined) {
    const isLeaving = !change.voters.includes(nodeId)
    if (isLeaving && leadership.tickLeaving(preferredLeader())) return
    raft.proposeConfiguration(change)
  } else if (hasParticipants(configuration, wanted)) leadership.tickTowards(preferredLeader())
}
