import { type Disk, silentLogger, type Time } from '../../../src/base/io/index.ts'
import { SeededRandom } from '../../../src/base/util/index.ts'
import {
  createEntry,
  type Entry,
  type EntryId,
  type EntryKind,
  entryKind,
} from '../../../src/replication/raft/index.ts'
import type { WriteAheadLog, WriteAheadLogOptions } from '../../../src/replication/wal/log-contract.ts'
import { openWriteAheadLog } from '../../../src/replication/wal/write-ahead-log.ts'
import { createSimulatedDisk, type SimulatedDisk } from '../../../src/testing/simulator/environment/disk.ts'

export const directory = '/data/log'
export const logStart: EntryId = { index: 0, term: 0, chain: 0 }

/** A clock that advances by 1 ms with each reading. */
export function createTestTime(): Time {
  let now = 0
  return {
    monotonicMs: () => now++,
    wallMs: () => 0,
    startTimer: () => {
      throw new Error('the log sets no timer')
    },
    yieldTurn: () => Promise.resolve(),
    yieldBulkTurn: () => Promise.resolve(),
  }
}

export function createDisk(seed = 1): SimulatedDisk {
  return createSimulatedDisk({ random: new SeededRandom(seed) })
}

export function open(disk: Disk, options: Partial<WriteAheadLogOptions> = {}): Promise<WriteAheadLog> {
  return openWriteAheadLog(logOptions(disk, options))
}

export function logOptions(disk: Disk, options: Partial<WriteAheadLogOptions> = {}): WriteAheadLogOptions {
  return {
    disk,
    time: createTestTime(),
    logger: silentLogger,
    directory,
    clusterId: 0xc1n,
    nodeId: 0x0an,
    segmentBytesMax: 64 * 1024,
    entryBytesMax: 1024 * 1024,
    ...options,
  }
}

export interface EntryShape {
  readonly group?: number
  readonly term?: number
  readonly kind?: EntryKind
  /** Size of each payload. */
  readonly size?: number
  /** Used instead of a payload that depends on the position of the entry. */
  readonly payload?: Uint8Array
}

/** Returns `count` entries that follow `after`. The payload depends on group, index and term. */
export function entriesAfter(after: EntryId, count: number, shape: EntryShape = {}): Entry[] {
  const { group = 0, term = Math.max(after.term, 1), kind = entryKind.command, size = 20 } = shape
  const entries: Entry[] = []
  let previousChain = after.chain
  for (let index = after.index + 1; index <= after.index + count; index++) {
    const payload = shape.payload ?? new Uint8Array(size).map((_, i) => placeByte(index, term, group, i))
    const entry = createEntry({ group, index, term, kind, payload, previousChain })
    entries.push(entry)
    previousChain = entry.chain
  }
  return entries
}

/** Never zero, so that a zeroed byte is always damage. */
function placeByte(index: number, term: number, group: number, i: number): number {
  return ((index * 7 + term * 31 + group * 131 + i) % 255) + 1
}

export function endOf(entries: readonly Entry[]): EntryId {
  const last = entries.at(-1)
  return last === undefined ? logStart : { index: last.index, term: last.term, chain: last.chain }
}

/** Reads all entries [first, last], with as many reads as necessary. */
export async function readAll(
  log: WriteAheadLog,
  group: number,
  first: number,
  last: number,
): Promise<Entry[]> {
  const all: Entry[] = []
  while (first + all.length <= last) {
    const { entries } = await log.read(group, first + all.length, last + 1, 100_000)
    all.push(...entries)
  }
  return all
}

/** Writes the log of one group in order, with the hard state that its terms need. */
export class Writer {
  readonly group: number
  end: EntryId = logStart
  entries: Entry[] = []
  term = 0
  readonly #log: WriteAheadLog

  constructor(log: WriteAheadLog, group = 0) {
    this.#log = log
    this.group = group
  }

  /** Appends `count` entries in one write. */
  append(count: number, shape: EntryShape = {}): Promise<void> {
    return this.write(count, undefined, shape)
  }

  /** Truncates the log after `after` and appends `count` entries, in one write. */
  write(count: number, after: number | undefined, shape: EntryShape = {}): Promise<void> {
    if (after !== undefined) {
      this.entries = this.entries.filter(({ index }) => index <= after)
      this.end = endOf(this.entries)
    }
    const term = Math.max(shape.term ?? 0, this.term, 1)
    const entries = entriesAfter(this.end, count, { ...shape, group: this.group, term })
    this.entries.push(...entries)
    this.end = endOf(this.entries)
    const hardState = term === this.term ? undefined : { term, vote: 1n, commit: 0 }
    this.term = term
    return this.#log.write({ group: this.group, hardState, truncateAfter: after, entries })
  }
}

/** Paths of the segments, oldest first. */
export function segmentPaths(disk: SimulatedDisk): string[] {
  return disk.paths('durable').filter((path) => path.endsWith('.wal'))
}

export function newestSegment(disk: SimulatedDisk): string {
  return segmentPaths(disk).at(-1) ?? 'none'
}

/** Changes bytes of a file durably, like corruption of the disk. */
export async function overwrite(
  disk: Disk,
  path: string,
  position: number,
  bytes: Uint8Array,
): Promise<void> {
  const file = await disk.open(path, { create: false, durableWrites: true })
  await file.write(position, [bytes])
  await file.close()
}

/** Cuts the power after everything that was written has become durable. */
export function powerCut(disk: SimulatedDisk): void {
  disk.crash('everything')
}

/** Size of the header of the first segment. */
export const firstHeaderBytes = 52
/** Size of a record with the default payload of 20 bytes. */
export const recordBytes = 68
