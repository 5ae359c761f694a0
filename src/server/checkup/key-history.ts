// When the history of keys deserves a warning. The alert QuorateKeyHistoryLarge has the same rule.

export interface KeyHistory {
  readonly keyCount: number
  readonly revision: number
  /** 0: never compacted. */
  readonly compactRevision: number
}

const mebibyte = 1024 * 1024
/** With more revisions than this for each key, most of the store is history. */
const revisionsPerKeyMax = 4
/** Keys take several times the size of their store, with snapshots and the log. So this is early enough, and no more. */
const freeShareMax = 1 / 20
const usedBytesMin = 16 * mebibyte
const uncompactedBytesMax = 1024 * mebibyte

export const keyHistoryRemedy =
  'Set or shorten --auto-compaction-retention, for example to 1h, or compact the keys now.'

export function isKeyHistoryLarge(
  { keyCount, revision, compactRevision }: KeyHistory,
  { usedBytes, freeBytes }: { readonly usedBytes: number; readonly freeBytes: number },
): boolean {
  if (revision - compactRevision <= revisionsPerKeyMax * keyCount || usedBytes <= usedBytesMin) return false
  return usedBytes > freeShareMax * freeBytes || (compactRevision === 0 && usedBytes > uncompactedBytesMax)
}
