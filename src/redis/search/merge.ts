// Makes one sealed segment of neighbouring ones, without their deleted documents. The sources stay valid for open views.
import { assert, type Steps, sortInSteps } from '../../base/util/index.ts'
import { Column } from './column.ts'
import { DocumentTable } from './document-table.ts'
import { lookupUnits, Work } from './limits.ts'
import { SealedTerms, type TermCounts } from './sealed-terms.ts'
import { docCountMax, type Segment } from './segment.ts'

interface Source extends Segment {
  /** The doc that each document gets in the new segment, or -1. */
  readonly newDocs: Int32Array
}

/** Reads the terms of a source in their order. */
interface TermReader {
  readonly source: Source
  /** The indexes of the terms in their order, unless the dictionary is sorted. */
  readonly order: readonly number[] | undefined
  rank: number
  /** Undefined at the end. */
  text: string | undefined
}

/** Returns the merged segment. Documents may be deleted between the steps, and the last step takes those deletions over. */
export function* merge(segments: readonly Segment[], seed: number): Steps<Segment> {
  const work = new Work()
  let count = 0
  const sources = segments.map((segment): Source => {
    const { documents } = segment
    const newDocs = new Int32Array(documents.count)
    for (let doc = 0; doc < newDocs.length; doc++)
      newDocs[doc] = documents.isLive(doc, Number.POSITIVE_INFINITY) ? count++ : -1
    return { ...segment, newDocs }
  })
  assert(count <= docCountMax, 'a doc has 16 bits')
  const documents = yield* mergeDocuments(sources, count, work)
  const terms = yield* mergeTerms(sources, seed, work)
  const columns: (Column | undefined)[] = []
  for (let field = 0; sources.some((source) => field < source.columns.length); field++)
    columns.push(yield* mergeColumns(sources, field, work))
  for (const { documents: old, newDocs } of sources) {
    const { deletedAt } = old
    for (let doc = 0; deletedAt !== undefined && doc < old.count; doc++)
      if (deletedAt[doc] !== 0 && newDocs[doc] !== -1)
        documents.delete(newDocs[doc] as number, deletedAt[doc] as number)
  }
  return { documents, terms, columns }
}

function* mergeDocuments(sources: readonly Source[], count: number, work: Work): Steps<DocumentTable> {
  const merged = new DocumentTable(
    count,
    sumOf(sources, ({ documents }) => documents.keys.size()),
  )
  for (const { documents, newDocs } of sources) {
    for (let doc = 0; doc < newDocs.length; doc++) {
      if (newDocs[doc] === -1) continue
      const facts = documents.factsOf(doc)
      merged.add(facts)
      if (work.spend(lookupUnits + facts.key.length)) yield
    }
  }
  yield* merged.seal(work)
  return merged
}

function* mergeTerms(sources: readonly Source[], seed: number, work: Work): Steps<SealedTerms> {
  const counts = sources.map(({ terms }) => terms.counts())
  const total = (name: Exclude<keyof TermCounts, 'isWide'>): number => sumOf(counts, (one) => one[name])
  const merged = new SealedTerms({
    termCount: total('termCount'),
    termSize: total('termSize'),
    postingCount: total('postingCount'),
    positionCount: total('positionCount'),
    isWide: counts.some(({ isWide }) => isWide),
  })
  const { store } = merged
  const readers: TermReader[] = []
  for (const source of sources) readers.push(yield* readTerms(source))
  for (;;) {
    let least: string | undefined
    for (const { text } of readers)
      if (text !== undefined && (least === undefined || text < least)) least = text
    if (least === undefined) break
    for (const reader of readers) {
      if (reader.text !== least) continue
      const { terms, newDocs } = reader.source
      for (let done = 0; done >= 0;) {
        done = terms.copyPostings(indexOf(reader), done, newDocs, store, work)
        if (work.spend(lookupUnits + least.length)) yield
      }
      advance(reader)
    }
    merged.endTerm(least)
  }
  yield* merged.seal(seed, work)
  return merged
}

function* readTerms(source: Source): Steps<TermReader> {
  const { terms } = source
  const sorted = terms.isSorted
    ? undefined
    : yield* sortInSteps(terms.all, (one, other) => (one.text < other.text ? -1 : 1))
  const reader: TermReader = { source, order: sorted?.map(({ index }) => index), rank: -1, text: undefined }
  advance(reader)
  return reader
}

function indexOf({ order, rank }: TermReader): number {
  return order === undefined ? rank : (order[rank] as number)
}

function advance(reader: TermReader): void {
  const { texts } = reader.source.terms
  reader.text = ++reader.rank < texts.count ? texts.at(indexOf(reader)) : undefined
}

function* mergeColumns(sources: readonly Source[], field: number, work: Work): Steps<Column | undefined> {
  const parts = sources.flatMap(({ columns }) => columns[field] ?? [])
  if (parts[0] === undefined) return undefined
  const textSize = sumOf(parts, ({ texts }) => texts?.size() ?? 0)
  const merged = new Column(
    parts[0].texts !== undefined,
    sumOf(parts, ({ count }) => count),
    textSize,
  )
  for (const { columns, newDocs } of sources) {
    const column = columns[field]
    for (let at = 0; column !== undefined && at < column.count; at++) {
      const doc = newDocs[column.docs[at] as number] as number
      if (doc >= 0) merged.add(doc, column.valueAt(at))
      if (work.spend(column.texts === undefined ? 8 : lookupUnits)) yield
    }
  }
  yield* merged.seal(work)
  return merged.count === 0 ? undefined : merged
}

function sumOf<Item>(items: readonly Item[], numberOf: (item: Item) => number): number {
  return items.reduce((sum, item) => sum + numberOf(item), 0)
}
