// The positions of a query's words within a document: for phrases, for SLOP and INORDER, and for scorers that count distance.
import type { Steps } from '../../base/util/index.ts'
import type { Hits } from './hits.ts'
import { beyondLimit, limits, lookupUnits, type Work } from './limits.ts'
import type { Plan } from './plan.ts'
import { countOf, docOf, fieldOf, type PostingStore, seek } from './postings.ts'
import type { Proximity } from './query.ts'
import type { Part } from './snapshot.ts'

/** The postings of a word, from those of the current document on. */
interface Cursor {
  readonly store: PostingStore
  readonly weights: readonly number[]
  readonly end: number
  at: number
}

/** The words of a clause. A document has the positions of those that it has, if it has all that the clause requires. */
interface Source {
  readonly cursor: Cursor | undefined
  readonly inner: readonly Source[]
  readonly needsAll: boolean
}

/** The positions of all clauses in one document. No step ends while they are in use. */
const positions = new Int32Array(limits.phrasePositionCount)
/** Longer lists are sorted natively. */
const shortListMax = 16

/** Reads the positions of some clauses, document by document in ascending order. */
class PositionLists {
  /** The number of clauses that have positions in the current document. */
  count = 0
  /** List `i` has the items of `positions` from `offsets[i]` up to `offsets[i + 1]`, ascending. */
  readonly offsets: number[] = [0]
  /** Scratch space: an index into each list. */
  readonly heads: number[] = []
  /** The work of the last `read`. */
  units = 0
  readonly #sources: readonly Source[]
  #end = 0

  constructor(sources: readonly Source[]) {
    this.#sources = sources
  }

  read(doc: number): void {
    this.count = 0
    this.units = 0
    this.#end = 0
    for (const source of this.#sources) {
      const first = this.#end
      this.#collect(source, doc)
      if (this.#end === first) continue
      if (source.cursor === undefined) this.#sort(first)
      this.heads[this.count] = first
      this.offsets[++this.count] = this.#end
    }
    this.units += this.#end * this.count
  }

  /** Returns whether the document has the clause. */
  #collect({ cursor, inner, needsAll }: Source, doc: number): boolean {
    const first = this.#end
    this.units += 8
    if (cursor !== undefined) this.#collectWord(cursor, doc)
    for (const source of inner) {
      if (this.#collect(source, doc) || !needsAll) continue
      this.#end = first
      break
    }
    return this.#end > first
  }

  #collectWord(cursor: Cursor, doc: number): void {
    const { store, weights, end } = cursor
    const { postings, positions: stored } = store
    let at = seek(postings, cursor.at, end, doc)
    if (at < end && docOf(postings[at] as number) === doc) {
      let to = this.#end
      for (let from = store.positionsAt(at); at < end && docOf(postings[at] as number) === doc; at++) {
        const posting = postings[at] as number
        const last = from + countOf(posting)
        if ((weights[fieldOf(posting)] as number) >= 0)
          while (from < last) positions[to++] = stored[from++] as number
        from = last
      }
      if (to > positions.length)
        throw beyondLimit('The words of a phrase', positions.length, 'positions in a document')
      this.#end = to
    }
    cursor.at = at
  }

  #sort(first: number): void {
    const end = this.#end
    if (end - first > shortListMax) positions.subarray(first, end).sort()
    else {
      for (let at = first + 1; at < end; at++) {
        const position = positions[at] as number
        let to = at
        for (; to > first && (positions[to - 1] as number) > position; to--)
          positions[to] = positions[to - 1] as number
        positions[to] = position
      }
    }
  }
}

function* listsOf(plans: readonly Plan[], part: Part, work: Work): Steps<PositionLists> {
  return new PositionLists(yield* sourcesOf(plans, part, work))
}

/** Leaves out the plans that can have no positions, such as tags, numbers and negations. */
function* sourcesOf(plans: readonly Plan[], part: Part, work: Work): Steps<Source[]> {
  const sources: Source[] = []
  for (const plan of plans) {
    if (plan.kind === 'term' && plan.hasPositions) {
      const index = plan.indexes[part.number] as number
      const postings = index < 0 ? undefined : part.terms.postingsOf(index)
      const cursor = postings && {
        store: postings.store,
        weights: plan.weights,
        end: postings.end,
        at: postings.first,
      }
      sources.push({ cursor, inner: [], needsAll: false })
    } else if (plan.kind === 'and' || plan.kind === 'or') {
      const required = plan.kind === 'and' ? plan.plans.filter((inner) => !isOptional(inner)) : plan.plans
      const inner = yield* sourcesOf(required, part, work)
      if (inner.length > 0) sources.push({ cursor: undefined, inner, needsAll: plan.kind === 'and' })
    }
    if (work.spend(lookupUnits)) yield
  }
  return sources
}

