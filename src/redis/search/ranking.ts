// Finds the first matches of a query in the order of their scores or of a property, and counts all. Keys break the ties.
import type { Steps } from '../../base/util/index.ts'
import { shown } from './arguments.ts'
import type { Execution } from './execution.ts'
import { Hits } from './hits.ts'
import { compareKeys } from './key-order.ts'
import { beyondLimit, limits, lookupUnits, Refused, type Work } from './limits.ts'
import { propertyAt } from './properties.ts'
import { type Field, sortsFolded } from './schema.ts'
import { docCountMax } from './segment.ts'
import type { Match, Part } from './snapshot.ts'
import { foldCase } from './words.ts'

export type SortValue = number | string | undefined

export interface Ranked extends Match {
  readonly value: SortValue
}

export interface Order {
  readonly property: string
  readonly isDescending: boolean
}

/** `fromIndex` returns null if only the document has the value. */
interface SortSource {
  fromIndex(part: Part, doc: number): SortValue | null
  readonly field: Field | undefined
}

type Compare = (one: Ranked, other: Ranked, work: Work) => number

const loadUnits = 16 * lookupUnits
/** The work of one comparison in the heap, besides that of its texts. */
const siftUnits = 16

/** Keeps the first `count` of the matches that it is offered, in a binary heap with the last of them on top. */
class Leaders {
  /** The last of the leaders, once there are `count` of them. Only a match before it can still become one. */
  last: Ranked | undefined
  readonly #heap: Ranked[] = []
  #textBytes = 0
  readonly #count: number
  readonly #compare: Compare
  readonly #work: Work

  constructor(count: number, compare: Compare, work: Work) {
    this.#count = count
    this.#compare = compare
    this.#work = work
  }

  isBeforeLast(match: Ranked): boolean {
    return this.last === undefined || this.#isBefore(match, this.last)
  }

