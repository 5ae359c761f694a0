// Reads the arguments of a command from left to right. Each method throws `Refused` for an argument that is missing or wrong.
import { beyondLimit, limits, Refused } from './limits.ts'

const decimal = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i
const infinity = /^[+-]?inf(?:inity)?$/i
const numberBytesMax = 512
const keywordBytesMax = 32
const shownBytesMax = 128

/** Returns the number of a decimal text or of an infinity, or undefined for any other text. */
export function parseNumber(text: string): number | undefined {
  if (text.length > numberBytesMax) return undefined
  if (decimal.test(text)) return Number(text)
  if (!infinity.test(text)) return undefined
  return text.startsWith('-') ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY
}

/** Returns the beginning of a client's text, for an error. */
export function shown(text: string): string {
  return text.slice(0, shownBytesMax)
}

export class Arguments {
  readonly all: readonly string[]
  at = 0

  constructor(all: readonly string[]) {
    this.all = all
  }

  hasMore(): boolean {
    return this.at < this.all.length
  }

  /** Returns the next argument in capitals without taking it. It is empty at the end. */
  peek(): string {
    return (this.all[this.at] ?? '').slice(0, keywordBytesMax).toUpperCase()
  }

  /** Takes the next argument if it is this keyword. */
  takes(keyword: string): boolean {
    const isNext = this.peek() === keyword
    if (isNext) this.at++
    return isNext
  }

  /** Takes the next argument, and returns it in capitals. */
  keyword(option: string): string {
    const keyword = this.peek()
    this.text(option)
    return keyword
  }

  text(option: string): string {
    const text = this.all[this.at++]
    if (text === undefined) throw badArgument(option, 'Expected an argument, but none provided')
    return text
  }

  number(option: string, min: number, max: number = Number.MAX_SAFE_INTEGER): number {
    const number = parseNumber(this.text(option))
    if (number === undefined) throw badArgument(option, 'Could not convert argument to expected type')
    if (number < min || number > max) throw badArgument(option, 'Value is outside acceptable bounds')
    return number
  }

  integer(option: string, min = 0, max?: number): number {
    const number = this.number(option, min, max)
    if (!Number.isInteger(number)) throw badArgument(option, 'Could not convert argument to expected type')
    return number
  }

  /** Takes a count and that many arguments. */
  list(option: string): string[] {
    const length = this.integer(option)
    if (length > limits.listLength) throw beyondLimit(option, limits.listLength, 'arguments')
    return Array.from({ length }, () => this.text(option))
  }

  /** Returns the error for the argument that was taken last. */
  unknown(): Refused {
    return new Refused(`Unknown argument \`${shown(this.all[this.at - 1] ?? '')}\` at position ${this.at}`)
  }
}

export function badArgument(option: string, reason: string): Refused {
  return new Refused(`Bad arguments for ${option}: ${reason}`)
}
