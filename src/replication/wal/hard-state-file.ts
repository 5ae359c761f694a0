import type { Disk, DiskFile } from '../../base/io/index.ts'
import {
  assert,
  ByteReader,
  ByteWriter,
  type ClusterId,
  crc32c,
  formatId,
  type NodeId,
  QuorateError,
} from '../../base/util/index.ts'
import type { HardState, LostEnd } from '../raft/index.ts'
import { damaged } from './damage.ts'
import type { Tombstone } from './log-contract.ts'

export const hardStateName = 'hard-state'

/** "QRHS" in the file. */
const magic = 0x5348_5251
/** The version of a copy says which optional fields it has: none, a tombstone, or a lost end with or without a tombstone. */
const formatVersion = 1
const tombstoneVersion = 2
const lostEndVersion = 3
/** One sector: the disk writes it as a whole or not at all. */
const copyBytes = 512
const pairBytes = 2 * copyBytes
const checksumPosition = copyBytes - 4
/** Far above the number of groups on a node. It bounds the memory that a damaged file size can request. */
const pairCountMax = 1_000_000

/** A position in the journal: a segment and a byte in it. */
export interface JournalPosition {
  readonly sequence: number
  readonly position: number
}

export interface SavedState {
  readonly group: number
  readonly hardState: HardState
  /** Everything before this position was durable when the state was saved. */
  readonly syncedThrough: JournalPosition
  /** See `RecoveredGroup.endBeforeCut`. */
  readonly endBeforeCut: number | undefined
  readonly tombstone?: Tombstone | undefined
  readonly lostEnd?: LostEnd | undefined
}

interface Ids {
  readonly clusterId: ClusterId
  readonly nodeId: NodeId
}

interface Pair {
  readonly number: number
  writeSequence: number
  /** The copy to write next, 0 or 1. Never the one written last, because that may be the only whole one. */
  nextCopy: number
  /** The sequence of the last save whose two copies are both written. It equals `writeSequence` unless a save is under way. */
  finishedSequence?: number
}

/**
 * The hard states of all groups. Each has two copies in sectors of their own. A save writes one copy after the other and ends
 * when both are durable. So one copy is whole at any time: a torn copy belongs to a save that was not acknowledged, and a copy
 * that is corrupted later has an equal twin.
 */
export class HardStateFile {
  syncCount = 0
  readonly #disk: Disk
  #file: DiskFile
  /** Whether somebody has removed the open file, so that no start would find it. The next save puts a copy in its place. */
  #isRemoved = false
  readonly #ids: Ids
  readonly #pairs = new Map<number, Pair>()
  #pairCount = 0
  readonly #freeNumbers: number[] = []

  private constructor(disk: Disk, file: DiskFile, ids: Ids) {
    this.#disk = disk
    this.#file = file
    this.#ids = ids
  }