  /** The match must come before `last`. */
  add(match: Ranked): void {
    const heap = this.#heap
    this.#textBytes += sizeOf(match) - (this.last === undefined ? 0 : sizeOf(this.last))
    if (this.#textBytes > limits.replyBytes)
      throw beyondLimit('The texts of SORTBY', limits.replyBytes, 'bytes')
    if (this.last === undefined) this.#push(match)
    else this.#replaceTop(match, heap.length)
    if (heap.length === this.#count) this.last = heap[0]
  }

  /** Returns the leaders in their order. No match may be added afterwards. */
  *sorted(): Steps<readonly Ranked[]> {
    const heap = this.#heap
    for (let end = heap.length - 1; end > 0; end--) {
      const top = heap[0] as Ranked
      this.#replaceTop(heap[end] as Ranked, end)
      heap[end] = top
      if (this.#work.spend(0)) yield
    }
    return heap
  }

  #push(match: Ranked): void {
    const heap = this.#heap
    let at = heap.push(match) - 1
    for (; at > 0 && this.#isBefore(heap[(at - 1) >> 1] as Ranked, match); at = (at - 1) >> 1)
      heap[at] = heap[(at - 1) >> 1] as Ranked
    heap[at] = match
  }

  /** The heap has the places below `end`. */
  #replaceTop(match: Ranked, end: number): void {
    const heap = this.#heap
    let at = 0
    for (let child = 1; child < end; at = child, child = 2 * at + 1) {
      if (child + 1 < end && this.#isBefore(heap[child] as Ranked, heap[child + 1] as Ranked)) child++
      if (this.#isBefore(heap[child] as Ranked, match)) break
      heap[at] = heap[child] as Ranked
    }
    heap[at] = match
  }

  #isBefore(one: Ranked, other: Ranked): boolean {
    this.#work.add(siftUnits)
    return this.#compare(one, other, this.#work) < 0
  }
}

function sizeOf({ value }: Ranked): number {
  return typeof value === 'string' ? value.length : 0
}

/** Returns the number of all matches, and the first `count` of them. */
export function* rank(
  execution: Execution,
  order: Order | undefined,
  count: number,
): Steps<{ total: number; ranked: readonly Ranked[] }> {
  const { parts } = execution.snapshot
  const source = order && sortSourceOf(execution, order.property)
  const isReversed = order?.isDescending === true
  const leaders = new Leaders(
    count,
    order === undefined ? byScore : isReversed ? byValueDescending : byValue,
    execution.work,
  )
  const hits = Hits.take(parts)
  let total = 0
  // Values often grow with the ids, as times do. A visit in the wanted order then meets the leaders first.
  for (const part of isReversed ? parts.toReversed() : parts) {
    yield* execution.match(part, hits)
    total += hits.count
    if (count === 0 || hits.count === 0) continue
    if (source === undefined) yield* offerByScore(leaders, part, hits, execution)
    else yield* offerByValue(leaders, part, hits, execution, source, isReversed)
  }
  hits.release()
  return { total, ranked: yield* leaders.sorted() }
}

function* offerByScore(
  leaders: Leaders,
  part: Part,
  { docs, scores, count }: Hits,
  { work }: Execution,
): Steps<void> {
  const { keyRanks } = part.documents
  // A doc whose key has this rank, or a later one, is known to lose a tie with the last leader. The docs of a tag often tie.
  let losingRank = docCountMax
  let threshold = Number.NEGATIVE_INFINITY
  for (let at = 0; ; at++) {
    const { last } = leaders
    if (last !== undefined && last.score !== threshold) {
      threshold = last.score
      losingRank = docCountMax
    }
    for (; at < count; at++) {
      const score = scores[at] as number
      if (score > threshold) break
      if (
        score === threshold &&
        (keyRanks === undefined || (keyRanks[docs[at] as number] as number) < losingRank)
      )
        break
    }
    if (at === count) return
    const doc = docs[at] as number
    const match = { part, doc, score: scores[at] as number, value: undefined }
    if (leaders.isBeforeLast(match)) leaders.add(match)
    else losingRank = keyRanks?.[doc] ?? docCountMax
    if (work.spend(lookupUnits)) yield
  }
}

function* offerByValue(
  leaders: Leaders,
  part: Part,
  { docs, scores, count }: Hits,
  execution: Execution,
  source: SortSource,
  isReversed: boolean,
): Steps<void> {
  for (let rank = 0; rank < count; rank++) {
    const at = isReversed ? count - 1 - rank : rank
    const doc = docs[at] as number
    let value = source.fromIndex(part, doc)
    let units = typeof value === 'string' ? lookupUnits : 8
    if (value === null) {
      value = yield* loadSortValue(execution, { part, doc, score: 0 }, source.field as Field)
      units = loadUnits + (value?.length ?? 0)
    }
    const match = { part, doc, score: scores[at] as number, value }
    if (leaders.isBeforeLast(match)) {
      units += lookupUnits
      leaders.add(match)
    }
    if (execution.work.spend(units)) yield
  }
}

function sortSourceOf({ distances, snapshot }: Execution, property: string): SortSource {
  const selection = distances.get(property)
  if (selection !== undefined)
    return { fromIndex: (part, doc) => selection[part.number]?.get(doc), field: undefined }
  const field = snapshot.definition.fields.get(property)
  if (field === undefined) throw new Refused(`Property \`${shown(property)}\` not loaded nor in schema`)
  return { fromIndex: (part, doc) => columnValue(field, part, doc), field }
}

/** Returns the first value of a field from its column, undefined if the document has none, or null if no column can tell. */
export function columnValue(
  { type, flags, number }: Field,
  { columns }: Part,
  doc: number,
): SortValue | null {
  if (type !== 'NUMERIC' && (type === 'GEO' || !flags.has('SORTABLE'))) return null
  const column = columns[number]
  const index = column === undefined ? -1 : column.indexOf(doc)
  const value = index < 0 ? undefined : column?.valueAt(index)
  return value === '' ? null : value
}

/** Returns the value of a field as it is sorted, from the document. */
export function* loadSortValue(execution: Execution, match: Match, field: Field): Steps<string | undefined> {
  const document = execution.load(match)
  const text = (document && (yield* propertyAt(document, field))) ?? undefined
  if (text === undefined || !sortsFolded(field)) return text
  if (text.length > limits.termBytes) throw beyondLimit('A sorted text', limits.termBytes, 'bytes')
  return foldCase(text)
}

function byKey(one: Match, other: Match, work: Work): number {
  return compareKeys(one.part, one.doc, other.part, other.doc, work)
}

function byScore(one: Ranked, other: Ranked, work: Work): number {
  return other.score - one.score || byKey(one, other, work)
}

function byValue(one: Ranked, other: Ranked, work: Work): number {
  return missingLast(one, other) || ascending(one, other, work)
}

function byValueDescending(one: Ranked, other: Ranked, work: Work): number {
  return missingLast(one, other) || ascending(other, one, work)
}

function missingLast(one: Ranked, other: Ranked): number {
  return Number(one.value === undefined) - Number(other.value === undefined)
}

function ascending(one: Ranked, other: Ranked, work: Work): number {
  work.add(8 + (Math.min(sizeOf(one), sizeOf(other)) >> 4))
  if (one.value === other.value) return byKey(one, other, work)
  return (one.value as number | string) < (other.value as number | string) ? -1 : 1
}
