// Crash recovery for a child without a snapshot: replays the parent's snapshot and log up to the split entry. It needs no peer,
// because this node has applied that entry, so all entries up to it are committed.
import type { Logger } from '../../../base/io/index.ts'
import { isQuorateError, present, QuorateError } from '../../../base/util/index.ts'
import { type Entry, type EntryId, entryKind } from '../../raft/index.ts'
import type { RecoveredGroup, WriteAheadLog } from '../../wal/index.ts'
import type { FlushLimits, Split, StateMachine } from '../contract/index.ts'
import { decodeEnvelope } from '../log/index.ts'
import { loadSnapshot } from './load-snapshot.ts'
import { childBaseAt, saveSeed } from './seeding.ts'
import type { Seeds } from './seeds.ts'

interface ReseedOptions {
  readonly log: WriteAheadLog
  readonly seeds: Seeds
  readonly logger: Logger
  readonly limits: FlushLimits
  /** See `GroupDefinition`. */
  readonly createReplayMachine: (() => StateMachine<unknown>) | undefined
  isStateLost(group: number): Promise<boolean>
}

/** The most bytes of entries that are applied in one turn. */
const readBytesMax = 64 * 1024

/** Finds the children without a snapshot, before any group starts or is dropped. The split entry identifies the parent. */
export async function findUnsavedChildren(log: WriteAheadLog, seeds: Seeds): Promise<void> {
  const groups = log.recovered.filter(({ group, tombstone }) => group > 0 && tombstone?.isDropping !== true)
  for (const { group: child, base } of groups) {
    if (base.index === 0 || (await seeds.openSnapshots(child)).list().length > 0) continue
    for (const parent of groups)
      if (await hasSplitEntry(log, parent, base)) void seeds.addUnsaved(child, parent.group)
  }
}

/**
 * Writes the missing snapshots of a group that is about to start, and of its children. If the parent's data is damaged, the child
 * starts like any group whose snapshots are. Errors: those of the disk.
 */
export async function reseed(group: number, options: ReseedOptions): Promise<void> {
  const { log, seeds, logger } = options
  const onDisk = (number: number): RecoveredGroup =>
    present(
      log.recovered.find((each) => each.group === number),
      'both groups of an interrupted split are in the log',
    )
  for (const { parent, child } of seeds.interrupted(group)) {
    try {
      const bytes = await replaySplit(onDisk(parent), onDisk(child).base, options)
      logger.log('info', 'group-reseeded', { group: parent, child, bytes })
    } catch (error) {
      if (!isQuorateError(error, 'data-damaged')) throw error
      logger.log('error', 'group-not-reseeded', { group: parent, child, cause: error.message })
    }
    seeds.release(child)
  }
}

async function hasSplitEntry(log: WriteAheadLog, parent: RecoveredGroup, base: EntryId): Promise<boolean> {
  if (base.index <= parent.base.index || base.index > parent.end.index) return false
  const { entries } = await log.read(parent.group, base.index, base.index + 1, 0)
  return entries.map(childBaseAt).some(({ term, chain }) => term === base.term && chain === base.chain)
}

/** Replays the parent up to the split entry at `end`, and saves the child's snapshot. Returns its size. */
async function replaySplit(parent: RecoveredGroup, end: EntryId, options: ReseedOptions): Promise<number> {
  const { log, seeds, createReplayMachine, isStateLost } = options
  if (createReplayMachine === undefined || (await isStateLost(parent.group))) throw noBaseError()
  const machine = createReplayMachine()
  const snapshots = await seeds.openSnapshots(parent.group)
  const file = snapshots.list().find(({ mark }) => mark.end.index < end.index)
  const known = parent.configurations.findLast(({ index }) => index < end.index) ?? file?.mark
  if (known === undefined || (file?.mark.end.index ?? 0) < parent.base.index) throw noBaseError()
  if (file !== undefined) await loadSnapshot({ ...options, machine, snapshots, backend: undefined }, file)
  let split: Split | undefined
  while (machine.appliedIndex < end.index) {
    const { entries } = await log.read(parent.group, machine.appliedIndex + 1, end.index + 1, readBytesMax)
    for (const entry of entries) split = apply(machine, entry)
  }
  const mark = { end, configuration: known.configuration, configurationIndex: end.index }
  return saveSeed(seeds, present(split, 'the base of a child is a split entry'), mark)
}

function apply(machine: StateMachine<unknown>, entry: Entry): Split | undefined {
  if (entry.kind === entryKind.command) {
    const { timeMs, command } = decodeEnvelope(entry.payload)
    machine.apply({ index: entry.index, term: entry.term, timeMs, command })
  } else machine.applyNothing(entry)
  return machine.takeSplit?.()
}

function noBaseError(): QuorateError {
  return new QuorateError('data-damaged', 'the parent has no intact state from before the split')
}
