// The functions of the option SCORER. A score is the sum of what the matching terms contribute, finished for each document.
import { shown } from './arguments.ts'
import type { DocumentTable } from './document-table.ts'
import { Refused } from './limits.ts'

/**
 * A term with the frequency f in a document contributes `gain * f / (saturation * f + base + perLength * length)`. The gain
 * depends on the term, and these on the scorer.
 */
export interface Curve {
  readonly saturation: number
  readonly base: number
  readonly perLength: number
}

export interface Scorer {
  /** Returns the gain of a term that `termCount` of `documentCount` documents have. */
  gainOf(termCount: number, documentCount: number): number
  /** The gain of `*`, which counts as a term that each document has once. */
  readonly gainOfAll: number
  curveOf(averageLength: number): Curve
  finish(sum: number, documents: DocumentTable, doc: number): number
  /** Whether a union contributes its best clause instead of all. */
  readonly takesBest?: boolean
  /** Whether the score is divided by the distance between the words. */
  readonly punishesDistance?: boolean
  /** Whether the scores are divided by the highest. */
  readonly isRelative?: boolean
}

/** The usual constants of Okapi BM25. */
const [k1, b] = [1.2, 0.75]
const linear: Curve = { saturation: 0, base: 1, perLength: 0 }
export const tanhFactorDefault = 4

export const timesDocumentScore: Scorer['finish'] = (sum, { scores }, doc) => sum * (scores[doc] as number)

const bm25: Scorer = {
  gainOf: (termCount, documentCount) =>
    (k1 + 1) * Math.log(1 + (documentCount - termCount + 0.5) / (termCount + 0.5)),
  gainOfAll: k1 + 1,
  curveOf: (average) => ({
    saturation: 1,
    base: k1 * (1 - b),
    perLength: average > 0 ? (k1 * b) / average : 0,
  }),
  finish: timesDocumentScore,
}
const tfIdf: Scorer = {
  gainOf: (termCount, documentCount) =>
    Math.floor(Math.log2(1 + (documentCount + 1) / Math.max(1, termCount))),
  gainOfAll: 1,
  curveOf: () => linear,
  finish: (sum, { scores, frequencyMaxes }, doc) =>
    (sum * (scores[doc] as number)) / (frequencyMaxes[doc] as number),
  punishesDistance: true,
}
/** For a query whose scores nobody reads. */
export const noScorer: Scorer = { gainOf: () => 0, gainOfAll: 0, curveOf: () => linear, finish: () => 0 }

const scorers = new Map<string, Scorer>([
  ['BM25STD', bm25],
  ['BM25STD.NORM', { ...bm25, isRelative: true }],
  ['TFIDF', tfIdf],
  [
    'TFIDF.DOCNORM',
    {
      ...tfIdf,
      finish: (sum, { scores, lengths }, doc) => (sum * (scores[doc] as number)) / (lengths[doc] || 1),
    },
  ],
  // The older BM25 of Redis ignores the length of the document, and has its constant in single precision.
  [
    'BM25',
    {
      ...tfIdf,
      curveOf: (average) => ({ saturation: 1, base: Math.fround(k1) * (0.5 + 0.5 * average), perLength: 0 }),
      finish: timesDocumentScore,
    },
  ],
  ['DISMAX', { gainOf: () => 1, gainOfAll: 1, curveOf: () => linear, finish: (sum) => sum, takesBest: true }],
  ['DOCSCORE', { ...noScorer, finish: (_, { scores }, doc) => scores[doc] as number }],
  // It compares the payload of the query, which no query can have here. Redis gives such a query 0 too.
  ['HAMMING', noScorer],
])

export function scorerNamed(name: string, tanhFactor: number): Scorer {
  const capitals = shown(name).toUpperCase()
  const scorer = scorers.get(capitals)
  if (scorer !== undefined) return scorer
  if (capitals !== 'BM25STD.TANH') throw new Refused(`No such scorer ${shown(name)}`)
  return {
    ...bm25,
    finish: (sum, documents, doc) => Math.tanh(timesDocumentScore(sum, documents, doc) / tanhFactor),
  }
}
