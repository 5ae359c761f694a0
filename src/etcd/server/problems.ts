import { type GroupStatus, groupProblems } from '../../replication/groups/index.ts'
import type { Alarm } from './node.ts'

const { diskFull, noLeader, corruptPrefix } = groupProblems

/** The alarms that correspond to the problems in a member's status. */
export function alarmsOfProblems(problems: GroupStatus['problems']): readonly Alarm['kind'][] {
  const alarms: Alarm['kind'][] = []
  if (problems.includes(diskFull)) alarms.push('noSpace')
  if (problems.some((problem) => problem.startsWith(corruptPrefix))) alarms.push('corrupt')
  return alarms
}

/** The problems that Status does not already report as an alarm or as etcd's "no leader". */
export function otherProblems(problems: GroupStatus['problems']): readonly string[] {
  return problems.filter((problem) => problem !== diskFull && problem !== noLeader)
}
