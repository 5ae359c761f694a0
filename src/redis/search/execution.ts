// One query on one snapshot: which documents match, with which scores and distances.
import { present, type Steps } from '../../base/util/index.ts'
import { Budget, withBudget } from '../json/index.ts'
import { type Neighbors, type QueryOptions, vectorLimits } from '../vectors/index.ts'
import { shown } from './arguments.ts'
import { lowerBound } from './arrays.ts'
import type { Document, Reader } from './contract.ts'
import { Hits } from './hits.ts'
import { inKeyOrder, type PartMatches } from './key-order.ts'
import { beyondLimit, limits, lookupUnits, Refused, unitsPerStep, Work } from './limits.ts'
import { narrow } from './matching.ts'
import { intersection, type Plan, Planner, type Selection, select, selected, type TermPlan } from './plan.ts'
import { docOf, fieldOf, seek } from './postings.ts'
import { punishDistance } from './proximity.ts'
import { type VectorQuery, withProximity } from './query.ts'
import { parseQuery } from './query-parser.ts'
import type { Request } from './request.ts'
import { noScorer, type Scorer, scorerNamed, timesDocumentScore } from './scorers.ts'
import { isVisible, type Match, type Part, partWithId, type Snapshot } from './snapshot.ts'
import { firstWord } from './terms.ts'

/** A filter that leaves at most this many documents, or this share of them, makes KNN measure each instead of using the graph. */
const measured = { countMax: 2_000, shareMax: 0.05 }
const readCheckUnits = 2 * lookupUnits
/** The work of one step of a JSON path. */
const pathStepUnits = 32

/** The greatest relative gap between two normal numbers of single precision. */
const singleEpsilon = 2 ** -23

export class Execution {
  readonly snapshot: Snapshot
  readonly reader: Reader
  readonly work: Work = new Work(limits.workUnits)
  /** The distances that the query yields, by the name of their property. */
  readonly distances: Map<string, Selection> = new Map()
  #scorer: Scorer = noScorer
  #plan: Plan | undefined
  /** The plan of the query without its filters. */
  #words: Plan | undefined
  #wordPlans: readonly TermPlan[] | undefined
  #scoreMax = 1

  constructor(snapshot: Snapshot, reader: Reader) {
    this.snapshot = snapshot
    this.reader = reader
  }