function isOptional(plan: Plan): boolean {
  return plan.kind === 'or' && plan.plans.at(-1)?.kind === 'all'
}

/** Keeps the hits in which the words of the plans are near enough. */
export function* keepNear(
  plans: readonly Plan[],
  { slop, isInOrder }: Proximity,
  hits: Hits,
  part: Part,
  work: Work,
): Steps<void> {
  const lists = yield* listsOf(plans, part, work)
  hits.list()
  const { docs, scores, count } = hits
  let kept = 0
  for (let at = 0; at < count; at++) {
    const doc = docs[at] as number
    lists.read(doc)
    if (lists.count < 2 || (isInOrder ? hasChain(lists, slop) : hasWindow(lists, slop))) {
      docs[kept] = doc
      scores[kept++] = scores[at] as number
    }
    if (work.spend(lists.units)) yield
  }
  hits.setCount(kept)
}

/** Whether one position of each list ascends in the order of the lists, with at most `slop` others between them. */
function hasChain({ count, offsets, heads }: PositionLists, slop: number): boolean {
  checkComparisons(count * (offsets[1] as number))
  for (let at = 0; at < (offsets[1] as number); at++) {
    const start = positions[at] as number
    let last = start
    let list = 1
    for (; list < count; list++) {
      const end = offsets[list + 1] as number
      let head = heads[list] as number
      while (head < end && (positions[head] as number) <= last) head++
      if (head === end) return false
      heads[list] = head
      last = positions[head] as number
      if (last - start - list > slop) break
    }
    if (list === count) return true
  }
  return false
}

/** Like `hasChain`, in any order. It moves a window by leaving its first position. */
function hasWindow(lists: PositionLists, slop: number): boolean {
  const { count, offsets, heads } = lists
  checkComparisons(count * (offsets[count] as number))
  for (let list = 1; list < count; list++) if (!separate(lists, list, list + 1)) return false
  for (;;) {
    let [firstList, least, most] = [0, Number.POSITIVE_INFINITY, 0]
    for (let list = 0; list < count; list++) {
      const position = positions[heads[list] as number] as number
      if (position < least) firstList = list
      least = Math.min(least, position)
      most = Math.max(most, position)
    }
    if (most - least - (count - 1) <= slop) return true
    heads[firstList] = (heads[firstList] as number) + 1
    if (heads[firstList] === offsets[firstList + 1] || !separate(lists, firstList, count)) return false
  }
}

/**
 * Moves heads until that of `list` shares its position with none of the first `count` lists, because one word of a document
 * cannot stand for two of the query. Returns false if a list runs out.
 */
function separate({ offsets, heads }: PositionLists, list: number, count: number): boolean {
  const nextOf = (list: number): number => {
    const next = (heads[list] as number) + 1
    return next === offsets[list + 1] ? Number.POSITIVE_INFINITY : (positions[next] as number)
  }
  for (let moved = list, other = 0; other < count; other++) {
    if (other === moved || positions[heads[other] as number] !== positions[heads[moved] as number]) continue
    if (nextOf(other) < nextOf(moved)) moved = other
    if (nextOf(moved) === Number.POSITIVE_INFINITY) return false
    heads[moved] = (heads[moved] as number) + 1
    other = -1
  }
  return true
}

function checkComparisons(count: number): void {
  if (count > limits.comparisonCount)
    throw beyondLimit('The match of a phrase', limits.comparisonCount, 'steps')
}

/** Divides each score by the distance of the query's clauses: the root of the summed squares of the gaps between neighbours. */
export function* punishDistance(plan: Plan, hits: Hits, part: Part, work: Work): Steps<void> {
  if (plan.kind !== 'and') return
  const lists = yield* listsOf(plan.plans, part, work)
  for (let at = 0; at < hits.count; at++) {
    lists.read(hits.docs[at] as number)
    let squares = 0
    for (let list = 1; list < lists.count; list++) squares += gapBefore(lists, list) ** 2
    hits.scores[at] = (hits.scores[at] as number) / Math.max(1, Math.floor(Math.sqrt(squares)))
    if (work.spend(lists.units)) yield
  }
}

/** Returns the least distance between a position of a list and one of the list before it. */
function gapBefore({ offsets }: PositionLists, list: number): number {
  const [middle, end] = [offsets[list] as number, offsets[list + 1] as number]
  let least = Number.POSITIVE_INFINITY
  for (let one = offsets[list - 1] as number, other = middle; one < middle && other < end;) {
    const gap = (positions[other] as number) - (positions[one] as number)
    least = Math.min(least, Math.abs(gap))
    if (gap > 0) one++
    else other++
  }
  return least
}