  /**
   * Opens or creates the file, and returns its states. Errors: `data-damaged`, `data-wrong-cluster`, `format-unsupported`, and
   * those of the disk.
   */
  static async open(
    disk: Disk,
    path: string,
    options: Ids & { create: boolean },
  ): Promise<{ file: HardStateFile; states: SavedState[] }> {
    const diskFile = await disk.open(path, { create: options.create, durableWrites: true })
    const file = new HardStateFile(disk, diskFile, options)
    try {
      return { file, states: await file.#load() }
    } catch (error) {
      await diskFile.close()
      throw error
    }
  }

  /** Resolves when the states are durable. Error `disk-full`: the states saved before still hold. One call at a time. */
  async save(states: readonly SavedState[]): Promise<void> {
    if (this.#isRemoved) await this.#putBack()
    const copies = states.map((state) => {
      const pair = this.#pairOf(state.group)
      pair.writeSequence++
      return { pair, bytes: encodeCopy(state, this.#ids, pair) }
    })
    for (let round = 0; round < 2; round++) {
      const writes = copies.map(({ pair, bytes }) => this.#writeCopy(pair, bytes))
      // Wait for all writes before reporting an error. Otherwise the next save could overlap them.
      for (const result of await Promise.allSettled(writes)) {
        if (result.status === 'rejected') throw result.reason
      }
      this.syncCount++
    }
    for (const { pair } of copies) pair.finishedSequence = pair.writeSequence
  }

  get path(): string {
    return this.#file.path
  }

  /**
   * Reads the file, and returns the groups with a damaged copy. Those that are being saved are left out. If somebody has removed
   * the file, that is all groups.
   */
  async damagedGroups(): Promise<number[]> {
    if (!(await this.#disk.exists(this.path))) {
      this.#isRemoved = true
      return [...this.#pairs.keys()]
    }
    const before = Array.from(this.#pairs, ([group, pair]) => ({
      group,
      pair,
      sequence: pair.finishedSequence,
    }))
    const bytes = new Uint8Array(this.#pairCount * pairBytes)
    await this.#file.read(0, bytes)
    const isDamaged = (number: number, copy: number): boolean => {
      const at = number * pairBytes + copy * copyBytes
      return decodeCopy(bytes.subarray(at, at + copyBytes), number) === undefined
    }
    return before
      .filter(({ pair, sequence }) => sequence === pair.writeSequence)
      .filter(({ pair }) => isDamaged(pair.number, 0) || isDamaged(pair.number, 1))
      .map(({ group }) => group)
  }

  close(): Promise<void> {
    return this.#file.close()
  }

  /**
   * Recreates the removed file from its open descriptor. The copy gets the name only when it is complete, because a start would
   * take a missing pair for a group that has never voted.
   */
  async #putBack(): Promise<void> {
    const [disk, old, { path }] = [this.#disk, this.#file, this]
    const bytes = new Uint8Array(await old.size())
    await old.read(0, bytes)
    await disk.remove(`${path}.new`)
    const copy = await disk.open(`${path}.new`, { create: true, durableWrites: true })
    await copy.write(0, [bytes]).finally(() => copy.close())
    await disk.rename(`${path}.new`, path)
    await disk.syncDirectory(path.slice(0, path.lastIndexOf('/')))
    this.#file = await disk.open(path, { create: false, durableWrites: true })
    this.#isRemoved = false
    await old.close()
  }

  async #writeCopy(pair: Pair, bytes: Uint8Array): Promise<void> {
    await this.#file.write(pair.number * pairBytes + pair.nextCopy * copyBytes, [bytes])
    pair.nextCopy = 1 - pair.nextCopy
  }

  async #load(): Promise<SavedState[]> {
    const size = await this.#file.size()
    this.#pairCount = Math.ceil(size / pairBytes)
    if (this.#pairCount > pairCountMax) throw this.#damaged(0, size, 'the file is too large')
    const bytes = new Uint8Array(this.#pairCount * pairBytes)
    await this.#file.read(0, bytes.subarray(0, size))
    const states: SavedState[] = []
    for (let number = 0; number < this.#pairCount; number++) {
      const newest = this.#newestCopy(bytes, number)
      if (newest === undefined) {
        this.#freeNumbers.push(number)
        continue
      }
      const { state, writeSequence, copy } = newest
      if (this.#pairs.has(state.group)) throw this.#damagedPair(number, 'a group has two pairs of copies')
      this.#pairs.set(state.group, { number, writeSequence, nextCopy: 1 - copy })
      states.push(state)
    }
    return states
  }

  /** Returns the newer valid copy of a pair, or undefined if the first save of the pair did not end. */
  #newestCopy(
    bytes: Uint8Array,
    number: number,
  ): { state: SavedState; writeSequence: number; copy: number } | undefined {
    const at = number * pairBytes
    const copies = [0, 1].map((copy) => bytes.subarray(at + copy * copyBytes, at + (copy + 1) * copyBytes))
    let newest: { state: SavedState; writeSequence: number; copy: number } | undefined
    for (const [copy, content] of copies.entries()) {
      const decoded = decodeCopy(content, number)
      if (decoded === undefined) continue
      this.#checkIdentity(decoded.ids)
      const { state, writeSequence } = decoded
      if (newest === undefined || writeSequence > newest.writeSequence)
        newest = { state, writeSequence, copy }
    }
    // The second copy is written after the first one is durable. If it is still zero, the save was not acknowledged.
    const isUnfinished = copies[1]?.every((byte) => byte === 0)
    if (newest === undefined && !isUnfinished) {
      throw this.#damagedPair(number, 'both copies of a hard state are damaged')
    }
    return newest
  }

  #checkIdentity(ids: Ids): void {
    if (ids.clusterId === this.#ids.clusterId && ids.nodeId === this.#ids.nodeId) return
    throw new QuorateError(
      'data-wrong-cluster',
      `${this.#file.path} belongs to cluster ${formatId(ids.clusterId)}, node ${formatId(ids.nodeId)}; this is cluster ` +
        `${formatId(this.#ids.clusterId)}, node ${formatId(this.#ids.nodeId)}`,
    )
  }

  #pairOf(group: number): Pair {
    const found = this.#pairs.get(group)
    if (found !== undefined) return found
    const pair = { number: this.#freeNumbers.pop() ?? this.#pairCount++, writeSequence: 0, nextCopy: 0 }
    assert(pair.number < pairCountMax, 'the number of groups is within its limit')
    this.#pairs.set(group, pair)
    return pair
  }

  #damagedPair(number: number, what: string): QuorateError {
    return this.#damaged(number * pairBytes, (number + 1) * pairBytes, what)
  }

  #damaged(first: number, end: number, what: string): QuorateError {
    return damaged(this.#file.path, { first, end }, what)
  }
}

/**
 * Shape: u32 magic | u32 version | u32 pair | u32 group | u64 cluster | u64 node | u53 write sequence | u53 term |
 *        u64 vote | u53 commit | u53 synced-through segment | u32 synced-through position | u53 cut end, 0: none |
 *        in version 3 (u53 lost index | u53 lost term | u8 has tombstone) |
 *        with a tombstone (u53 index | u53 term | u32 chain | u8 is dropping) | zeros | u32 crc32c
 */
function encodeCopy(state: SavedState, ids: Ids, pair: Pair): Uint8Array {
  const writer = new ByteWriter(copyBytes)
  writer.u32(magic)
  const usualVersion = state.tombstone === undefined ? formatVersion : tombstoneVersion
  writer.u32(state.lostEnd === undefined ? usualVersion : lostEndVersion)
  writer.u32(pair.number)
  writer.u32(state.group)
  writer.u64(ids.clusterId)
  writer.u64(ids.nodeId)
  writer.u53(pair.writeSequence)
  writer.u53(state.hardState.term)
  writer.u64(state.hardState.vote)
  writer.u53(state.hardState.commit)
  writer.u53(state.syncedThrough.sequence)
  writer.u32(state.syncedThrough.position)
  writer.u53(state.endBeforeCut ?? 0)
  if (state.lostEnd !== undefined) {
    writer.u53(state.lostEnd.index)
    writer.u53(state.lostEnd.term)
    writer.u8(state.tombstone === undefined ? 0 : 1)
  }
  if (state.tombstone !== undefined) {
    const { end, isDropping } = state.tombstone
    writer.u53(end.index)
    writer.u53(end.term)
    writer.u32(end.chain)
    writer.u8(isDropping ? 1 : 0)
  }
  writer.raw(new Uint8Array(checksumPosition - writer.size))
  writer.u32(crc32c(writer.view()))
  return writer.copy()
}

function decodeCopy(
  bytes: Uint8Array,
  pairNumber: number,
): { state: SavedState; ids: Ids; writeSequence: number } | undefined {
  const reader = new ByteReader(bytes)
  if (reader.u32() !== magic) return undefined
  if (new ByteReader(bytes, checksumPosition).u32() !== crc32c(bytes, 0, 0, checksumPosition))
    return undefined
  const version = reader.u32()
  if (version < formatVersion || version > lostEndVersion) {
    throw new QuorateError(
      'format-unsupported',
      `hard-state format ${version} is unknown, this program reads up to ${lostEndVersion}`,
    )
  }
  if (reader.u32() !== pairNumber) return undefined
  const group = reader.u32()
  const ids = { clusterId: reader.u64(), nodeId: reader.u64() }
  const writeSequence = reader.u53()
  const hardState = { term: reader.u53(), vote: reader.u64(), commit: reader.u53() }
  const syncedThrough = { sequence: reader.u53(), position: reader.u32() }
  const endBeforeCut = reader.u53()
  const lostEnd = version === lostEndVersion ? { index: reader.u53(), term: reader.u53() } : undefined
  const hasTombstone = lostEnd === undefined ? version === tombstoneVersion : reader.u8() !== 0
  const state = {
    group,
    hardState,
    syncedThrough,
    endBeforeCut: endBeforeCut === 0 ? undefined : endBeforeCut,
    ...(lostEnd && { lostEnd }),
    ...(hasTombstone && { tombstone: readTombstone(reader) }),
  }
  return { state, ids, writeSequence }
}

function readTombstone(reader: ByteReader): Tombstone {
  const end = { index: reader.u53(), term: reader.u53(), chain: reader.u32() }
  return { end, isDropping: reader.u8() !== 0 }
}
