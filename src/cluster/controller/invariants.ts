// The invariants of the controller's changes to an entry `replicas/N`. They are checked before each write.
import { assert, type NodeId } from '../../base/util/index.ts'
import { isSameSet } from '../../replication/groups/index.ts'
import type { Placement } from '../placement/index.ts'
import type { LeaderReport } from './reports.ts'

/** `before` is undefined for an adoption. `led` is the last report of the group's leader. */
export function checkChange(
  before: Placement | undefined,
  next: Placement,
  led: LeaderReport | undefined,
): void {
  if (before === undefined) return
  assert(
    next.epoch > before.epoch || (next.epoch === before.epoch && isSameSet(next.voters, before.voters)),
    'the epoch never falls, and rises with each change of the voters',
  )
  assert(
    before.split === undefined || next.split?.child === before.split.child,
    "only the parent's leader changes or ends a split",
  )
  // A node deletes its replica as soon as the entry no longer names it.
  if (before.former !== undefined && next.former === undefined) {
    assert(
      led?.isSettled === true && led.epoch === next.epoch && isSameSet(led.voters, next.voters),
      'a move ends only when the group has committed its epoch and its voters',
    )
  } else {
    const holders = holdersOf(next)
    assert(
      holdersOf(before).every((id) => holders.includes(id)),
      'an entry names each node that may have a replica until the move ends',
    )
  }
}

function holdersOf({ voters, former = [] }: Placement): NodeId[] {
  return [...voters, ...former]
}
