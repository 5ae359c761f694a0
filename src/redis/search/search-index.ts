import { assert, type Steps } from '../../base/util/index.ts'
import { seededHashOf } from '../structures/index.ts'
import type { Document, Index, IndexOptions, View } from './contract.ts'
import type { Definition } from './definition.ts'
import { DocumentTable, neverVisible } from './document-table.ts'
import { type Extract, extract, Misfit } from './extraction.ts'
import { Insertion, type OpenSegment } from './insertion.ts'
import { beyondLimit, limits, Refused } from './limits.ts'
import { merge } from './merge.ts'
import { OpenTerms } from './open-terms.ts'
import {
  bytesOf,
  chooseMerge,
  hasManyDeleted,
  type Segment,
  type SegmentSizes,
  usualSizes,
} from './segment.ts'
import { type Failures, type Part, type Snapshot, wholeIndex } from './snapshot.ts'
import { VectorFields } from './vector-fields.ts'
import { viewOf } from './view.ts'
import { ownCopy } from './words.ts'

/**
 * Writes must not outrun compaction. If more segments than `stepping` have closed since it was last idle, each update does a step
 * of it. If more than `waiting` are unsealed, as after a run of huge documents, an update does steps until they are fewer.
 */
const backlogMax = { stepping: 1, waiting: 8 }

/**
 * Only a closed segment is compacted. So deletions close the open one from this share of its size on. Otherwise eviction would
 * remove key after key for memory that never returns.
 */
const earlyCloseShare = 1 / 16

const lengthScale = 2 ** 32

function fixedPointOf(length: number): bigint {
  return BigInt(Math.round(length * lengthScale))
}

/** Returns an empty index. `sizes` is for tests. */
export function createIndex(
  definition: Definition,
  options: IndexOptions,
  sizes: SegmentSizes = usualSizes,
): Index {
  return new SearchIndex(definition, options, sizes)
}

class SearchIndex implements Index {
  readonly definition: Definition
  documentCount = 0
  readonly #seed: number
  readonly #sizes: SegmentSizes
  readonly #vectors: VectorFields
  /** The segments that take no more documents, in the order of their ids. */
  #closed: readonly Segment[] = []
  #closedBytes = 0
  #unsealedCount = 0
  #closedSinceIdle = 0
  #open: OpenSegment
  #merging: Steps<void> | undefined
  /** False if `chooseMerge` is known to find nothing. */
  #mayMerge = false
  /** Each update has the next version, which is also the id of its document. */
  #version = 0
  /** The sum of `fixedPointOf` for the lengths. It is exact, so it does not depend on the order of the updates. */
  #length = 0n
  #isUpdating = false
  /** The snapshot of the last view. It serves further views until the version or the segments change. */
  #snapshot: Snapshot | undefined
  /** The versions of the open views, oldest first. */
  readonly #views = new Set<{ readonly version: number }>()
  readonly #failures = new Map<number, Failures>()

  constructor(definition: Definition, { seed }: IndexOptions, sizes: SegmentSizes) {
    this.definition = definition
    this.#seed = seed
    this.#sizes = sizes
    this.#vectors = new VectorFields(definition)
    this.#open = this.#newSegment()
  }

  get bytes(): number {
    return this.#closedBytes + bytesOf(this.#open) + this.#vectors.bytes()
  }

  get failureCount(): number {
    return this.#failures.get(wholeIndex)?.count ?? 0
  }

  get needsMaintenance(): boolean {
    return this.#mayMerge || this.#vectors.needsMaintenance(this.#oldestVersion())
  }