  /** Parses and plans the query. Without `isScored`, all scores are 0. */
  *prepare(request: Request, isScored: boolean): Steps<void> {
    const { snapshot, work } = this
    const named = scorerNamed(request.scorer, request.tanhFactor)
    const scorer = isScored ? named : noScorer
    const { clause, nearest } = yield* parseQuery(request.text, snapshot.definition, request, work)
    const within = (query: VectorQuery, radius: number): Steps<Selection> => this.#within(query, radius)
    const planner = new Planner({ snapshot, scorer, language: request.language, work, within })
    const { slop, isInOrder } = request
    const near =
      slop < 0 && !isInOrder ? clause : withProximity(clause, { slop: slop < 0 ? Infinity : slop, isInOrder })
    this.#words = yield* planner.plan(near, nearest !== undefined && clause.kind === 'all' ? 0 : 1)
    const plans = [this.#words]
    for (const filter of request.filters) plans.push(yield* planner.plan(filter))
    this.#plan = plans.length === 1 ? this.#words : intersection(plans)
    if (nearest !== undefined)
      this.#plan = intersection([selected(yield* this.#nearest(nearest.query, nearest.count)), ...plans])
    this.#scorer = scorer
    if (scorer.isRelative) this.#scoreMax = (yield* this.#highestScore()) || 1
  }

  /** Fills `hits` with the matching documents of a part that the reader may see. */
  *match(part: Part, hits: Hits): Steps<void> {
    const { snapshot, work } = this
    const scorer = this.#scorer
    const curve = scorer.curveOf(snapshot.length / snapshot.documentCount)
    hits.setAll(part.count)
    yield* narrow(present(this.#plan, 'a query is prepared'), hits, {
      part,
      curve,
      takesBest: scorer.takesBest === true,
      work,
    })
    if (hits.count === 0) return
    yield* keepReadable(snapshot, part, hits, this.reader.mayRead, work)
    if (scorer === noScorer) return
    finishScores(scorer, this.#scoreMax, part, hits)
    if (scorer.punishesDistance) yield* punishDistance(this.#words as Plan, hits, part, work)
  }

  /**
   * Returns the document of a match, which is undefined only if the reader has lost it. The paths that read it share one budget,
   * and count as work of the query.
   */
  load({ part, doc }: Match, key: string = part.documents.keys.at(doc)): Document | undefined {
    const document = this.reader.load(key)
    if (document?.type !== 'json') return document
    // A path pauses by itself, so only the limit matters here.
    const budget = new Budget((stepCount) => this.work.spend(pathStepUnits * stepCount))
    return { type: 'json', parts: withBudget(document.parts, budget) }
  }

  /** Returns the words of the query that a document has. */
  matchedWords({ part, doc }: Match): string[] {
    this.#wordPlans ??= wordPlansOf(present(this.#words, 'a query is prepared'))
    if (this.#wordPlans.length > limits.matchedTermCount)
      throw beyondLimit('A query with matched_terms()', limits.matchedTermCount, 'terms')
    this.work.add(lookupUnits * this.#wordPlans.length)
    return this.#wordPlans.filter((plan) => hasWord(plan, part, doc)).map(({ text }) => text)
  }

  *#highestScore(): Steps<number> {
    const hits = Hits.take(this.snapshot.parts)
    let highest = 0
    for (const part of this.snapshot.parts) {
      yield* this.match(part, hits)
      for (let at = 0; at < hits.count; at++) highest = Math.max(highest, hits.scores[at] as number)
    }
    hits.release()
    return highest
  }

  *#within(query: VectorQuery, radius: number): Steps<Selection> {
    const index = present(this.snapshot.vectors.get(query.field.number), 'a VECTOR field has an index')
    const options = { ...optionsOf(query), accepts: this.#accepting(() => true) }
    // The search goes a little further, because a distance just beyond the radius can be rounded to it.
    const distanceMax = rounded(query, radius)
    const wider = distanceMax * (1 + Math.sign(distanceMax) * singleEpsilon)
    const found = yield* this.#metered(index.within(query.vector, wider, options))
    return yield* this.#selectionOf(query, found, distanceMax)
  }

  *#nearest(query: VectorQuery, count: number): Steps<Selection> {
    const { snapshot } = this
    const { mayRead } = this.reader
    const index = present(snapshot.vectors.get(query.field.number), 'a VECTOR field has an index')
    const filter =
      this.#plan?.kind === 'all'
        ? { accepts: this.#accepting((part, doc) => mayRead?.(part.documents.keys.at(doc)) ?? true) }
        : yield* this.#filterOf(query)
    const options: QueryOptions = { ...optionsOf(query), ...filter }
    const isExact =
      query.isExact || query.field.vector?.hnsw === undefined || options.candidates !== undefined
    if (!isExact || count === 0)
      return yield* this.#selectionOf(
        query,
        yield* this.#metered(index.nearest(query.vector, count, options)),
      )
    // One more neighbour shows whether the last place has a tie, which the vector index would break by the ids.
    const asked = Math.min(count + 1, vectorLimits.kMax)
    let found = yield* this.#metered(index.nearest(query.vector, asked, options))
    const radius = found.distances[asked - 1]
    if (radius !== undefined && radius === found.distances[count - 1]) {
      found = yield* this.#metered(index.within(query.vector, radius, { ...options, isExact }))
      yield* this.#breakTie(found, radius, count)
    }
    const [ids, distances] = [found.ids.subarray(0, count), found.distances.subarray(0, count)]
    return yield* this.#selectionOf(query, { ids, distances })
  }

  /** Gives the places up to `count` that have the greatest distance, `radius`, to the documents with the first keys. */
  *#breakTie({ ids, distances }: Neighbors, radius: number, count: number): Steps<void> {
    const { snapshot, work } = this
    let place = lowerBound(distances, distances.length, radius)
    const lists: PartMatches[] = []
    let tied = ids.subarray(place)
    for (const part of snapshot.parts) {
      const { documents } = part
      const docs = new Uint16Array(
        lowerBound(tied, tied.length, (documents.ids[part.count - 1] as number) + 1),
      )
      for (let at = 0; at < docs.length; at++) {
        docs[at] = documents.findId(tied[at] as number)
        if (work.spend(lookupUnits)) yield
      }
      lists.push({ part, docs })
      tied = tied.subarray(docs.length)
    }
    for (const match of inKeyOrder(lists, work)) {
      if (place === count) return
      if (match === undefined) yield
      else ids[place++] = match.part.documents.ids[match.doc] as number
    }
  }

  /** Returns the options that restrict a search of vectors to the matches of the plan. */
  *#filterOf({ isExact, field }: VectorQuery): Steps<QueryOptions> {
    const { parts, documentCount } = this.snapshot
    const hits = Hits.take(this.snapshot.parts)
    const lists: Uint16Array[] = []
    for (const part of parts) {
      yield* this.match(part, hits)
      lists.push(hits.docs.slice(0, hits.count))
    }
    hits.release()
    const count = lists.reduce((sum, { length }) => sum + length, 0)
    if (
      isExact ||
      field.vector?.hnsw === undefined ||
      count <= Math.max(measured.countMax, measured.shareMax * documentCount)
    )
      return { candidates: { [Symbol.iterator]: () => idsOf(parts, lists) } }
    return {
      accepts: this.#accepting(({ number }, doc) => {
        const docs = lists[number] as Uint16Array
        return docs[lowerBound(docs, docs.length, doc)] === doc
      }),
    }
  }

  /** Returns a test for the ids of the vector indexes, which passes only documents of the snapshot. */
  #accepting(isAccepted: (part: Part, doc: number) => boolean): (id: number) => boolean {
    const { snapshot } = this
    return (id) => {
      const part = partWithId(snapshot, id)
      if (part === undefined) return false
      const doc = part.documents.findId(id)
      return isVisible(snapshot, part, doc) && isAccepted(part, doc)
    }
  }

  /** Counts each step of a vector index as a step of work. */
  *#metered(steps: Steps<Neighbors>): Steps<Neighbors> {
    try {
      for (;;) {
        const step = steps.next()
        if (step.done === true) return step.value
        this.work.spend(unitsPerStep)
        yield
      }
    } finally {
      steps.return({ ids: new Float64Array(0), distances: new Float64Array(0) })
    }
  }

  *#selectionOf(query: VectorQuery, { ids, distances }: Neighbors, distanceMax = Infinity): Steps<Selection> {
    const { alias } = query
    const selection: Selection = []
    for (let at = 0; at < ids.length; at++) {
      const part = partWithId(this.snapshot, ids[at] as number) as Part
      const distance = rounded(query, distances[at] as number)
      if (distance > distanceMax) break
      select(selection, part, part.documents.findId(ids[at] as number), distance)
      if (this.work.spend(lookupUnits)) yield
    }
    if (alias === undefined) return selection
    if (this.snapshot.definition.fields.has(alias))
      throw new Refused(`Property \`${shown(alias)}\` already exists in schema`)
    if (this.distances.has(alias)) throw new Refused(`Property \`${shown(alias)}\` specified more than once`)
    this.distances.set(alias, selection)
    return selection
  }
}

