// A segment is a small index of its own, for documents with neighbouring ids. This file also says which segments to merge.
import type { Column } from './column.ts'
import type { DocumentTable } from './document-table.ts'
import type { OpenTerms } from './open-terms.ts'
import type { SealedTerms } from './sealed-terms.ts'

export interface Segment {
  readonly documents: DocumentTable
  readonly terms: OpenTerms | SealedTerms
  /** By the number of the field. */
  readonly columns: (Column | undefined)[]
}

/** How large segments get. Tests choose small ones. */
export interface SegmentSizes {
  /** The open segment is full with this many documents, or this much memory. */
  readonly openCount: number
  readonly openBytes: number
  /** No merge makes a segment with more documents, or with much more memory. */
  readonly sealedCount: number
  readonly sealedBytes: number
}

/** A doc has 16 bits, and a table of keys needs one value for an empty slot. */
export const docCountMax = 65_535
export const usualSizes: SegmentSizes = {
  openCount: 1_024,
  openBytes: 4 * 1024 * 1024,
  sealedCount: docCountMax,
  sealedBytes: 32 * 1024 * 1024,
}

/** A segment is rewritten when more than this share of its documents are deleted. */
const deletedShareMax = 0.2
/** A merge makes the segment of each document this many times as large, so a document is copied only a few times. */
const growthMin = 4
const mergedCountMax = 16

export function bytesOf({ documents, terms, columns }: Segment): number {
  return columns.reduce(
    (sum, column) => sum + (column?.heldBytes() ?? 0),
    documents.heldBytes() + terms.heldBytes(),
  )
}

export function hasManyDeleted({ documents }: Segment): boolean {
  return documents.deletedCount > deletedShareMax * documents.count
}

/** Returns the neighbouring segments that should become one next. None of `segments` takes documents any more. */
export function chooseMerge(
  segments: readonly Segment[],
  sizes: SegmentSizes,
): readonly Segment[] | undefined {
  const unsealed = segments.find(({ terms }) => !terms.isSorted)
  if (unsealed !== undefined) return [unsealed]
  const fills = segments.map((segment) => fillOf(segment, sizes))
  for (let end = segments.length; end > 1; end--) {
    let [sum, largest, chosen] = [0, 0, end]
    for (let first = end - 1; first >= Math.max(0, end - mergedCountMax); first--) {
      sum += fills[first] as number
      largest = Math.max(largest, fills[first] as number)
      if (sum > 1) break
      // A segment that is more than half full is final, so less growth pays for the last merge.
      if (first < end - 1 && sum >= largest * (sum > 0.5 ? 1.5 : growthMin)) chosen = first
    }
    if (chosen < end) return segments.slice(chosen, end)
  }
  const wasteful = segments.find(hasManyDeleted)
  return wasteful && [wasteful]
}

/** Returns the share of the largest segment that the live documents of a segment would take. */
function fillOf(segment: Segment, sizes: SegmentSizes): number {
  const { count, deletedCount } = segment.documents
  const liveShare = (count - deletedCount) / count
  return liveShare * Math.max(count / sizes.sealedCount, bytesOf(segment) / sizes.sealedBytes)
}
