// Runs a plan on one part. Each node narrows a list of hits, and adds what it contributes to their scores.
import { type Steps, unreachable } from '../../base/util/index.ts'
import { metersBetween } from '../commands/index.ts'
import { lowerBound } from './arrays.ts'
import type { Column } from './column.ts'
import { Hits, Sums } from './hits.ts'
import { lookupUnits, type Work } from './limits.ts'
import type { Plan, TermPlan } from './plan.ts'
import { countOf, docOf, fieldOf, type Postings, seek } from './postings.ts'
import { keepNear } from './proximity.ts'
import type { Circle, Range } from './query.ts'
import type { Curve } from './scorers.ts'
import type { Part } from './snapshot.ts'

export interface Matching {
  readonly part: Part
  readonly curve: Curve
  readonly takesBest: boolean
  readonly work: Work
}

/** A degree of latitude is a little longer than this. */
const metersPerDegreeMin = 111_000
/** These plans find their documents without listing all of a part, and count their own work. */
const selective: ReadonlySet<Plan['kind']> = new Set(['term', 'and', 'or', 'range'])
/** A range with at most this many values, and this share of its column, sorts their docs instead of scanning. */
const sortedRange = { countMax: 8_192, shareMax: 1 / 16 }

/** Keeps the hits that match a plan. Deleted documents can be among them. */
export function* narrow(plan: Plan, hits: Hits, matching: Matching): Steps<void> {
  const { part, work } = matching
  if (hits.count === 0) return
  if (work.spend(lookupUnits + (hits.isAll && selective.has(plan.kind) ? hits.count >> 6 : hits.count))) yield
  switch (plan.kind) {
    case 'term':
      return narrowByTerm(plan, hits, matching)
    case 'all':
      return addToAll(plan.gain, hits, matching)
    case 'and':
      for (const inner of plan.bySize) yield* narrow(inner, hits, matching)
      if (plan.proximity !== undefined && hits.count > 0)
        yield* keepNear(plan.plans, plan.proximity, hits, part, work)
      return
    case 'or': {
      if (plan.plans.length === 0) return hits.setCount(0)
      const sums = yield* unite(plan.plans, hits, matching)
      sums.narrow(hits)
      return sums.release()
    }
    case 'not': {
      const sums = yield* unite([plan.plan], hits, matching)
      hits.keep((doc) => !sums.has(doc))
      return sums.release()
    }
    case 'selection':
      return narrowBySelection(plan.selection[part.number], hits)
    case 'range':
    case 'circle': {
      const column = part.columns[plan.field.number]
      if (column === undefined) return hits.setCount(0)
      return plan.kind === 'range'
        ? narrowByRange(plan, column, hits, work)
        : yield* narrowByCircle(plan, column, hits, work)
    }
    default:
      return unreachable(plan, 'a kind of plan')
  }
}

/** Returns a set with at least the hits that match one of the plans. */
function* unite(plans: readonly Plan[], hits: Hits, matching: Matching): Steps<Sums> {
  const { part, work } = matching
  const sums = Sums.take(part.count)
  const own = Hits.take([part])
  for (const plan of plans) {
    if (plan.kind === 'term') {
      const index = plan.indexes[part.number] as number
      if (index >= 0) {
        findPostings(plan, part.terms.postingsOf(index), hits, own, matching)
        sums.add(own, matching.takesBest)
      }
      if (work.spend(index < 0 ? 4 : lookupUnits + own.count)) yield
    } else {
      own.copyDocs(hits)
      yield* narrow(plan, own, matching)
      sums.add(own, matching.takesBest)
      work.add(own.count)
    }
  }
  own.release()
  return sums
}

function narrowByTerm(plan: TermPlan, hits: Hits, matching: Matching): void {
  const { terms, number } = matching.part
  const index = plan.indexes[number] as number
  if (index < 0) hits.setCount(0)
  else findPostings(plan, terms.postingsOf(index), hits, hits, matching)
}

/**
 * Writes the hits that have a term to `found`, with what the term contributes to their scores. If `found` is `hits`, that is
 * added to the scores so far. Whichever of the two lists is behind jumps ahead, so the shorter one decides the work.
 */
