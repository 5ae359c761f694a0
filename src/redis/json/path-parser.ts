/**
 * The grammar of paths. It is that of Redis 8.8, with `!`, exponents, more escapes and names beyond ASCII.
 *
 *     path       = "$" segment* | older
 *     older      = "." | [name | "*"] segment*
 *     segment    = ("." | "..") (name | "*") | ["." | ".."] "[" selector "]"
 *     selector   = "*" | string ("," string)* | index ("," index)* | [index] ":" [index] [":" [step]] | "?" any
 *     any        = all ("||" all)*
 *     all        = condition ("&&" condition)*
 *     condition  = "!" condition | "(" any ")" | operand [("==" | "!=" | "<" | "<=" | ">" | ">=" | "=~") operand]
 *     operand    = ("@" | "$") segment* | string | number | "true" | "false" | "null"
 *
 * Spaces may stand between the parts. A string has single or double quotes.
 */
import { bytesFromLatin1, latin1FromBytes } from '../../base/util/index.ts'
import { nameBytesMax, type Refusal, Refused } from './limits.ts'
import { canonicalNumber, canonicalString, quoted } from './scalars.ts'
import type { Key, Slot } from './slots.ts'

export interface Query {
  readonly segments: readonly Segment[]
  /** The one key of each segment, if the query can match only one value. */
  readonly keys: readonly Key[] | undefined
}

export interface Path extends Query {
  /** Whether it has the older syntax, without `$`. The reply is then about one value instead of a list. */
  readonly isLegacy: boolean
}

export type Segment =
  | { readonly kind: 'keys'; readonly keys: readonly Key[] }
  | { readonly kind: 'slice'; readonly first: number; readonly end: number; readonly step: number }
  | { readonly kind: 'filter'; readonly condition: Condition }
  | { readonly kind: 'children' }
  /** The value itself, and all arrays and objects within it. Another segment always follows. */
  | { readonly kind: 'descendants' }

export type Operator = '==' | '!=' | '<' | '<=' | '>' | '>=' | '=~'

export type Condition =
  | { readonly kind: 'any' | 'all'; readonly conditions: readonly Condition[] }
  | { readonly kind: 'not'; readonly condition: Condition }
  | { readonly kind: 'exists'; readonly operand: Operand }
  | {
      readonly kind: 'comparison'
      readonly operator: Operator
      readonly left: Operand
      readonly right: Operand
    }

export type Operand =
  | { readonly kind: 'literal'; readonly slot: Slot; readonly position: number }
  | ({ readonly kind: 'current' | 'root' } & Query)

/** The most filters, parentheses and negations around a condition. */
const nestingMax = 32
const [cachedCountMax, cachedSizeMax] = [4_096, 256]

