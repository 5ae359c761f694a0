import type { DiskFile, Time } from '../../base/io/index.ts'
import { contentEnd, equalBytes, isQuorateError, present } from '../../base/util/index.ts'
import { type Configuration, chainOf, decodeConfiguration, type EntryId } from '../raft/index.ts'
import { damaged } from './damage.ts'
import { decodeGroupTable, encodeGroupTable, GroupLog } from './group-log.ts'
import type { JournalPosition, SavedState } from './hard-state-file.ts'
import { isEntryKind, RecordHeader, recordHeaderBytes, recordKind, recordSeed } from './record.ts'
import { SegmentReader } from './segment-reader.ts'
import type { Segment, SegmentedLog } from './segmented-log.ts'

export interface IndexedConfiguration {
  readonly index: number
  readonly configuration: Configuration
}

export interface Recovery {
  readonly groups: Map<number, GroupLog>
  readonly configurations: ReadonlyMap<number, readonly IndexedConfiguration[]>
  /** Positions in the newest segment: the end of what is durable, of the valid records, and of the bytes that are not zero. */
  readonly places: { readonly durableEnd: number; readonly end: number; readonly dirtyEnd: number }
  /** Set if there is a torn tail to cut. */
  readonly cut: Tail | undefined
}

export interface RecoverySources {
  readonly segmentedLog: SegmentedLog
  readonly time: Time
  readonly states: readonly SavedState[]
  readonly hardStatePath: string
}

const chunkBytes = 1024 * 1024

/**
 * Reads all segments and returns the logs of all groups. Writes nothing. Errors: `data-damaged`, `format-unsupported`, and those
 * of the disk.
 */
export async function recover(sources: RecoverySources): Promise<Recovery> {
  const { segmentedLog, time, states, hardStatePath } = sources
  const replay = new Replay()
  if (segmentedLog.isNew) {
    // A new segment holds only zeros. Reading them would be most of the work of starting a node in memory.
    const { start } = segmentedLog.newest
    const places = { durableEnd: start, end: start, dirtyEnd: start }
    return { groups: replay.groups, configurations: replay.configurations, places, cut: undefined }
  }
  for (const state of states) {
    const group = replay.groupOf(state.group)
    group.hardState = state.hardState
    group.endBeforeCut = state.endBeforeCut
    group.tombstone = state.tombstone
    group.lostEnd = state.lostEnd
  }
  for (const segment of segmentedLog.segments) {
    await replay.readPreamble(segmentedLog, segment)
    if (segment !== segmentedLog.newest) await replay.readClosed(segmentedLog, segment, time)
  }
  const { places, cut } = await readNewest(sources, replay)
  for (const group of replay.groups.values()) {
    // A released entry was committed, and so was everything that a snapshot replaced.
    const commit = Math.max(group.hardState.commit, group.base.index)
    group.hardState = { ...group.hardState, commit }
    checkGroup(group, hardStatePath, present(segmentedLog.segments[0], 'there is a segment'))
    if (cut !== undefined) {
      const known = Math.max(group.end.index, cut.indexes.get(group.group) ?? 0)
      group.endBeforeCut = Math.max(group.endBeforeCut ?? 0, known + cut.entriesMax)
    }
  }
  return { groups: replay.groups, configurations: replay.configurations, places, cut }
}

/**
 * Finds the end of the records in the newest segment, and decides whether the bytes after it are clean, corrupt or a torn tail.
 * They are corrupt if they were durable, which is known from the synced-through position of a later record or of a hard state.
 * Otherwise only the last batch can be affected, and its tail is cut.
 */
async function readNewest(
  sources: RecoverySources,
  replay: Replay,
): Promise<{ places: Recovery['places']; cut: Tail | undefined }> {
  const segment = sources.segmentedLog.newest
  const file = await sources.segmentedLog.openReader(segment)
  try {
    const read = await replay.readRecords(file, segment, segment.size, sources.time)
    const { end, lastBatch } = read
    const saved = newestPosition(sources.states)
    const savedPosition = saved.sequence === segment.sequence ? saved.position : 0
    // A hard state synced through exactly `end` was saved by a recovery that has already cut the rest of the batch.
    const batchEnd = savedPosition === end ? end : lastBatch.batchEnd
    const tail = await inspectTail(file, segment, { end, batchEnd })
    for (const group of tail.indexes.keys()) replay.groupOf(group)
    if (saved.sequence > segment.sequence) {
      throw damaged(
        segment.path,
        { first: segment.size, end: segment.size },
        'the next segment is missing, although it held durable entries',
      )
    }
    if (Math.max(tail.syncedThrough, savedPosition) > end) {
      const range = { first: end, end: tail.nextValid ?? Math.max(savedPosition, end + 1) }
      throw damaged(segment.path, range, 'records that were durable are damaged')
    }
    const places = { durableEnd: lastBatch.syncedThrough, end, dirtyEnd: tail.dirtyEnd }
    return { places, cut: tail.lostEnd > end ? tail : undefined }
  } finally {
    await file.close()
  }
}