function findPostings(
  { weights, gain }: TermPlan,
  { store: { postings }, first, end }: Postings,
  hits: Hits,
  found: Hits,
  { part, curve: { saturation, base, perLength }, work }: Matching,
): void {
  const { docs, scores, count, isAll } = hits
  const { docs: foundDocs, scores: foundScores } = found
  const { lengths } = part.documents
  const addsToScores = found === hits && !isAll
  let kept = 0
  for (let at = first, hit = 0; at < end;) {
    const doc = docOf(postings[at] as number)
    if (isAll) {
      if (doc >= count) break
    } else {
      if ((docs[hit] as number) < doc) hit = seekDoc(docs, hit, count, doc)
      if (hit >= count) break
      if (docs[hit] !== doc) {
        at = seek(postings, at + 1, end, docs[hit] as number)
        continue
      }
    }
    let frequency = 0
    let isFound = false
    do {
      const posting = postings[at] as number
      const weight = weights[fieldOf(posting)] as number
      if (weight < 0) continue
      isFound = true
      frequency += weight * (countOf(posting) || 1)
    } while (++at < end && docOf(postings[at] as number) === doc)
    if (!isFound) continue
    let score = addsToScores ? (scores[hit] as number) : 0
    if (gain > 0)
      score += (gain * frequency) / (saturation * frequency + base + perLength * (lengths[doc] as number))
    foundDocs[kept] = doc
    foundScores[kept++] = score
  }
  work.add(isAll ? 2 * (end - first) : 4 * Math.min(count, end - first))
  found.setCount(kept)
}

/** Like `seek`, in a list of docs. The one at `first` must be less than `doc`. */
function seekDoc(docs: Uint16Array, first: number, end: number, doc: number): number {
  let low = first
  for (let stride = 1; ; stride *= 2) {
    if (low + stride >= end || (docs[low + stride] as number) >= doc)
      return stride === 1 ? low + 1 : lowerBound(docs, Math.min(end, low + stride), doc, low + 1)
    low += stride
  }
}

function addToAll(
  gain: number,
  hits: Hits,
  { part, curve: { saturation, base, perLength } }: Matching,
): void {
  if (gain === 0) return
  hits.list()
  const { docs, scores, count } = hits
  const { lengths } = part.documents
  for (let at = 0; at < count; at++)
    scores[at] =
      (scores[at] as number) +
      gain / (saturation + base + perLength * (lengths[docs[at] as number] as number))
}

function narrowBySelection(selected: ReadonlyMap<number, number> | undefined, hits: Hits): void {
  if (selected === undefined) hits.setCount(0)
  else if (!hits.isAll) hits.keep((doc) => selected.has(doc))
  else {
    let count = 0
    for (const doc of selected.keys()) if (doc < hits.count) hits.docs[count++] = doc
    hits.docs.subarray(0, count).sort()
    hits.scores.fill(0, 0, count)
    hits.setCount(count)
  }
}

function narrowByRange({ min, max }: Range, column: Column, hits: Hits, work: Work): void {
  const { docs, numbers, count } = column
  if (!(column.max >= min && column.min <= max)) {
    hits.setCount(0)
    return
  }
  const indexes = hits.isAll ? column.indexesBetween(min, max) : undefined
  if (
    indexes !== undefined &&
    indexes.length <= Math.min(sortedRange.countMax, sortedRange.shareMax * count)
  ) {
    work.add(lookupUnits + 16 * indexes.length)
    setDocs(hits, column, indexes)
    return
  }
  work.add(hits.isAll ? count : Math.min(count, lookupUnits * hits.count))
  if (!hits.isAll) {
    hits.keep((doc) => {
      for (let at = column.indexOf(doc); at >= 0 && at < count && docs[at] === doc; at++)
        if ((numbers[at] as number) >= min && (numbers[at] as number) <= max) return true
      return false
    })
    return
  }
  let kept = 0
  for (let at = 0, last = -1; at < count; at++) {
    const number = numbers[at] as number
    if (!(number >= min && number <= max)) continue
    const doc = docs[at] as number
    if (doc === last || doc >= hits.count) continue
    hits.docs[kept++] = doc
    last = doc
  }
  hits.scores.fill(0, 0, kept)
  hits.setCount(kept)
}

/** Makes the documents of some values of a column the hits. */
function setDocs(hits: Hits, column: Column, indexes: Int32Array): void {
  let kept = 0
  let last = -1
  for (const index of indexes.toSorted()) {
    const doc = column.docs[index] as number
    if (doc !== last) hits.docs[kept++] = doc
    last = doc
  }
  hits.scores.fill(0, 0, kept)
  hits.setCount(kept)
}

function* narrowByCircle({ centre, meters }: Circle, column: Column, hits: Hits, work: Work): Steps<void> {
  hits.list()
  const { docs, numbers, count } = column
  const degreesMax = meters / metersPerDegreeMin
  let kept = 0
  for (let hit = 0, at = 0; hit < hits.count; hit++) {
    const doc = hits.docs[hit] as number
    let isInside = false
    for (; at < count && (docs[at] as number) <= doc; at += 2) {
      const latitude = numbers[at + 1] as number
      if (isInside || docs[at] !== doc || Math.abs(latitude - centre.latitude) > degreesMax) continue
      isInside = metersBetween(centre, { longitude: numbers[at] as number, latitude }) <= meters
      if (work.spend(lookupUnits)) yield
    }
    if (!isInside) continue
    hits.docs[kept] = doc
    hits.scores[kept++] = hits.scores[hit] as number
  }
  work.add(count)
  hits.setCount(kept)
}
