import type { PartitionState } from './contract.ts'

type Segments = Pick<PartitionState, 'startOffset' | 'stableOffset' | 'segments'>

/**
 * Bytes that a consumer at `offset` has not read. Records of open transactions do not count: consumers may have to wait for their
 * end, so a producer that waits for these consumers would wait for itself.
 *
 * Within a segment, all records count as equally large.
 */
export function unreadBytes({ startOffset, stableOffset, segments }: Segments, offset: number): number {
  let bytes = 0
  for (let i = segments.length - 1; i >= 0; i--) {
    const segment = segments[i]
    if (segment === undefined || segment.endOffset <= offset) break
    const first = Math.max(offset, startOffset, segment.baseOffset)
    const count = Math.max(0, Math.min(segment.endOffset, stableOffset) - first)
    bytes += (segment.bytes * count) / (segment.endOffset - segment.baseOffset)
  }
  return bytes
}

/** Returns the first offset at which a consumer has at most `bytesMax` unread bytes. */
export function startOfLast(bytesMax: number, state: Segments): number {
  const { startOffset, stableOffset, segments } = state
  for (const { baseOffset, endOffset, bytes } of segments) {
    const after = unreadBytes(state, endOffset)
    if (after > bytesMax) continue
    const count = Math.floor(((bytesMax - after) * (endOffset - baseOffset)) / bytes)
    return Math.max(startOffset, baseOffset, Math.min(endOffset, stableOffset) - count)
  }
  return stableOffset
}
