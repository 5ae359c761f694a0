// Invariants 1 to 3 of `index.ts`, checked on each plan before anything of it is written to the catalog.

import { assert } from '../../base/util/index.ts'
import type { Plan } from './contract.ts'
import { type HeldGroup, hasMajority, type Layout, mayKeep, replaced } from './layout.ts'
import { isAmong } from './siblings.ts'
import { crowding } from './spread.ts'

export function checkPlan(layout: Layout, { moves, splits, leaders }: Plan): void {
  for (const group of layout.groups) {
    const ownMoves = moves.filter((move) => move.group === group.number)
    const ownSplits = splits.filter((split) => split.group === group.number)
    const changes = ownMoves.length + ownSplits.length
    assert(changes <= (group.move === undefined ? 1 : 0), 'a group has one move or split at a time')
    assert(ownSplits.length === 0 || !(group.isPinned || group.isSplitting), 'only a free group splits')
    for (const move of ownMoves) checkMove(layout, group, move)
    const leader = leaders.get(group.number)
    assert(leader === undefined || (ownMoves[0] ?? group).voters.includes(leader), 'a voter leads')
  }
}

function checkMove(layout: Layout, group: HeldGroup, move: Plan['moves'][number]): void {
  // The check uses the present voters. `group.holders` are those after all planned steps, of which this move is only the first.
  const voters = group.voters.map((id) => layout.holder(id))
  const [from, to] = [move.from, move.to].map((id) => (id === undefined ? undefined : layout.holder(id)))
  assert(from === undefined || voters.includes(from), 'a replica leaves a node that has one')
  assert(
    to === undefined || (!voters.includes(to) && to.state === 'live' && mayKeep(to, group.role)),
    'a replica goes to a live node that may keep it and has none',
  )
  assert(
    to !== undefined || voters.length > group.copies || from?.isLeaving === true,
    'a group loses a copy only if it has too many, or if a node leaves',
  )
  const others = replaced(voters, from, undefined)
  assert(to === undefined || !isAmong(to, others), 'no replica goes to a sibling of another one')
  assert(hasMajority(voters), 'no move begins in a group without a live majority')
  if (move.reason === 'repair' || move.reason === 'drain' || move.reason === 'copies') return
  assert(!group.isPinned, 'a pinned group moves only for a repair, a drain or its number of copies')
  assert(
    from !== undefined && to !== undefined && crowding(to, others) <= crowding(from, others),
    'a move for space or balance keeps the copies, and separates zones and hosts as well as before',
  )
}
