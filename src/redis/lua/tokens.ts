import { Lexer, type Token } from './lexer.ts'
import type { Meter } from './meter.ts'
import type { LuaError } from './values.ts'

/** The steps for reading a token and writing its code. */
const stepsPerToken = 600
/** The steps for each byte of a token. A byte of a string can become six of code. */
const stepsPerByte = 30

/** The token stream of a script, with the parser's errors. */
export class Tokens {
  current: Token
  /** The line of the last consumed token. */
  lastLine = 1
  /** The number of consumed tokens. */
  count = 0
  readonly #lexer: Lexer
  readonly #meter: Meter
  #following: Token | undefined

  constructor(source: string, chunk: string, meter: Meter) {
    this.#meter = meter
    this.#lexer = new Lexer(source, chunk, meter)
    this.current = this.#lexer.next()
  }

  advance(): Token {
    const token = this.current
    this.#meter.spend(stepsPerToken + stepsPerByte * token.source.length)
    this.count++
    this.lastLine = token.line
    this.current = this.#following ?? this.#lexer.next()
    this.#following = undefined
    return token
  }

  /** The token after the current one. */
  peek(): Token {
    this.#following ??= this.#lexer.next()
    return this.#following
  }

  /** The current token if it is a keyword or operator, or ''. */
  keyword(): string {
    return this.current.type === 'symbol' ? this.current.source : ''
  }

  is(symbol: string): boolean {
    return this.keyword() === symbol
  }

  accept(symbol: string): boolean {
    if (!this.is(symbol)) return false
    this.advance()
    return true
  }

  expect(symbol: string, opening?: Token): void {
    if (this.accept(symbol)) return
    if (opening === undefined || opening.line === this.current.line) throw this.expected(symbol)
    throw this.error(`'${symbol}' expected (to close '${opening.source}' at line ${opening.line})`)
  }

  name(): string {
    if (this.current.type !== 'name') throw this.expected('<name>')
    return this.advance().source
  }

  expected(what: string): LuaError {
    return this.error(`'${what}' expected`)
  }

  /** Returns a syntax error that names the current token. */
  error(text: string): LuaError {
    return this.#lexer.error(text, this.current.source, this.current.line)
  }

  errorHere(text: string): LuaError {
    return this.#lexer.errorAt(this.current.line, text)
  }
}