/** Keeps the hits that the snapshot has and that the reader may read. */
export function* keepReadable(
  snapshot: Snapshot,
  part: Part,
  hits: Hits,
  mayRead: Reader['mayRead'],
  work: Work,
): Steps<void> {
  hits.list()
  const { documents } = part
  if (part.hasDeleted) hits.keep((doc) => documents.isLive(doc, snapshot.version))
  if (work.spend(2 * hits.count)) yield
  if (mayRead === undefined) return
  const { docs, scores, count } = hits
  let kept = 0
  for (let at = 0; at < count; at++) {
    const key = documents.keys.at(docs[at] as number)
    if (mayRead(key)) {
      docs[kept] = docs[at] as number
      scores[kept++] = scores[at] as number
    }
    if (work.spend(readCheckUnits + key.length)) yield
  }
  hits.setCount(kept)
}

function wordPlansOf(plan: Plan): TermPlan[] {
  if (plan.kind === 'and' || plan.kind === 'or') return plan.plans.flatMap(wordPlansOf)
  return plan.kind === 'term' && plan.text >= firstWord ? [plan] : []
}

function hasWord({ indexes, weights }: TermPlan, { number, terms }: Part, doc: number): boolean {
  const index = indexes[number] as number
  if (index < 0) return false
  const { store, first, end } = terms.postingsOf(index)
  const { postings } = store
  for (let at = seek(postings, first, end, doc); at < end && docOf(postings[at] as number) === doc; at++)
    if ((weights[fieldOf(postings[at] as number)] as number) >= 0) return true
  return false
}

function finishScores(
  scorer: Scorer,
  scoreMax: number,
  { documents }: Part,
  { docs, scores, count }: Hits,
): void {
  if (scorer.finish === timesDocumentScore && !documents.hasScores && scoreMax === 1) return
  for (let at = 0; at < count; at++)
    scores[at] = scorer.finish(scores[at] as number, documents, docs[at] as number) / scoreMax
}

function optionsOf({ efRuntime, epsilon, isExact }: VectorQuery): QueryOptions {
  return { efRuntime, epsilon, isExact }
}

function* idsOf(parts: readonly Part[], lists: readonly Uint16Array[]): Iterator<number> {
  for (const { number, documents } of parts)
    for (const doc of lists[number] as Uint16Array) yield documents.ids[doc] as number
}

/** As in Redis, a distance has single precision unless the field has FLOAT64. Libraries rely on that when they compare it. */
function rounded({ field }: VectorQuery, distance: number): number {
  return field.vector?.type === 'FLOAT64' ? distance : Math.fround(distance)
}
