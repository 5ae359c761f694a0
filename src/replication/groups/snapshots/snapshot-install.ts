import type { Logger } from '../../../base/io/index.ts'
import { assert } from '../../../base/util/index.ts'
import type { InstallOperation } from '../../raft/index.ts'
import type { SnapshotStore, WriteAheadLog } from '../../wal/index.ts'
import { type GroupLimits, type StateBackend, type StateMachine, stoppedError } from '../contract/index.ts'
import type {
  Applier,
  Proposals,
  ReplicaComparison,
  StateCondition,
  StorageQueue,
  StoreFlusher,
} from '../log/index.ts'
import type { AppliedMembers } from '../membership/index.ts'
import { loadSnapshot } from './load-snapshot.ts'
import { type SnapshotWriter, snapshotsKept } from './snapshot-writer.ts'

export interface SnapshotInstallOptions<Result> {
  readonly group: number
  readonly logger: Logger
  readonly limits: GroupLimits
  readonly log: WriteAheadLog
  readonly snapshots: SnapshotStore
  readonly backend: StateBackend | undefined
  readonly machine: StateMachine<Result>
  readonly condition: StateCondition
  readonly storage: Pick<StorageQueue, 'awaits'>
  readonly applier: Pick<Applier<Result>, 'replaced'>
  readonly proposals: Pick<Proposals<Result>, 'entriesSkipped'>
  readonly members: Pick<AppliedMembers, 'replace'>
  readonly flusher: Pick<StoreFlusher<Result>, 'settle' | 'replaced'>
  readonly writer: Pick<SnapshotWriter<Result>, 'installed'>
  readonly comparison: Pick<ReplicaComparison, 'stateReplaced'>
  isStopped(): boolean
}

/**
 * Replaces the state by a received snapshot, and also the log unless it continues from there.
 *
 * The storage queue runs an install alone. `condition.isInstalling` is true from before the store changes until every part of the
 * group is at the end of the snapshot. Meanwhile nothing is applied, written to the store, read or saved.
 */
export class SnapshotInstall<Result> {
  readonly #options: SnapshotInstallOptions<Result>

  constructor(options: SnapshotInstallOptions<Result>) {
    this.#options = options
  }

  /** Installs the snapshot of `operation`. Errors: `disk-full`, after which it can be called again; `stopped`. */
  async install(operation: InstallOperation): Promise<void> {
    const { machine, backend, snapshots, log, logger, group, limits } = this.#options
    const { condition, storage, applier, proposals, members, flusher, writer, comparison } = this.#options
    // Not simply the newest file: another snapshot may have arrived while this one waited.
    const file = snapshots.list().find(({ mark }) => mark.end.index === operation.snapshot.end.index)
    assert(file !== undefined, 'the snapshot to install is on the disk')
    condition.beginInstall()
    await condition.marked()
    // After a stop the mark may be missing. The lost state must then stay as it is, so that the next start recognises it again.
    if (this.#options.isStopped()) throw stoppedError()
    await flusher.settle()
    await loadSnapshot({ machine, backend, snapshots, limits }, file, () => {
      if (this.#options.isStopped()) throw stoppedError()
    })
    if (!operation.keepsLog) await log.reset(group, operation.end, operation.hardState)
    const { end, configuration, configurationIndex } = file.mark
    applier.replaced(end)
    proposals.entriesSkipped()
    members.replace(configurationIndex, configuration)
    writer.installed(end.index, operation.keepsLog)
    flusher.replaced(end.index)
    comparison.stateReplaced()
    logger.log('info', 'snapshot-installed', { index: end.index, bytes: file.sizeBytes })
    // This snapshot is kept however many newer ones have arrived, because the log continues from it.
    await snapshots.prune(snapshotsKept, ({ end: { index } }) => index === end.index || storage.awaits(index))
    if (condition.phase === 'lost') {
      await condition.repaired()
      logger.log('info', 'state-repaired', { index: end.index })
    } else condition.replaced()
  }
}
