/**
 * The grammar of queries from dialect 2 on. `field-clauses` has the rest.
 *
 *     query      = union ["=>" "[" "KNN" count "@" name parameter (name value)* "]" [attributes]]
 *     union      = sequence ("|" sequence)*
 *     sequence   = clause+
 *     clause     = ("-" | "~") clause | primary [attributes]
 *     primary    = "(" union ")" | "*" | phrase | word | "ismissing" "(" "@" name ")"
 *                | "@" name ("|" name)* ":" clause | "@" name [":"] (tags | range | circle | within)
 *     word       = ["*"] (characters | parameter) ["*"] | "%" word "%" | "w" string | number
 *     attributes = "=>" "{" ("$" name ":" value [";"])* "}"
 *
 * In dialect 1, a run of words binds first, then "|", then the sequence. There "~" takes the rest of its sequence, "-" takes
 * it up to the next "-" or "~", and a TEXT field takes a whole union. Punctuation without a meaning separates words.
 */
import { type Steps, stepsOf } from '../../base/util/index.ts'
import { parseNumber, shown } from './arguments.ts'
import type { Definition } from './definition.ts'
import {
  affix,
  badVectorQuery,
  checkVectorNumbers,
  comparisonOf,
  exact,
  readCircle,
  readRange,
  readTag,
  readVectorQuery,
  readWildcard,
  setVectorOption,
} from './field-clauses.ts'
import { beyondLimit, limits, lookupUnits, Refused, unsupported, type Work } from './limits.ts'
import { type Clause, noClause, type Query, type VectorQuery, type Wording, withProximity } from './query.ts'
import { QueryScanner } from './query-scanner.ts'
import type { Field, FieldType } from './schema.ts'
import { foldCase, WordReader, withoutPunctuationEscapes } from './words.ts'

export interface QueryOptions {
  readonly dialect: number
  readonly parameters: ReadonlyMap<string, string>
  readonly isVerbatim: boolean
  readonly keepsStopWords: boolean
  /** The fields of INFIELDS. */
  readonly fields: readonly Field[] | undefined
}

/** The TEXT fields that the words of a clause may be in. Undefined for all. */
type Scope = readonly Field[] | undefined
/** Undefined stands for a clause that has only stop words. */
type Parsed = Steps<Clause | undefined>

