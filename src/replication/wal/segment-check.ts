import { isQuorateError, type QuorateError } from '../../base/util/index.ts'
import { damaged } from './damage.ts'
import type { Pace } from './log-contract.ts'
import { SegmentReader } from './segment-reader.ts'
import type { Segment, SegmentedLog } from './segmented-log.ts'

const chunkBytes = 256 * 1024

/** Verifies the header and the durable records of a segment. Returns the damage. A segment that is removed meanwhile has none. */
export async function checkSegment(
  log: SegmentedLog,
  segment: Segment,
  pace: Pace,
): Promise<QuorateError | undefined> {
  const { checksum, start: first, end: limit, path } = segment
  const isKept = (): boolean => log.segments.includes(segment)
  try {
    await log.readPreamble(segment)
    const file = await log.openReader(segment)
    try {
      const reader = new SegmentReader(file, { checksum, first, limit, chunkBytes })
      for (let paced = first; reader.position < limit && isKept();) {
        if (!(await reader.next()))
          throw damaged(path, { first: reader.position, end: limit }, 'a record is damaged')
        if (reader.position - paced < chunkBytes && reader.position < limit) continue
        await pace(reader.position - paced)
        paced = reader.position
      }
    } finally {
      await file.close()
    }
    return undefined
  } catch (error) {
    // A sector that cannot be read is damage too.
    if (!isQuorateError(error, 'data-damaged', 'file-not-found', 'disk-failed')) throw error
    return isKept() ? error : undefined
  }
}
