import type { GroupContext } from './group-context.ts'
import type { LeadershipTransfer } from './leadership-transfer.ts'
import type { MemberChanges } from './member-changes.ts'
import { isCaughtUp } from './membership.ts'
import { hasParticipants, isResponsive, nextChange } from './participants.ts'
import { epochOf, nextMove } from './placed.ts'

/** On each tick of a leader: moves the replicas one change towards the wanted ones, then the leadership to the preferred one. */
export function followParticipants<Result>(
  { raft, nodeId, participants, placement, preferredLeader }: GroupContext<Result>,
  changes: MemberChanges,
  leadership: LeadershipTransfer,
): void {
  const { configuration } = raft
  const placed = placement()
  if ((placed?.epoch ?? 0) < epochOf(configuration.context)) return
  const wanted = placed === undefined ? participants?.() : { voters: placed.voters, learners: [] }
  if (wanted === undefined) return
  const { view } = changes
  const change =
    placed === undefined
      ? nextChange(configuration, wanted, nodeId, view)
      : nextMove(configuration, placed, {
          isCaughtUp: (id) => isCaughtUp(id, view),
          isResponsive: (id) => isResponsive(id, nodeId, view),
        })
  if (change !== undefined) {
    const isLeaving = !change.voters.includes(nodeId)
    if (isLeaving && leadership.tickLeaving(preferredLeader())) return
    raft.proposeConfiguration(change)
  } else if (hasParticipants(configuration, wanted)) leadership.tickTowards(preferredLeader())
}
