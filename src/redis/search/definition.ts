// The definition of an index, from the arguments of FT.CREATE and FT.ALTER.
import { type Predicate, parsePredicate } from '../aggregate/index.ts'
import { Arguments, badArgument } from './arguments.ts'
import type { Coverage, Refusal } from './contract.ts'
import { type Language, languageNamed } from './languages.ts'
import { accepted, beyondLimit, limits, Refused, refusalOf, unsupported } from './limits.ts'
import { type Field, type Location, locationOf, parseFields } from './schema.ts'
import { defaultStopWords, foldCase, ownCopy } from './words.ts'

export interface Definition extends Coverage {
  /** By name, in the order of the schema. */
  readonly fields: ReadonlyMap<string, Field>
  readonly filter: { readonly text: string; readonly predicate: Predicate } | undefined
  readonly language: Language
  readonly score: number
  readonly languageField: Location | undefined
  readonly scoreField: Location | undefined
  readonly payloadField: Location | undefined
  readonly stopWords: ReadonlySet<string>
  readonly hasOwnStopWords: boolean
  /** Those of `indexFlags` that were given. */
  readonly flags: readonly string[]
}

/** With these Redis saves memory and loses features. Here an index keeps all features, and FT.INFO reports the flags. */
const indexFlags = ['NOFREQS', 'NOFIELDS', 'NOOFFSETS', 'NOHL', 'MAXTEXTFIELDS']
/** Each replica builds its index from the keys that it has, so none could tell which keys SKIPINITIALSCAN left out. */
const unsupportedOptions = ['SKIPINITIALSCAN', 'TEMPORARY', 'INDEXALL']
const textOptions = ['ON', 'FILTER', 'LANGUAGE', 'LANGUAGE_FIELD', 'SCORE_FIELD', 'PAYLOAD_FIELD']
/** As in Redis, FT.ALTER passes this many TEXT fields only with MAXTEXTFIELDS. */
const narrowTextCountMax = 32

/** Returns the definition for the arguments of FT.CREATE after the name. */
export function parseDefinition(args: readonly string[]): Definition | Refusal {
  try {
    return readDefinition(args)
  } catch (error) {
    return refusalOf(error)
  }
}

/** Returns the definition with the fields that the arguments of FT.ALTER after the name add. */
export function alterDefinition(definition: Definition, texts: readonly string[]): Definition | Refusal {
  try {
    const args = new Arguments(texts)
    if (args.takes('SKIPINITIALSCAN')) throw unsupported('SKIPINITIALSCAN')
    if (!args.takes('SCHEMA')) throw new Refused('ALTER must be followed by SCHEMA')
    if (!args.takes('ADD')) throw new Refused('Unknown action passed to ALTER SCHEMA')
    const added = texts.slice(args.at)
    const addedCount = parseFields(args, definition.on === 'json').size
    const altered = readDefinition([...definition.args, ...added])
    if (altered.fields.size !== definition.fields.size + addedCount)
      throw new Refused('ERR The first new field is named like an option. Give it another identifier.')
    if (isWide(altered) && !isWide(definition))
      throw new Refused(
        `Cannot add more fields. Declare index with MAXTEXTFIELDS to pass ${narrowTextCountMax}`,
      )
    return altered
  } catch (error) {
    return refusalOf(error)
  }
}

function isWide({ flags, fields }: Definition): boolean {
  const textCount = [...fields.values()].filter(({ type }) => type === 'TEXT').length
  return flags.includes('MAXTEXTFIELDS') || textCount > narrowTextCountMax
}

function readDefinition(texts: readonly string[]): Definition {
  if (texts.reduce((sum, text) => sum + text.length + 1, 0) > limits.definitionBytes)
    throw beyondLimit('A definition', limits.definitionBytes, 'bytes')
  const args = new Arguments(texts.map(ownCopy))
  const options = new Map<string, string>()
  const flags = new Set<string>()
  let prefixes: string[] = []
  let stopWords: string[] | undefined
  let score = 1
  while (!args.takes('SCHEMA')) {
    if (!args.hasMore()) throw new Refused('No schema found')
    const option = args.keyword('FT.CREATE')
    if (textOptions.includes(option)) options.set(option, args.text(option))
    else if (indexFlags.includes(option)) flags.add(option)
    else if (option === 'PREFIX') prefixes = args.list(option)
    else if (option === 'STOPWORDS') stopWords = args.list(option).map(foldCase)
    else if (option === 'SCORE') score = args.number(option, 0, 1)
    else throw unsupportedOptions.includes(option) ? unsupported(option) : args.unknown()
  }
  const on = options.get('ON')?.toLowerCase() ?? 'hash'
  if (on !== 'hash' && on !== 'json') throw badArgument('ON', 'Expected HASH or JSON')
  const locate = (option: string): Location | undefined => {
    const identifier = options.get(option)
    return identifier === undefined ? undefined : locationOf(identifier, on === 'json')
  }
  const filter = options.get('FILTER')
  return {
    on,
    prefixes: prefixes.length === 0 ? [''] : prefixes,
    args: args.all,
    fields: parseFields(args, on === 'json'),
    filter: filter === undefined ? undefined : { text: filter, predicate: accepted(parsePredicate(filter)) },
    language: languageNamed(options.get('LANGUAGE') ?? 'english'),
    score,
    languageField: locate('LANGUAGE_FIELD'),
    scoreField: locate('SCORE_FIELD'),
    payloadField: locate('PAYLOAD_FIELD'),
    stopWords: new Set(stopWords ?? defaultStopWords),
    hasOwnStopWords: stopWords !== undefined,
    flags: indexFlags.filter((flag) => flags.has(flag)),
  }
}
