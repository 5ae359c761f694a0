/**
 * Opens the write-ahead log: reads the hard states, recovers the journal, and makes everything that was read durable again.
 * The open log is a `Journal`. index.ts has the terms and the invariants.
 */
import { damaged } from './damage.ts'
import { HardStateFile, hardStateName, type SavedState } from './hard-state-file.ts'
import { Journal } from './journal.ts'
import type { RecoveredGroup, WriteAheadLog, WriteAheadLogOptions } from './log-contract.ts'
import { type Recovery, recover } from './log-recovery.ts'
import { continueSwap } from './log-swap.ts'
import { openSegmentedLog, type SegmentedLog } from './segmented-log.ts'

/**
 * Opens the write-ahead log in `directory`, or creates one if the directory is empty. The caller must hold the directory lock.
 * Errors: `data-damaged` (names the file, the bytes and the remedy), `data-wrong-cluster`, `format-unsupported`, and those of the
 * disk.
 */
export async function openWriteAheadLog(options: WriteAheadLogOptions): Promise<WriteAheadLog> {
  const { disk, directory, time } = options
  await disk.makeDirectory(directory)
  await continueSwap(options)
  const names = await disk.list(directory)
  const hasSegments = names.some((name) => name.endsWith('.wal'))
  const hasHardState = names.includes(hardStateName)
  const hardStatePath = `${directory}/${hardStateName}`
  if (hasSegments && !hasHardState) {
    throw damaged(hardStatePath, { first: 0, end: 0 }, 'the file with terms and votes is missing')
  }
  const { file: hardStates, states } = await HardStateFile.open(disk, hardStatePath, {
    clusterId: options.clusterId,
    nodeId: options.nodeId,
    create: !hasHardState,
  })
  let segmentedLog: SegmentedLog | undefined
  try {
    if (!hasSegments && states.length > 0) {
      throw damaged(
        directory,
        { first: 0, end: 0 },
        'there are hard states but no segments: the log was removed',
      )
    }
    // This syncs the directory before it creates a segment. So the name of the hard-state file is durable first.
    segmentedLog = await openSegmentedLog(options)
    const recovery = await recover({ segmentedLog, time, states, hardStatePath })
    await makeDurable(segmentedLog, hardStates, recovery)
    logRecovery(options, recovery, segmentedLog)
    return new Journal({ options, segmentedLog, hardStates, recovery, recovered: recoveredOf(recovery) })
  } catch (error) {
    await segmentedLog?.close()
    await hardStates.close()
    throw error
  }
}

/**
 * Writes the last batch and both copies of each hard state again. After a failed sync the page cache can hold bytes that the disk
 * does not have, and only these may be affected.
 *
 * `endBeforeCut` is saved before the torn tail is cut. A crash in between finds the tail again.
 */
async function makeDurable(
  segmentedLog: SegmentedLog,
  hardStates: HardStateFile,
  recovery: Recovery,
): Promise<void> {
  const { groups, places, cut } = recovery
  const stateOf = (position: number): SavedState[] =>
    [...groups.values()].map(({ group, hardState, endBeforeCut, tombstone, lostEnd }) => ({
      group,
      hardState,
      endBeforeCut,
      tombstone,
      lostEnd,
      syncedThrough: { sequence: segmentedLog.newest.sequence, position },
    }))
  if (cut !== undefined) await hardStates.save(stateOf(places.durableEnd))
  await segmentedLog.rewriteTail(places)
  await hardStates.save(stateOf(places.end))
}

export function recoveredOf(recovery: Recovery): RecoveredGroup[] {
  const { groups, configurations } = recovery
  return [...groups.values()]
    .sort((left, right) => left.group - right.group)
    .map((log) =>
      log.recovered((configurations.get(log.group) ?? []).filter(({ index }) => index > log.base.index)),
    )
}

function logRecovery(options: WriteAheadLogOptions, recovery: Recovery, segmentedLog: SegmentedLog): void {
  const { groups, places, cut } = recovery
  const fields = { segments: segmentedLog.segments.length, groups: groups.size, end: places.end }
  if (cut === undefined) options.logger.log('info', 'log-opened', fields)
  else {
    options.logger.log('warn', 'log-tail-cut', {
      ...fields,
      path: segmentedLog.newest.path,
      lostBytes: cut.lostEnd - places.end,
    })
  }
}
