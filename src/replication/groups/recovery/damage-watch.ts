import type { Disk, Logger, Time, Timer } from '../../../base/io/index.ts'
import { isQuorateError } from '../../../base/util/index.ts'
import type { RaftView } from '../../raft/index.ts'
import type { ScrubSection } from '../../scrub/index.ts'
import {
  removeDamagedLog,
  type SnapshotFile,
  type SnapshotStore,
  type StoredPart,
  type WriteAheadLog,
} from '../../wal/index.ts'
import { type GroupFiles, localGroupFirst } from '../contract/index.ts'
import { type Identity, readIdentity } from '../directory/index.ts'
import { logDirectory } from './open-log.ts'

/** Damage in the log of a node that is being repaired, and the files in which a scrub can look for more. */
export interface NodeDamage {
  /** Groups whose log may lack entries, until their leader has sent them. */
  readonly incompleteGroups: readonly number[]
  /** Paths of the log segments that snapshots are about to replace. */
  readonly damagedSegments: readonly string[]
  sections(): readonly ScrubSection[]
}

/** A replica that has started. */
export interface WatchedReplica {
  readonly group: { readonly number: number; readonly raftView: RaftView }
  readonly snapshots: SnapshotStore
  readonly files?: Pick<GroupFiles<unknown>, 'parts'> | undefined
}

export interface DamageWatchOptions {
  readonly disk: Disk
  readonly time: Time
  readonly logger: Logger
  readonly dataDirectory: string
  readonly log: WriteAheadLog
  readonly identity: Identity
  saveIdentity(): Promise<void>
  readonly store: StoredPart
  hasPeers(): boolean
  isRunning(group: WatchedReplica['group']): boolean
  failed(error: unknown): void
}

const tickMs = 1_000
const ticksPerNote = 5
const ticksPerComplaint = 30
const advice = 'Start the other nodes of these groups. If none of them has the entries, restore a backup.'

/**
 * Follows the repair of a node's log, and lists its files for the scrub.
 *
 * It also keeps the log repairable. Unreadable bytes may have held entries of any group that has no later record, and if that is
 * a local group, the node cannot start. So the ends of the local groups are noted in the log every few seconds while it grows. At
 * a stop, those of all groups are noted, which tells a damaged replica exactly whom it may vote for.
 */
export class DamageWatch implements NodeDamage {
  readonly #options: DamageWatchOptions
  readonly #replicas = new Map<number, WatchedReplica>()
  readonly #incomplete: Set<number>
  #hasOldFiles = true
  #recordsAtNote: number
  #ticks = 0
  #timer: Timer | undefined
  #ticking: Promise<void> = Promise.resolve()
  #isStopped = false

