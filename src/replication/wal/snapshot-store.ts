/**
 * The snapshots of one group. A *snapshot* is a file with the state of the group after one entry; its *mark* has the index, term
 * and chain of that entry and the configuration. It replaces the log up to that entry, and brings a follower up to date that
 * needs entries from before the start of the log.
 *
 * Invariants
 * 1. A listed snapshot is whole and durable: its content was synced, the file renamed, the directory synced, in this order. Until
 *    the rename, the file has another extension (`.saving` or `.receiving`).
 * 2. A file is removed only after its replacement is listed. `prune` removes only what is older than the newest `count`
 *    snapshots, and nothing that is needed, being read, or was read within the last minute.
 * 3. `load` returns no byte before its checksum is verified. `readPart` does not verify: the receiving node does. The error
 *    `data-damaged` names the file and the byte range.
 * 4. An interrupted transfer continues after the bytes that their checksums prove, and no others.
 *
 * The open verifies only header, trailer and size. `load` finds damage between them and takes the snapshot off the list; the
 * caller decides whether to load an older one.
 *
 * Sources: Ongaro, "Consensus: Bridging Theory and Practice", 2014, chapter 5; Pillai et al., "All File Systems Are
 * Not Created Equal", OSDI 2014, for write, sync, rename, sync of the directory.
 */

