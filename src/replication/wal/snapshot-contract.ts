import type { Disk, Logger, Time } from '../../base/io/index.ts'
import type { SnapshotMetadata } from '../raft/index.ts'
import type { Pace } from './log-contract.ts'

/** Options of the snapshots of one group. Groups may share a directory. */
export interface SnapshotStoreOptions {
  readonly disk: Disk
  readonly time: Time
  readonly logger: Logger
  readonly directory: string
  readonly clusterId: bigint
  readonly group: number
}

/** Returns the next chunk, or undefined at the end. If it returns a promise, the caller awaits that and calls again. */
export type NextChunk = () => Uint8Array | undefined | Promise<void>

export interface SnapshotStore {
  /** The whole snapshots, newest first. Files with a damaged header are logged and left out. */
  list(): readonly SnapshotFile[]
  /**
   * Writes a snapshot from the chunks that `next` returns between disk writes. Resolves when the snapshot is durable and listed.
   * If one of the same mark is already listed, returns that one and writes nothing. The written file becomes a snapshot only
   * when `approve` resolves.
   */
  save(mark: SnapshotMetadata, next: NextChunk, approve?: () => Promise<void>): Promise<SnapshotFile>
  /** Removes a snapshot with unusable content from the list. The next `prune` removes its file. */
  forget(file: SnapshotFile): void
  /**
   * Calls `onChunk` for every chunk in order. A chunk is valid until `onChunk` resolves. Error `data-damaged` names the file and
   * the byte range; the caller must then discard all chunks.
   */
  load(file: SnapshotFile, onChunk: (chunk: Uint8Array) => void | Promise<void>): Promise<void>
  /**
   * Checks a snapshot. If it is damaged, removes it from the list and returns false. `prune` may remove the file during the
   * check.
   */
  verify(file: SnapshotFile, pace: Pace): Promise<boolean>
  /**
   * Reads raw bytes of the file for a transfer, without verifying them. The same bytes make the same file on the other node. The
   * file stays open for the next part, until `closeParts`.
   */
  readPart(file: SnapshotFile, position: number, bytesMax: number): Promise<Uint8Array>
  /** Closes the files that `readPart` has opened, after the reads in progress. */
  closeParts(): Promise<void>
  /** Receives the raw bytes of a file from a peer. Continues an earlier attempt, see `receivedBytes`. */
  beginReceive(mark: SnapshotMetadata, sizeBytes: number): Promise<SnapshotReceiver>
  /**
   * Keeps the newest `count` snapshots and those that are needed. Removes all others, and left-over temporary files. A file that
   * is being read is spared. So is one with a `readPart` in the last minute, because a transfer may be between two parts.
   */
  prune(count: number, isNeeded?: (mark: SnapshotMetadata) => boolean): Promise<void>
  /** Whether a snapshot that the last `prune` has spared has no reader any more. */
  readonly isPruneDue: boolean
  /** Repeats the last `prune`, only for the snapshots that it has spared. */
  pruneSpared(): Promise<void>
}

export interface SnapshotFile {
  /** The last entry that the snapshot contains, and the configuration after it. */
  readonly mark: SnapshotMetadata
  readonly path: string
  readonly sizeBytes: number
}

/** Fetches the data that a received snapshot refers to. `read` passes the chunks of the snapshot. */
export type CompleteSnapshot = (read: (visit: (chunk: Uint8Array) => void) => Promise<void>) => Promise<void>

export interface SnapshotReceiver {
  readonly receivedBytes: number
  /** Writes the next part. Error `invalid-argument` if it does not start at `receivedBytes`. */
  write(position: number, part: Uint8Array): Promise<void>
  /**
   * Verifies every checksum and syncs the file. Then calls `complete`, and lists the snapshot when that has resolved. After an
   * error of `complete`, the received bytes stay for the next attempt. Error `data-damaged`: the file was removed, start again.
   */
  finish(complete?: CompleteSnapshot): Promise<SnapshotFile>
  /** Ends the attempt and keeps the received bytes for the next one. */
  abandon(): Promise<void>
}
