// The query and the options that FT.SEARCH and FT.AGGREGATE share.
import type { Steps } from '../../base/util/index.ts'
import { type Arguments, badArgument, parseNumber, shown } from './arguments.ts'
import type { Reader } from './contract.ts'
import type { Definition } from './definition.ts'
import { circleOf, rangeOf } from './field-clauses.ts'
import { type Language, languageNamed } from './languages.ts'
import { Refused, unsupported } from './limits.ts'
import { type Clause, noClause } from './query.ts'
import { indexed, type QueryOptions } from './query-parser.ts'
import type { Field } from './schema.ts'
import { tanhFactorDefault } from './scorers.ts'

const dialectMax = 4
const tanhFactorMax = 10_000
const unsupportedOptions = ['HIGHLIGHT', 'SUMMARIZE', 'EXPLAINSCORE', 'EXPANDER', 'PAYLOAD']

export class Request implements QueryOptions {
  readonly text: string
  dialect = 1
  readonly parameters: Map<string, string> = new Map()
  isVerbatim = false
  keepsStopWords = false
  fields: readonly Field[] | undefined
  language: Language
  scorer = 'BM25STD'
  tanhFactor: number = tanhFactorDefault
  /** Negative without SLOP. */
  slop = -1
  isInOrder = false
  /** 0 for no limit. */
  timeoutMs = 0
  /** What a document must match besides the query. */
  readonly filters: Clause[] = []
  readonly #definition: Definition

  /** Takes the query from the arguments. */
  constructor(args: Arguments, definition: Definition) {
    this.text = args.text('the query')
    this.language = definition.language
    this.#definition = definition
  }

  /** Takes the arguments of the option that was taken last. Throws `Refused` if it is none of the shared ones. */
  readOption(args: Arguments, option: string): void {
    if (option === 'DIALECT') this.dialect = args.integer(option, 1, dialectMax)
    else if (option === 'PARAMS') this.#readParameters(args.list(option))
    else if (option === 'VERBATIM') this.isVerbatim = true
    else if (option === 'NOSTOPWORDS') this.keepsStopWords = true
    else if (option === 'LANGUAGE') this.language = languageNamed(args.text(option))
    else if (option === 'SCORER') this.scorer = args.text(option)
    else if (option === 'BM25STD_TANH_FACTOR') this.tanhFactor = args.integer(option, 1, tanhFactorMax)
    else if (option === 'SLOP') this.slop = args.integer(option, -1)
    else if (option === 'INORDER') this.isInOrder = true
    else if (option === 'TIMEOUT') this.timeoutMs = args.integer(option)
    else if (option === 'INKEYS') this.filters.push({ kind: 'keys', keys: args.list(option) })
    else if (option === 'INFIELDS') this.#readFields(args.list(option))
    else if (option === 'FORMAT') {
      if (args.keyword(option) !== 'STRING') throw unsupported('A FORMAT other than STRING')
    } else if (unsupportedOptions.includes(option)) throw unsupported(option)
    // The total is always exact.
    else if (option !== 'WITHCOUNT' && option !== 'WITHOUTCOUNT') throw args.unknown()
  }

  /** Takes the arguments of the option FILTER of FT.SEARCH. */
  readRange(args: Arguments): void {
    const field = this.#definition.fields.get(args.text('FILTER'))
    const readEnd = (): [number, boolean] => {
      const text = args.text('FILTER')
      const number = parseNumber(text.replace(/^\(/, ''))
      if (number === undefined) throw badArgument('FILTER', `Bad range: ${shown(text)}`)
      return [number, text.startsWith('(')]
    }
    const ends = [...readEnd(), ...readEnd()] as const
    this.filters.push(field?.type === 'NUMERIC' ? indexed(field, rangeOf(field, ...ends)) : noClause)
  }

  /** Takes the arguments of GEOFILTER. */
  readCircle(args: Arguments): void {
    const option = 'GEOFILTER'
    const field = this.#definition.fields.get(args.text(option))
    const centre = { longitude: args.number(option, -180), latitude: args.number(option, -90) }
    const [radius, unit] = [args.number(option, 0), args.text(option)]
    this.filters.push(
      field?.type === 'GEO' ? indexed(field, circleOf(field, centre, radius, unit)) : noClause,
    )
  }

  #readParameters(list: readonly string[]): void {
    if (list.length % 2 !== 0) throw new Refused('Parameters must be specified in PARAM VALUE pairs')
    if (this.parameters.size > 0) throw new Refused('Multiple PARAMS are not allowed')
    for (let at = 0; at < list.length; at += 2) {
      const name = list[at] as string
      if (name !== shown(name)) throw badArgument('PARAMS', 'A name is too long')
      if (this.parameters.has(name)) throw new Refused(`Duplicate parameter \`${name}\``)
      this.parameters.set(name, list[at + 1] as string)
    }
  }

  #readFields(names: readonly string[]): void {
    const named = new Set(names.map((name) => this.#definition.fields.get(name)))
    if (names.length > 0) this.fields = [...named].flatMap((field) => (field?.type === 'TEXT' ? [field] : []))
  }
}

/** Runs the steps, and throws `Refused` if TIMEOUT passes between two of them. */
export function* withTimeout<Result>(
  steps: Steps<Result>,
  { timeoutMs }: Request,
  reader: Reader,
): Steps<Result> {
  if (timeoutMs === 0) return yield* steps
  const endMs = reader.nowMs() + timeoutMs
  try {
    for (;;) {
      const step = steps.next()
      if (step.done === true) return step.value
      yield
      if (reader.nowMs() >= endMs) throw new Refused('Timeout limit was reached')
    }
  } finally {
    steps.return(undefined as Result)
  }
}
