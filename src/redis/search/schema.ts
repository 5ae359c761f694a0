// The fields of an index, as the arguments after SCHEMA describe them.
import { type Path, parsePath } from '../json/index.ts'
import type { VectorOptions } from '../vectors/index.ts'
import { type Arguments, badArgument, shown } from './arguments.ts'
import { accepted, beyondLimit, limits, Refused, unsupported } from './limits.ts'
import { phoneticMatchers } from './phonetics.ts'
import { parseVectorOptions } from './vector-options.ts'

export type FieldType = 'TEXT' | 'TAG' | 'NUMERIC' | 'GEO' | 'VECTOR'

/** Where a document has a value: the name of a hash's field, or a JSON path. */
export interface Location {
  readonly identifier: string
  /** Undefined in an index of hashes. */
  readonly path: Path | undefined
}

export interface Field extends Location {
  /** The name in queries. */
  readonly name: string
  readonly type: FieldType
  /** Its place among all fields. */
  readonly number: number
  /** Its place among the TEXT fields, if it is one. */
  readonly textNumber: number
  readonly flags: ReadonlySet<Flag>
  readonly weight: number
  /** Whether words that sound alike match. As in Redis, FT.INFO does not report it. */
  readonly isPhonetic: boolean
  /** Empty if a value is one tag. */
  readonly separator: string
  readonly vector: VectorOptions | undefined
}

/** In the order of FT.INFO. */
export const allFlags = [
  'CASESENSITIVE',
  'SORTABLE',
  'UNF',
  'NOSTEM',
  'NOINDEX',
  'WITHSUFFIXTRIE',
  'INDEXEMPTY',
  'INDEXMISSING',
] as const
export type Flag = (typeof allFlags)[number]

const commonFlags: readonly Flag[] = ['SORTABLE', 'UNF', 'NOINDEX', 'INDEXMISSING']
const flagsOfType: Readonly<Record<FieldType, readonly Flag[]>> = {
  TEXT: [...commonFlags, 'NOSTEM', 'WITHSUFFIXTRIE', 'INDEXEMPTY'],
  TAG: [...commonFlags, 'CASESENSITIVE', 'WITHSUFFIXTRIE', 'INDEXEMPTY'],
  NUMERIC: commonFlags,
  GEO: commonFlags,
  VECTOR: ['INDEXMISSING'],
}
const weightMax = 1e9

/** Reads fields up to the end of the arguments. */
export function parseFields(args: Arguments, isJson: boolean): Map<string, Field> {
  if (!args.hasMore()) throw new Refused('Fields arguments are missing')
  const fields = new Map<string, Field>()
  let textCount = 0
  while (args.hasMore()) {
    const field = parseField(args, isJson, { number: fields.size, textNumber: textCount })
    if (fields.has(field.name)) throw new Refused(`Duplicate field in schema - ${shown(field.name)}`)
    fields.set(field.name, field)
    if (field.type === 'TEXT') textCount++
    if (fields.size > limits.fieldCount) throw beyondLimit('A schema', limits.fieldCount, 'fields')
    if (textCount > limits.textFieldCount) throw beyondLimit('A schema', limits.textFieldCount, 'TEXT fields')
  }
  return fields
}

export function locationOf(identifier: string, isJson: boolean): Location {
  // Unlike the JSON commands, the indexes of Redis read `$name` as `$.name`.
  const text = identifier.replace(/^\$(?=[\w*\x80-\xff])/, '$$.')
  return { identifier, path: isJson ? accepted(parsePath(text)) : undefined }
}

/** Whether the values of a field are sorted in lower case. */
export function sortsFolded({ flags }: Field): boolean {
  return flags.has('SORTABLE') && !flags.has('UNF') && !flags.has('CASESENSITIVE')
}

function parseField(args: Arguments, isJson: boolean, numbers: Pick<Field, 'number' | 'textNumber'>): Field {
  const identifier = args.text('SCHEMA')
  const name = args.takes('AS') ? args.text('AS') : identifier
  if (!args.hasMore()) throw new Refused(`Field \`${shown(name)}\` does not have a type`)
  const type = args.keyword('SCHEMA')
  if (type === 'GEOSHAPE') throw unsupported('The field type GEOSHAPE')
  if (!isFieldType(type)) throw new Refused(`Invalid field type for field \`${shown(name)}\``)
  const vector = type === 'VECTOR' ? parseVectorOptions(args) : undefined
  const flags = new Set<Flag>()
  let weight = 1
  let isPhonetic = false
  let separator = isJson ? '' : ','
  for (;;) {
    const flag = flagsOfType[type].find((flag) => args.takes(flag))
    if (flag !== undefined) flags.add(flag)
    else if (type === 'TEXT' && args.takes('WEIGHT')) weight = args.number('WEIGHT', 0, weightMax)
    else if (type === 'TEXT' && args.takes('PHONETIC')) {
      if (!phoneticMatchers.includes(args.text('PHONETIC')))
        throw badArgument('PHONETIC', `Expected one of ${phoneticMatchers.join(', ')}`)
      isPhonetic = true
    } else if (type === 'TAG' && args.takes('SEPARATOR')) separator = args.text('SEPARATOR')
    else break
    if (separator.length > 1)
      throw new Refused(`Tag separator must be a single character. Got \`${shown(separator)}\``)
  }
  if (flags.has('NOINDEX') && flags.has('INDEXMISSING'))
    throw new Refused(`Field \`${shown(name)}\` cannot be defined with both \`NOINDEX\` and \`INDEXMISSING\``)
  if (flags.has('SORTABLE') && (type === 'NUMERIC' || isJson)) flags.add('UNF')
  return {
    ...locationOf(identifier, isJson),
    ...numbers,
    name,
    type,
    flags,
    weight,
    isPhonetic,
    separator,
    vector,
  }
}

function isFieldType(type: string): type is FieldType {
  return Object.hasOwn(flagsOfType, type)
}
