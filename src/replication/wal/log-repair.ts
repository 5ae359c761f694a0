/** Replaces a damaged log by one with everything that could be read. Other replicas must send the rest. */
import { isQuorateError, present, QuorateError } from '../../base/util/index.ts'
import { type Configuration, chainOf, type Entry, type EntryId } from '../raft/index.ts'
import { withoutAdvice } from './damage.ts'
import { HardStateFile, hardStateName, type SavedState } from './hard-state-file.ts'
import type { WriteAheadLog, WriteAheadLogOptions } from './log-contract.ts'
import { type Salvage, salvageLog } from './log-salvage.ts'
import { diskOfNewLog, swapLogs } from './log-swap.ts'
import { readEntries } from './read-entries.ts'
import type { SalvagedGroup } from './salvaged-group.ts'
import { openWriteAheadLog } from './write-ahead-log.ts'

/** What a repair must know about the groups, and cannot read from the log. */
export interface OtherCopies {
  /** Returns the end of an intact snapshot of the group with an index from `first` to `last`, or undefined. */
  findSnapshot(group: number, first: number, last: number): Promise<EntryId | undefined>
  /** Whether another node has the entries of the group. `configuration` is the last one that the log still has. */
  isReplicated(group: number, configuration: Configuration | undefined): Promise<boolean>
  /** Whether this node has peers at all. `configuration` is that of group 0. */
  hasPeers(configuration: Configuration | undefined): Promise<boolean>
}

const copyBytes = 4 * 1024 * 1024

/**
 * Like `openWriteAheadLog`, but damage in the segments is repaired if each entry that it may have cost has another copy. A group
 * that lost entries keeps its term and vote, and gets a `lostEnd`. Otherwise the error is `data-damaged`, and no file changes.
 */
export async function openRepairedLog(
  options: WriteAheadLogOptions,
  copies: OtherCopies,
): Promise<WriteAheadLog> {
  try {
    return await openWriteAheadLog(options)
  } catch (error) {
    if (!isQuorateError(error, 'data-damaged')) throw error
    await repair(options, copies, error)
  }
  return await openWriteAheadLog(options)
}

async function repair(
  options: WriteAheadLogOptions,
  copies: OtherCopies,
  cause: QuorateError,
): Promise<void> {
  const salvage = await salvageLog(options)
  const configuration = salvage?.groups.find(({ saved }) => saved.group === 0)?.configuration
  if (salvage === undefined || !(await copies.hasPeers(configuration))) throw cause
  const needed = salvage.groups.filter(({ saved }) => saved.tombstone?.isDropping !== true)
  for (const group of needed) {
    const { saved, lastMissingIndex: first, end } = group
    const snapshot =
      first === undefined ? undefined : await copies.findSnapshot(saved.group, first, end.index)
    if (snapshot !== undefined) group.release(snapshot)
    if (!group.isAffected || (await copies.isReplicated(saved.group, group.configuration))) continue
    const text = `entries of group ${saved.group} may be lost, and no other node has that group: ${cause.message}`
    throw new QuorateError('data-damaged', text, { cause })
  }
  const groups = needed.filter(({ isAffected }) => isAffected).map(({ saved }) => saved.group)
  options.logger.log('error', 'log-damaged', { cause: withoutAdvice(cause), incompleteGroups: groups.join() })
  await writeNewLog(options, salvage, needed)
  await swapLogs(options)
}

async function writeNewLog(
  old: WriteAheadLogOptions,
  salvage: Salvage,
  needed: readonly SalvagedGroup[],
): Promise<void> {
  const options = { ...old, disk: diskOfNewLog(old.disk), logger: { log: () => undefined }, maybe: undefined }
  // The new journal continues the numbers of the old one. The peers would take a position that goes back for an old copy of the
  // disk.
  const sequences = [...salvage.segments, ...salvage.groups.map(({ saved }) => saved.syncedThrough)]
  const firstSequence = 1 + Math.max(0, ...sequences.map(({ sequence }) => sequence))
  const log = await openWriteAheadLog({ ...options, firstSequence })
  try {
    for (const group of needed) await copyEntries(old, salvage, group, log)
  } finally {
    await log.close()
  }
  const path = `${options.directory}/${hardStateName}`
  const { file, states } = await HardStateFile.open(options.disk, path, { ...options, create: false })
  const syncedThrough = states[0]?.syncedThrough ?? { sequence: 0, position: 0 }
  await file
    .save(salvage.groups.map((group) => ({ ...stateOf(group, salvage), syncedThrough })))
    .finally(() => file.close())
}

async function copyEntries(
  { disk }: WriteAheadLogOptions,
  { segments }: Salvage,
  { saved, kept, isAffected }: SalvagedGroup,
  log: WriteAheadLog,
): Promise<void> {
  const { group } = saved
  const hardState = { ...saved.hardState, commit: 0 }
  const files = { segments, openReader: ({ path }: { path: string }) => disk.open(path, { create: false }) }
  if (kept.base.index > 0) await log.reset(group, kept.base, hardState)
  for (let last = kept.base; last.index < kept.end.index;) {
    const range = { first: last.index + 1, end: kept.end.index + 1, bytesMax: copyBytes }
    const { entries } = await readEntries(files, kept, range)
    // A truncation that was lost in a gap can leave old entries that do not follow the new base. These are not copied.
    if (isAffected && !follows(group, last, entries[0])) return
    await log.write({ group, hardState, truncateAfter: undefined, entries })
    last = present(entries.at(-1), 'a read returns an entry')
  }
}

function follows(group: number, previous: EntryId, entry: Entry | undefined): boolean {
  return entry !== undefined && chainOf(previous.chain, { ...entry, group }) === entry.chain
}

function stateOf(group: SalvagedGroup, { cut }: Salvage): SavedState {
  const { saved, end, isAffected, lostEnd } = group
  // The kept entries may be some that a lost truncation had removed, so only the leader can say which are committed.
  const hardState = isAffected ? { ...saved.hardState, commit: 0 } : saved.hardState
  const cutEnd = cut && Math.max(end.index, cut.indexes.get(saved.group) ?? 0) + cut.entriesMax
  const endBeforeCut = cutEnd === undefined ? saved.endBeforeCut : Math.max(cutEnd, saved.endBeforeCut ?? 0)
  return { ...saved, hardState, endBeforeCut, lostEnd }
}
