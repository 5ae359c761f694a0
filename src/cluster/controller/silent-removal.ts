import type { NodeId } from '../../base/util/index.ts'
import type { LeaderReport } from './reports.ts'

/**
 * Whether a moving group can do without the silent nodes. The catalog cannot say: it has only the wanted voters, and the group
 * may have completed a move that was reversed since. That is ruled out only when the leader has seen the catalog's epoch.
 * `led` is the report of a leader that still reports. The result `pending` means that its next reports will decide.
 */
export function independenceOf(
  epoch: number,
  led: Pick<LeaderReport, 'epoch' | 'isSettled' | 'voters'> | undefined,
  isLive: (id: NodeId) => boolean,
): 'shown' | 'pending' | 'unproven' {
  if (led === undefined) return 'unproven'
  if (led.epoch < epoch || !led.isSettled) return 'pending'
  return 2 * led.voters.filter(isLive).length > led.voters.length ? 'shown' : 'unproven'
}
