// A parsed query. Its words and tags are in lower case where the index has them so, and its parameters have their values.
import type { Position } from '../commands/index.ts'
import type { Vector } from '../vectors/index.ts'
import type { Field } from './schema.ts'

/** The bytes of a wildcard pattern, with `anyBytes` for `*` and `anyCharacter` for `?`. */
export type Pattern = readonly number[]
export const [anyBytes, anyCharacter] = [-1, -2] as const

/** What a word or tag of a query stands for. */
export type Wording =
  /** With `isStemmed`, the other words with its stem match too, and in a field with PHONETIC those that sound alike. */
  | { readonly kind: 'exact'; readonly text: string; readonly isStemmed: boolean }
  | { readonly kind: 'pattern'; readonly pattern: Pattern }
  | { readonly kind: 'fuzzy'; readonly text: string; readonly distance: number }

/** How near the clauses of an intersection must be. `slop` counts the other words between them. */
export interface Proximity {
  readonly slop: number
  readonly isInOrder: boolean
}

/** Both ends belong to the range. */
export interface Range {
  readonly kind: 'range'
  readonly field: Field
  readonly min: number
  readonly max: number
}

export interface Circle {
  readonly kind: 'circle'
  readonly field: Field
  readonly centre: Position
  readonly meters: number
}

export interface VectorQuery {
  readonly field: Field
  readonly vector: Vector
  /** The property that has the distance. */
  alias: string | undefined
  efRuntime: number | undefined
  epsilon: number | undefined
  isExact: boolean
}

export type Clause =
  | { readonly kind: 'all' | 'none' }
  /** Without `fields`, any TEXT field matches. */
  | { readonly kind: 'word'; readonly wording: Wording; readonly fields: readonly Field[] | undefined }
  | { readonly kind: 'tag'; readonly wording: Wording; readonly field: Field }
  | { readonly kind: 'missing'; readonly field: Field }
  | { readonly kind: 'keys'; readonly keys: readonly string[] }
  | { readonly kind: 'and'; readonly clauses: readonly Clause[]; readonly proximity?: Proximity | undefined }
  | { readonly kind: 'or'; readonly clauses: readonly Clause[] }
  | { readonly kind: 'not' | 'optional'; readonly clause: Clause }
  /** `isPhonetic` is the attribute $phonetic, if the query has it. */
  | {
      readonly kind: 'weighted'
      readonly clause: Clause
      readonly weight: number
      readonly isPhonetic: boolean | undefined
    }
  | { readonly kind: 'within'; readonly query: VectorQuery; readonly radius: number }
  | Range
  | Circle

export interface Query {
  readonly clause: Clause
  /** The KNN clause, for which `clause` is the filter. */
  readonly nearest: { readonly query: VectorQuery; readonly count: number } | undefined
}

export const noClause: Clause = { kind: 'none' }

/** Returns the clause with this proximity, if it is an intersection that has none yet. */
export function withProximity(clause: Clause, proximity: Proximity): Clause {
  if (clause.kind === 'weighted') return { ...clause, clause: withProximity(clause.clause, proximity) }
  return clause.kind === 'and' && clause.proximity === undefined ? { ...clause, proximity } : clause
}