  *update(key: string, document: Document | undefined): Steps<void> {
    assert(!this.#isUpdating, 'one update runs at a time')
    this.#isUpdating = true
    try {
      if (this.#closedSinceIdle > backlogMax.stepping) this.#compact()
      for (; this.#unsealedCount > backlogMax.waiting; yield) this.#compact()
      const keyHash = key.length > limits.termBytes ? 0 : seededHashOf(this.#seed, key)
      try {
        const values =
          document?.type === this.definition.on ? yield* extract(this.definition, key, document) : undefined
        if (values !== undefined) return yield* this.#insert(key, keyHash, values)
      } catch (error) {
        if (!(error instanceof Refused)) throw error
        this.#noteFailure(wholeIndex, key, error)
        if (error instanceof Misfit) this.#noteFailure(error.field.number, key, error)
      }
      this.#delete(key, keyHash)
      // Deleting all documents must free the memory, although no insertion fills the open segment.
      if (this.documentCount === 0 && this.#open.documents.count > 0) {
        this.#open = this.#newSegment()
        this.#snapshot = undefined
      } else if (hasManyDeleted(this.#open) && bytesOf(this.#open) >= earlyCloseShare * this.#sizes.openBytes)
        this.#closeOpen()
    } finally {
      this.#isUpdating = false
    }
  }

  maintain(): void {
    if (this.#mayMerge) this.#compact()
    this.#vectors.maintain(this.#oldestVersion())
  }

  openView(): View {
    if (this.#snapshot?.version !== this.#version) this.#snapshot = this.#takeSnapshot()
    const view = { version: this.#version }
    this.#views.add(view)
    return viewOf(this.#snapshot, () => this.#views.delete(view))
  }

  #takeSnapshot(): Snapshot {
    const parts: Part[] = []
    for (const { documents, terms, columns } of [...this.#closed, this.#open]) {
      const { count, deletedCount } = documents
      if (count > deletedCount)
        parts.push({ documents, terms, columns, number: parts.length, count, hasDeleted: deletedCount > 0 })
    }
    return {
      definition: this.definition,
      parts,
      version: this.#version,
      documentCount: this.documentCount,
      length: Number(this.#length) / lengthScale,
      seed: this.#seed,
      vectors: this.#vectors.indexes,
      failures: this.#failures,
    }
  }

  saveGraphs(): Steps<readonly Uint8Array[]> {
    return this.#vectors.save()
  }

  restoreGraphs(chunks: readonly Uint8Array[]): Steps<void> {
    return this.#vectors.restore(chunks)
  }

  endRestore(): void {
    this.#vectors.endRestore()
  }

  /** A document that fails halfway has left postings, so it keeps its doc, as a deleted one. */
  *#insert(key: string, keyHash: number, values: Extract): Steps<void> {
    if (key.length > limits.termBytes) throw beyondLimit('The key of a document', limits.termBytes, 'bytes')
    const { documents } = this.#open
    const insertion = new Insertion(this.#open, this.definition.stopWords)
    const id = this.#version + 1
    let isWhole = false
    try {
      yield* insertion.write(values)
      if (this.#vectors.indexes.size > 0) yield* this.#addVectors(id, values)
      isWhole = true
    } finally {
      if (isWhole) this.#delete(key, keyHash)
      else this.#version++
      const length = Math.fround(insertion.length)
      documents.add({ id, key, keyHash, length, frequencyMax: insertion.frequencyMax, score: values.score })
      if (isWhole) {
        this.documentCount++
        this.#length += fixedPointOf(length)
      } else {
        documents.delete(documents.count - 1, neverVisible)
        this.#vectors.removeNow(id)
      }
      if (documents.count === this.#sizes.openCount || bytesOf(this.#open) >= this.#sizes.openBytes)
        this.#closeOpen()
    }
  }

  #closeOpen(): void {
    this.#setClosed([...this.#closed, this.#open])
    this.#closedSinceIdle++
    this.#open = this.#newSegment()
  }

  *#addVectors(id: number, { fields }: Extract): Steps<void> {
    for (const { field, vectors } of fields) {
      for (const [at, vector] of vectors.entries()) {
        if (at > 0) yield
        const problem = this.#vectors.indexes.get(field.number)?.add(id, vector)
        if (problem !== undefined) throw new Misfit(field, problem)
      }
    }
  }

  /** Begins the next version, in which the key has no document. */
  #delete(key: string, keyHash: number): void {
    const version = ++this.#version
    for (let at = this.#closed.length; at >= 0; at--) {
      const segment = this.#closed[at] ?? this.#open
      const { documents } = segment
      const doc = documents.findKey(key, keyHash, version)
      if (doc < 0) continue
      const bytesBefore = documents.heldBytes()
      documents.delete(doc, version)
      this.documentCount--
      this.#length -= fixedPointOf(documents.lengths[doc] as number)
      this.#vectors.delete(documents.ids[doc] as number, version, this.#oldestVersion())
      if (segment !== this.#open) {
        this.#closedBytes += documents.heldBytes() - bytesBefore
        this.#mayMerge ||= hasManyDeleted(segment)
      }
      return
    }
  }

  #compact(): void {
    this.#merging ??= this.#mergeNext()
    if (this.#merging.next().done) this.#merging = undefined
  }

  *#mergeNext(): Steps<void> {
    const sources = chooseMerge(this.#closed, this.#sizes)
    if (sources === undefined) {
      this.#mayMerge = false
      this.#closedSinceIdle = 0
      return
    }
    const isEmpty = sources.every(({ documents }) => documents.deletedCount === documents.count)
    const merged = isEmpty ? [] : [yield* merge(sources, this.#seed)]
    this.#setClosed(
      this.#closed.toSpliced(this.#closed.indexOf(sources[0] as Segment), sources.length, ...merged),
    )
  }

  #setClosed(segments: readonly Segment[]): void {
    this.#snapshot = undefined
    this.#closed = segments
    this.#closedBytes = segments.reduce((sum, segment) => sum + bytesOf(segment), 0)
    this.#unsealedCount = segments.filter(({ terms }) => !terms.isSorted).length
    this.#mayMerge = true
  }

  #newSegment(): OpenSegment {
    return { documents: new DocumentTable(this.#sizes.openCount), terms: new OpenTerms(), columns: [] }
  }

  #oldestVersion(): number {
    return this.#views.size === 0
      ? Number.POSITIVE_INFINITY
      : (this.#views.values().next().value?.version as number)
  }

  #noteFailure(field: number, key: string, { message }: Refused): void {
    const count = (this.#failures.get(field)?.count ?? 0) + 1
    this.#failures.set(field, {
      count,
      lastError: ownCopy(message),
      lastKey: ownCopy(key.slice(0, limits.termBytes)),
    })
  }
}
