import { compareBytes, QuorateError, utf8Decode } from '../../base/util/index.ts'
import type { ReceivedRecord } from '../../kafka/client/index.ts'
import type { Store } from '../task/index.ts'

/** The key of the checkpoint in a changelog and in a store. The keys of tasks begin with a letter. */
export const checkpointKey: Uint8Array = Uint8Array.of(0xff)
/** Compaction keeps a tombstone this long, unless an administrator has changed the topic's setting. */
export const tombstoneMs = 86_400_000
const format = 1
const ownersMax = 4

/**
 * The committed progress of a task. Each commit writes it twice: as the last record for the changelog, and as the metadata of the
 * offset. So each of the two shows whether the other is complete. The bytes are in docs/internals/formats/streams.md.
 */
export interface Checkpoint {
  /** The fingerprint of the program and the partition counts of its first start. */
  readonly program: string
  /** The id of the input topic. */
  readonly input: string
  /** The partition count of the input, if it has gained partitions. */
  readonly grownCount?: number | undefined
  /** The offset of the next record of the input. */
  readonly offset: number
  /** The last workers that have committed for the task, the latest first, each with the number of its last commit. */
  readonly owners: readonly [Owner, ...Owner[]]
  /** The wall clock of the worker at the commit. */
  readonly atMs: number
  /** The task's watermark, or undefined if that is infinite. */
  readonly watermarkMs?: number | undefined
  readonly isFinished: boolean
  /** The number of late records since the first start. `deadLetters` counts from then too. */
  readonly late: number
  readonly deadLetters: number
}

type Owner = readonly [worker: string, commit: number]

export function writeCheckpoint(checkpoint: Checkpoint): string {
  return JSON.stringify({ quorateStreams: format, ...checkpoint })
}

/** Parses a checkpoint. Returns undefined if no worker has written this text. Error `format-unsupported`. */
export function readCheckpoint(text: string | undefined): Checkpoint | undefined {
  if (text?.startsWith('{"quorateStreams":') !== true) return undefined
  const { quorateStreams, ...checkpoint } = JSON.parse(text)
  if (quorateStreams === format) return checkpoint
  throw new QuorateError('format-unsupported', 'a newer version of quorate/streams has run this program')
}

export function checkpointIn(store: Store): Checkpoint | undefined {
  const bytes = store.get(checkpointKey)
  return bytes && readCheckpoint(utf8Decode(bytes))
}

/** Returns the checkpoint in a record of a changelog, or undefined if it is another kind of record. */
export function checkpointOfRecord({ key, value }: ReceivedRecord): Checkpoint | undefined {
  if (key === undefined || value === undefined || compareBytes(key, checkpointKey) !== 0) return undefined
  return readCheckpoint(utf8Decode(value))
}

/** Returns the number of a checkpoint's commit, or 0 without one. The commits of a task count from 1. */
export function commitOf(checkpoint: Checkpoint | undefined): number {
  return checkpoint?.owners[0][1] ?? 0
}

/** Whether both checkpoints are of the same commit by the same worker. False if either is missing. */
export function isSameCommit(left: Checkpoint | undefined, right: Checkpoint | undefined): boolean {
  return left !== undefined && left.owners[0][0] === right?.owners[0][0] && commitOf(left) === commitOf(right)
}

/** The owners in the commit that follows `last`. */
export function nextOwners(last: Checkpoint | undefined, worker: string): Checkpoint['owners'] {
  const others = (last?.owners ?? []).filter(([other]) => other !== worker)
  return [[worker, commitOf(last) + 1], ...others.slice(0, ownersMax - 1)]
}

/**
 * Whether the rest of the changelog turns a store at `local` into the state at `committed`. Not if the cluster was restored
 * from a backup and has another history since, or if compaction may have removed tombstones that the store has not seen.
 * Compaction keeps them for `keptMs`.
 */
export function leadsTo(
  local: Checkpoint,
  committed: Checkpoint,
  { nowMs, keptMs }: { readonly nowMs: number; readonly keptMs: number },
): boolean {
  const [[worker, commit]] = local.owners
  const isEarlier = committed.owners.some(([other, last]) => other === worker && commit <= last)
  return isEarlier && (commit === commitOf(committed) || nowMs - local.atMs < keptMs / 2)
}
