import type { Disk, Time } from '../../base/io/index.ts'
import { present, QuorateError } from '../../base/util/index.ts'
import type { Entry } from '../raft/index.ts'
import { HardStateFile } from './hard-state-file.ts'
import type { RecoveredGroup, WriteAheadLogOptions } from './log-contract.ts'
import { recover } from './log-recovery.ts'
import { readEntries } from './read-entries.ts'
import { openSegmentedLog } from './segmented-log.ts'
import { recoveredOf } from './write-ahead-log.ts'

/** The log of a node that does not run. */
export interface StoppedLog {
  readonly recovered: readonly RecoveredGroup[]
  /** As `WriteAheadLog.read`. */
  read(group: number, first: number, end: number, bytesMax: number): Promise<readonly Entry[]>
  close(): Promise<void>
}

export interface StoppedLogOptions
  extends Pick<WriteAheadLogOptions, 'directory' | 'clusterId' | 'nodeId' | 'logger'> {
  readonly disk: Disk
  readonly time: Time
}

/**
 * Opens a log only to read it. Nothing is written. If the node has left a torn tail, the entries end before it. The caller holds
 * the lock of the directory. Errors: as `openWriteAheadLog`.
 */
export async function openStoppedLog(options: StoppedLogOptions): Promise<StoppedLog> {
  const { directory, time } = options
  const disk = readOnly(options.disk)
  const hardStatePath = `${directory}/hard-state`
  const { file, states } = await HardStateFile.open(disk, hardStatePath, { ...options, create: false })
  await file.close()
  const names = await disk.list(directory)
  if (!names.some((name) => name.endsWith('.wal'))) {
    throw new QuorateError('data-damaged', `${directory} has no files of the log`)
  }
  const segmentedLog = await openSegmentedLog({ ...options, disk, segmentBytesMax: 2 ** 20 })
  try {
    const recovery = await recover({ segmentedLog, time, states, hardStatePath })
    return {
      recovered: recoveredOf(recovery),
      async read(number, first, end, bytesMax) {
        const group = present(recovery.groups.get(number), 'the group has a log')
        return (await readEntries(segmentedLog, group, { first, end, bytesMax })).entries
      },
      close: () => segmentedLog.close(),
    }
  } catch (error) {
    await segmentedLog.close()
    throw error
  }
}

/** Returns a view of the disk that changes nothing. Removals and syncs, with which a normal open cleans up, do nothing. */
function readOnly(disk: Disk): Disk {
  const refuse = (): Promise<never> =>
    Promise.reject(new QuorateError('disk-failed', 'this disk is only read'))
  return {
    open: (path) => disk.open(path, { create: false }),
    list: (directory) => disk.list(directory),
    exists: (path) => disk.exists(path),
    freeBytes: (path) => disk.freeBytes(path),
    remove: async () => undefined,
    syncDirectory: async () => undefined,
    makeDirectory: refuse,
    rename: refuse,
    removeTree: refuse,
  }
}
