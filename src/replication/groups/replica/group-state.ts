import { type NodeId, QuorateError } from '../../../base/util/index.ts'
import type { EntryId, InstallOperation } from '../../raft/index.ts'
import type { GroupFiles, GroupMarks } from '../contract/index.ts'
import { MoveCopy } from '../host/index.ts'
import {
  Applier,
  type Proposals,
  ReplicaComparison,
  type StateCondition,
  type StorageQueue,
  StoreFlusher,
} from '../log/index.ts'
import { AppliedMembers } from '../membership/index.ts'
import {
  Seeding,
  SnapshotInstall,
  SnapshotOffers,
  SnapshotTransfer,
  SnapshotWriter,
} from '../snapshots/index.ts'
import type { PeerMessage } from '../wire/index.ts'
import type { GroupContext } from './group-context.ts'

export interface GroupStateOptions<Result> extends GroupContext<Result> {
  readonly storage: StorageQueue
  readonly proposals: Proposals<Result>
  /** The store found the disk full, or could write again. */
  diskFull(): void
}

/** The messages that concern snapshots and the comparison of replicas. */
type StateMessage = Extract<
  PeerMessage,
  {
    kind: 'snapshotRequest' | 'snapshotPart' | 'snapshotGone' | 'installSnapshot' | 'stateRequest' | 'digest'
  }
>

/**
 * The state of this replica with the parts that change, save, compare and replace it.
 *
 * - `applier` applies committed entries, `flusher` writes the result to the store, and `writer` saves snapshots.
 * - A replica that is too far behind gets a snapshot: `offers` announces it, `#transfer` moves the file, `#install` loads it.
 * - `#seeding` gives a child its first state.
 * - `comparison` compares digests with the other replicas. A wrong state is discarded and replaced by a snapshot.
 *
 * Everything here runs in the group's turn, except for `install` and `stop`.
 */
export class GroupState<Result> {
  readonly condition: StateCondition
  readonly members: AppliedMembers
  readonly applier: Applier<Result>
  readonly flusher: StoreFlusher<Result>
  readonly writer: SnapshotWriter<Result>
  readonly comparison: ReplicaComparison
  readonly offers: SnapshotOffers
  readonly copy: MoveCopy
  readonly #options: GroupStateOptions<Result>
  readonly #transfer: SnapshotTransfer
  readonly #install: SnapshotInstall<Result>
  readonly #seeding: Seeding | undefined

