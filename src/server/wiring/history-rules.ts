// How much history of keys a cluster keeps. docs/reference/flags.md has the rules for users.
import { utf8Encode } from '../../base/util/index.ts'
import { arrayOf, countOf, objectOf } from '../../cluster/catalog/index.ts'

// ---- by size ----------------------------------------------------------------------------------------------

/** What a member has left. Infinity: no limit is known. */
export interface HistoryRoom {
  /** The free disk space, including the free pages of the store. */
  readonly freeDiskBytes: number
  readonly memoryBytes: number
  /** The store, the snapshots and the log are in that memory. */
  readonly isInMemory: boolean
  /** 0: no quota. */
  readonly quotaBytes: number
  readonly freeQuotaBytes: number
}

/** History is on a disk up to six times: in the store, in three snapshots, and twice in the log between them. */
const diskShare = 1 / 16
/** Each snapshot reads the whole store, which should therefore stay in the page cache. */
const memoryShare = { onDisk: 1 / 4, inMemory: 1 / 32 } as const
/** Less would end the watches of clients that reconnect, and would save no node. */
const historyBytesMin = 1024 * 1024
const quotaShareMin = 1 / 64

/** A compaction leaves this part of the limit, so that compactions are rare and each removes only the oldest history. */
export const keptShare = 0.75

/** Returns the most history that a member should have. It shrinks with free disk and quota, so it never uses them up. */
export function historyBytesMax(room: HistoryRoom): number {
  const { freeDiskBytes, memoryBytes, isInMemory, quotaBytes, freeQuotaBytes } = room
  const ofMemory = memoryBytes * (isInMemory ? memoryShare.inMemory : memoryShare.onDisk)
  const ofMachine = Math.max(Math.min(diskShare * freeDiskBytes, ofMemory), historyBytesMin)
  return quotaBytes === 0
    ? ofMachine
    : Math.min(ofMachine, Math.max(freeQuotaBytes, quotaShareMin * quotaBytes))
}

/** A limit as the value of a gossip entry. It is rounded down to a power of two, so that it rarely changes. */
export function encodeLimit(bytes: number): string {
  return Number.isFinite(bytes) ? String(Math.floor(Math.log2(Math.max(bytes, 1)))) : ''
}

export function decodeLimit(text: string): number {
  return /^\d+$/.test(text) ? 2 ** Number(text) : Number.POSITIVE_INFINITY
}

// ---- by age -----------------------------------------------------------------------------------------------

/** The keys had reached `revision` at this time of the wall clock. */
export interface RevisionTime {
  readonly atMs: number
  readonly revision: number
}

/** The catalog entry with the times of revisions, oldest first. */
export const revisionTimesName = 'revision-times'

const samplesPerRetention = { min: 10, max: 100 } as const
const usualSampleMsMax = 360_000

/** A sample is taken ten times per retention and at least every six minutes, unless that would give too many. */
export function sampleIntervalMs(retentionMs: number): number {
  const { min, max } = samplesPerRetention
  return Math.max(Math.min(retentionMs / min, usualSampleMsMax), retentionMs / max)
}

/** Returns the samples with a new one, or undefined if none is due. Those that a compaction has passed are dropped. */
export function withSample(
  samples: readonly RevisionTime[],
  now: RevisionTime,
  { retentionMs, compactRevision }: { readonly retentionMs: number; readonly compactRevision: number },
): RevisionTime[] | undefined {
  const last = samples.at(-1) ?? { atMs: Number.NEGATIVE_INFINITY, revision: 1 }
  const intervalMs = sampleIntervalMs(retentionMs)
  const isFromFuture = last.atMs - now.atMs >= intervalMs
  if (!isFromFuture && (now.revision <= last.revision || now.atMs - last.atMs < intervalMs)) return undefined
  // A leader with a wrong clock may have left times that would hold up compactions for years.
  const kept = samples.filter(({ atMs, revision }) => revision > compactRevision && atMs < now.atMs)
  return [...kept.slice(-2 * samplesPerRetention.max), now]
}

/** The newest revision that the keys had reached by `atMs`. 0: none is known. */
export function revisionAt(samples: readonly RevisionTime[], atMs: number): number {
  return samples.findLast((sample) => sample.atMs <= atMs)?.revision ?? 0
}

export function encodeRevisionTimes(samples: readonly RevisionTime[]): Uint8Array {
  return utf8Encode(
    JSON.stringify({ samples: samples.map(({ atMs, revision }) => [Math.ceil(atMs), revision]) }),
  )
}

export function decodeRevisionTimes(bytes: Uint8Array | undefined): RevisionTime[] {
  return arrayOf(objectOf(bytes).samples)
    .map(arrayOf)
    .map(([atMs, revision]) => ({ atMs: countOf(atMs), revision: countOf(revision) }))
}