  constructor(options: DamageWatchOptions) {
    const { recovered, gauges } = options.log
    this.#options = options
    this.#incomplete = new Set(
      recovered.filter(({ lostEnd }) => lostEnd !== undefined).map(({ group }) => group),
    )
    this.#recordsAtNote = gauges.recordsWritten
    this.#schedule()
  }

  add(replica: WatchedReplica): void {
    this.#replicas.set(replica.group.number, replica)
    if (replica.group.raftView.hasLostEntries === true) this.#incomplete.add(replica.group.number)
  }

  get incompleteGroups(): readonly number[] {
    return [...this.#incomplete].filter((group) => !this.#isWhole(group))
  }

  get damagedSegments(): readonly string[] {
    return this.#options.log.damage.paths
  }

  sections(): readonly ScrubSection[] {
    const groups = Array.from(this.#replicas.keys(), (number) => ({
      name: `group ${String(number).padStart(10, '0')}`,
      parts: () => this.#partsOf(number),
    }))
    // The log is first: it is small, and any damage in it endangers all groups.
    const shared = (): StoredPart[] => [...this.#options.log.damage.parts(), this.#identityPart()]
    return [
      { name: 'all groups', parts: shared },
      ...groups,
      { name: 'store', parts: () => [this.#options.store] },
    ]
  }

  /** Called after the groups have stopped. `isOrderly`: the node has not failed. */
  async stop(isOrderly: boolean): Promise<void> {
    const { log, hasPeers } = this.#options
    this.#isStopped = true
    this.#timer?.cancel()
    await this.#ticking
    // An error is ignored: without the note, later damage only takes longer to repair.
    if (isOrderly && hasPeers()) await log.noteEnds(() => true).catch(() => undefined)
  }

  #running(number: number): WatchedReplica | undefined {
    const replica = this.#replicas.get(number)
    return replica !== undefined && this.#options.isRunning(replica.group) ? replica : undefined
  }

  #isWhole(number: number): boolean {
    return this.#running(number)?.group.raftView.hasLostEntries === false
  }

  #partsOf(number: number): readonly StoredPart[] {
    const replica = this.#running(number)
    if (replica === undefined) return []
    const snapshots = replica.snapshots.list().map((file) => this.#snapshotPart(replica, file))
    return [...snapshots, ...(replica.files?.parts?.() ?? [])]
  }

  /** Returns the identity file as a part for the scrub. No start can do without it, but a running node can write it again. */
  #identityPart(): StoredPart {
    const { disk, dataDirectory, logger, saveIdentity } = this.#options
    const path = `${dataDirectory}/identity`
    return {
      name: path,
      async check() {
        const found = await readIdentity(disk, dataDirectory).catch((error: unknown) => {
          if (!isQuorateError(error, 'data-damaged')) throw error
        })
        if (found !== undefined) return 'intact'
        logger.log('error', 'identity-damaged', { path })
        await saveIdentity()
        logger.log('info', 'identity-repaired', { path })
        return 'repaired'
      },
    }
  }

  /**
   * Returns a snapshot as a part for the scrub. A damaged one leaves the list. If it was the newest, its group then writes
   * another.
   */
  #snapshotPart({ group, snapshots }: WatchedReplica, file: SnapshotFile): StoredPart {
    const { logger, isRunning } = this.#options
    let isDamaged = false
    return {
      name: file.path,
      async check(pace) {
        if (!isRunning(group)) return 'intact'
        isDamaged ||= !(await snapshots.verify(file, pace))
        if (!isDamaged || !isRunning(group)) return 'intact'
        if ((snapshots.list()[0]?.mark.end.index ?? 0) < file.mark.end.index) return 'damaged'
        await snapshots.prune(1, () => true)
        logger.log('info', 'snapshot-repaired', { group: group.number, path: file.path })
        return 'repaired'
      },
    }
  }

  #schedule(): void {
    if (this.#isStopped) return
    this.#timer = this.#options.time.startTimer(tickMs, () => {
      this.#ticking = this.#tick()
        .catch((error: unknown) => {
          if (!isQuorateError(error, 'disk-full', 'stopped')) this.#options.failed(error)
        })
        .then(() => this.#schedule())
    })
  }

  async #tick(): Promise<void> {
    const { disk, dataDirectory, log, logger, identity, hasPeers } = this.#options
    const { isOutsideCore = false } = identity
    this.#ticks++
    for (const number of this.#replicas.keys())
      if (this.#running(number) === undefined) this.#replicas.delete(number)
    if (this.#incomplete.size > 0) await this.#endLosses()
    if (this.#incomplete.size === 0 && this.#hasOldFiles) {
      await removeDamagedLog({ disk, directory: logDirectory(dataDirectory) })
      this.#hasOldFiles = false
    }
    if (this.#incomplete.size > 0 && this.#ticks % ticksPerComplaint === 0)
      logger.log('error', 'log-not-repaired', { groups: [...this.#incomplete].join(), advice })
    if (this.#ticks % ticksPerNote !== 0 || log.gauges.recordsWritten === this.#recordsAtNote) return
    if (hasPeers()) await log.noteEnds((group) => group >= localGroupFirst || (group === 0 && isOutsideCore))
    this.#recordsAtNote = log.gauges.recordsWritten
  }

  async #endLosses(): Promise<void> {
    const { log, logger } = this.#options
    const whole = [...this.#incomplete].filter((group) => this.#isWhole(group))
    await Promise.all(whole.map((group) => log.endLoss(group)))
    for (const group of whole) this.#incomplete.delete(group)
    if (whole.length > 0) logger.log('info', 'log-repaired', { groups: whole.join() })
    // A dropped replica keeps its lost end in case it returns to this node, and needs no repair until then.
    for (const { group, tombstone, end } of log.recovered) {
      if (tombstone !== undefined && end.index === 0 && this.#running(group) === undefined)
        this.#incomplete.delete(group)
    }
  }
}
