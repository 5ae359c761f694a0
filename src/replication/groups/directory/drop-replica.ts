import type { Disk, Logger, Time } from '../../../base/io/index.ts'
import type { ClusterId } from '../../../base/util/index.ts'
import { openSnapshotStore, parseName, removeSnapshots, type WriteAheadLog } from '../../wal/index.ts'
import { epochOf } from '../membership/index.ts'
import { clearMark } from './directory-marks.ts'

/**
 * Deletes a replica that does not run. The tombstone comes first: from then on, a start ignores whatever is left and finishes the
 * drop. The log goes last, because only its record needs space on the disk.
 */

export interface StoredReplica {
  readonly disk: Disk
  readonly time: Time
  readonly logger: Logger
  readonly dataDirectory: string
  readonly clusterId: ClusterId
  readonly log: WriteAheadLog
  readonly group: number
}

/** Errors: `disk-full`, after which it can be called again, and those of `deleteFiles`. */
export async function dropReplica(replica: StoredReplica, deleteFiles: () => Promise<void>): Promise<void> {
  const { disk, logger, dataDirectory, log, group } = replica
  await log.beginDrop(group)
  await deleteFiles()
  await removeSnapshots({ disk, directory: `${dataDirectory}/snapshots`, group })
  await clearMark(disk, dataDirectory, `state-lost-${group}`)
  await log.finishDrop(group)
  logger.log('info', 'replica-dropped', { group })
}

/** The groups that have left more than a tombstone. A child that was seeded and never started has only a snapshot. */
export async function storedGroups({ disk, dataDirectory, log }: StoredReplica): Promise<number[]> {
  const directory = `${dataDirectory}/snapshots`
  const names = (await disk.exists(directory)) ? await disk.list(directory) : []
  const inLog = log.recovered.filter(({ tombstone, end }) => tombstone?.isDropping !== false || end.index > 0)
  return [...inLog.map(({ group }) => group), ...names.flatMap((name) => parseName(name)?.group ?? [])]
}

/** The newest epoch in the log and the snapshots of a group that has not run since the start of this node. */
export async function storedEpoch(replica: StoredReplica): Promise<number> {
  const onDisk = replica.log.recovered.find(({ group }) => group === replica.group)
  if (onDisk?.tombstone?.isDropping === true) return 0
  const snapshots = await openSnapshotStore({ ...replica, directory: `${replica.dataDirectory}/snapshots` })
  const known = [...(onDisk?.configurations ?? []), ...snapshots.list().map(({ mark }) => mark)]
  return Math.max(0, ...known.map(({ configuration }) => epochOf(configuration.context)))
}
