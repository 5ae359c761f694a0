import type { Maybe, Protocol, Time } from '../../../base/io/index.ts'
import { isQuorateError } from '../../../base/util/index.ts'
import { type AppendRequest, hasQuorum, type RaftNode } from '../../raft/index.ts'
import type { GroupFiles } from '../contract/index.ts'
import type { DiskCondition } from '../host/index.ts'

export interface SpaceWatchOptions {
  readonly group: number
  readonly protocol: Protocol
  readonly time: Time
  readonly maybe?: Maybe | undefined
  readonly raft: Pick<RaftNode, 'configuration' | 'lastIndex' | 'role'>
  readonly disk: Pick<DiskCondition, 'isFull' | 'measured' | 'reportOutOfSpace' | 'recentWrites'>
  readonly files: Pick<GroupFiles<unknown>, 'discardDeleted'> | undefined
  failed(error: unknown): void
}

/** An entry takes space twice: it is written to the log, and then to the store or the files. */
const copiesOnDisk = 2
/** The pause between two searches for deleted data: `factor` times the duration of the last search, within these bounds. */
const discardPause = { msMin: 2_000, factor: 10, msMax: 30_000 }

/**
 * Keeps a replica from using up the disk with what the others accept, and brings it back when they have deleted data.
 *
 * The replica is _out of space_ while its node has only the reserve for deletions left, and the voters with room are a majority.
 * It then stores no entries and falls behind, so a large topic does not stop the keys and the Redis data of its node.
 *
 * A deletion comes after those entries in the log, and never reaches the replica that way. So a group with files asks its leader
 * what is deleted. Any other group takes a snapshot that is smaller than its state (see `SnapshotWriter.hasRoomFor`).
 */
export class SpaceWatch {
  readonly #options: SpaceWatchOptions
  #discarding: Promise<void> = Promise.resolve()
  #nextDiscardMs = Number.NEGATIVE_INFINITY
  #isStopped = false

  constructor(options: SpaceWatchOptions) {
    this.#options = options
  }

  get isOutOfSpace(): boolean {
    return this.#spareBytes() < 0 && this.#isDispensable()
  }

  /**
   * Returns the part of an append that the replica stores. Undefined: none, which looks to the leader like a lost message.
   * A replica that catches up writes faster than its disk is measured. So it counts the bytes of those entries, and takes only as
   * many as fit. Entries that are not committed yet are not limited: they come at the pace of clients, who may be waiting for
   * this replica.
   */
  admit(request: AppendRequest): AppendRequest | undefined {
    const { entries, previous, commit } = request
    if (entries.length === 0) return request
    if (this.isOutOfSpace) return undefined
    if (commit <= previous.index || !this.#isDispensable()) return request
    const { recentWrites } = this.#options.disk
    const spareBytes = this.#spareBytes()
    let count = 0
    for (const { payload } of entries) {
      if (recentWrites.bytes > spareBytes) break
      recentWrites.add(copiesOnDisk * payload.length)
      count++
    }
    if (count === entries.length) return request
    return count === 0 ? undefined : { ...request, entries: entries.slice(0, count) }
  }

  /** The replica cannot store entries: it neither leads nor accepts commands. */
  get isFull(): boolean {
    return this.#options.disk.isFull || this.isOutOfSpace
  }

  tick(): void {
    const { group, disk, raft, time, files, maybe } = this.#options
    disk.reportOutOfSpace(group, this.isOutOfSpace)
    if (files === undefined || raft.role === 'leader' || time.monotonicMs() < this.#nextDiscardMs) return
    if (this.isFull || maybe?.('discard-deleted')) this.#discarding = this.#discard()
  }

  /** Resolves when no file is being changed. */
  stop(): Promise<void> {
    this.#isStopped = true
    return this.#discarding
  }

  #spareBytes(): number {
    const { disk, protocol } = this.#options
    const { measured } = disk
    return measured === undefined
      ? Number.POSITIVE_INFINITY
      : measured.freeBytes - measured.keptBytes[protocol]
  }

  #isDispensable(): boolean {
    const { disk, raft } = this.#options
    const withRoom = disk.measured?.peersWithRoom ?? []
    // A new replica has no configuration until its first entries arrive.
    return (
      raft.configuration.voters.length > 0 && hasQuorum(raft.configuration, (id) => withRoom.includes(id))
    )
  }

  async #discard(): Promise<void> {
    const { raft, time, files, failed } = this.#options
    const [startMs, { lastIndex }] = [time.monotonicMs(), raft]
    this.#nextDiscardMs = Number.POSITIVE_INFINITY
    try {
      await files?.discardDeleted?.(lastIndex, () => !this.#isStopped && raft.lastIndex === lastIndex)
    } catch (error) {
      if (!isQuorateError(error) || error.code === 'disk-failed') failed(error)
    }
    const { msMin, factor, msMax } = discardPause
    const endMs = time.monotonicMs()
    this.#nextDiscardMs = endMs + Math.min(Math.max(msMin, factor * (endMs - startMs)), msMax)
  }
}
