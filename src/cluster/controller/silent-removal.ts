import type { NodeId } from '../../base/util/index.ts'
import type { LeaderReport } from './reports.ts'

/**
 * Whether a moving group can do without the silent nodes. The catalog cannot say: it has the wanted voters, and the group may
 * have completed a move that was reversed since. Only a leader that has seen the catalog's epoch makes no such change any more.
 *
 * `led` is the report of a leader that still reports. `pending`: its next reports will decide.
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
