/**
 * The rules for a node whose log has lost entries to damage. It may have acknowledged them, so it votes as if it still had them:
 * `lostEnd` takes the place of its log end. There is no time limit, because a leader without these entries would lose
 * acknowledged writes.
 *
 * The restriction ends when the durable log is as complete as `lostEnd`. That bound can be too high, and the log of a quiet group
 * may never reach it. But the leader has every entry that an acknowledgement of this node can help to commit, so its log end is a
 * bound too. An append without entries shows that end. It must not be older than an append that this node acknowledged before
 * its start; messages of one sender keep their order.
 */
import type { AppendRequest } from './contract.ts'
import type { Core } from './core.ts'
import { isAsComplete } from './vote-block.ts'

export function noteLeaderEnd(core: Core, { previous, entries }: AppendRequest): void {
  if (core.lostEnd !== undefined && entries.length === 0 && isAsComplete(core.lostEnd, previous))
    core.lostEnd = previous
}

/** Called for each heartbeat. True if no entry has arrived since the last one, so that the leader must be asked for its end. */
export function needsLeaderEnd(core: Core): boolean {
  if (core.lostEnd === undefined) return false
  const isQuiet = core.lastIndexAtHeartbeat === core.log.lastIndex
  core.lastIndexAtHeartbeat = core.log.lastIndex
  return isQuiet && !isAsComplete(core.log.end(), core.lostEnd)
}

export function endLoss(core: Core): void {
  if (core.lostEnd === undefined) return
  const durable = core.log.endAt(core.storage.durableIndex)
  if (durable !== undefined && isAsComplete(durable, core.lostEnd)) core.lostEnd = undefined
}