export function newestPosition(states: readonly SavedState[]): JournalPosition {
  let newest: JournalPosition = { sequence: 0, position: 0 }
  for (const { syncedThrough } of states) {
    const { sequence, position } = syncedThrough
    if (sequence > newest.sequence || (sequence === newest.sequence && position > newest.position)) {
      newest = syncedThrough
    }
  }
  return newest
}

function checkGroup(group: GroupLog, hardStatePath: string, oldest: Segment): void {
  const { end, hardState } = group
  if (!group.isComplete) {
    const from = `the entries of group ${group.group} from index ${group.base.index + 1} on are missing`
    const what = `${from}: an older segment was removed, or the first record of this one is damaged`
    throw damaged(oldest.path, { first: 0, end: oldest.start }, what)
  }
  if (end.term > hardState.term || hardState.commit > end.index) {
    const here = `group ${group.group} has term ${hardState.term} and commit ${hardState.commit} here`
    const what = `${here}, but its log ends at index ${end.index} of term ${end.term}`
    throw damaged(hardStatePath, { first: 0, end: 0 }, what)
  }
}

/** Builds the logs of the groups from the records, in the order in which they were written. */
class Replay {
  readonly groups = new Map<number, GroupLog>()
  readonly configurations = new Map<number, IndexedConfiguration[]>()
  #isFirst = true

  groupOf(id: number): GroupLog {
    let group = this.groups.get(id)
    if (group === undefined) {
      group = new GroupLog(id)
      this.groups.set(id, group)
    }
    return group
  }

  /** Starts from the group table of the oldest segment. Checks that the other tables match the records before them. */
  async readPreamble(segmentedLog: SegmentedLog, segment: Segment): Promise<void> {
    const preamble = await segmentedLog.readPreamble(segment)
    const range = { first: 0, end: segment.start }
    if (!this.#isFirst) {
      if (equalBytes(preamble, encodeGroupTable(this.groups))) return
      throw damaged(segment.path, range, 'its group table does not match the segments before it')
    }
    this.#isFirst = false
    try {
      for (const { group, base, end } of decodeGroupTable(preamble)) this.groupOf(group).restore(base, end)
    } catch (error) {
      if (isQuorateError(error)) throw damaged(segment.path, range, error.message)
      throw error
    }
  }

  async readClosed(segmentedLog: SegmentedLog, segment: Segment, time: Time): Promise<void> {
    const file = await segmentedLog.openReader(segment)
    try {
      const { end } = await this.readRecords(file, segment, segment.end, time)
      if (end !== segment.end) {
        const range = { first: end, end: segment.end }
        throw damaged(segment.path, range, 'a record of a closed segment is damaged')
      }
    } finally {
      await file.close()
    }
  }

  /** Applies the valid records up to `limit`. `lastBatch` belongs to the last of them; it is empty if there are none. */
  async readRecords(
    file: DiskFile,
    segment: Segment,
    limit: number,
    time: Time,
  ): Promise<{ end: number; lastBatch: { syncedThrough: number; batchEnd: number } }> {
    const reader = new SegmentReader(file, {
      checksum: segment.checksum,
      first: segment.start,
      limit,
      chunkBytes,
    })
    let lastBatch = { syncedThrough: segment.start, batchEnd: segment.start }
    let yieldAt = segment.start + chunkBytes
    while (await reader.next()) {
      const { header } = reader
      this.#replay(reader, segment)
      if (header.syncedThrough !== lastBatch.syncedThrough || header.batchEnd !== lastBatch.batchEnd) {
        lastBatch = { syncedThrough: header.syncedThrough, batchEnd: header.batchEnd }
      }
      if (reader.position >= yieldAt) {
        yieldAt = reader.position + chunkBytes
        await time.yieldTurn()
      }
    }
    return { end: reader.position, lastBatch }
  }

