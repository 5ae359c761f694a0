import { parseNumber, shown } from './arguments.ts'
import { beyondLimit, limits, Refused } from './limits.ts'
import { isEscapeAt, isSpace, isWordByte, withoutEscapes } from './words.ts'

const numberToken = /[+-]?(?:(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?|inf(?:inity)?)(?![\w\x80-\xff\\])/iy

/** Reads the tokens of a query. Each method throws `Refused` with the position if its token is not next. */
export class QueryScanner {
  readonly text: string
  at = 0
  readonly #parameters: ReadonlyMap<string, string>
  #tokenAt = 0

  constructor(text: string, parameters: ReadonlyMap<string, string>) {
    this.text = text
    this.#parameters = parameters
  }

  /** Skips white space, and returns the next character. It is empty at the end. */
  peek(): string {
    while (isSpace(this.text.charCodeAt(this.at))) this.at++
    return this.text.charAt(this.at)
  }

  /** Takes these characters if they are next after white space. */
  takes(symbol: string): boolean {
    this.peek()
    return this.takesAdjacent(symbol)
  }

  takesAdjacent(symbol: string): boolean {
    const isNext = this.text.startsWith(symbol, this.at)
    if (isNext) this.at += symbol.length
    return isNext
  }

  expect(symbol: string): void {
    if (!this.takes(symbol)) throw this.syntaxError()
  }

  /** Takes and returns the match of a sticky pattern, if that is next. */
  takesMatch(pattern: RegExp): string | undefined {
    this.peek()
    pattern.lastIndex = this.at
    const found = pattern.exec(this.text)?.[0]
    this.at += found?.length ?? 0
    return found
  }

  isWordAt(at: number): boolean {
    return isWordByte(this.text.charCodeAt(at)) || isEscapeAt(this.text, at)
  }

  /** Whether a word without a `*` begins right here. */
  isAtWholeWord(): boolean {
    const end = this.#wordEnd()
    return end > this.at && this.text[end] !== '*'
  }

  #wordEnd(): number {
    let end = this.at
    while (this.isWordAt(end)) end += this.text[end] === '\\' ? 2 : 1
    return end
  }

  /** Returns the word that begins right here, without its escapes. */
  word(): string {
    const first = this.at
    this.at = this.#wordEnd()
    if (this.at === first) throw this.syntaxError()
    this.#tokenAt = first
    return withoutEscapes(this.token(first, this.at))
  }

  /** Returns the text between the quotes that begin right here, with its escapes. */
  quoted(): string {
    const { text, at: first } = this
    let end = first + 1
    while (end < text.length && text[end] !== text[first]) end += text[end] === '\\' ? 2 : 1
    if (end >= text.length) throw this.syntaxError()
    this.at = end + 1
    return this.token(first + 1, end)
  }

  token(first: number, end: number): string {
    if (end - first > limits.tokenBytes)
      throw beyondLimit('A word, tag or phrase', limits.tokenBytes, 'bytes')
    return this.text.slice(first, end)
  }

  /** Takes a parameter if one is next, and returns its value. */
  takesParameter(): string | undefined {
    if (!this.takes('$')) return undefined
    const name = this.word()
    const value = this.#parameters.get(name)
    if (value === undefined) throw new Refused(`No such parameter \`${shown(name)}\``)
    if (value.length > limits.termBytes) throw beyondLimit('A parameter', limits.termBytes, 'bytes')
    return value
  }

  /** Returns the value of a parameter, or else a number or a word. */
  value(): string {
    return this.takesParameter() ?? this.takesMatch(numberToken) ?? this.word()
  }

  number(): number {
    const sign = this.takesMatch(/[+-](?=\$)/y) === '-' ? -1 : 1
    const parameter = this.takesParameter()
    const number = parseNumber(parameter ?? this.takesMatch(numberToken) ?? '')
    if (number !== undefined) return sign * number
    if (parameter === undefined) throw this.syntaxError()
    throw new Refused(
      `Invalid numeric value (${shown(parameter)}) for parameter at offset ${this.#tokenAt - 1}`,
    )
  }

  syntaxError(): Refused {
    return this.errorAt(this.at, 'Syntax error')
  }

  errorAt(at: number, problem: string): Refused {
    const rest = shown(this.text.slice(at < this.text.length ? at : this.#tokenAt))
    const near = /^@?([\w\x80-\xff]+|.?)/s.exec(rest)?.[1] ?? ''
    return new Refused(`${problem} at offset ${at} near ${near}`)
  }
}
