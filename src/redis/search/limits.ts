// The limits of indexes and queries, and the error that ends the work which passes one.
import { ErrorWithoutStack, type Steps } from '../../base/util/index.ts'
import type { Refusal } from './contract.ts'

export const limits = {
  /** The fields of a schema, and how many of them can be TEXT. */
  fieldCount: 1_024,
  textFieldCount: 256,
  /** The items of a list of arguments, such as PREFIX, STOPWORDS, RETURN, INKEYS or PARAMS. */
  listLength: 10_000,
  /** All arguments of a query. */
  argumentCount: 50_000,
  /** The bytes of all arguments of a definition. */
  definitionBytes: 262_144,
  /** The words, tags and numbers of one document, and how many different words and tags it can have. */
  documentValueCount: 1_000_000,
  documentTermCount: 200_000,
  /** The bytes of one word, tag, key or parameter. */
  termBytes: 1_048_576,
  /** The bytes of a query, its clauses, and how deep they nest. */
  queryBytes: 1_048_576,
  clauseCount: 20_000,
  queryDepth: 64,
  /** The terms that the prefixes, wildcards and fuzzy words of one query stand for. */
  expansionCount: 50_000,
  /** The words of a query for which `matched_terms()` looks, with those that its prefixes stand for. */
  matchedTermCount: 1_000,
  /** The bytes of one word, tag or phrase in the text of a query. A parameter can be longer. */
  tokenBytes: 65_536,
  /** The bytes of a prefix or pattern, and of a fuzzy word. */
  patternBytes: 1_024,
  fuzzyBytes: 128,
  /** How often the words of a phrase can occur in one document. */
  phrasePositionCount: 100_000,
  /** The steps to match a pattern with one term, or a phrase with one document. No pause can come between them. */
  comparisonCount: 4_000_000,
  /** The values of FT.TAGVALS. */
  tagValueCount: 250_000,
  /** The offset plus the count of LIMIT. */
  resultCount: 1_000_000,
  /** The bytes of a reply, and of the texts that a query sorts. */
  replyBytes: 268_435_456,
  /** The work of one query. A unit is about the visit of one posting, so this takes several seconds. */
  workUnits: 2_000_000_000,
} as const

/** These units take about a millisecond. */
export const unitsPerStep = 200_000
/** The units of work for something that allocates, hashes or searches. */
export const lookupUnits = 64

/** Ends a query or the indexing of a document. Its message is the reply, and it never leaves this module. */
export class Refused extends ErrorWithoutStack {}

export function beyondLimit(subject: string, limit: number, unit: string): Refused {
  return new Refused(`ERR ${subject} can have at most ${limit} ${unit}`)
}

export function unsupported(feature: string): Refused {
  return new Refused(`ERR ${feature} is not supported`)
}

/** Returns the refusal that `error` stands for. Any other error is thrown again. */
export function refusalOf(error: unknown): Refusal {
  if (error instanceof Refused) return { error: error.message }
  throw error
}

/** Returns the result of the steps, or the refusal that they throw. */
export function* orRefusal<Result>(steps: Steps<Result>): Steps<Result | Refusal> {
  try {
    return yield* steps
  } catch (error) {
    return refusalOf(error)
  }
}

/** Returns the result of another module, or throws its refusal. */
export function accepted<Result>(result: Result | Refusal): Result {
  if (typeof result === 'object' && result !== null && 'error' in result) throw new Refused(result.error)
  return result
}

/** Counts work, to know when to pause and when to give up. */
export class Work {
  #sincePause = 0
  #unitsLeft: number

  constructor(unitsMax: number = Number.POSITIVE_INFINITY) {
    this.#unitsLeft = unitsMax
  }

  /** Counts units where the caller cannot yield. The next `spend` makes up for that. */
  add(units: number): void {
    this.#sincePause += units
  }

  /** Counts these units, and returns whether the caller should yield now. Throws `Refused` at the limit. */
  spend(units: number): boolean {
    this.#sincePause += units
    if (this.#sincePause < unitsPerStep) return false
    this.#unitsLeft -= this.#sincePause
    this.#sincePause = 0
    if (this.#unitsLeft < 0) throw beyondLimit('A query', limits.workUnits, 'units of work')
    return true
  }
}