const ignored = /(?:[\t-\r !#&+,./<>?^`]|=(?!>)|'(?<=[\w\x80-\xff]'))+/y
const ignoredInDialect1 = /(?:[\t-\r !#&+,./<>?^`]|=(?!>)|(?<!')'(?!'))+/y
/** A number with a sign or a point is one word. */
const numberWord = /(?:-\d+(?:\.\d+)?|\d+\.\d+)(?![\w\x80-\xff\\*])/y
const comparison = /[=!]=|[<>]=?/y
const fuzzyDistanceMax = 3
const weightMax = 1e9
const clauseUnits = 4 * lookupUnits

export function* parseQuery(
  text: string,
  definition: Definition,
  options: QueryOptions,
  work: Work,
): Steps<Query> {
  if (text.length > limits.queryBytes) throw beyondLimit('A query', limits.queryBytes, 'bytes')
  return yield* new QueryParser(new QueryScanner(text, options.parameters), definition, options, work).query()
}

class QueryParser {
  readonly #scanner: QueryScanner
  readonly #definition: Definition
  readonly #options: QueryOptions
  readonly #work: Work
  readonly #isOld: boolean
  #isStemmed: boolean
  #depth = 0
  #clauseCount = 0

  constructor(scanner: QueryScanner, definition: Definition, options: QueryOptions, work: Work) {
    this.#scanner = scanner
    this.#definition = definition
    this.#options = options
    this.#work = work
    this.#isOld = options.dialect === 1
    this.#isStemmed = !options.isVerbatim
  }

  *query(): Steps<Query> {
    const scanner = this.#scanner
    const clause = this.#next() === '' ? undefined : yield* this.#expression(this.#options.fields)
    const nearest = scanner.takes('=>') ? this.#nearest() : undefined
    if (this.#next() !== '') throw scanner.syntaxError()
    return { clause: clause ?? noClause, nearest }
  }

  /** Skips what has no meaning between clauses, and returns the next character. */
  #next(): string {
    this.#scanner.takesMatch(this.#isOld ? ignoredInDialect1 : ignored)
    return this.#scanner.peek()
  }

  #expression(scope: Scope): Parsed {
    return this.#isOld
      ? this.#oldSequence(scope)
      : this.#union(() => this.#sequence(() => this.#clause(scope)))
  }

  #oldSequence(scope: Scope, stops?: string): Parsed {
    return this.#sequence(() => this.#union(() => this.#wordRun(scope)), stops)
  }

  *#union(operand: () => Parsed): Parsed {
    const clauses = [yield* operand()]
    while (this.#next() === '|' && this.#scanner.takes('|')) clauses.push(yield* operand())
    return joined('or', clauses)
  }

  /** Reads operands up to the end, or up to one of the characters of `stops`. */
  *#sequence(operand: () => Parsed, stops = '|)='): Parsed {
    const clauses = [yield* operand()]
    while (!stops.includes(this.#next())) clauses.push(yield* operand())
    return joined('and', clauses)
  }

  *#wordRun(scope: Scope): Parsed {
    const isAtWord = (): boolean => this.#next() !== '' && this.#scanner.isAtWholeWord()
    if (!isAtWord()) return yield* this.#clause(scope)
    const clauses: (Clause | undefined)[] = []
    while (isAtWord()) clauses.push(yield* this.#clause(scope))
    return joined('and', clauses)
  }

  *#clause(scope: Scope): Parsed {
    const scanner = this.#scanner
    if (++this.#depth > limits.queryDepth)
      throw scanner.errorAt(
        scanner.at,
        `ERR A query can have at most ${limits.queryDepth} levels. It has more`,
      )
    if (this.#countClause()) yield
    const next = this.#next()
    const number = scanner.takesMatch(numberWord)
    let clause: Clause | undefined
    if (number === undefined && (scanner.takes('-') || scanner.takes('~'))) {
      clause = yield* next === '-' ? this.#negation(scope) : this.#optional(scope)
    } else {
      clause = number === undefined ? yield* stepsOf(this.#primary(scope)) : wordOf(exact(number), scope)
      while (scanner.takesMatch(/=>\s*\{/y)) {
        clause = this.#withAttributes(clause)
        if (this.#countClause()) yield
      }
    }
    this.#depth--
    return clause
  }

  /** As in Redis, a negated word does not exclude the other words with its stem. */
  *#negation(scope: Scope): Parsed {
    const isStemmed = this.#isStemmed
    this.#isStemmed = false
    const clause = yield* this.#isOld ? this.#oldSequence(scope, '|)=-~') : this.#clause(scope)
    this.#isStemmed = isStemmed
    return clause && { kind: 'not', clause }
  }

  *#optional(scope: Scope): Parsed {
    const clause = yield* this.#isOld ? this.#oldSequence(scope) : this.#clause(scope)
    return clause && { kind: 'optional', clause }
  }

  /** Returns whether the caller should yield. */
  #countClause(size = 0): boolean {
    if (++this.#clauseCount > limits.clauseCount) throw beyondLimit('A query', limits.clauseCount, 'clauses')
    return this.#work.spend(clauseUnits + size)
  }

  #primary(scope: Scope): Clause | undefined | Parsed {
    const scanner = this.#scanner
    const next = scanner.peek()
    if (next === '(') return this.#group(scope)
    if (next === '@') return this.#fieldClause(scope)
    if (next === '"' || next === "'") return this.#phrase(scope)
    if (next === '%') return wordOf(this.#fuzzy(), scope)
    if (scanner.takesMatch(/w(?=')/y)) return wordOf(readWildcard(scanner, foldCase), scope)
    if (scanner.takesMatch(/ismissing\s*\(/iy)) return this.#missing()
    const isSuffix = scanner.takes('*')
    if (isSuffix && !scanner.isWordAt(scanner.at) && scanner.text[scanner.at] !== '$') return { kind: 'all' }
    const text = this.#wordText()
    const isPrefix = scanner.takesAdjacent('*')
    if (isPrefix || isSuffix) return wordOf(affix(text, isSuffix, isPrefix), scope)
    if (text === '') return this.#emptyText(scope)
    return this.#isStopWord(text) ? undefined : wordOf(exact(text, this.#isStemmed), scope)
  }

  #wordText(): string {
    const parameter = this.#scanner.takesParameter()
    const text = parameter === undefined ? this.#scanner.word() : withoutPunctuationEscapes(parameter)
    this.#work.add(text.length)
    return foldCase(text)
  }

  #isStopWord(word: string): boolean {
    return !this.#options.keepsStopWords && this.#definition.stopWords.has(word)
  }

  *#group(scope: Scope): Parsed {
    this.#scanner.expect('(')
    const clause = yield* this.#expression(scope)
    this.#scanner.expect(')')
    return clause
  }

  *#phrase(scope: Scope): Parsed {
    const scanner = this.#scanner
    const first = scanner.at
    const text = scanner.quoted()
    if (text === '') return this.#emptyText(scope)
    // The manual of Redis writes a wildcard within double quotes.
    if (/^w'[^']*'$/.test(text) && scanner.text[first] === '"')
      return wordOf(readWildcard(new QueryScanner(text.slice(1), this.#options.parameters), foldCase), scope)
    const clauses: Clause[] = []
    const words = new WordReader(text)
    for (let word = words.next(); word !== undefined; word = words.next()) {
      if (word !== '' && !this.#isStopWord(word)) clauses.push(wordOf(exact(word), scope))
      if (this.#countClause(word.length)) yield
    }
    return clauses.length < 2 ? clauses[0] : { kind: 'and', clauses, proximity: { slop: 0, isInOrder: true } }
  }

  #emptyText(scope: Scope): Clause {
    checkEmptyIsIndexed(scope ?? [...this.#definition.fields.values()])
    return wordOf(exact(''), scope)
  }

  #fuzzy(): Wording {
    let distance = 0
    while (distance < fuzzyDistanceMax && this.#scanner.takes('%')) distance++
    const text = this.#wordText()
    for (let count = 0; count < distance; count++) this.#scanner.expect('%')
    if (text.length > limits.fuzzyBytes) throw beyondLimit('A fuzzy word', limits.fuzzyBytes, 'bytes')
    return { kind: 'fuzzy', text, distance }
  }

  #missing(): Clause {
    const scanner = this.#scanner
    scanner.expect('@')
    const field = this.#fieldNamed(scanner.at - 1, scanner.word())
    scanner.expect(')')
    if (field === undefined) return noClause
    if (!field.flags.has('INDEXMISSING'))
      throw new Refused(`'ismissing' requires field '${shown(field.name)}' to be defined with 'INDEXMISSING'`)
    return { kind: 'missing', field }
  }

  /** Returns the field with a name and type. As in Redis, another name is no error in dialect 1, and then matches nothing. */
  #fieldNamed(at: number, name: string, type?: FieldType): Field | undefined {
    const field = this.#definition.fields.get(name)
    if (field !== undefined && (type === undefined || field.type === type)) return field
    if (this.#isOld) return undefined
    throw this.#scanner.errorAt(at, field === undefined ? 'Unknown field' : `Expected a ${type} field`)
  }

  *#fieldClause(scope: Scope): Parsed {
    const scanner = this.#scanner
    const { at } = scanner
    scanner.expect('@')
    const name = scanner.word()
    const operator = scanner.takesMatch(comparison)
    if (operator !== undefined) {
      const [field, number] = [this.#fieldNamed(at, name, 'NUMERIC'), scanner.number()]
      return field === undefined ? noClause : indexed(field, comparisonOf(field, operator, number))
    }
    const names = new Set([name])
    while (scanner.takes('|') && scanner.peek() !== '') {
      names.add(scanner.word())
      if (this.#countClause()) yield
    }
    scanner.expect(':')
    if (names.size === 1 && scanner.takes('{')) return yield* this.#tags(this.#fieldNamed(at, name, 'TAG'))
    if (names.size === 1 && scanner.takes('[')) return this.#brackets(at, name)
    const named = [...names].flatMap((name) => this.#fieldNamed(at, name, 'TEXT') ?? [])
    const fields = scope === undefined ? named : named.filter((field) => scope.includes(field))
    if (!this.#isOld) return yield* this.#clause(fields)
    const clauses = [yield* this.#wordRun(fields)]
    while (scanner.takesMatch(/\|(?!\s*(?:[(~-]\s*)*@)/y)) clauses.push(yield* this.#wordRun(fields))
    return joined('or', clauses)
  }

  *#tags(field: Field | undefined): Parsed {
    const scanner = this.#scanner
    const clauses: Clause[] = []
    do {
      const wording = readTag(scanner, field?.flags.has('CASESENSITIVE') ?? false)
      if (field !== undefined && wording.kind === 'exact' && wording.text === '') checkEmptyIsIndexed([field])
      if (field !== undefined) clauses.push({ kind: 'tag', field, wording })
      if (this.#countClause(wording.kind === 'exact' ? wording.text.length : limits.patternBytes)) yield
    } while (scanner.takes('|'))
    scanner.expect('}')
    return joined('or', clauses) ?? noClause
  }

  #brackets(at: number, name: string): Clause {
    const scanner = this.#scanner
    const shapes = scanner.takesMatch(/(?:WITHIN|CONTAINS|INTERSECTS|DISJOINT)\b/iy)
    if (shapes !== undefined) throw unsupported(`The GEOSHAPE query ${shapes}`)
    const isVector = scanner.takesMatch(/VECTOR_RANGE\b/iy) !== undefined
    const isPoint = this.#definition.fields.get(name)?.type === 'GEO'
    const field = this.#fieldNamed(at, name, isVector ? 'VECTOR' : isPoint ? 'GEO' : 'NUMERIC')
    if (field === undefined) {
      if (scanner.takesMatch(/[^\]]*\]/y) === undefined) throw scanner.syntaxError()
      return noClause
    }
    if (field.vector === undefined)
      return indexed(field, isPoint ? readCircle(scanner, field) : readRange(scanner, field))
    const radius = scanner.number()
    if (radius < 0) throw badVectorQuery(`negative radius (${radius}) given in a range query`)
    const query = readVectorQuery(scanner, field, field.vector)
    this.#work.add(field.vector.dimensions)
    scanner.expect(']')
    return { kind: 'within', query, radius }
  }

  /** Reads a KNN clause after its `=>`. */
  #nearest(): Query['nearest'] {
    const scanner = this.#scanner
    scanner.expect('[')
    if (scanner.takesMatch(/KNN\b/iy) === undefined) throw scanner.syntaxError()
    const count = scanner.number()
    checkVectorNumbers({ k: count })
    scanner.expect('@')
    const at = scanner.at - 1
    const field = this.#fieldNamed(at, scanner.word(), 'VECTOR')
    if (field?.vector === undefined) throw scanner.errorAt(at, 'Expected a VECTOR field')
    const query: VectorQuery = {
      ...readVectorQuery(scanner, field, field.vector),
      alias: `__${field.name}_score`,
    }
    while (!scanner.takes(']')) {
      this.#countClause()
      setVectorOption(query, shown(scanner.word()).toUpperCase(), scanner.value())
    }
    if (scanner.takesMatch(/=>\s*\{/y))
      for (const [name, value] of this.#attributes()) setVectorOption(query, name, value)
    return { query, count }
  }

  /** Reads attributes after their `{`. The names are returned in capitals. */
  #attributes(): Map<string, string> {
    const scanner = this.#scanner
    const attributes = new Map<string, string>()
    while (!scanner.takes('}')) {
      this.#countClause()
      scanner.expect('$')
      const name = shown(scanner.word()).toUpperCase()
      scanner.expect(':')
      attributes.set(name, scanner.value())
      if (scanner.peek() !== '}') scanner.expect(';')
    }
    return attributes
  }

  #withAttributes(clause: Clause | undefined): Clause | undefined {
    let [weight, slop, isInOrder] = [1, -1, false]
    let isPhonetic: boolean | undefined
    for (const [name, value] of this.#attributes()) {
      const number = parseNumber(value) ?? Number.NaN
      const isTrue = /^(?:true|1)$/i.test(value)
      const isBoolean = isTrue || /^(?:false|0)$/i.test(value)
      if (name === 'WEIGHT' && number >= 0 && number <= weightMax) weight = number
      else if (name === 'SLOP' && Number.isInteger(number) && number >= -1) slop = number
      else if (name === 'INORDER' && isBoolean) isInOrder = isTrue
      else if (name === 'PHONETIC' && isBoolean) isPhonetic = isTrue
      else if (clause?.kind === 'within') setVectorOption(clause.query, name, value)
      else
        throw new Refused(
          `Invalid attribute $${name.toLowerCase()}: ${shown(value)} before offset ${this.#scanner.at}`,
        )
    }
    if (clause === undefined) return undefined
    const near =
      slop < 0 && !isInOrder ? clause : withProximity(clause, { slop: slop < 0 ? Infinity : slop, isInOrder })
    if (weight === 1 && isPhonetic === undefined) return near
    if (near.kind !== 'weighted') return { kind: 'weighted', clause: near, weight, isPhonetic }
    return { ...near, weight: weight === 1 ? near.weight : weight, isPhonetic: isPhonetic ?? near.isPhonetic }
  }
}

function wordOf(wording: Wording, fields: Scope): Clause {
  return { kind: 'word', wording, fields }
}

function joined(kind: 'and' | 'or', parsed: readonly (Clause | undefined)[]): Clause | undefined {
  const clauses = parsed.filter((clause) => clause !== undefined)
  return clauses.length < 2 ? clauses[0] : { kind, clauses }
}

/** A field with NOINDEX has a column for sorting, but matches nothing. */
export function indexed(field: Field, clause: Clause): Clause {
  return field.flags.has('NOINDEX') ? noClause : clause
}

function checkEmptyIsIndexed(fields: readonly Field[]): void {
  if (!fields.some(({ flags }) => flags.has('INDEXEMPTY')))
    throw new Refused('Use `INDEXEMPTY` in field creation in order to index and query for empty strings')
}
