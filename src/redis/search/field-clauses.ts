/**
 * The clauses of a query for TAG, NUMERIC, GEO and VECTOR fields. A parameter can stand for each tag, number and value.
 *
 *     tags       = "{" tag ("|" tag)* "}"
 *     tag        = "w" string | ["*"] (string | characters) ["*"]
 *     range      = "[" ["("] number [[","] ["("] number] "]" | ("==" | "!=" | "<" | "<=" | ">" | ">=") number
 *     circle     = "[" longitude latitude radius ("m" | "km" | "mi" | "ft") "]"
 *     within     = "[" "VECTOR_RANGE" radius parameter "]"
 */
import { isOnMap, type Position } from '../commands/index.ts'
import { blobSizeOf, problemWithQuery, type VectorOptions, vectorFromBlob } from '../vectors/index.ts'
import { parseNumber, shown } from './arguments.ts'
import { beyondLimit, limits, Refused } from './limits.ts'
import {
  anyBytes,
  anyCharacter,
  type Circle,
  type Clause,
  type Range,
  type VectorQuery,
  type Wording,
} from './query.ts'
import type { QueryScanner } from './query-scanner.ts'
import type { Field } from './schema.ts'
import { foldCase, isSpace, withoutPunctuationEscapes } from './words.ts'

const metersPerUnit = new Map([
  ['m', 1],
  ['km', 1_000],
  ['mi', 1_609.34],
  ['ft', 0.3048],
])
const infinity = Number.POSITIVE_INFINITY
const bits = new DataView(new ArrayBuffer(8))

