/**
 * Takes out of a .proto file what protobufjs would change or refuse: it drops `\"` from strings, rounds long integers, forgets
 * `import public`, knows neither lists of messages in options nor empty statements, and takes cubic time for extensions.
 */
import { concatBytes } from '../../base/util/index.ts'
import { invalid, show } from '../values/index.ts'
import { fieldNumberMax, type Option, type OptionValue, type ProtoFile } from './file.ts'
import { quote, unquote, unquoteText } from './literals.ts'

/** Space and comments, or a token: a string, a word or number, or a sign. */
const tokens = /(\s+|\/\/.*|\/\*[\s\S]*?\*\/)|"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|[\w.+-]+|\/\*|[\s\S]/gy
const firstTokens = /^(;|syntax|edition|package|import|option|message|enum|service|extend)$/
const openers: Readonly<Record<string, string>> = { '}': '{', ']': '[', ')': '(' }
const wordLengthMax = 500
const depthMax = 32
/**
 * The limit for pairs of fields within messages, because protobufjs looks at all fields of a message for each one that it adds.
 * It allows one message of 2,000 fields.
 */
const fieldPairsMax = 2_010_000

export interface Prepared extends Pick<ProtoFile, 'syntax' | 'package' | 'imports' | 'options'> {
  /** The declarations, on their original lines. An option there is `oN = 0`, where N is its index in `masked`. */
  readonly text: string
  readonly masked: readonly Option[]
  /**
   * In `text`, each `extend` block is a message with a placeholder name. This maps that name to the message that the block
   * extends.
   */
  readonly extendees: ReadonlyMap<string, string>
}

/** Returns a text that protobufjs parses rightly, and what was taken out of it. Error: `invalid-argument`. */
export function prepare(source: string): Prepared {
  const input: Tokens = new Tokens(source)
  const imports: { path: string; isPublic: boolean }[] = []
  const options: Option[] = []
  const masked: Option[] = []
  let [syntax, name, text, line, fieldPairs] = ['proto2', '', '', 1, 0]
  /** For each open block, how many fields its message has. */
  const blocks: { isEnum: boolean; fields: number }[] = []
  const extendees = new Map<string, string>()
  let statement: string[] = []
  const emit = (token: string): void => {
    text += `${'\n'.repeat(input.line - line)} ${token}`
    line = input.line
  }
  const mask = (option: Option): string => `o${masked.push(option) - 1} = 0`

  for (let token = input.peek(); token !== undefined; token = input.peek()) {
    input.next()
    const block = blocks.at(-1)
    const first = statement.length === 0 ? token : undefined
    if (first === ';') continue
    if (first === 'option') {
      const option = input.option()
      input.expect(';')
      if (block === undefined) options.push(option)
      else emit(`option ${mask(option)};`)
      if (option.name === 'allow_alias' && option.value === 'true') emit('option allow_alias = true;')
    } else if (
      block === undefined &&
      first !== undefined &&
      /^(syntax|edition|package|import)$/.test(first)
    ) {
      if (first === 'edition') input.fail('editions are not supported; use the syntax "proto3" or "proto2"')
      else if (first === 'syntax') syntax = input.expect('=') && unquoteText(input.string())
      else if (first === 'package')
        name = name === '' ? input.next() : input.fail('the package is named twice')
      else
        imports.push({
          isPublic: !input.skip('weak') && input.skip('public'),
          path: unquoteText(input.string()),
        })
      input.expect(';')
    } else if (first === 'extend' && block?.isEnum !== true) {
      const placeholder = `_extension${extendees.size}`
      extendees.set(placeholder, input.next())
      statement.push(first)
      emit(`message ${placeholder}`)
    } else if (token === '[') {
      const list = [input.option()]
      while (input.skip(',')) list.push(input.option())
      input.expect(']')
      // The options of a range of extensions are left out. Only protoc reads them, and descriptor.proto has some.
      if (statement[0] !== 'extensions' || statement.includes('=')) emit(`[${list.map(mask).join(', ')}]`)
    } else {
      if (token === '__proto__') input.fail('the name __proto__ is not supported')
      if (token === '{' && statement.includes('=')) input.fail('groups are not supported; use a message')
      if (token === '{') {
        const [keyword] = statement
        const shared = keyword === 'oneof' ? block : undefined
        if (blocks.push(shared ?? { isEnum: keyword === 'enum', fields: 0 }) > depthMax)
          input.fail(`it is nested more than ${depthMax} levels deep`)
      }
      if (token === '}') blocks.pop()
      if (block !== undefined && ((token === '=' && !block.isEnum) || token === ',' || first === 'reserved'))
        fieldPairs += ++block.fields
      if (fieldPairs > fieldPairsMax) input.fail('its messages have too many fields')
      if (/^[{};]$/.test(token)) statement = []
      else statement.push(token)
      emit(
        block?.isEnum === true ? inEnum(token, statement) : first === undefined ? token : escapedType(token),
      )
    }
  }
  if (blocks.length > 0 || statement.length > 0) input.next()
  if (syntax !== 'proto2' && syntax !== 'proto3') throw invalid(`the syntax ${show(syntax)} is unknown`)
  if (!/^([a-z_]\w*(\.[a-z_]\w*){0,31})?$/i.test(name)) throw invalid(`${show(name)} is no name of a package`)
  return { syntax, package: name, imports, options, masked, extendees, text: `syntax = "${syntax}";${text}` }
}

