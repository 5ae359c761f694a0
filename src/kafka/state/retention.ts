import type { PartitionState } from './contract.ts'

export interface Retention {
  /** Undefined: records of any age are kept. */
  readonly retentionMs: number | undefined
  /** Undefined: any number of bytes is kept. */
  readonly retentionBytes: number | undefined
}

/**
 * Returns the new start of a partition: the end of the last segment that is too old, or that makes the partition too large. That
 * is `startOffset` if all segments are kept. Only whole segments expire. The newest one never expires because of its size.
 *
 * No clock that jumps and no timestamp of a client can delete a record too early. A segment is too old if both are true:
 * 1. According to the group clock, nothing was appended to it for `retentionMs`. That clock does not jump.
 * 2. Its largest timestamp is not within `retentionMs` before `nowMs`, the wall clock. So records are kept as long as in Kafka. A
 *    timestamp in the future is wrong, and keeps nothing.
 */
export function expiredBefore(state: PartitionState, retention: Retention, nowMs: number): number {
  const { segments, startOffset, clockMs } = state
  const { retentionMs, retentionBytes } = retention
  let expired = 0
  if (retentionMs !== undefined && clockMs !== undefined) {
    const kept = segments.findIndex(({ appendedMs, maxTimestamp }) => {
      const isRecent = maxTimestamp > nowMs - retentionMs && maxTimestamp <= nowMs
      return clockMs - appendedMs <= retentionMs || isRecent
    })
    expired = kept === -1 ? segments.length : kept
  }
  if (retentionBytes !== undefined) {
    let bytes = 0
    const kept = segments.findLastIndex((segment) => {
      bytes += segment.bytes
      return bytes >= retentionBytes
    })
    expired = Math.max(expired, kept)
  }
  return segments[expired - 1]?.endOffset ?? startOffset
}