/** Reads one tag of a list. */
export function readTag(scanner: QueryScanner, isCaseSensitive: boolean): Wording {
  const fold = (text: string): string => (isCaseSensitive ? text : foldCase(text))
  if (scanner.takesMatch(/w(?=')/y)) return readWildcard(scanner, fold)
  const isSuffix = scanner.takes('*')
  const next = scanner.peek()
  const given = next === '"' || next === "'" ? scanner.quoted() : scanner.takesParameter()
  const text = fold(given === undefined ? readBareTag(scanner) : withoutPunctuationEscapes(given))
  const isPrefix = scanner.takes('*')
  return isPrefix || isSuffix ? affix(text, isSuffix, isPrefix) : exact(text)
}

/** Punctuation needs no escape here unless it could end the tag. Unescaped white space counts as one space. */
function readBareTag(scanner: QueryScanner): string {
  const { text, at: first } = scanner
  let end = first
  for (let at = first; at < text.length && !'{}|*'.includes(text.charAt(at));) {
    const isKept = !isSpace(text.charCodeAt(at))
    at += text[at] === '\\' ? 2 : 1
    if (isKept) end = at
  }
  if (end === first || end > text.length) throw scanner.syntaxError()
  scanner.at = end
  return scanner.token(first, end).replace(/\\(.)|[ \t-\r]+/gs, (_, escaped?: string) => escaped ?? ' ')
}

export function exact(text: string, isStemmed = false): Wording {
  return { kind: 'exact', text, isStemmed }
}

/** Returns the pattern for a text with anything before it, after it, or both. */
export function affix(text: string, isOpenBefore: boolean, isOpenAfter: boolean): Wording {
  checkPatternSize(text)
  const bytes = Array.from(text, (character) => character.charCodeAt(0))
  return {
    kind: 'pattern',
    pattern: [...(isOpenBefore ? [anyBytes] : []), ...bytes, ...(isOpenAfter ? [anyBytes] : [])],
  }
}

/** Reads the quoted pattern after a `w`. */
export function readWildcard(scanner: QueryScanner, fold: (text: string) => string): Wording {
  const parameterEnd = scanner.takesMatch(/'(?=\$\w+')/y)
  const text = fold(parameterEnd === undefined ? scanner.quoted() : (scanner.takesParameter() as string))
  if (parameterEnd !== undefined) scanner.expect("'")
  checkPatternSize(text)
  const pattern: number[] = []
  for (let at = 0; at < text.length; at++) {
    if (text[at] === '*' || text[at] === '?') pattern.push(text[at] === '*' ? anyBytes : anyCharacter)
    else pattern.push(text.charCodeAt(text[at] === '\\' && at + 1 < text.length ? ++at : at))
  }
  return { kind: 'pattern', pattern }
}

function checkPatternSize(text: string): void {
  if (text.length > limits.patternBytes)
    throw beyondLimit('A prefix or pattern', limits.patternBytes, 'bytes')
}

/** Reads a range after its `[`. */
export function readRange(scanner: QueryScanner, field: Field): Range {
  const isMinOutside = scanner.takes('(')
  const min = scanner.number()
  if (!isMinOutside && scanner.takes(']')) return rangeOf(field, min, false, min, false)
  scanner.takes(',')
  const isMaxOutside = scanner.takes('(')
  const max = scanner.number()
  scanner.expect(']')
  return rangeOf(field, min, isMinOutside, max, isMaxOutside)
}

export function comparisonOf(field: Field, operator: string, number: number): Clause {
  if (operator.startsWith('>')) return rangeOf(field, number, operator === '>', infinity, false)
  if (operator.startsWith('<')) return rangeOf(field, -infinity, false, number, operator === '<')
  const range = rangeOf(field, number, false, number, false)
  return operator === '==' ? range : { kind: 'not', clause: range }
}

export function rangeOf(
  field: Field,
  min: number,
  isMinOutside: boolean,
  max: number,
  isMaxOutside: boolean,
): Range {
  return {
    kind: 'range',
    field,
    min: isMinOutside ? nextAbove(min) : min,
    max: isMaxOutside ? -nextAbove(-max) : max,
  }
}

/** Returns the least double above a number. Above infinity that is NaN, which no number reaches. */
function nextAbove(number: number): number {
  if (number === 0) return Number.MIN_VALUE
  bits.setFloat64(0, number)
  bits.setBigUint64(0, bits.getBigUint64(0) + (number > 0 ? 1n : -1n))
  return bits.getFloat64(0)
}

/** Reads a circle after its `[`. */
export function readCircle(scanner: QueryScanner, field: Field): Circle {
  const centre = { longitude: scanner.number(), latitude: scanner.number() }
  const circle = circleOf(field, centre, scanner.number(), scanner.value())
  scanner.expect(']')
  return circle
}

export function circleOf(field: Field, centre: Position, radius: number, unit: string): Circle {
  const factor = metersPerUnit.get(shown(unit).toLowerCase())
  if (factor === undefined) throw new Refused('Invalid GeoFilter unit')
  if (!isOnMap(centre)) throw new Refused('Invalid GeoFilter lat/lon')
  if (!(radius > 0)) throw new Refused('Invalid GeoFilter radius')
  return { kind: 'circle', field, centre, meters: radius * factor }
}

/** Reads the parameter with the vector of a query. */
export function readVectorQuery(scanner: QueryScanner, field: Field, options: VectorOptions): VectorQuery {
  const blob = scanner.takesParameter()
  if (blob === undefined) throw scanner.syntaxError()
  const size = blobSizeOf(options)
  if (blob.length !== size)
    throw badVectorQuery(
      `query vector blob size (${blob.length}) does not match index's expected size (${size}).`,
    )
  const vector = vectorFromBlob(options, blob)
  if (typeof vector === 'string') throw badVectorQuery(vector)
  return { field, vector, alias: undefined, efRuntime: undefined, epsilon: undefined, isExact: false }
}

/** Applies an option or attribute of KNN or VECTOR_RANGE, whose name is in capitals. */
export function setVectorOption(query: VectorQuery, name: string, value: string): void {
  const isGraph = query.field.vector?.hnsw !== undefined
  const number = parseNumber(value) ?? Number.NaN
  if (name === 'AS' || name === 'YIELD_DISTANCE_AS') query.alias = value
  else if (name === 'EF_RUNTIME' && isGraph) query.efRuntime = number
  else if (name === 'EPSILON' && isGraph) query.epsilon = number
  else if (name === 'HYBRID_POLICY' && /^(?:ADHOC_BF|BATCHES)$/i.test(value))
    query.isExact = /^A/i.test(value)
  // These tune how Redis gets its result, and have no effect here.
  else if (!((name === 'BATCH_SIZE' || name === 'SHARD_K_RATIO') && number > 0))
    throw badVectorQuery(`Invalid option ${shown(name)} ${shown(value)}`)
  checkVectorNumbers(query)
}

export function checkVectorNumbers(numbers: Parameters<typeof problemWithQuery>[0]): void {
  const problem = problemWithQuery(numbers)
  if (problem !== undefined) throw badVectorQuery(problem)
}

export function badVectorQuery(problem: string): Refused {
  return new Refused(`Error parsing vector similarity query: ${problem}`)
}
