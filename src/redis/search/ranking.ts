// Finds the first matches of a query in the order of their scores or of a property, and counts all.
import { type Steps, sortInSteps } from '../../base/util/index.ts'
import { shown } from './arguments.ts'
import type { Execution, Match } from './execution.ts'
import { Hits } from './hits.ts'
import { beyondLimit, limits, lookupUnits, Refused } from './limits.ts'
import { propertyAt } from './properties.ts'
import { type Field, sortsFolded } from './schema.ts'
import type { Part } from './snapshot.ts'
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

const loadUnits = 16 * lookupUnits
const spareCount = 32

/** Keeps the first `count` of the matches that it is offered. It sorts whenever it has twice as many. */
class Leaders {
  matches: Ranked[] = []
  /** The last of the leaders after a sort that has dropped some. Only a match before it can still become one. */
  last: Ranked | undefined
  #textBytes = 0
  readonly #count: number
  readonly #compare: (one: Ranked, other: Ranked) => number

  constructor(count: number, compare: (one: Ranked, other: Ranked) => number) {
    this.#count = count
    this.#compare = compare
  }

  /** Returns whether the caller must call `sort` now. */
  offer(match: Ranked): boolean {
    if (this.last !== undefined && this.#compare(match, this.last) > 0) return false
    this.#textBytes += sizeOf(match)
    return this.matches.push(match) >= 2 * this.#count + spareCount || this.#textBytes > 2 * limits.replyBytes
  }

  *sort(): Steps<void> {
    const { matches } = this
    this.matches =
      matches.length < 1_024 ? matches.sort(this.#compare) : yield* sortInSteps(matches, this.#compare)
    if (matches.length >= this.#count) {
      this.matches.length = this.#count
      this.last = this.matches.at(-1)
    }
    if (this.#textBytes > 0) this.#textBytes = this.matches.reduce((sum, match) => sum + sizeOf(match), 0)
    if (this.#textBytes > limits.replyBytes)
      throw beyondLimit('The texts of SORTBY', limits.replyBytes, 'bytes')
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
  const leaders = new Leaders(count, order === undefined ? byScore : isReversed ? byValueDescending : byValue)
  const hits = Hits.take(parts)
  let total = 0
  // Values often grow with the ids, as times do. A visit in the wanted order then meets the leaders first.
  for (const part of isReversed ? parts.toReversed() : parts) {
    yield* execution.match(part, hits)
    total += hits.count
    if (count === 0) continue
    if (source === undefined) yield* offerByScore(leaders, part, hits, execution)
    else yield* offerByValue(leaders, part, hits, execution, source, isReversed)
  }
  hits.release()
  yield* leaders.sort()
  return { total, ranked: leaders.matches }
}

function* offerByScore(
  leaders: Leaders,
  part: Part,
  { docs, scores, count }: Hits,
  { work }: Execution,
): Steps<void> {
  for (let at = 0; ; at++) {
    at = firstAbove(scores, at, count, leaders.last?.score ?? Number.NEGATIVE_INFINITY)
    if (at === count) return
    if (leaders.offer({ part, doc: docs[at] as number, score: scores[at] as number, value: undefined }))
      yield* leaders.sort()
    if (work.spend(lookupUnits)) yield
  }
}

function firstAbove(scores: Float64Array, first: number, end: number, threshold: number): number {
  let at = first
  while (at < end && (scores[at] as number) <= threshold) at++
  return at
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
    const last = leaders.last?.value
    const isBehind = value !== undefined && last !== undefined && (isReversed ? value <= last : value >= last)
    if (!isBehind) {
      units += lookupUnits
      if (leaders.offer({ part, doc, score: scores[at] as number, value })) yield* leaders.sort()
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
  const document = yield* execution.load(match)
  const text = (document && (yield* propertyAt(document, field))) ?? undefined
  if (text === undefined || !sortsFolded(field)) return text
  if (text.length > limits.termBytes) throw beyondLimit('A sorted text', limits.termBytes, 'bytes')
  return foldCase(text)
}

function byId(one: Match, other: Match): number {
  return one.part.number - other.part.number || one.doc - other.doc
}

function byScore(one: Ranked, other: Ranked): number {
  return other.score - one.score || byId(one, other)
}

function byValue(one: Ranked, other: Ranked): number {
  return missingLast(one, other) || ascending(one, other)
}

function byValueDescending(one: Ranked, other: Ranked): number {
  return missingLast(one, other) || ascending(other, one)
}

function missingLast(one: Ranked, other: Ranked): number {
  return Number(one.value === undefined) - Number(other.value === undefined)
}

function ascending(one: Ranked, other: Ranked): number {
  if (one.value === other.value) return byId(one, other)
  return (one.value as number | string) < (other.value as number | string) ? -1 : 1
}
