/**
 * The grammar of JSON, for the two jobs that `JSON.parse` cannot do: to tell where each value is, and to check a text without
 * creating its values, which need a hundred times the size of `[{},{},…]`.
 *
 * Sources: RFC 8259. The error texts are those of Go's encoding/json, which etcd's clients know.
 */
import { ErrorWithoutStack, latin1FromBytes } from '../util/index.ts'

export type JsonKind = 'null' | 'boolean' | 'number' | 'string' | 'array' | 'object'

/** Receives the parts of a text in order, with their half-open ranges. The name of a field is a string before its value. */
export interface JsonVisitor {
  scalar(kind: JsonKind, start: number, end: number): void
  open(kind: JsonKind, start: number): void
  close(end: number): void
}

/** The text is not valid JSON, or does not fit the expected message. */
export class JsonError extends ErrorWithoutStack {
  override readonly name = 'JsonError'
}

const number = /-?(?:0|[1-9][0-9]*)(?:\.[0-9]+)?(?:[eE][+-]?[0-9]+)?/y
/** Matches valid contents of a string. The count is limited, because each repetition takes room on the engine's stack. */
const validContents = /(?:[ !#-[\]-\uffff]+|\\(?:["\\/bfnrt]|u[0-9a-fA-F]{4})){1,1024}/y
const anyEscape = /\\(?:u[^"]{0,4}|.)/sy

const ignoreAll: JsonVisitor = { scalar: () => undefined, open: () => undefined, close: () => undefined }

/** Shows the visitor the first value in `text`, if there is one. The rest is not read. Throws a JsonError. */
export function scanJson(text: string, visitor: JsonVisitor): void {
  const scanner = new JsonScanner(text, visitor)
  if (!scanner.isAtEnd()) scanner.value()
}

/** Whether the bytes are exactly one JSON value, of any depth. They must be valid UTF-8. */
export function isJsonText(bytes: Uint8Array): boolean {
  // Only strings may have characters beyond ASCII, and they may have all of them. So the bytes need no decoding.
  const scanner = new JsonScanner(latin1FromBytes(bytes), ignoreAll)
  try {
    scanner.value()
    return scanner.isAtEnd()
  } catch (error) {
    if (error instanceof JsonError) return false
    throw error
  }
}

/** Each method steps over the part of the grammar that it is named after, or throws a JsonError. */
export class JsonScanner {
  readonly #text: string
  readonly #visitor: JsonVisitor
  #at = 0
  /** For each open level, 1 if it is an object and 0 if it is an array. */
  #levels = new Uint8Array(16)
  #depth = 0

  constructor(text: string, visitor: JsonVisitor) {
    this.#text = text
    this.#visitor = visitor
  }

  isAtEnd(): boolean {
    return this.#peek() === undefined
  }

  /** The offset of the next character. After an error, it is that of the wrong one. */
  get position(): number {
    return this.#at
  }

  /** A loop and no recursion, because the depth has no limit. */
  value(): void {
    while (this.item());
  }

  /** Steps over one scalar or opening bracket, with its name and the closing brackets after it. Returns whether more follows. */
  item(): boolean {
    if (this.#isInObject()) this.#name()
    const first = this.#peek()
    if (first === '{' || first === '[') {
      this.#open(first === '{')
      if (!this.#isAtCloser()) return true
    } else this.#scalar(first)
    while (this.#depth > 0 && this.#isAtCloser()) {
      this.#depth--
      this.#visitor.close(++this.#at)
    }
    if (this.#depth === 0) return false
    this.#mark(',', this.#isInObject() ? 'after object key:value pair' : 'after array element')
    return true
  }

  #open(isObject: boolean): void {
    this.#visitor.open(isObject ? 'object' : 'array', this.#at++)
    if (this.#depth === this.#levels.length) {
      const larger = new Uint8Array(2 * this.#depth)
      larger.set(this.#levels)
      this.#levels = larger
    }
    this.#levels[this.#depth++] = Number(isObject)
  }

  #name(): void {
    if (this.#peek() !== '"') throw this.#unexpected('looking for beginning of object key string')
    this.#string()
    this.#mark(':', 'after object key')
  }

  #scalar(first: string | undefined): void {
    if (first === '"') this.#string()
    else if (first === 't') this.#word('true', 'boolean')
    else if (first === 'f') this.#word('false', 'boolean')
    else if (first === 'n') this.#word('null', 'null')
    else this.#number()
  }

  #string(): void {
    const start = this.#at++
    while (this.#text[this.#at] !== '"') if (!this.#skip(validContents)) throw this.#errorInString()
    this.#visitor.scalar('string', start, ++this.#at)
  }

  #errorInString(): JsonError {
    if (this.#text[this.#at] !== '\\') return this.#unexpected('in string literal')
    anyEscape.lastIndex = this.#at
    const found = anyEscape.exec(this.#text)
    return new JsonError(
      found === null ? 'unexpected EOF' : `invalid escape sequence \`${found[0]}\` in string`,
    )
  }

  #word(word: string, kind: JsonKind): void {
    const start = this.#at
    for (const letter of word) {
      if (this.#text[this.#at] !== letter)
        throw this.#unexpected(`in literal ${word} (expecting '${letter}')`)
      this.#at++
    }
    this.#visitor.scalar(kind, start, this.#at)
  }

  #number(): void {
    const start = this.#at
    if (!this.#skip(number)) {
      if (this.#text[start] === '-') this.#at++
      throw this.#unexpected(this.#at > start ? 'in numeric literal' : 'looking for beginning of value')
    }
    this.#visitor.scalar('number', start, this.#at)
  }

  #mark(mark: string, context: string): void {
    if (this.#peek() !== mark) throw this.#unexpected(context)
    this.#at++
  }

  #isInObject(): boolean {
    return this.#depth > 0 && this.#levels[this.#depth - 1] === 1
  }

  #isAtCloser(): boolean {
    return this.#peek() === (this.#isInObject() ? '}' : ']')
  }

  /** Steps over white space, and returns the character after it. */
  #peek(): string | undefined {
    for (; this.#at < this.#text.length; this.#at++) {
      const character = this.#text[this.#at]
      if (character !== ' ' && character !== '\n' && character !== '\r' && character !== '\t')
        return character
    }
    return undefined
  }

  /** Steps over a match of the sticky pattern, and returns whether there is one. */
  #skip(pattern: RegExp): boolean {
    pattern.lastIndex = this.#at
    if (!pattern.test(this.#text)) return false
    this.#at = pattern.lastIndex
    return true
  }

  #unexpected(context: string): JsonError {
    const character = this.#text[this.#at]
    if (character === undefined) return new JsonError('unexpected EOF')
    const quoted =
      character === "'" ? "\\'" : character === '"' ? character : JSON.stringify(character).slice(1, -1)
    return new JsonError(`invalid character '${quoted}' ${context}`)
  }
}