import type { DiskFile } from '../../base/io/index.ts'
import { assert, formatId, isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { SnapshotMetadata } from '../raft/index.ts'
import type { Pace } from './log-contract.ts'
import type {
  NextChunk,
  SnapshotFile,
  SnapshotReceiver,
  SnapshotStore,
  SnapshotStoreOptions,
} from './snapshot-contract.ts'
import { type Damage, readHeader, scan, takingTurns, writeChunks } from './snapshot-file.ts'
import {
  describeMark,
  encodeHeader,
  isRefusal,
  type ParsedName,
  parseName,
  receivingName,
  type SnapshotHeader,
  savingName,
  snapshotName,
} from './snapshot-format.ts'
import { createReceiver } from './snapshot-receiver.ts'

/** Chunks are collected up to this size before they are written. */
const partBytes = 1024 * 1024
/** The file is synced after this many bytes, so that a sync of the log never waits for a whole snapshot. */
const syncEveryBytes = 8 * 1024 * 1024
/** A transfer may pause this long between two parts without losing its file to `prune`. */
const readPauseMs = 60_000

/**
 * Opens the snapshots of one group and creates the directory if necessary. Errors: those of the disk; `data-wrong-cluster` if a
 * file belongs to another cluster; `format-unsupported` if a later version of this program wrote one.
 */
export async function openSnapshotStore(options: SnapshotStoreOptions): Promise<SnapshotStore> {
  const { disk, directory, group } = options
  await disk.makeDirectory(directory)
  const files: SnapshotFile[] = []
  for (const name of await disk.list(directory)) {
    const parsed = parseName(name)
    if (parsed === undefined || parsed.kind !== 'snapshot' || parsed.group !== group) continue
    const file = await examine(options, name, parsed)
    if (file !== undefined) files.push(file)
  }
  return new FileSnapshotStore(options, files.sort(newestFirst))
}

/** Durably removes all snapshots of a group that does not run, also unfinished and damaged ones. */
export async function removeSnapshots({
  disk,
  directory,
  group,
}: Pick<SnapshotStoreOptions, 'disk' | 'directory' | 'group'>): Promise<void> {
  for (const name of await disk.list(directory)) {
    if (parseName(name)?.group === group) await disk.remove(`${directory}/${name}`)
  }
  await disk.syncDirectory(directory)
}

/** Returns the snapshot with this name. If it is damaged, logs that and returns undefined. */
async function examine(
  options: SnapshotStoreOptions,
  name: string,
  parsed: ParsedName,
): Promise<SnapshotFile | undefined> {
  const path = `${options.directory}/${name}`
  const file = await options.disk.open(path, { create: false })
  try {
    const header = await readHeader(file)
    if (isRefusal(header)) {
      if (header.isUnsupported)
        throw new QuorateError('format-unsupported', `snapshot ${path}: ${header.reason}`)
      options.logger.log('error', 'snapshot-damaged', { path, reason: header.reason })
      return undefined
    }
    const { clusterId, group, mark } = header
    if (clusterId !== options.clusterId) {
      const text = `snapshot ${path} is of cluster ${formatId(clusterId)}, not ${formatId(options.clusterId)}`
      throw new QuorateError('data-wrong-cluster', text)
    }
    if (group !== parsed.group || mark.end.index !== parsed.index || mark.end.term !== parsed.term) {
      options.logger.log('error', 'snapshot-damaged', {
        path,
        reason: 'it has the file name of another snapshot',
      })
      return undefined
    }
    return { mark, path, sizeBytes: await file.size() }
  } finally {
    await file.close()
  }
}

interface Pruned {
  readonly count: number
  readonly isNeeded: (mark: SnapshotMetadata) => boolean
  readonly spared: readonly SnapshotFile[]
}

class FileSnapshotStore implements SnapshotStore {
  readonly #options: SnapshotStoreOptions
  #files: SnapshotFile[]
  /** Paths that are being saved, received or renamed: `prune` keeps them. */
  readonly #writing = new Set<string>()
  /** By path: the reads in progress, and until when the next one may follow. */
  readonly #reads = new Map<string, { count: number; untilMs: number }>()
  /** The last call of `prune`, and the snapshots that it kept only for their readers. */
  #pruned: Pruned = { count: 1, isNeeded: () => true, spared: [] }
  /** Files that transfers read. On a busy node, opening and closing one for each part would take longer than the read. */
  readonly #sending = new Map<
    SnapshotFile,
    { readonly opening: Promise<DiskFile>; readonly reads: Promise<unknown> }
  >()

  constructor(options: SnapshotStoreOptions, files: SnapshotFile[]) {
    this.#options = options
    this.#files = files
  }

  list(): readonly SnapshotFile[] {
    return this.#files
  }

  async save(mark: SnapshotMetadata, next: NextChunk, approve?: () => Promise<void>): Promise<SnapshotFile> {
    const present = this.#find(mark)
    if (present !== undefined) return present
    const { disk, group } = this.#options
    const path = this.#path(savingName(group, mark))
    this.#reserve(path)
    try {
      await disk.remove(path)
      const file = await disk.open(path, { create: true })
      try {
        await this.#writeAll(file, mark, next)
        await file.sync()
      } finally {
        await file.close()
      }
      if (approve !== undefined) await approve()
      return await this.#publish(path, mark)
    } catch (error) {
      await this.#discard(path)
      throw error
    } finally {
      this.#writing.delete(path)
    }
  }

  forget(file: SnapshotFile): void {
    this.#files = this.#files.filter((other) => other !== file)
    this.#reads.delete(file.path)
  }

  async load(file: SnapshotFile, onChunk: (chunk: Uint8Array) => void | Promise<void>): Promise<void> {
    const { disk, time } = this.#options
    await this.#whileReading(file.path, 0, async () => {
      const opened = await disk.open(file.path, { create: false })
      const takeTurns = takingTurns(time)
      try {
        const { damage } = await scan(opened, encodeHeader(this.#headerOf(file.mark)), async (chunk) => {
          await onChunk(chunk)
          await takeTurns()
        })
        if (damage !== undefined) throw this.#damaged(file, damage)
      } finally {
        await opened.close()
      }
    })
  }

  async verify(file: SnapshotFile, pace: Pace): Promise<boolean> {
    const isListed = (): boolean => this.#files.includes(file)
    const visit = (chunk: Uint8Array): Promise<void> =>
      isListed() ? pace(chunk.length) : Promise.reject(new QuorateError('file-not-found', 'it was pruned'))
    let damage: Damage | undefined
    try {
      const opened = await this.#options.disk.open(file.path, { create: false })
      const header = encodeHeader(this.#headerOf(file.mark))
      damage = (await scan(opened, header, visit).finally(() => opened.close())).damage
    } catch (error) {
      // A sector that cannot be read is damage too.
      if (!isQuorateError(error, 'file-not-found', 'disk-failed')) throw error
      damage = { first: 0, end: file.sizeBytes, reason: error.message }
    }
    if (damage === undefined || !isListed()) return true
    this.#damaged(file, damage)
    return false
  }

  async readPart(file: SnapshotFile, position: number, bytesMax: number): Promise<Uint8Array> {
    assert(position >= 0 && position <= file.sizeBytes && bytesMax > 0, 'a part lies inside its file')
    return await this.#whileReading(file.path, readPauseMs, async () => {
      const part = new Uint8Array(Math.min(bytesMax, file.sizeBytes - position))
      const sending = this.#sending.get(file)
      const opening = sending?.opening ?? this.#options.disk.open(file.path, { create: false })
      const read = opening.then((opened) => opened.read(position, part))
      this.#sending.set(file, { opening, reads: Promise.allSettled([sending?.reads, read]) })
      const count = await read
      if (count === part.length) return part
      throw this.#damaged(file, { first: position + count, end: file.sizeBytes, reason: 'it is cut short' })
    })
  }

  async closeParts(): Promise<void> {
    const all = [...this.#sending.values()]
    this.#sending.clear()
    for (const { opening, reads } of all) {
      await reads
      // `readPart` has reported a failed open.
      await (await opening.catch(() => undefined))?.close()
    }
  }

  async beginReceive(mark: SnapshotMetadata, sizeBytes: number): Promise<SnapshotReceiver> {
    const { disk, group, time } = this.#options
    const present = this.#find(mark)
    if (present !== undefined) return this.#receiverOfExisting(present, sizeBytes)
    const path = this.#path(receivingName(group, mark, sizeBytes))
    this.#reserve(path)
    try {
      return await createReceiver({
        disk,
        time,
        path,
        header: this.#headerOf(mark),
        sizeBytes,
        syncEveryBytes,
        publish: () => this.#publish(path, mark),
        onEnd: () => this.#writing.delete(path),
      })
    } catch (error) {
      this.#writing.delete(path)
      throw error
    }
  }

  async prune(count: number, isNeeded: (mark: SnapshotMetadata) => boolean = () => false): Promise<void> {
    assert(count >= 1, 'at least one snapshot is kept')
    const { disk, directory, group } = this.#options
    this.#forgetOldReads()
    const kept = this.#files.filter((file, slot) => slot < count || isNeeded(file.mark))
    const keep = new Set(kept.map((file) => file.path))
    for (const path of this.#reads.keys()) keep.add(path)
    this.#files = this.#files.filter((file) => keep.has(file.path))
    this.#pruned = { count, isNeeded, spared: this.#files.filter((file) => !kept.includes(file)) }
    const newest = this.#files[0]?.mark.end.index ?? 0
    const names = await disk.list(directory)
    const resumable = newestReceiving(names, group, newest)
    let removed = 0
    for (const name of names) {
      const path = this.#path(name)
      const isOurs = parseName(name)?.group === group
      if (!isOurs || name === resumable || keep.has(path) || this.#isInUse(path)) continue
      await disk.remove(path)
      removed++
    }
    if (removed > 0) await disk.syncDirectory(directory)
  }

  get isPruneDue(): boolean {
    return this.#pruned.spared.some(({ path }) => !this.#isRead(path))
  }

  pruneSpared(): Promise<void> {
    const { count, isNeeded, spared } = this.#pruned
    return this.prune(count, (mark) => isNeeded(mark) || spared.every((file) => file.mark !== mark))
  }

  // ---- writing ----

  async #writeAll(file: DiskFile, mark: SnapshotMetadata, next: NextChunk): Promise<void> {
    let unsynced = 0
    const header = encodeHeader(this.#headerOf(mark))
    const { time } = this.#options
    await writeChunks(file, header, untilUndefined(next), { time, partBytes }, async (bytes) => {
      unsynced += bytes
      if (unsynced < syncEveryBytes) return
      await file.sync()
      unsynced = 0
    })
  }

  /** Renames the synced file at `path` to its final name, and lists it. */
  async #publish(path: string, mark: SnapshotMetadata): Promise<SnapshotFile> {
    const { disk, directory, group, logger } = this.#options
    const finalPath = this.#path(snapshotName(group, mark))
    // Protects the renamed file from `prune` until it is listed. (If two attempts end together, the first one lists it.)
    this.#writing.add(finalPath)
    try {
      await disk.rename(path, finalPath)
      await disk.syncDirectory(directory)
      const opened = await disk.open(finalPath, { create: false })
      const sizeBytes = await opened.size()
      await opened.close()
      const file: SnapshotFile = { mark, path: finalPath, sizeBytes }
      this.#files = [...this.#files.filter((other) => other.path !== finalPath), file].sort(newestFirst)
      logger.log('info', 'snapshot-listed', { path: finalPath, index: mark.end.index, bytes: sizeBytes })
      return file
    } finally {
      this.#writing.delete(finalPath)
    }
  }

  /** Removes the file of a failed attempt to free its space. If that fails too, a later `prune` does it. */
  async #discard(path: string): Promise<void> {
    try {
      await this.#options.disk.remove(path)
    } catch (error) {
      if (!isQuorateError(error)) throw error
      this.#options.logger.log('warn', 'snapshot-left-over', { path, reason: error.message })
    }
  }

  /** An earlier attempt has already stored this snapshot. Nothing has to be sent, but `finish` verifies and completes it. */
  #receiverOfExisting(file: SnapshotFile, sizeBytes: number): SnapshotReceiver {
    return {
      receivedBytes: sizeBytes,
      write: () =>
        Promise.reject(new QuorateError('invalid-argument', `all ${sizeBytes} bytes were already received`)),
      finish: async (complete) => {
        try {
          await this.load(file, () => undefined)
        } catch (error) {
          if (isQuorateError(error, 'data-damaged')) await this.#discard(file.path)
          throw error
        }
        await complete?.((visit) => this.load(file, visit))
        return file
      },
      abandon: () => Promise.resolve(),
    }
  }

  // ---- reading ----

  /** Keeps the file from `prune` during `read`, and for `pauseMs` after it. */
  async #whileReading<T>(path: string, pauseMs: number, read: () => Promise<T>): Promise<T> {
    const entry = this.#reads.get(path) ?? { count: 0, untilMs: 0 }
    this.#reads.set(path, entry)
    entry.count++
    try {
      return await read()
    } finally {
      entry.count--
      entry.untilMs = Math.max(entry.untilMs, this.#options.time.monotonicMs() + pauseMs)
    }
  }

  #isRead(path: string): boolean {
    const entry = this.#reads.get(path)
    return entry !== undefined && (entry.count > 0 || this.#options.time.monotonicMs() < entry.untilMs)
  }

  #forgetOldReads(): void {
    for (const path of this.#reads.keys()) if (!this.#isRead(path)) this.#reads.delete(path)
  }

  /** Takes a damaged snapshot off the list, so that the caller finds the next older one, and returns the error. */
  #damaged(file: SnapshotFile, damage: Damage): QuorateError {
    this.#files = this.#files.filter((other) => other.path !== file.path)
    const { first, end, reason } = damage
    this.#options.logger.log('error', 'snapshot-damaged', { path: file.path, reason, first, end })
    const text = `snapshot ${file.path} (${describeMark(file.mark)}) is damaged in bytes [${first}, ${end}): ${reason}`
    return new QuorateError('data-damaged', text)
  }

  // ---- names ----

  #reserve(path: string): void {
    assert(!this.#writing.has(path), `${path} is already being written`)
    this.#writing.add(path)
  }

  /** Checked right before a removal: a read, save or transfer may have begun, or a rename ended, since `prune` started. */
  #isInUse(path: string): boolean {
    return this.#writing.has(path) || this.#reads.has(path) || this.#files.some((file) => file.path === path)
  }

  #find(mark: SnapshotMetadata): SnapshotFile | undefined {
    const path = this.#path(snapshotName(this.#options.group, mark))
    return this.#files.find((file) => file.path === path)
  }

  #headerOf(mark: SnapshotMetadata): SnapshotHeader {
    return { clusterId: this.#options.clusterId, group: this.#options.group, mark }
  }

  #path(name: string): string {
    return `${this.#options.directory}/${name}`
  }
}

function newestFirst(left: SnapshotFile, right: SnapshotFile): number {
  return right.mark.end.index - left.mark.end.index || right.mark.end.term - left.mark.end.term
}

/** The interrupted transfer that is worth keeping: the newest one, if it is newer than every snapshot. */
function newestReceiving(names: readonly string[], group: number, newestIndex: number): string | undefined {
  return names.findLast((name) => {
    const parsed = parseName(name)
    return parsed?.kind === 'receiving' && parsed.group === group && parsed.index > newestIndex
  })
}

function* untilUndefined(next: NextChunk): Iterable<Uint8Array | Promise<void>> {
  for (let chunk = next(); chunk !== undefined; chunk = next()) yield chunk
}
