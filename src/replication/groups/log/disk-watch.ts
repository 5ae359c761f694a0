import type { RaftView } from '../../raft/index.ts'
import type { GroupLimits } from '../contract/index.ts'
import type { DiskCondition } from '../host/index.ts'
import type { StorageQueue } from './storage-queue.ts'

export interface DiskWatchOptions {
  readonly group: number
  readonly raft: Pick<RaftView, 'commitIndex' | 'durableIndex' | 'progress'>
  readonly storage: Pick<StorageQueue, 'ticksUnderWay'>
  readonly limits: Pick<GroupLimits, 'electionTicks'>
  readonly disk: Pick<DiskCondition, 'reportHung'>
}

/**
 * Reports a disk that hangs for an election timeout while another member has already stored the same entries. Such a
 * node cannot acknowledge anything, and as leader it would delay every client. If the other disks are as slow, a new leader would
 * not help, so nothing is reported.
 */
export class DiskWatch {
  readonly #options: DiskWatchOptions
  #ticksBehind = 0
  #isBehind = false

  constructor(options: DiskWatchOptions) {
    this.#options = options
  }

  tick(): void {
    const { group, raft, storage, limits, disk } = this.#options
    const { durableIndex } = raft
    // An idle disk is the usual case, and needs no look at the other members.
    const isWaiting = storage.ticksUnderWay > 0 && newestStored(raft) > durableIndex
    this.#ticksBehind = isWaiting ? Math.min(this.#ticksBehind + 1, storage.ticksUnderWay) : 0
    const isBehind = this.#ticksBehind >= limits.electionTicks
    if (isBehind === this.#isBehind) return
    this.#isBehind = isBehind
    disk.reportHung(group, isBehind, { stored: newestStored(raft), durableIndex })
  }
}

/** The last entry that a member is known to have stored. */
function newestStored(raft: DiskWatchOptions['raft']): number {
  return Math.max(raft.commitIndex, ...[...raft.progress().values()].map(({ match }) => match))
}