/**
 * Replaces `max` in the reserved range of an enum by the last field number. protobufjs would take it for 2^31 - 1, and stored
 * schemas may have values between the two.
 */
function inEnum(token: string, [keyword]: readonly string[]): string {
  return keyword === 'reserved' && /^(max|Max|MAX)$/.test(token) ? `${fieldNumberMax}` : token
}

/**
 * Renames the types `export` and `local`. At the start of a field, protobufjs takes them for the keywords of editions, in every
 * syntax.
 */
function escapedType(type: string): string {
  return type === 'export' || type === 'local' ? `_type_${type}` : type
}

/** Undoes `escapedType`. */
export function unescapedType(type: string): string {
  return type.replace(/^_type_(export|local)$/, '$1')
}

/** Checks only that a text is a series of whole declarations, whatever they say. Error: `invalid-argument`. */
export function checkOutline(source: string): void {
  const input: Tokens = new Tokens(source)
  const open: string[] = []
  let last = ';'
  while (input.peek() !== undefined) {
    const token = input.next()
    const isFirst = open.length === 0 && (last === ';' || last === '}')
    const isMisplaced =
      (isFirst && !firstTokens.test(token)) ||
      (last === '=' && /^[=;,}\]]$/.test(token)) ||
      (/^[}\])]$/.test(token) && open.pop() !== openers[token])
    if (isMisplaced) input.fail(`${show(token)} is not expected`)
    if (/^[{[(]$/.test(token)) open.push(token)
    last = token
  }
  if (open.length > 0 || (last !== ';' && last !== '}')) input.fail('the file ends too early')
}

class Tokens {
  /** The line of the last token that was taken. */
  line = 1
  readonly #source: string
  readonly #pattern = new RegExp(tokens)
  #ahead: string | undefined
  #aheadLine = 1

  constructor(source: string) {
    this.#source = source
    this.#advance()
  }

  peek(): string | undefined {
    return this.#ahead
  }

  next(): string {
    const token = this.#ahead ?? this.fail('the file ends too early')
    this.line = this.#aheadLine
    if (/^(["']|\/\*)$/.test(token)) this.fail(`${token} has no end`)
    if (token.length > wordLengthMax && !isString(token)) this.fail(`${show(token)} is too long`)
    this.#advance()
    return token
  }

  skip(token: string): boolean {
    return this.#ahead === token && this.next() === token
  }

  expect(wanted: string): string {
    const token = this.next()
    return token === wanted ? token : this.fail(`expected "${wanted}", not ${show(token)}`)
  }

  /** Reads a string. Adjacent literals are joined into one. */
  string(): string {
    const parts: Uint8Array[] = []
    while (isString(this.#ahead)) parts.push(unquote(this.next()))
    return parts.length > 0
      ? quote(concatBytes(parts))
      : this.fail(`expected a string, not ${show(this.#ahead)}`)
  }

  option(): Option {
    let name = ''
    while (!this.skip('=') && name.length <= wordLengthMax) name += this.next()
    if (!/^(\w+|\([\w.]+\))(\.(\w+|\([\w.]+\))){0,31}$/.test(name))
      this.fail(`${show(name)} is no name of an option`)
    return { name, value: this.#value(0) }
  }

  fail(problem: string): never {
    throw invalid(`${problem} (line ${this.line})`)
  }

  #value(depth: number): OptionValue {
    if (depth > depthMax) this.fail(`an option is nested more than ${depthMax} levels deep`)
    if (isString(this.#ahead)) return this.string()
    const token = this.next()
    if (token === '[') {
      const list: OptionValue[] = []
      for (; !this.skip(']'); this.skip(',')) list.push(this.#value(depth + 1))
      return list
    }
    if (token === '{' || token === '<') {
      const fields: Option[] = []
      for (; !this.skip(token === '{' ? '}' : '>'); this.skip(',') || this.skip(';')) {
        const name = this.skip('[')
          ? `[${this.#word(this.next())}${this.expect(']')}`
          : this.#word(this.next())
        this.skip(':')
        fields.push({ name, value: this.#value(depth + 1) })
      }
      return { fields }
    }
    return this.#word(token === '-' ? token + this.next() : token)
  }

  #word(token: string): string {
    return /^[\w.+-]+$/.test(token) ? token : this.fail(`expected a name or a value, not ${show(token)}`)
  }

  #advance(): void {
    let match = this.#pattern.exec(this.#source)
    for (; match?.[1] !== undefined; match = this.#pattern.exec(this.#source))
      this.#aheadLine += match[1].split('\n').length - 1
    this.#ahead = match?.[0]
  }
}

function isString(token: string | undefined): boolean {
  return token !== undefined && /^["']/.test(token)
}
