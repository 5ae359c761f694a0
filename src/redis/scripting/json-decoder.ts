import {
  aborted,
  costs,
  type LuaError,
  type Machine,
  parseNumber,
  Table,
  type Userdata,
  type Value,
} from '../lua/index.ts'

export interface DecodeOptions {
  /** The nesting limit that the script has set. The script can catch the error for deeper nesting. */
  readonly depthMax: number
  /** Deeper nesting ends the script, whatever its setting. */
  readonly levelMax: number
  /** Whether to accept `nan`, `inf`, hexadecimal numbers, and numbers with a `+` or a leading zero. */
  readonly takesInvalidNumbers: boolean
  /** The Lua value that JSON's `null` becomes. */
  readonly missing: Userdata
  readonly arrayMetatable: Table | undefined
}

const unescapes: Readonly<Record<string, string>> = {
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  '"': '"',
  '\\': '\\',
  '/': '/',
}
const spaces = /[ \t\r\n]*/y
const unescaped = /[^"\\\0]*/y
const literal = /true|false|null/y
/** The numbers that C's `strtod` reads, and the prefixes that JSON does not allow. */
const numeral = /[-+]?(?:0x[0-9a-f]+|(?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:e[-+]?[0-9]+)?|inf(?:inity)?|nan)/iy
const invalidNumeral = /\+|-?(?:0[0-9x]|inf|nan)/iy
const unicodeEscape = /\\u[0-9a-fA-F]{4}/y

/** The names of the tokens in cjson's errors. */
const tokenNames: Readonly<Record<string, string>> = {
  '': 'T_END',
  '\0': 'T_END',
  '{': 'T_OBJ_BEGIN',
  '}': 'T_OBJ_END',
  '[': 'T_ARR_BEGIN',
  ']': 'T_ARR_END',
  ',': 'T_COMMA',
  ':': 'T_COLON',
}

/** `cjson.decode`. Errors: `LuaError`, with cjson's wording. */
export function decodeJson(machine: Machine, text: string, options: DecodeOptions): Value {
  if (text.length >= 2 && (text[0] === '\0' || text[1] === '\0'))
    throw machine.error('JSON parser does not support UTF-16 or UTF-32')
  return new Decoder(machine, text, options).decode()
}

class Decoder {
  readonly #machine: Machine
  readonly #text: string
  readonly #options: DecodeOptions
  #position = 0
  /** The position of the last token or its error, and the token's value. */
  #first = 0
  #scalar: Value

  constructor(machine: Machine, text: string, options: DecodeOptions) {
    this.#machine = machine
    this.#text = text
    this.#options = options
  }

  decode(): Value {
    const value = this.#value(this.#next(), 1)
    this.#expect(this.#next(), 'T_END', 'the end')
    return value
  }

  #expect(token: string, wanted: string, shown: string): void {
    if (token !== wanted) throw this.#unexpected(token, shown)
  }

  #unexpected(token: string, expected: string): LuaError {
    return this.#machine.error(`Expected ${expected} but found ${token} at character ${this.#first + 1}`)
  }

  #value(token: string, depth: number): Value {
    if (token === 'T_STRING' || token === 'T_NUMBER' || token === 'T_BOOLEAN' || token === 'T_NULL')
      return this.#scalar
    if (token !== 'T_OBJ_BEGIN' && token !== 'T_ARR_BEGIN') throw this.#unexpected(token, 'value')
    if (depth > this.#options.depthMax)
      throw this.#machine.error(
        `Found too many nested data structures (${depth}) at character ${this.#position}`,
      )
    if (depth > this.#options.levelMax) throw aborted('its JSON is nested too deeply')
    if (token === 'T_OBJ_BEGIN') return this.#object(depth)
    const list = this.#list(depth)
    list.metatable = this.#options.arrayMetatable
    return list
  }

  #object(depth: number): Table {
    const table = new Table()
    let token = this.#next()
    if (token === 'T_OBJ_END') return table
    for (; ; token = this.#next()) {
      this.#expect(token, 'T_STRING', 'object key string')
      const key = this.#scalar
      this.#expect(this.#next(), 'T_COLON', 'colon')
      this.#machine.setRaw(table, key, this.#value(this.#next(), depth + 1))
      token = this.#next()
      if (token === 'T_OBJ_END') return table
      this.#expect(token, 'T_COMMA', 'comma or object end')
    }
  }

  #list(depth: number): Table {
    const items: Value[] = []
    let token = this.#next()
    if (token === 'T_ARR_END') return new Table(items)
    for (; ; token = this.#next()) {
      items.push(this.#value(token, depth + 1))
      token = this.#next()
      if (token === 'T_ARR_END') return new Table(items)
      this.#expect(token, 'T_COMMA', 'comma or array end')
    }
  }

  #match(form: RegExp): string {
    const first = this.#position
    form.lastIndex = first
    if (form.test(this.#text)) this.#position = form.lastIndex
    this.#machine.meter.spend(costs.item + this.#position - first)
    return this.#text.slice(first, this.#position)
  }

  /** Reads the next token. Returns its name, such as `T_STRING`, or the text of its error. */
  #next(): string {
    this.#machine.meter.spend(costs.item)
    if (this.#text.charCodeAt(this.#position) <= 32) this.#match(spaces)
    this.#first = this.#position
    const character = this.#text.charAt(this.#position)
    if (character === '"') return this.#string()
    const sign = tokenNames[character]
    if (sign !== undefined) {
      this.#position++
      return sign
    }
    const keyword = this.#match(literal)
    if (keyword === '') return this.#number(character)
    this.#scalar = keyword === 'null' ? this.#options.missing : keyword === 'true'
    return keyword === 'null' ? 'T_NULL' : 'T_BOOLEAN'
  }

  #number(character: string): string {
    invalidNumeral.lastIndex = this.#position
    const isInvalid = invalidNumeral.test(this.#text)
    const { takesInvalidNumbers } = this.#options
    const isUsual = character === '-' || (character >= '0' && character <= '9')
    if (!isUsual && !(isInvalid && takesInvalidNumbers)) return 'invalid token'
    this.#machine.meter.spend(costs.conversion)
    this.#scalar = isInvalid && !takesInvalidNumbers ? undefined : parseNumber(this.#match(numeral))
    return this.#scalar === undefined ? 'invalid number' : 'T_NUMBER'
  }

  #string(): string {
    this.#position++
    for (let text = ''; ;) {
      text += this.#match(unescaped)
      const [at, character] = [this.#position, this.#text[this.#position]]
      if (character === '"') {
        this.#position++
        this.#scalar = text
        return 'T_STRING'
      }
      const isUnicode = this.#text[at + 1] === 'u'
      const escaped = character !== '\\' ? undefined : isUnicode ? this.#unicode() : this.#letter()
      if (escaped === undefined) {
        this.#first = at
        return character !== '\\'
          ? 'unexpected end of string'
          : `invalid ${isUnicode ? 'unicode ' : ''}escape code`
      }
      text += escaped
    }
  }

  #letter(): string | undefined {
    this.#position += 2
    return unescapes[this.#text.charAt(this.#position - 1)]
  }

  #unicode(): string | undefined {
    const high = this.#unit()
    if (high < 0xd800 || high >= 0xe000) return utf8(high)
    const low = high < 0xdc00 ? this.#unit() : Number.NaN
    return low >= 0xdc00 && low < 0xe000
      ? utf8(0x10000 + ((high - 0xd800) << 10) + (low - 0xdc00))
      : undefined
  }

  /** Reads a `\u` escape, and returns its UTF-16 code unit or NaN. */
  #unit(): number {
    this.#machine.meter.spend(costs.conversion)
    return Number.parseInt(this.#match(unicodeEscape).slice(2), 16)
  }
}

/** The bytes of a character in UTF-8. */
function utf8(code: number): string {
  if (code < 0x80) return String.fromCharCode(code)
  if (code < 0x800) return String.fromCharCode(0xc0 | (code >> 6), 0x80 | (code & 0x3f))
  const last = [0x80 | ((code >> 6) & 0x3f), 0x80 | (code & 0x3f)]
  if (code < 0x10000) return String.fromCharCode(0xe0 | (code >> 12), ...last)
  return String.fromCharCode(0xf0 | (code >> 18), 0x80 | ((code >> 12) & 0x3f), ...last)
}
