import type { NodeId } from '../../base/util/index.ts'
import { type Alarm, alarmsOfProblems } from '../../etcd/server/index.ts'
import { type GroupStatus, groupProblems, type Member } from '../../replication/groups/index.ts'

/** The state of a member that matters to its clients. The member knows it without asking other members. */
export interface Condition {
  readonly hasLeader: boolean
  readonly isLearner: boolean
  /** The alarms of this member. Also contains `noSpace` when the cluster rejects writes because too many disks are full. */
  readonly alarms: readonly Alarm['kind'][]
  /** Why the disk hangs, or why writes fail or wait on this member but not on others. Undefined: no such problem. */
  readonly diskProblem: string | undefined
}

const { diskHung } = groupProblems

/** `alarms` has the alarms of all members; `self` is the id of this member. */
export function conditionOf(
  { leader, isLearner, problems }: Pick<GroupStatus, 'leader' | 'isLearner' | 'problems'>,
  members: readonly Pick<Member, 'id' | 'isLearner'>[],
  alarms: readonly Alarm[],
  self: NodeId,
): Condition {
  const own = alarms.filter(({ memberId }) => memberId === self).map(({ kind }) => kind)
  const isClusterFull = !canStoreWrites(members, alarms)
  // From `problems`, not from `alarms`: an exceeded quota also raises the alarm, but it affects all members alike.
  const isDiskFull = alarmsOfProblems(problems).includes('noSpace')
  return {
    hasLeader: leader !== 0n,
    isLearner,
    alarms: isClusterFull && !own.includes('noSpace') ? ['noSpace', ...own] : own,
    diskProblem: problems.includes(diskHung)
      ? diskHung
      : isDiskFull && !isClusterFull
        ? 'the disk is full, but other members have free space'
        : undefined,
  }
}

/** Whether a majority of the voters has disk space for writes. */
export function canStoreWrites(
  members: readonly Pick<Member, 'id' | 'isLearner'>[],
  alarms: readonly Alarm[],
): boolean {
  const full = new Set<NodeId>(
    alarms.filter(({ kind }) => kind === 'noSpace').map(({ memberId }) => memberId),
  )
  const voters = members.filter((member) => !member.isLearner)
  return full.size === 0 || voters.filter(({ id }) => !full.has(id)).length > voters.length / 2
}
