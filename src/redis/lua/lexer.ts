import { indexOfString } from './bounded-strings.ts'
import { costs, type Meter } from './meter.ts'
import { parseNumber } from './numbers.ts'
import { LuaError } from './values.ts'

export interface Token {
  /** Keywords are symbols, too. */
  readonly type: 'name' | 'number' | 'string' | 'symbol' | 'end'
  /** The token's text as in the source, but without the escapes of a string. */
  readonly source: string
  /** The value of a number or string. */
  readonly value: number | string
  readonly line: number
}

const keywords: ReadonlySet<string> = new Set(
  'and break do else elseif end false for function if in local nil not or repeat return then true until while'.split(
    ' ',
  ),
)
const lineBreaks = /\r\n?|\n\r?/g
const restOfLine = /[^\r\n]*/y
const word = /[A-Za-z_][A-Za-z0-9_]*/y
const numeral = /\.?[0-9][0-9.]*(?:[eE][-+]?)?[A-Za-z0-9_]*/y
const symbol = /\.\.\.|\.\.|==|~=|<=|>=|[-+*/%^#<>=(){}[\];:,.]/y
const longOpening = /\[(=*)\[/y
const wrongOpening = /\[=+/y
const decimalCode = /[0-9]{1,3}/y
const plain = /[^\\"'\r\n]+/y
const escapes: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
}

export class Lexer {
  readonly #source: string
  /** Name of the script, for errors. */
  readonly #chunk: string
  readonly #meter: Meter
  #position = 0
  #line = 1

  constructor(source: string, chunk: string, meter: Meter) {
    this.#meter = meter
    this.#source = source
    this.#chunk = chunk
  }

  /** Returns the next token. Errors: `LuaError`, such as `unfinished string near 'x'`. */
  next(): Token {
    this.#skip()
    const line = this.#line
    const first = this.#position
    const source = this.#source
    if (first >= source.length) return { type: 'end', source: '<eof>', value: '', line }
    const name = this.#match(word)?.[0]
    if (name !== undefined)
      return { type: keywords.has(name) ? 'symbol' : 'name', source: name, value: name, line }
    const number = this.#match(numeral)?.[0]
    if (number !== undefined) {
      const value = parseNumber(number)
      if (value === undefined) throw this.error('malformed number', number)
      return { type: 'number', source: number, value, line }
    }
    const long = this.#longString('string')
    const character = source[first] as string
    const value = long ?? (character === '"' || character === "'" ? this.#quoted(character) : undefined)
    if (value !== undefined) {
      const shown = long === undefined ? character + value + character : source.slice(first, this.#position)
      return { type: 'string', source: shown, value, line }
    }
    const opening = this.#match(wrongOpening)?.[0]
    if (opening !== undefined) throw this.error('invalid long string delimiter', opening)
    // Any other character is a token that no rule expects.
    const found = this.#match(symbol)?.[0] ?? signOf(source.charCodeAt(this.#position++))
    return { type: 'symbol', source: found, value: found, line }
  }

  error(text: string, near: string, line: number = this.#line): LuaError {
    return this.errorAt(line, `${text} near '${near}'`)
  }

  errorAt(line: number, text: string): LuaError {
    const location = `${this.#chunk}:${line}`
    return new LuaError(`${location}: ${text}`, location)
  }

  #match(form: RegExp): RegExpExecArray | undefined {
    form.lastIndex = this.#position
    const match = form.exec(this.#source)
    if (match === null) return undefined
    this.#position += match[0].length
    this.#meter.spend(costs.allocation + match[0].length)
    return match
  }

  /** Skips spaces and comments. */
  #skip(): void {
    for (;;) {
      const code = this.#source.charCodeAt(this.#position)
      if (code === 32 || (code >= 9 && code <= 13)) {
        this.#meter.spend(costs.field)
        if (!this.#acceptLineBreak()) this.#position++
        continue
      }
      if (!this.#source.startsWith('--', this.#position)) return
      this.#position += 2
      if (this.#longString('comment') === undefined) this.#match(restOfLine)
    }
  }

  #acceptLineBreak(): boolean {
    const [first, second] = [this.#source[this.#position], this.#source[this.#position + 1]]
    if (first !== '\n' && first !== '\r') return false
    this.#position += second === (first === '\n' ? '\r' : '\n') ? 2 : 1
    this.#line++
    return true
  }

  /** A string in long brackets: `[[...]]` or `[==[...]==]`. */
  #longString(what: string): string | undefined {
    const opening = this.#match(longOpening)
    if (opening === undefined) return undefined
    this.#acceptLineBreak()
    const closing = `]${opening[1]}]`
    const end = indexOfString(this.#meter, this.#source, closing, this.#position)
    const text = this.#source.slice(this.#position, end < 0 ? undefined : end)
    const lines = text.replace(lineBreaks, () => {
      this.#meter.spend(costs.conversion)
      this.#line++
      return '\n'
    })
    if (end < 0) throw this.error(`unfinished long ${what}`, '<eof>')
    this.#position = end + closing.length
    return lines
  }

  #quoted(quote: string): string {
    this.#position++
    let text = ''
    for (;;) {
      text += this.#match(plain)?.[0] ?? ''
      const character = this.#source[this.#position++]
      if (character === quote) return text
      if (character === undefined) throw this.error('unfinished string', '<eof>')
      if (character === '\n' || character === '\r') throw this.error('unfinished string', quote + text)
      this.#meter.spend(costs.allocation)
      text += character === '\\' ? this.#escaped(quote, text) : character
    }
  }

  /** Reads the escape after a backslash. `quote` and `before` are only for the error message. */
  #escaped(quote: string, before: string): string {
    const digits = this.#match(decimalCode)?.[0]
    if (digits !== undefined) {
      if (Number(digits) > 255) throw this.error('escape sequence too large', quote + before)
      return String.fromCharCode(Number(digits))
    }
    if (this.#acceptLineBreak()) return '\n'
    const character = this.#source[this.#position++]
    if (character === undefined) throw this.error('unfinished string', '<eof>')
    return escapes[character] ?? character
  }
}

function signOf(code: number): string {
  return code < 32 || code === 127 ? `char(${code})` : String.fromCharCode(code)
}
