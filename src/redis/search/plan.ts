// Turns the clauses of a query into a plan for one snapshot: it looks the terms up, weighs them, and finds the vectors in range.
import { type Steps, StringMap, unreachable } from '../../base/util/index.ts'
import { seededHashOf } from '../structures/index.ts'
import { indexesBy } from './arrays.ts'
import { expand } from './expansion.ts'
import type { Language } from './languages.ts'
import { beyondLimit, limits, lookupUnits, Refused, type Work } from './limits.ts'
import { phoneticCodeOf } from './phonetics.ts'
import { docOf } from './postings.ts'
import type { Circle, Clause, Proximity, Range, VectorQuery, Wording } from './query.ts'
import type { Field } from './schema.ts'
import { noScorer, type Scorer } from './scorers.ts'
import { isVisible, type Part, type Snapshot } from './snapshot.ts'
import { emptyTextTerm, missingTerm, phoneticTerm, stemTerm, tagTerm } from './terms.ts'

/** Some documents of each part, by the number of the part. Each has a distance, or 0. */
export type Selection = (Map<number, number> | undefined)[]

export interface TermPlan {
  readonly kind: 'term'
  readonly text: string
  /** Its index in the dictionary of each part, or -1. */
  readonly indexes: readonly number[]
  /** The weight of each TEXT field, which is negative if the field does not match. Other terms count as field 0. */
  readonly weights: readonly number[]
  readonly gain: number
  readonly hasPositions: boolean
  readonly size: number
}

export interface AndPlan {
  readonly kind: 'and'
  /** In the order of the query. */
  readonly plans: readonly Plan[]
  /** The same, beginning with those that leave the fewest documents. */
  readonly bySize: readonly Plan[]
  readonly proximity: Proximity | undefined
  readonly size: number
}

/** `size` estimates the number of matching documents. */
export type Plan = (
  | TermPlan
  | AndPlan
  | { readonly kind: 'all'; readonly gain: number }
  | { readonly kind: 'or'; readonly plans: readonly Plan[] }
  | { readonly kind: 'not'; readonly plan: Plan }
  | { readonly kind: 'selection'; readonly selection: Selection }
  | Range
  | Circle
) & { readonly size: number }

export interface PlanContext {
  readonly snapshot: Snapshot
  readonly scorer: Scorer
  readonly language: Language
  readonly work: Work
  within(query: VectorQuery, radius: number): Steps<Selection>
}

/** The weights of the TEXT fields for each kind of term. See `TermPlan`. */
type FieldWeights = readonly [words: number[], stems: number[], phoneticCodes: number[]]

const nothing: Plan = { kind: 'or', plans: [], size: 0 }
const plainWeights = [1]
/** Weights multiply, and an infinite one would make scores NaN. */
const weightMax = 1e100

export class Planner {
  readonly #context: PlanContext
  readonly #textFields: readonly Field[]
  /** The weights for each list of fields in the query. */
  readonly #weights = new Map<readonly Field[], FieldWeights>()
  /** The attribute $phonetic of the clause that is being planned. */
  #isPhonetic: boolean | undefined
  #expansionCount = 0

  constructor(context: PlanContext) {
    this.#context = context
    this.#textFields = [...context.snapshot.definition.fields.values()].filter(({ type }) => type === 'TEXT')
  }

