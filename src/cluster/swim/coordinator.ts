import { compareIds, type NodeId, noNode, unreachable } from '../../base/util/index.ts'
import type { Digest, SplitRule } from './contract.ts'
import { isEnded } from './records.ts'

type Standing = Pick<Digest, 'id' | 'generation' | 'status'>

/**
 * The oldest member that has not ended, `noNode` when there is none. There is no vote: two sides of a network partition have two
 * coordinators, so nothing that must be unique may depend on it.
 */
export function oldestAlive(members: Iterable<Standing>): NodeId {
  return oldestOf([...members].filter((member) => !isEnded(member.status)))
}

/**
 * Whether this side of a network partition stays active. Members that failed count as the other side; members that left or were
 * removed do not count. Each side decides for itself, so both may be active until the members of the
 * other side have failed here. New members count for the side that they join, so a small side that keeps growing can become
 * active too.
 */
export function sideGoesOn(rule: SplitRule, members: Iterable<Standing>): boolean {
  const alive: Standing[] = []
  const failed: Standing[] = []
  for (const member of members) {
    if (member.status === 'failed') failed.push(member)
    else if (!isEnded(member.status)) alive.push(member)
  }
  if (rule === 'keep-all' || failed.length === 0) return true
  const hasOldest = oldestOf(alive) === oldestOf([...alive, ...failed])
  switch (rule) {
    case 'keep-majority':
      return alive.length === failed.length ? hasOldest : alive.length > failed.length
    case 'keep-oldest':
      // The oldest may be alone because it has crashed, or because its own network has. All others must not stop for that.
      if (hasOldest) return alive.length > 1 || failed.length === 1
      return failed.length === 1 && alive.length > 1
    default:
      return unreachable(rule, 'a split rule is known')
  }
}

function oldestOf(members: readonly Standing[]): NodeId {
  let oldest: Standing | undefined
  for (const member of members) if (oldest === undefined || isOlder(member, oldest)) oldest = member
  return oldest?.id ?? noNode
}

function isOlder(left: Standing, right: Standing): boolean {
  return (
    left.generation < right.generation ||
    (left.generation === right.generation && compareIds(left.id, right.id) < 0)
  )
}
