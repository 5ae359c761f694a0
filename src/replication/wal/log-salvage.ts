/** What could be read from a journal that recovery has refused, and what each group has lost. */
import type { DiskFile } from '../../base/io/index.ts'
import { decodeConfiguration } from '../raft/index.ts'
import { decodeGroupTable } from './group-log.ts'
import { HardStateFile, hardStateName, type SavedState } from './hard-state-file.ts'
import type { WriteAheadLogOptions } from './log-contract.ts'
import { inspectTail, newestPosition, type Tail } from './log-recovery.ts'
import { isEntryKind, type RecordHeader, recordHeaderBytes, recordKind } from './record.ts'
import { type RecordPlace, SalvagedGroup } from './salvaged-group.ts'
import { findRecord, findSegments, mendHeader, type SalvagedSegment } from './salvaged-segments.ts'
import { SegmentReader } from './segment-reader.ts'

export interface Salvage {
  readonly segments: readonly SalvagedSegment[]
  readonly groups: readonly SalvagedGroup[]
  /** Set if the journal also has a torn tail. */
  readonly cut: Tail | undefined
}

const chunkBytes = 1024 * 1024

/**
 * Reads a damaged journal, and writes nothing. Returns undefined if damaged bytes and missing segments do not explain the files,
 * because then nobody knows which of them are right. Errors: `data-damaged` for the hard states, `data-wrong-cluster`,
 * `format-unsupported`, and those of the disk.
 */
export async function salvageLog(options: WriteAheadLogOptions): Promise<Salvage | undefined> {
  const { disk, directory } = options
  const path = `${directory}/${hardStateName}`
  if (!(await disk.exists(path))) return undefined
  const { file, states } = await HardStateFile.open(disk, path, { ...options, create: false })
  await file.close()
  const segments = await findSegments(options)
  if (segments === undefined) return undefined
  const scan = new Scan(options, states)
  // The scan begins with a gap, because the segments before the oldest one were removed.
  scan.gap()
  for (const segment of segments) await scan.read(segment, segment === segments.at(-1))
  const groups = [...scan.groups.values()]
  const fitsHardState = ({ saved: { hardState }, end, isAffected }: SalvagedGroup): boolean =>
    end.term <= hardState.term && (isAffected || hardState.commit <= end.index)
  return scan.isConsistent && groups.every(fitsHardState) ? { segments, groups, cut: scan.cut } : undefined
}

class Scan {
  readonly groups: ReadonlyMap<number, SalvagedGroup>
  isConsistent = true
  cut: Tail | undefined
  readonly #options: WriteAheadLogOptions
  readonly #saved: SavedState['syncedThrough']
  /** End of the batch of the last record. */
  #batchEnd = 0

  constructor(options: WriteAheadLogOptions, states: readonly SavedState[]) {
    this.#options = options
    this.#saved = newestPosition(states)
    this.groups = new Map(states.map((state) => [state.group, new SalvagedGroup(state)]))
  }

  gap(): void {
    for (const group of this.groups.values()) group.gap()
  }

  async read(segment: SalvagedSegment, isLastFile: boolean): Promise<void> {
    if (segment.preamble === undefined) this.gap()
    else this.#table(segment.preamble)
    const isNewest = isLastFile && this.#saved.sequence <= segment.sequence
    if (segment.size > 0) {
      const file = await this.#options.disk.open(segment.path, { create: false })
      await this.#readRecords(file, segment, isNewest).finally(() => file.close())
    }
    // Records may be missing if the segment has no known checksum (`start` is 0) or end. Without this gap, the unreadable records
    // of the newest segment would pass for a torn tail.
    if (segment.start === 0 || (!isNewest && !segment.isEndKnown)) this.gap()
  }

  async #readRecords(file: DiskFile, segment: SalvagedSegment, isNewest: boolean): Promise<void> {
    const { checksum, start: first, end: limit, sequence } = segment
    const reader = new SegmentReader(file, { checksum, first, limit, chunkBytes })
    let durableEnd = isNewest ? undefined : limit
    this.#batchEnd = first
    while (reader.position < limit) {
      if (await reader.next()) {
        const { header, recordStart: start, position } = reader
        this.#record(header, { sequence, start, size: position - start })
        const group = this.groups.get(header.group)
        if (header.kind === recordKind.configuration && group !== undefined)
          group.configuration = decodeConfiguration(reader.payload())
        continue
      }
      const { position } = reader
      const savedEnd = this.#saved.sequence === sequence ? this.#saved.position : 0
      // As in recovery: a hard state with this very position was saved after the rest of the batch had been cut.
      const places = { end: position, batchEnd: savedEnd === position ? position : this.#batchEnd }
      durableEnd ??= Math.max((await inspectTail(file, segment, places)).syncedThrough, savedEnd)
      if (position >= durableEnd) {
        const tail = await inspectTail(file, segment, places)
        if (tail.lostEnd > position) this.cut = tail
        return
      }
      reader.position = await this.#skip(file, segment, position)
      await this.#options.time.yieldTurn()
    }
    // The newest file was cut short.
    if (isNewest && this.#saved.sequence === sequence && this.#saved.position > limit) this.gap()
  }

  /** Passes the damage at `position`. Returns where a record may follow. */
  async #skip(file: DiskFile, segment: SalvagedSegment, position: number): Promise<number> {
    const header = await mendHeader(file, segment, position)
    if (header === undefined) {
      this.gap()
      return await findRecord(file, segment, position + 1)
    }
    for (const group of this.groups.values()) group.skip()
    this.#record(header, undefined)
    return position + recordHeaderBytes + header.payloadBytes
  }

  #record(header: RecordHeader, place: RecordPlace | undefined): void {
    const { kind, index, term, chain } = header
    // Every group with a record has a hard state, because its term is saved before its first record.
    const group = this.groups.get(header.group)
    this.#batchEnd = header.batchEnd
    if (group === undefined) this.isConsistent = false
    else if (isEntryKind(kind)) this.#expect(group.entry(header, place))
    else if (kind === recordKind.truncate) this.#expect(group.truncate({ index, term, chain }))
    else if (kind === recordKind.release) this.#expect(group.release({ index, term, chain }))
    else group.reset({ index, term, chain })
  }

  #table(preamble: Uint8Array): void {
    const rows = new Map(decodeGroupTable(preamble).map((row) => [row.group, row]))
    for (const number of rows.keys()) this.#expect(this.groups.has(number))
    for (const [number, group] of this.groups) this.#expect(group.table(rows.get(number)))
  }

  #expect(holds: boolean): void {
    if (!holds) this.isConsistent = false
  }
}