const tokens = {
  name: /[\w#$%+\-/:^`~\x80-\xff]+/y,
  index: /0|-?[1-9][0-9]*/y,
  step: /[1-9][0-9]*/y,
  string: /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'/sy,
  number: /-?(?:0|[1-9][0-9]*)(?:\.[0-9]+)?(?:[eE][+-]?[0-9]+)?/y,
  word: /true|false|null/y,
  operator: /==|!=|<=|>=|=~|<|>/y,
} as const

/** Programs use few paths, so the parsed ones are kept. */
const cache = new Map<string, Path>()

/** Returns a parsed path, or an error with the position. `text` has one character for each byte. */
export function parsePath(text: string): Path | Refusal {
  const known = text.length <= cachedSizeMax ? cache.get(text) : undefined
  if (known !== undefined) return known
  if (text.length > nameBytesMax) return { error: 'ERR A path can have at most 64 KiB' }
  // The text is copied, because it can be a slice that would keep a whole request in memory.
  const own = latin1FromBytes(bytesFromLatin1(text))
  try {
    const path = new PathParser(own).path()
    if (cache.size === cachedCountMax) cache.clear()
    if (own.length <= cachedSizeMax) cache.set(own, path)
    return path
  } catch (error) {
    if (error instanceof Refused) return { error: error.message }
    throw error
  }
}

export function invalidPath(position: number, problem: string): Refused {
  return new Refused(`ERR invalid path at position ${position}: ${problem}`)
}

/** Each method reads the part of the grammar that it is named after, or throws `Refused`. */
class PathParser {
  readonly #text: string
  #at = 0
  #nesting = 0

  constructor(text: string) {
    this.#text = text
  }

  path(): Path {
    const text = this.#text
    // A name may begin with `$`, so `$a` is an older path.
    const isLegacy = !/^\$(?:$|[.[])/.test(text)
    if (!isLegacy || text === '.') this.#at++
    const { segments, keys } = this.#query(isLegacy && !/^[.[]/.test(text) ? [this.#nameOrStar()] : [])
    if (this.#at < text.length) throw this.#expected("'.', '[' or the end")
    return { segments, keys, isLegacy }
  }

  #query(segments: Segment[]): Query {
    for (;;) {
      const isDescent = this.#take('..')
      if (isDescent) segments.push({ kind: 'descendants' })
      const hasDot = isDescent || this.#take('.')
      if (this.#take('[')) {
        segments.push(this.#selector())
        this.#expect(']')
      } else if (hasDot) segments.push(this.#nameOrStar())
      else break
    }
    const keys = segments.flatMap((one) => (one.kind === 'keys' && one.keys.length === 1 ? one.keys : []))
    return { segments, keys: keys.length === segments.length ? keys : undefined }
  }

  #nameOrStar(): Segment {
    if (this.#take('*')) return { kind: 'children' }
    const position = this.#at
    const name = this.#match(tokens.name)
    if (name === undefined) throw this.#expected("a name or '*'")
    return { kind: 'keys', keys: [canonical(quoted(name), position)] }
  }

  #selector(): Segment {
    if (this.#take('*')) return { kind: 'children' }
    if (this.#take('?')) return { kind: 'filter', condition: this.#nested(() => this.#any()) }
    const name = this.#string()
    if (name !== undefined) return this.#keys(name, () => this.#string(), 'a string')
    const first = this.#integer(tokens.index)
    if (this.#take(':')) {
      const end = this.#integer(tokens.index) ?? Number.POSITIVE_INFINITY
      const step = this.#take(':') ? this.#integer(tokens.step) : undefined
      return { kind: 'slice', first: first ?? 0, end, step: step ?? 1 }
    }
    if (first === undefined) throw this.#expected("a string, an index, a slice, '*' or '?'")
    return this.#keys(first, () => this.#integer(tokens.index), 'an index')
  }

  #keys(first: Key, read: () => Key | undefined, what: string): Segment {
    const keys = [first]
    while (this.#take(',')) {
      const key = read()
      if (key === undefined) throw this.#expected(what)
      keys.push(key)
    }
    return { kind: 'keys', keys }
  }

  #any(): Condition {
    return this.#joined('any', '||', () => this.#joined('all', '&&', () => this.#condition()))
  }

  #joined(kind: 'any' | 'all', mark: string, read: () => Condition): Condition {
    const conditions = [read()]
    while (this.#take(mark)) conditions.push(read())
    return conditions.length === 1 ? (conditions[0] as Condition) : { kind, conditions }
  }

  #condition(): Condition {
    if (this.#take('!')) return { kind: 'not', condition: this.#nested(() => this.#condition()) }
    if (this.#take('(')) {
      const condition = this.#nested(() => this.#any())
      this.#expect(')')
      return condition
    }
    const left = this.#operand()
    const operator = this.#match(tokens.operator) as Operator | undefined
    return operator === undefined
      ? { kind: 'exists', operand: left }
      : { kind: 'comparison', operator, left, right: this.#operand() }
  }

  #nested(read: () => Condition): Condition {
    if (++this.#nesting > nestingMax)
      throw invalidPath(this.#at, `a filter can have at most ${nestingMax} levels`)
    const condition = read()
    this.#nesting--
    return condition
  }

  #operand(): Operand {
    if (this.#take('@')) return { kind: 'current', ...this.#query([]) }
    if (this.#take('$')) return { kind: 'root', ...this.#query([]) }
    const position = this.#at
    const number = this.#match(tokens.number)
    const slot = number === undefined ? (this.#string() ?? this.#match(tokens.word)) : canonicalNumber(number)
    if (slot === undefined)
      throw invalidPath(position, "expected '@', '$', a string, a finite number, true, false or null")
    return { kind: 'literal', slot, position }
  }

  /** Returns a canonical string. An escape that JSON lacks keeps its backslash, as the `\d` of a regular expression must. */
  #string(): string | undefined {
    const text = this.#match(tokens.string)
    const contents = text
      ?.slice(1, -1)
      .replace(/\\(?:["\\/bfnrt]|u[0-9a-fA-F]{4}|')|[^ !#-[\]-\xff]/g, inJson)
    return text === undefined ? undefined : canonical(`"${contents}"`, this.#at - text.length)
  }

  #integer(token: RegExp): number | undefined {
    const digits = this.#match(token)
    return digits === undefined ? undefined : Number(digits)
  }

  #expect(mark: string): void {
    if (!this.#take(mark)) throw this.#expected(`'${mark}'`)
  }

  /** Steps over spaces, and then over the mark if it follows. */
  #take(mark: string): boolean {
    this.#skipSpaces()
    const isFound = this.#text.startsWith(mark, this.#at)
    if (isFound) this.#at += mark.length
    return isFound
  }

  #match(token: RegExp): string | undefined {
    this.#skipSpaces()
    token.lastIndex = this.#at
    const found = token.exec(this.#text)?.[0]
    this.#at += found?.length ?? 0
    return found
  }

  #skipSpaces(): void {
    while (this.#text[this.#at] === ' ') this.#at++
  }

  #expected(what: string): Refused {
    return invalidPath(this.#at, `expected ${what}`)
  }
}

/** Returns how a JSON string spells an escape of a path, or a character that needs one. */
function inJson(found: string): string {
  if (found.length === 1) return quoted(found).slice(1, -1)
  return found === "\\'" ? "'" : found
}

function canonical(string: string, position: number): string {
  const result = canonicalString(string)
  if (result === undefined)
    throw invalidPath(position, 'the text has invalid UTF-8, or half a pair of surrogates')
  if (result.length > nameBytesMax) throw invalidPath(position, 'a name can have at most 64 KiB')
  return result
}
