/** Values of configurations are strings. A kind says which strings Kafka accepts for a name. */
export type SettingKind =
  | { readonly type: 'boolean' }
  | { readonly type: 'string' }
  | { readonly type: 'int' | 'long' | 'double'; readonly min: number; readonly max?: number }
  /** One of these words. */
  | { readonly type: 'word'; readonly words: readonly string[] }
  /** Any of these words, separated by commas. */
  | { readonly type: 'list'; readonly words: readonly string[] }

export interface GroupSetting {
  readonly kind: SettingKind
  /** Undefined: there is no value unless someone sets one. */
  readonly defaultValue: string | undefined
  /** Why a value of this kind is still wrong. The message must not contain a secret. */
  readonly check?: (value: string) => string | undefined
  /** A secret. It is never returned, logged or listed. */
  readonly isSensitive: boolean
  /** The description that DescribeConfigs returns on request. */
  readonly documentation: string
}

const int32Max = 2_147_483_647
export const int64Max = '9223372036854775807'

export const boolean: SettingKind = { type: 'boolean' }
export const word = (...words: string[]): SettingKind => ({ type: 'word', words })
export const int = (min: number, max: number = int32Max): SettingKind => ({ type: 'int', min, max })
export const long = (min: number): SettingKind => ({ type: 'long', min })

/** The limit for all values but strings. No setting needs more, and parsing a long number is slow. */
export const valueLengthMax = 1_000
const integerPattern = /^[+-]?\d+$/
/** The decimal forms of Java's `Double.parseDouble`. */
const doublePattern = /^([+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?)[df]?$/i

/**
 * Returns the value as Kafka shows it after parsing it. A value that cannot be parsed stays invalid, for `valueProblem` to
 * refuse.
 */
export function canonicalValue(kind: SettingKind | undefined, value: string): string {
  if (kind === undefined || kind.type === 'string' || value.length > valueLengthMax) return value
  const text = value.trim()
  switch (kind.type) {
    case 'boolean':
      return text.toLowerCase()
    case 'word':
      return text
    case 'list':
      return wordsOf(text).join(',')
    case 'double': {
      const number = Number(doublePattern.exec(text)?.[1])
      return Number.isFinite(number) ? javaDouble(number) : text
    }
    default:
      return integerPattern.test(text) ? String(BigInt(text)) : text
  }
}

/** Formats a number as Java's `Double.toString` does. */
function javaDouble(number: number): string {
  const size = Math.abs(number)
  const isPlain = size === 0 || (size >= 1e-3 && size < 1e7)
  const [digits = '', exponent] = (isPlain ? String(number) : number.toExponential()).split('e')
  return `${digits}${digits.includes('.') ? '' : '.0'}${isPlain ? '' : `E${Number(exponent)}`}`
}

/** Returns why Kafka refuses this canonical value, or undefined if it accepts it. The message omits a secret value. */
export function valueProblem(
  name: string,
  kind: SettingKind,
  value: string,
  isSensitive = false,
): string | undefined {
  const wrong = (wanted: string): string =>
    isSensitive ? `${name} must be ${wanted}` : `${name} must be ${wanted}, not "${value}"`
  if (kind.type !== 'string' && value.length > valueLengthMax)
    return `${name} has more than ${valueLengthMax} characters`
  switch (kind.type) {
    case 'string':
      return undefined
    case 'boolean':
      return /^(true|false)$/i.test(value) ? undefined : wrong('true or false')
    case 'word':
      return kind.words.includes(value) ? undefined : wrong(`one of ${kind.words.join(', ')}`)
    case 'list':
      return wordsOf(value).every((each) => kind.words.includes(each))
        ? undefined
        : wrong(`a list of ${kind.words.join(', ')}`)
    default: {
      const isNumber = kind.type === 'double' ? doublePattern.test(value) : integerPattern.test(value)
      if (!isNumber) return wrong(kind.type === 'double' ? 'a number' : 'an integer')
      const number = Number.parseFloat(value)
      if (number < kind.min) return wrong(`at least ${kind.min}`)
      if (kind.type === 'long' ? BigInt(value) > BigInt(int64Max) : number > (kind.max ?? Infinity))
        return wrong(`at most ${kind.max ?? int64Max}`)
      return undefined
    }
  }
}

export function wordsOf(list: string): string[] {
  return list
    .split(',')
    .map((each) => each.trim())
    .filter((each) => each !== '')
}
