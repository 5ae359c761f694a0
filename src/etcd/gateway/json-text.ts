/**
 * Reads JSON text into values that know their place in it. Node's own parser would round 64-bit numbers and hide duplicate names.
 *
 * Sources: RFC 8259. The error texts are those of Go's encoding/json, which etcd's clients know.
 */
import { ErrorWithoutStack } from '../../base/util/index.ts'

/** Limits of one text. A request of etcd needs three levels for each nested transaction, and a few values for each operation. */
const depthMax = 1_000
const valueCountMax = 200_000

export interface JsonValue {
  readonly kind: 'null' | 'boolean' | 'number' | 'string' | 'array' | 'object'
  /** Where its text begins and ends. */
  readonly start: number
  readonly end: number
  /** The contents of a string. The digits of a number. "true" or "false". */
  readonly text: string
  /** The elements of an array. The names and values of an object, in turn. */
  readonly items: readonly JsonValue[]
}

/** The text is not valid JSON, or does not fit the expected message. */
export class JsonError extends ErrorWithoutStack {
  override readonly name = 'JsonError'
}

const noItems: readonly JsonValue[] = []
const space = /[ \t\r\n]*/y
const number = /-?(?:0|[1-9][0-9]*)(?:\.[0-9]+)?(?:[eE][+-]?[0-9]+)?/y
/** Matches a backslash or a control character. Only a string with one of them needs to be checked and unescaped. */
const unusual = /[^ -[\]-\uffff]/
const escapeOrPlain = /\\(?:["\\/bfnrt]|u[0-9a-fA-F]{4})|[ -[\]-\uffff]+/y

/** Returns the first value in `text`, or undefined if there is none. The rest is not read. Throws a JsonError. */
export function readJson(text: string): JsonValue | undefined {
  const reader = new JsonReader(text)
  return reader.isAtEnd ? undefined : reader.value(0)
}

class JsonReader {
  readonly #text: string
  #position = 0
  #valueCount = 0

  constructor(text: string) {
    this.#text = text
  }

  get isAtEnd(): boolean {
    this.#match(space)
    return this.#position === this.#text.length
  }

  value(depth: number): JsonValue {
    if (depth > depthMax) throw new JsonError('exceeded max depth')
    if (++this.#valueCount > valueCountMax) throw new JsonError(`more than ${valueCountMax} values`)
    this.#match(space)
    const start = this.#position
    switch (this.#text[start]) {
      case '{':
        return this.#object(depth)
      case '[':
        return this.#array(depth)
      case '"':
        return this.#string()
      case 't':
        return this.#word('true', 'boolean')
      case 'f':
        return this.#word('false', 'boolean')
      case 'n':
        return this.#word('null', 'null')
    }
    const digits = this.#match(number)
    if (digits !== '') return { kind: 'number', start, end: this.#position, text: digits, items: noItems }
    if (this.#text[start] === '-') this.#position++
    throw this.#unexpected(this.#position > start ? 'in numeric literal' : 'looking for beginning of value')
  }

  #object(depth: number): JsonValue {
    const start = this.#position++
    const items: JsonValue[] = []
    if (this.#next() !== '}') {
      for (;;) {
        if (this.#next() !== '"') throw this.#unexpected('looking for beginning of object key string')
        items.push(this.#string())
        if (this.#next() !== ':') throw this.#unexpected('after object key')
        this.#position++
        items.push(this.value(depth + 1))
        if (this.#next() === '}') break
        if (this.#next() !== ',') throw this.#unexpected('after object key:value pair')
        this.#position++
      }
    }
    return { kind: 'object', start, end: ++this.#position, text: '', items }
  }

  #array(depth: number): JsonValue {
    const start = this.#position++
    const items: JsonValue[] = []
    if (this.#next() !== ']') {
      for (;;) {
        items.push(this.value(depth + 1))
        if (this.#next() === ']') break
        if (this.#next() !== ',') throw this.#unexpected('after array element')
        this.#position++
      }
    }
    return { kind: 'array', start, end: ++this.#position, text: '', items }
  }

  #string(): JsonValue {
    const text = this.#text
    const start = this.#position
    let quote = text.indexOf('"', start + 1)
    while (quote > 0 && isEscaped(text, quote)) quote = text.indexOf('"', quote + 1)
    const end = quote < 0 ? text.length : quote
    let contents = text.slice(start + 1, end)
    if (unusual.test(contents)) {
      this.#checkString(start + 1, end)
      if (quote >= 0) contents = JSON.parse(text.slice(start, end + 1)) as string
    }
    if (quote < 0) throw new JsonError('unexpected EOF')
    this.#position = end + 1
    return { kind: 'string', start, end: this.#position, text: contents, items: noItems }
  }

  /** Throws if the contents have an invalid escape or a control character. */
  #checkString(start: number, end: number): void {
    this.#position = start
    while (this.#position < end) {
      if (this.#match(escapeOrPlain) !== '') continue
      const at = this.#position
      if (this.#text[at] !== '\\') throw this.#unexpected('in string literal')
      const sequence = this.#text.slice(at, Math.min(end, at + (this.#text[at + 1] === 'u' ? 6 : 2)))
      throw new JsonError(
        sequence.length < 2 ? 'unexpected EOF' : `invalid escape sequence \`${sequence}\` in string`,
      )
    }
  }

  #word(word: string, kind: JsonValue['kind']): JsonValue {
    const start = this.#position
    for (const letter of word) {
      if (this.#text[this.#position] !== letter)
        throw this.#unexpected(`in literal ${word} (expecting '${letter}')`)
      this.#position++
    }
    return { kind, start, end: this.#position, text: word, items: noItems }
  }

  /** The next character that is no space, without reading it. */
  #next(): string | undefined {
    this.#match(space)
    return this.#text[this.#position]
  }

  #match(pattern: RegExp): string {
    pattern.lastIndex = this.#position
    const found = pattern.exec(this.#text)?.[0] ?? ''
    this.#position += found.length
    return found
  }

  #unexpected(context: string): JsonError {
    const character = this.#text[this.#position]
    if (character === undefined) return new JsonError('unexpected EOF')
    const quoted =
      character === "'" ? "\\'" : character === '"' ? character : JSON.stringify(character).slice(1, -1)
    return new JsonError(`invalid character '${quoted}' ${context}`)
  }
}

/** Whether an odd number of backslashes precedes the character. */
function isEscaped(text: string, at: number): boolean {
  let first = at
  while (text[first - 1] === '\\') first--
  return (at - first) % 2 === 1
}
