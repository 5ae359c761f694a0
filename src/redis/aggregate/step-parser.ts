// Reads the steps of FT.AGGREGATE. Expressions and the arguments of reducers stay text until the pipeline is planned.
//
//   LOAD ( "*" | count { identifier [ AS name ] } )
//   GROUPBY count { @property } { REDUCE reducer count { argument } [ AS name ] }
//   APPLY expression [ AS name ]
//   FILTER expression
//   SORTBY count { @property [ ASC | DESC ] } [ MAX count ]
//   LIMIT offset count
import type { Refusal } from './contract.ts'
import { refusalOf, refused, shown } from './limits.ts'
import { keywordOf, type SortKey, Words, withoutAt } from './words.ts'

export interface Load {
  readonly identifier: string
  readonly name: string
}

export interface Reduction {
  readonly reducer: string
  readonly args: readonly string[]
  readonly name: string
}

type Operation =
  | { readonly kind: 'load'; readonly loads: readonly Load[] | 'all' }
  | {
      readonly kind: 'group'
      readonly properties: readonly string[]
      readonly reductions: readonly Reduction[]
    }
  | { readonly kind: 'apply'; readonly expression: string; readonly name: string }
  | { readonly kind: 'filter'; readonly expression: string }
  | { readonly kind: 'sort'; readonly keys: readonly SortKey[]; readonly countMax: number }
  | { readonly kind: 'limit'; readonly offset: number; readonly count: number }

/** A step, which has the arguments in [at, end). */
export type Step = Operation & { readonly at: number; readonly end: number }

const readers = new Map<string, (words: Words) => Operation>([
  ['LOAD', readLoad],
  ['GROUPBY', readGroup],
  ['APPLY', readApply],
  [
    'FILTER',
    (words) => ({
      kind: 'filter',
      expression: words.next('Bad arguments for FILTER: Expected an expression'),
    }),
  ],
  ['SORTBY', readSort],
  ['LIMIT', readLimit],
])

/**
 * Returns the step that begins at `args[at]` and the position after it, or undefined if that argument is not the keyword of a
 * step. `args` lack the name of the command, so errors count the index as argument 1.
 */
export function readStep(
  args: readonly string[],
  at: number,
): { readonly step: Step; readonly end: number } | Refusal | undefined {
  const read = readers.get(keywordOf(args[at]))
  if (read === undefined) return undefined
  const words = new Words(args, at + 1)
  try {
    return { step: { ...read(words), at, end: words.at }, end: words.at }
  } catch (error) {
    return refusalOfStep(error, at)
  }
}

/** Returns the refusal that a caught error stands for, with the position of its step. */
export function refusalOfStep(error: unknown, at: number): Refusal {
  return { error: `${refusalOf(error).error} (in the step at argument ${at + 1})` }
}

function readLoad(words: Words): Operation {
  if (words.take('*')) return { kind: 'load', loads: 'all' }
  const list = new Words(words.counted('LOAD'))
  const loads: Load[] = []
  while (!list.isAtEnd()) {
    const identifier = list.property('Expected a field')
    const name = list.take('AS') ? list.name('LOAD path AS name - must be accompanied with NAME') : identifier
    loads.push({ identifier, name })
  }
  return { kind: 'load', loads }
}

function readGroup(words: Words): Operation {
  const properties = words.counted('GROUPBY').map((word) => {
    if (word.startsWith('@')) return word.slice(1)
    throw refused(
      `Bad arguments for GROUPBY: Unknown property \`${shown(word)}\`. Did you mean \`@${shown(word)}\`?`,
    )
  })
  const reductions: Reduction[] = []
  while (words.take('REDUCE')) {
    const reducer = words.name('Bad arguments for REDUCE: Expected a reducer')
    const args = words.counted(shown(reducer))
    const name = words.take('AS') ? words.name('AS needs argument') : generatedName(reducer, args)
    reductions.push({ reducer, args, name })
  }
  return { kind: 'group', properties, reductions }
}

/** Returns the name that Redis gives to a reduction without AS. Clients look for it. */
function generatedName(reducer: string, args: readonly string[]): string {
  return `__generated_alias${reducer}${args.map(withoutAt).join()}`.replace(/[A-Z]+/g, (run) =>
    run.toLowerCase(),
  )
}

function readApply(words: Words): Operation {
  const expression = words.next('Bad arguments for APPLY: Expected an expression')
  return { kind: 'apply', expression, name: words.take('AS') ? words.name('AS needs argument') : expression }
}

function readSort(words: Words): Operation {
  const keys = new Words(words.counted('SORTBY')).sortKeys(true)
  const countMax = words.take('MAX') ? words.count('Bad arguments for MAX: Expected a number') : 0
  return { kind: 'sort', keys, countMax: countMax === 0 ? Number.POSITIVE_INFINITY : countMax }
}

function readLimit(words: Words): Operation {
  const problem = 'LIMIT needs two numeric arguments'
  const [offset, count] = [words.count(problem), words.count(problem)]
  if (count === 0 && offset > 0) throw refused('The `offset` of the LIMIT must be 0 when `num` is 0')
  return { kind: 'limit', offset, count }
}