  *plan(clause: Clause, weight = 1): Steps<Plan> {
    const { snapshot, scorer } = this.#context
    const size = snapshot.documentCount
    switch (clause.kind) {
      case 'all':
        return { kind: 'all', gain: weight * scorer.gainOfAll, size }
      case 'none':
        return nothing
      case 'word':
        return yield* this.#word(clause.wording, clause.fields ?? this.#textFields, weight)
      case 'tag':
        return clause.wording.kind === 'exact'
          ? yield* this.#term(tagTerm(clause.field, clause.wording.text), plainWeights, weight)
          : yield* this.#expanded(tagTerm(clause.field, ''), clause.wording, plainWeights, weight)
      case 'missing':
        return yield* this.#term(missingTerm(clause.field), plainWeights, 0)
      case 'keys':
        return selected(yield* this.#withKeys(clause.keys))
      case 'and':
        return intersection(yield* this.#each(clause.clauses, weight), clause.proximity)
      case 'or':
        return union(yield* this.#each(clause.clauses, weight))
      case 'not':
        return { kind: 'not', plan: yield* this.plan(clause.clause, 0), size: size + 1 }
      case 'optional':
        return union([yield* this.plan(clause.clause, weight), { kind: 'all', gain: 0, size: size + 1 }])
      case 'weighted': {
        const outer = this.#isPhonetic
        this.#isPhonetic = clause.isPhonetic ?? outer
        const plan = yield* this.plan(clause.clause, Math.min(weightMax, weight * clause.weight))
        this.#isPhonetic = outer
        return plan
      }
      case 'within':
        return selected(yield* this.#context.within(clause.query, clause.radius))
      case 'range':
      case 'circle':
        return { ...clause, size: size - 1 }
      default:
        return unreachable(clause, 'a kind of clause')
    }
  }

  *#each(clauses: readonly Clause[], weight: number): Steps<Plan[]> {
    const plans: Plan[] = []
    for (const clause of clauses) plans.push(yield* this.plan(clause, weight))
    return plans
  }

  *#word(wording: Wording, fields: readonly Field[], weight: number): Steps<Plan> {
    const [weights, stemWeights, codeWeights] = this.#weightsOf(fields)
    if (wording.kind !== 'exact') return yield* this.#expanded('', wording, weights, weight)
    const { text } = wording
    // A parameter can begin with a control character, and must not reach the terms of tags by that.
    if (text !== '' && text < ' ') return nothing
    const plans = [yield* this.#term(text || emptyTextTerm, weights, weight)]
    if (wording.isStemmed && stemWeights.includes(1)) {
      const stem = this.#context.language.stem(text)
      plans.push(yield* this.#term(stemTerm(stem), stemWeights, weight))
      const stemmed = weights.map((weight, at) => (stemWeights[at] === 1 ? weight : -1))
      if (stem !== text) plans.push(yield* this.#term(stem, stemmed, weight))
    }
    if (codeWeights.includes(1)) {
      const code = (this.#isPhonetic ?? wording.isStemmed) ? phoneticCodeOf(text) : undefined
      if (code !== undefined) plans.push(yield* this.#term(phoneticTerm(code), codeWeights, weight))
    } else if (this.#isPhonetic === true)
      throw new Refused('The attribute $phonetic needs a field with PHONETIC')
    return union(plans)
  }

  /** As in Redis, the weight of a field does not apply to stems and phonetic codes. */
  #weightsOf(fields: readonly Field[]): FieldWeights {
    const known = this.#weights.get(fields)
    if (known !== undefined) return known
    const noField = (): number[] => this.#textFields.map(() => -1)
    const [words, stems, codes] = [noField(), noField(), noField()]
    for (const { textNumber, weight, flags, isPhonetic } of fields) {
      words[textNumber] = weight
      if (!flags.has('NOSTEM')) stems[textNumber] = 1
      if (isPhonetic) codes[textNumber] = 1
    }
    const weights = [words, stems, codes] as const
    this.#weights.set(fields, weights)
    return weights
  }

  *#term(text: string, weights: readonly number[], weight: number): Steps<Plan> {
    const { snapshot, work } = this.#context
    const hash = seededHashOf(snapshot.seed, text)
    const indexes = snapshot.parts.map(({ terms }) => terms.find(text, hash))
    if (work.spend((indexes.length + 1) * (2 * lookupUnits + text.length))) yield
    return yield* this.#weigh(text, indexes, weights, weight)
  }

  *#expanded(
    namespace: string,
    wording: Exclude<Wording, { kind: 'exact' }>,
    weights: readonly number[],
    weight: number,
  ): Steps<Plan> {
    const { snapshot, work } = this.#context
    const found = new StringMap<number[]>()
    const texts: string[] = []
    for (const part of snapshot.parts) {
      yield* expand(part, namespace, wording, work, (index) => {
        const text = part.terms.texts.at(index)
        let indexes = found.get(text)
        if (indexes === undefined) {
          if (++this.#expansionCount > limits.expansionCount)
            throw beyondLimit(
              'The prefixes, patterns and fuzzy words of a query',
              limits.expansionCount,
              'terms',
            )
          indexes = snapshot.parts.map(() => -1)
          found.set(text, indexes)
          texts.push(text)
        }
        indexes[part.number] = index
        work.add(2 * lookupUnits + text.length)
      })
    }
    const plans: Plan[] = []
    // The order of the terms is that of the sum of their scores, whose rounding must not depend on the segments.
    const order = yield* indexesBy(
      texts.length,
      (one, other) => {
        work.add(8 + ((texts[one] as string).length >> 4))
        return (texts[one] as string) < (texts[other] as string) ? -1 : 1
      },
      work,
    )
    for (const at of order) {
      const text = texts[at] as string
      plans.push(yield* this.#weigh(text, found.get(text) as number[], weights, weight))
    }
    return union(plans)
  }

  /** With a scorer, `size` counts no deleted document, because both the gain and the order of the sums depend on it. */
  *#weigh(text: string, indexes: readonly number[], weights: readonly number[], weight: number): Steps<Plan> {
    const { snapshot, scorer, work } = this.#context
    const isScored = weight > 0 && scorer !== noScorer
    let size = 0
    for (const part of snapshot.parts) {
      const index = indexes[part.number] as number
      if (index < 0) continue
      const { terms } = part
      const isCounted = terms.isSorted && (scorer === noScorer || !part.hasDeleted)
      size += isCounted ? terms.docCountOf(index) : this.#countVisible(part, index)
      if (work.spend(lookupUnits)) yield
    }
    if (size === 0) return nothing
    const gain = isScored ? weight * scorer.gainOf(size, snapshot.documentCount) : 0
    return {
      kind: 'term',
      text,
      indexes,
      weights,
      gain,
      hasPositions: weights !== plainWeights && text !== emptyTextTerm,
      size,
    }
  }

  #countVisible(part: Part, index: number): number {
    const { snapshot, work } = this.#context
    const { store, first, end } = part.terms.postingsOf(index)
    const { postings } = store
    let count = 0
    for (let at = first, last = -1; at < end; at++) {
      const doc = docOf(postings[at] as number)
      if (doc !== last && isVisible(snapshot, part, doc)) count++
      last = doc
    }
    work.add(end - first)
    return count
  }

  *#withKeys(keys: readonly string[]): Steps<Selection> {
    const { snapshot, work } = this.#context
    const selection: Selection = []
    for (const key of keys) {
      if (key.length > limits.termBytes) continue
      const hash = seededHashOf(snapshot.seed, key)
      for (const part of snapshot.parts)
        select(selection, part, part.documents.findKey(key, hash, snapshot.version), 0)
      if (work.spend(lookupUnits * snapshot.parts.length + key.length)) yield
    }
    return selection
  }
}

/** Adds a document to a selection, unless `doc` is -1. */
export function select(selection: Selection, { number }: Part, doc: number, distance: number): void {
  if (doc < 0) return
  selection[number] ??= new Map()
  selection[number].set(doc, distance)
}

export function selected(selection: Selection): Plan {
  return { kind: 'selection', selection, size: selection.reduce((sum, docs) => sum + (docs?.size ?? 0), 0) }
}

export function intersection(plans: readonly Plan[], proximity?: Proximity): Plan {
  const bySize = plans.toSorted((one, other) => one.size - other.size)
  return plans.includes(nothing)
    ? nothing
    : { kind: 'and', plans, bySize, proximity, size: (bySize[0] as Plan).size }
}

function union(all: readonly Plan[]): Plan {
  const plans = all.filter((plan) => plan !== nothing)
  if (plans.length < 2) return plans[0] ?? nothing
  return { kind: 'or', plans, size: plans.reduce((sum, { size }) => sum + size, 0) }
}