  constructor(options: GroupStateOptions<Result>) {
    this.#options = options
    const { condition, raft, restore, applied } = options
    this.condition = condition
    this.members = new AppliedMembers({
      ...options,
      configurations: restore.configurations,
      appliedIndex: applied.index,
      updatePeers: options.membersChanged,
    })
    const { members } = this
    const flusher = new StoreFlusher({ ...options, flushed: options.schedule })
    this.flusher = flusher
    const comparison = new ReplicaComparison(options)
    this.comparison = comparison
    const { seeds } = options
    const seeding = seeds && new Seeding({ ...options, seeds, members, flusher })
    this.#seeding = seeding
    const split = seeding?.applied.bind(seeding)
    const applier = new Applier({ ...options, members, comparison, appliedEnd: applied, split })
    this.applier = applier
    this.copy = new MoveCopy(options)
    const transfer = new SnapshotTransfer({
      ...options,
      copy: this.copy,
      complete: options.files && ((...task) => this.#complete(...task)),
      isNeeded: (mark) => this.offers.isNeeded(mark),
      hasRoomFor: (sizeBytes) => !options.space.isOutOfSpace || this.writer.hasRoomFor(sizeBytes),
      received: (file) => options.event(() => this.offers.received(file)),
      sent: (to, result, end) => options.event(() => raft.snapshotSent(to, result, end)),
    })
    this.#transfer = transfer
    const writer = new SnapshotWriter({
      ...options,
      members,
      applier,
      flusher,
      seeding,
      needsLog: (index) => transfer.needsLog(index, (peer) => raft.progress().get(peer)?.match),
      isOnlyForLearners: (index) =>
        [...raft.progress().values()].every(({ isLearner, match }) => isLearner || match >= index),
    })
    this.writer = writer
    this.#install = new SnapshotInstall({ ...options, members, applier, flusher, writer, comparison })
    this.offers = new SnapshotOffers({
      ...options,
      transfer,
      applier,
      writer,
      mayFetch: () => options.files === undefined || !options.space.isOutOfSpace,
    })
    if (options.isStateLost) this.#resumeLost()
  }

  /** The last entry that the state contains. */
  get appliedEnd(): EntryId {
    return this.applier.appliedEnd
  }

  get copiedBytes(): number {
    return this.copy.isArriving ? this.copy.fetchedBytes + this.applier.appliedBytes : 0
  }

  get marks(): GroupMarks {
    return {
      durableAppliedIndex: this.flusher.durableIndex,
      lowWaterMark: this.writer.lowWaterMark,
      configurationIndex: this.condition.isInstalling ? 0 : this.members.index,
    }
  }

  receive(from: NodeId, message: StateMessage): void {
    switch (message.kind) {
      case 'snapshotRequest':
        this.#transfer.serve(from, message).catch((error: unknown) => this.#options.failed(error))
        break
      case 'snapshotPart':
        this.#transfer.part(from, message)
        break
      case 'snapshotGone':
        this.#transfer.gone(from, message.end)
        break
      case 'installSnapshot':
        this.offers.announced(from, message)
        break
      case 'stateRequest':
        this.offers.requested(from, message.leastIndex)
        break
      case 'digest':
        this.comparison.reported(from, message)
    }
  }

  peerLost(id: NodeId): void {
    this.#transfer.peerLost(id)
  }

  tick(): void {
    const { group, seeds, snapshots, files, host } = this.#options
    if (snapshots.list().length > 0) seeds?.release(group)
    this.#transfer.tick()
    this.comparison.tick()
    if (this.condition.phase === 'serving') this.writer.poll()
    if (files === undefined) this.offers.remind(host.disk.measured?.peersWithoutRoom ?? [])
    if (this.condition.needsState) this.offers.requestState()
  }

  async install(operation: InstallOperation): Promise<void> {
    // Wait for the snapshots of children: an install discards the log and the changes of the files, which they still need.
    while (this.#seeding?.writing !== undefined && this.condition.phase === 'serving')
      await this.#seeding.writing
    await this.#install.install(operation)
    this.copy.hasInstalled = true
    this.#options.childrenChanged?.()
  }

  /** Discards the state if a majority of the voters has another one. Returns true if it did. */
  discardIfWrong(): boolean {
    const { storage, logger } = this.#options
    if (this.condition.phase !== 'serving' || storage.hasInstall) return false
    const cause = this.comparison.judge()
    if (cause === undefined) return false
    const { index } = this.appliedEnd
    logger.log('error', 'state-wrong', { applied: index, cause })
    this.condition.lose(index, () => this.#makeUnreadable())
    this.#drop()
    return true
  }

  /** Resolves when nothing uses the store or writes to the disk any more, and the state is durable if possible. */
  async stop(): Promise<void> {
    this.applier.stop()
    this.#seeding?.stop()
    this.flusher.rejectWaiting()
    // Stop the condition first. It then gives up a mark that a full disk refuses, so an install that waits for the mark ends too.
    const isMarked = this.condition.stop()
    await Promise.all([this.#options.storage.settle(), this.writer.settle(), this.#transfer.stop(), isMarked])
    await this.#seeding?.writing
    await this.flusher.drain()
  }

  /** Fetches the files that a received snapshot refers to. */
  async #complete(...task: Parameters<GroupFiles<unknown>['complete']>): Promise<void> {
    const { files, storage } = this.#options
    // Nothing is fetched during an install, which cuts all files to the lengths that its own snapshot names.
    if (storage.hasInstall)
      throw new QuorateError('change-in-progress', 'another snapshot is being installed')
    await files?.complete(...task)
  }

  #resumeLost(): void {
    const { logger, machine } = this.#options
    const { index } = this.appliedEnd
    logger.log('warn', 'state-missing', { logBase: index })
    this.condition.resumeLost(index)
    this.#drop()
    machine.beginRestore()
  }

  /** Forgets everything that was made from the state. */
  #drop(): void {
    const { snapshots, raft } = this.#options
    for (const file of [...snapshots.list()]) snapshots.forget(file)
    this.#transfer.stateLost()
    this.applier.stateLost()
    raft.stateLost()
  }

  async #makeUnreadable(): Promise<void> {
    await this.flusher.settle()
    this.#options.machine.beginRestore()
  }
}
