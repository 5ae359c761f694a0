/**
 * Tells whether bytes are a JSON text, and creates no values. `JSON.parse` would need a hundred times the size of `[{},{},…]`.
 *
 * Source: RFC 8259.
 */

const code = (character: string): number => character.charCodeAt(0)
const codes = (characters: string): ReadonlySet<number | undefined> => new Set([...characters].map(code))

const [quote, backslash, comma, colon] = [code('"'), code('\\'), code(','), code(':')]
const [openArray, closeArray, openObject, closeObject] = [code('['), code(']'), code('{'), code('}')]
const [plus, minus, point, zero, nine] = [code('+'), code('-'), code('.'), code('0'), code('9')]
const [space, tab, lineFeed, carriageReturn] = [code(' '), code('\t'), code('\n'), code('\r')]
const shortEscapes = codes('"\\/bfnrt')
const hexDigits = codes('0123456789abcdefABCDEF')
const exponents = codes('eE')

/** The bytes must be valid UTF-8. */
export function isJsonText(bytes: Uint8Array): boolean {
  return new SyntaxCheck(bytes).text()
}

/** Each method steps over the part of the grammar that it is named after, and returns whether that was there. */
class SyntaxCheck {
  readonly #bytes: Uint8Array
  #at = 0
  /** The bracket that closes each open array or object. */
  #closers = new Uint8Array(16)
  #depth = 0

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes
  }

  /** A loop, because the depth has no limit. Each round begins where a value must follow. */
  text(): boolean {
    for (;;) {
      if (this.#closers[this.#depth - 1] === closeObject && !this.#name()) return false
      if (this.#token(openArray)) {
        if (this.#opens(closeArray)) continue
      } else if (this.#token(openObject)) {
        if (this.#opens(closeObject)) continue
      } else if (!this.#scalar()) return false

      while (this.#depth > 0 && this.#token(this.#closers[this.#depth - 1] as number)) this.#depth--
      if (this.#depth === 0) break
      if (!this.#token(comma)) return false
    }
    this.#skipSpace()
    return this.#at === this.#bytes.length
  }

  /** After an opening bracket. False: the array or object is empty, and so is complete. */
  #opens(closer: number): boolean {
    if (this.#token(closer)) return false
    if (this.#depth === this.#closers.length) {
      const larger = new Uint8Array(2 * this.#depth)
      larger.set(this.#closers)
      this.#closers = larger
    }
    this.#closers[this.#depth++] = closer
    return true
  }

  #name(): boolean {
    return this.#token(quote) && this.#restOfString() && this.#token(colon)
  }

  #scalar(): boolean {
    if (this.#token(quote)) return this.#restOfString()
    return this.#word('true') || this.#word('false') || this.#word('null') || this.#number()
  }

  #restOfString(): boolean {
    for (;;) {
      const byte = this.#bytes[this.#at++]
      if (byte === quote) return true
      if (byte === undefined || byte < space) return false
      if (byte === backslash && !this.#restOfEscape()) return false
    }
  }

  #restOfEscape(): boolean {
    if (!this.#word('u')) return shortEscapes.has(this.#bytes[this.#at++])
    for (let i = 0; i < 4; i++) if (!hexDigits.has(this.#bytes[this.#at++])) return false
    return true
  }

  #number(): boolean {
    this.#byte(minus)
    if (!this.#byte(zero) && !this.#digits()) return false
    if (this.#byte(point) && !this.#digits()) return false
    if (!exponents.has(this.#bytes[this.#at])) return true
    this.#at++
    if (!this.#byte(plus)) this.#byte(minus)
    return this.#digits()
  }

  #digits(): boolean {
    const start = this.#at
    while (isDigit(this.#bytes[this.#at])) this.#at++
    return this.#at > start
  }

  #word(word: string): boolean {
    for (let i = 0; i < word.length; i++) if (this.#bytes[this.#at + i] !== word.charCodeAt(i)) return false
    this.#at += word.length
    return true
  }

  #token(byte: number): boolean {
    this.#skipSpace()
    return this.#byte(byte)
  }

  #byte(byte: number): boolean {
    if (this.#bytes[this.#at] !== byte) return false
    this.#at++
    return true
  }

  #skipSpace(): void {
    while (isSpace(this.#bytes[this.#at])) this.#at++
  }
}

function isDigit(byte: number | undefined): boolean {
  return byte !== undefined && byte >= zero && byte <= nine
}

function isSpace(byte: number | undefined): boolean {
  return byte === space || byte === lineFeed || byte === carriageReturn || byte === tab
}