  #replay(reader: SegmentReader, segment: Segment): void {
    const { header } = reader
    const group = this.groupOf(header.group)
    const end: EntryId = { index: header.index, term: header.term, chain: header.chain }
    if (!isConsistent(group, header)) {
      const range = { first: reader.recordStart, end: reader.position }
      throw damaged(segment.path, range, 'a record does not follow from the records before it')
    }
    if (isEntryKind(header.kind)) {
      const size = reader.position - reader.recordStart
      group.append(end, { sequence: segment.sequence, start: reader.recordStart, size })
      if (header.kind === recordKind.configuration) {
        this.#configurationsOf(header.group).push({
          index: header.index,
          configuration: decodeConfiguration(reader.payload()),
        })
      }
      return
    }
    if (header.kind === recordKind.release) {
      group.release(end)
      return
    }
    const kept = this.#configurationsOf(header.group).filter(({ index }) => index <= header.index)
    this.configurations.set(header.group, kept)
    if (header.kind === recordKind.truncate) group.truncate(end)
    else group.reset(end)
  }

  #configurationsOf(group: number): IndexedConfiguration[] {
    let found = this.configurations.get(group)
    if (found === undefined) {
      found = []
      this.configurations.set(group, found)
    }
    return found
  }
}

/** Whether the record can follow the ones before it. If not, files were mixed up, or this program wrote a wrong record. */
export function isConsistent(group: GroupLog, header: RecordHeader): boolean {
  const { base, end } = group
  const { kind, index, term, payloadChecksum } = header
  if (isEntryKind(kind)) {
    if (index !== end.index + 1 || term < end.term) return false
    return header.chain === chainOf(end.chain, { group: group.group, index, term, kind, payloadChecksum })
  }
  return kind === recordKind.reset || (base.index <= index && index <= end.index)
}

// ---- the tail of the newest segment -----------------------------------------------------------------------

/** The content of the newest segment after `end`, the first position without a valid record. */
export interface Tail {
  /** The highest synced-through position in the records after `end`; 0 if there are none. */
  readonly syncedThrough: number
  /** Start of the first valid record after `end`. */
  readonly nextValid: number | undefined
  /** All bytes from here on are zero. */
  readonly dirtyEnd: number
  /** The end of the bytes that may have held records. Equals `end` if no record is missing. */
  readonly lostEnd: number
  /** Upper limit for the number of entries in the unreadable bytes. */
  readonly entriesMax: number
  /** The highest index of each group in the records after `end`. */
  readonly indexes: ReadonlyMap<number, number>
}

/** Searches for valid records after `end`. `batchEnd` is the end of the batch that the last valid record belongs to. */
export async function inspectTail(
  file: DiskFile,
  segment: Segment,
  places: { end: number; batchEnd: number },
): Promise<Tail> {
  const { end } = places
  const dirtyEnd = await findDirtyEnd(file, end, segment.size)
  const bytes = new Uint8Array(dirtyEnd - end)
  await file.read(end, bytes)
  const view = new DataView(bytes.buffer)
  const header = new RecordHeader()
  const indexes = new Map<number, number>()
  let syncedThrough = 0
  let nextValid: number | undefined
  let lostEnd = Math.max(end, places.batchEnd, dirtyEnd)
  let readableBytes = 0
  for (let at = 0; at + recordHeaderBytes <= bytes.length;) {
    if (!header.decode(bytes, view, at, recordSeed(segment.checksum, end + at))) {
      at++
      continue
    }
    if (at > 0) nextValid ??= end + at
    syncedThrough = Math.max(syncedThrough, header.syncedThrough)
    lostEnd = Math.max(lostEnd, header.batchEnd)
    if (isEntryKind(header.kind)) {
      indexes.set(header.group, Math.max(indexes.get(header.group) ?? 0, header.index))
    }
    const size = recordHeaderBytes + header.payloadBytes
    readableBytes += size
    at += size
  }
  const entriesMax = Math.ceil(Math.max(0, lostEnd - end - readableBytes) / recordHeaderBytes)
  return { syncedThrough, nextValid, dirtyEnd, lostEnd, entriesMax, indexes }
}

async function findDirtyEnd(file: DiskFile, first: number, size: number): Promise<number> {
  const chunk = new Uint8Array(Math.min(chunkBytes, Math.max(0, size - first)))
  let dirtyEnd = first
  for (let position = first; position < size; position += chunk.length) {
    const count = await file.read(position, chunk.subarray(0, Math.min(chunk.length, size - position)))
    const end = contentEnd(chunk.subarray(0, count))
    if (end > 0) dirtyEnd = position + end
    if (count < chunk.length) break
  }
  return dirtyEnd
}
