import type { RaftView } from '../../raft/index.ts'
import type { LogGauges } from '../../wal/index.ts'
import type { GroupLimits } from '../contract/index.ts'
import type { DiskCondition } from '../host/index.ts'
import type { StorageQueue } from './storage-queue.ts'

export interface DiskWatchOptions {
  readonly group: number
  readonly raft: Pick<RaftView, 'role' | 'commitIndex' | 'durableIndex' | 'lastIndex' | 'progress'>
  readonly storage: Pick<StorageQueue, 'ticksUnderWay'>
  readonly log: { readonly gauges: Pick<LogGauges, 'syncCount'> }
  readonly limits: Pick<GroupLimits, 'electionTicks' | 'tickMs'>
  readonly disk: Pick<DiskCondition, 'reportHung' | 'lastWriteMs'>
}

/**
 * The disk may be behind by this many times the usual duration of a write. Even equal disks finish the same write at different
 * times, the more so the slower they are.
 */
const slownessFactor = 4
/**
 * How long a follower may be behind, in election timeouts. A follower that catches up is busy, and writes at once what the others
 * have stored over a long time.
 */
const followerPatience = 6

/**
 * Reports a disk that hangs for an election timeout while another member has already stored the same entries. Such a
 * node cannot acknowledge anything, and as leader it would delay every client. A follower gets more time. A disk that
 * finishes syncs does not hang, also if one write needs several of them.
 *
 * If the other disks are slow too, a new leader would not help. So this disk must then be behind for several times as long as
 * they take. The same holds after a slow write of its own, because a disk that is only slow is left to `server/degradation`,
 * which compares the reports of all nodes. A slow write of another group counts too. The groups share one log, so a write can
 * wait for that sync and then for its own.
 */
export class DiskWatch {
  readonly #options: DiskWatchOptions
  #ticksBehind = 0
  #isBehind = false
  #syncCount = 0
  /** The newest entry that has been timed. */
  #timed = { index: 0, ticks: 0, isStored: true }
  /** How long the fastest member took for the last timed entry that it has stored. */
  #fastestTicks = 0
  /** How long the last write of this replica took, and the current one so far. */
  readonly #own = { durableIndex: 0, lastTicks: 0, ticks: 0 }

  constructor(options: DiskWatchOptions) {
    this.#options = options
  }

  tick(): void {
    const { group, raft, storage, log, limits, disk } = this.#options
    const { durableIndex } = raft
    if (log.gauges.syncCount !== this.#syncCount) this.#ticksBehind = 0
    this.#syncCount = log.gauges.syncCount
    this.#timeFastest()
    this.#timeOwn()
    const usualTicks = Math.max(1 + disk.lastWriteMs / limits.tickMs, this.#fastestTicks, this.#own.lastTicks)
    // An idle disk is the usual case, and needs no look at the other members.
    const isWaiting = storage.ticksUnderWay > 0 && newestStored(raft) > durableIndex
    this.#ticksBehind = isWaiting ? Math.min(this.#ticksBehind + 1, storage.ticksUnderWay) : 0
    // A leader that has resigned for its disk keeps the short limit. With that of a follower, the report would end too early.
    const timeouts = raft.role === 'leader' || this.#isBehind ? 1 : followerPatience
    // The first tick of a write may come right after its start, so it does not count.
    const isBehind = this.#ticksBehind > timeouts * limits.electionTicks + slownessFactor * (usualTicks - 1)
    if (isBehind === this.#isBehind) return
    this.#isBehind = isBehind
    disk.reportHung(group, isBehind, { stored: newestStored(raft), durableIndex })
  }

  #timeOwn(): void {
    const { raft, storage, limits, disk } = this.#options
    const own = this.#own
    if (raft.durableIndex !== own.durableIndex) {
      own.lastTicks = own.ticks
      // The first tick of a write may come right after its start, so it does not count.
      disk.lastWriteMs = Math.max(0, own.ticks - 1) * limits.tickMs
    }
    own.durableIndex = raft.durableIndex
    own.ticks = storage.ticksUnderWay
  }

  #timeFastest(): void {
    const { raft } = this.#options
    const { index, isStored } = this.#timed
    if (isStored && raft.lastIndex === index) return
    if (isStored || raft.lastIndex < index) this.#timed = { index: raft.lastIndex, ticks: 0, isStored: false }
    else this.#timed.ticks++
    if (Math.max(newestStored(raft), raft.durableIndex) < this.#timed.index) return
    this.#timed.isStored = true
    this.#fastestTicks = this.#timed.ticks
  }
}

/** The last entry that a member is known to have stored. */
function newestStored(raft: DiskWatchOptions['raft']): number {
  return Math.max(raft.commitIndex, ...[...raft.progress().values()].map(({ match }) => match))
}
