// The documents of an index at one moment, as queries read them.
import type { VectorIndex } from '../vectors/index.ts'
import type { Definition } from './definition.ts'
import type { Segment } from './segment.ts'

/** A segment as a view sees it. */
export interface Part extends Segment {
  /** Its place among the parts. */
  readonly number: number
  /** The view ignores the docs from this one on. */
  readonly count: number
  readonly hasDeleted: boolean
}

/** A matching document. */
export interface Match {
  readonly part: Part
  readonly doc: number
  readonly score: number
}

export interface Failures {
  readonly count: number
  readonly lastError: string
  readonly lastKey: string
}

export interface Snapshot {
  readonly definition: Definition
  /** In the order of their ids. None is empty. */
  readonly parts: readonly Part[]
  /** A document that was deleted at a later version is still visible. */
  readonly version: number
  readonly documentCount: number
  /** The sum of the lengths of the documents. */
  readonly length: number
  readonly seed: number
  /** By the number of the field. They also have documents that the view must not see. */
  readonly vectors: ReadonlyMap<number, VectorIndex>
  /** By the number of the field, and for the whole index at `wholeIndex`. */
  readonly failures: ReadonlyMap<number, Failures>
}

export const wholeIndex = -1

export function isVisible({ version }: Snapshot, part: Part, doc: number): boolean {
  return doc >= 0 && doc < part.count && (!part.hasDeleted || part.documents.isLive(doc, version))
}

/** Returns the only part that can have this id. */
export function partWithId({ parts }: Snapshot, id: number): Part | undefined {
  let [low, high] = [0, parts.length]
  while (high - low > 1) {
    const middle = (low + high) >>> 1
    if (((parts[middle] as Part).documents.ids[0] as number) <= id) low = middle
    else high = middle
  }
  return parts[low]
}
