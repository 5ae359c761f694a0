// Reads the JSON of a request into a tree whose small arrays and objects are already canonical text.
import { JsonError, type JsonKind, JsonScanner, type JsonVisitor } from '../../base/text/index.ts'
import { type Steps, StringMap } from '../../base/util/index.ts'
import { depthMax, documentBytesMax, nameBytesMax, Refused, stringBytesMax, tooLarge } from './limits.ts'
import {
  canonicalNumber,
  canonicalString,
  canonicalStringInSteps,
  type Precision,
  roundedText,
} from './scalars.ts'
import { joinInline } from './slots.ts'

/** A value that is not stored yet: canonical text, or an array or object that is too large for that. */
export type Tree = string | Branch

export interface Branch {
  /** The name of each item. Undefined in an array. */
  readonly names: readonly string[] | undefined
  readonly items: readonly Tree[]
}

export interface Parsed {
  readonly tree: Tree
  /** The levels of arrays and objects. A scalar has none. */
  readonly depth: number
  readonly valueCount: number
}

interface OpenBranch extends Branch {
  readonly names: string[] | undefined
  readonly items: Tree[]
  /** The index of the next value. In an object it is undefined while a name must follow. */
  next: number | undefined
  /** The index of each name, once there are too many to search the list. */
  indexes: StringMap<number> | undefined
  hasOnlyNumbers: boolean
}

const searchedCountMax = 16
const [itemsPerStep, bytesPerStep] = [256, 32 * 1024]
/** Matches the usual scalars that are canonical as they are. */
const plainScalar = /^(?:"[ !#-[\]-~]*"|-?[1-9][0-9]{0,16}|0|true|false|null)$/
const fraction = /^-?(?:0|[1-9][0-9]*)\.[0-9]+$/

/** Returns the canonical text of a usual short scalar, without the cost of steps. Undefined for any other text. */
export function parseScalar(text: string): string | undefined {
  if (text.length > bytesPerStep) return undefined
  return plainScalar.test(text) ? text : fraction.test(text) ? canonicalNumber(text) : undefined
}

/** Parses exactly one value. `precision` rounds the numbers in arrays of numbers. Throws `Refused`, with the position. */
export function* parseJson(text: string, precision?: Precision): Steps<Parsed> {
  const scalar = parseScalar(text)
  if (scalar !== undefined) return { tree: scalar, depth: 0, valueCount: 1 }
  if (text.length > documentBytesMax) throw tooLarge()
  const builder = new TreeBuilder(text, precision)
  const scanner = new JsonScanner(text, builder)
  try {
    for (let hasMore = true; hasMore;) {
      const pauseAt = scanner.position + bytesPerStep
      for (let left = itemsPerStep; hasMore && left > 0 && scanner.position < pauseAt; left--)
        hasMore = scanner.item()
      yield* builder.finishLongString()
      if (hasMore) yield
    }
  } catch (error) {
    throw error instanceof JsonError ? invalid(scanner.position, error.message) : error
  }
  if (!scanner.isAtEnd()) throw invalid(scanner.position, 'more follows the value')
  return builder.result()
}

function invalid(position: number, problem: string): Refused {
  return new Refused(`ERR invalid JSON at position ${position}: ${problem}`)
}

function invalidString(position: number): Refused {
  return invalid(position, 'the string has invalid UTF-8, or half a pair of surrogates')
}

class TreeBuilder implements JsonVisitor {
  readonly #text: string
  readonly #precision: Precision | undefined
  /** The branches that have not ended. The first is an array that receives the result. */
  readonly #open: OpenBranch[] = [{ ...openBranch(false), hasOnlyNumbers: false }]
  #depth = 0
  #valueCount = 0
  /** The size of the canonical text so far. It can exceed that of the request, because `1e15` is written out. */
  #canonicalBytes = 0
  /** A string that ends a step, and is in the tree as it was in the text. */
  #long: { readonly items: Tree[]; readonly index: number; readonly start: number } | undefined

  constructor(text: string, precision: Precision | undefined) {
    this.#text = text
    this.#precision = precision
  }

  result(): Parsed {
    return { tree: this.#open[0]?.items[0] as Tree, depth: this.#depth, valueCount: this.#valueCount }
  }

  scalar(kind: JsonKind, start: number, end: number): void {
    const parent = this.#open.at(-1) as OpenBranch
    const text = this.#text.slice(start, end)
    if (parent.next === undefined) this.#name(parent, text, start)
    else if (kind === 'number') this.#add(parent, this.#number(parent, text, start))
    else {
      parent.hasOnlyNumbers = false
      this.#add(parent, kind === 'string' ? this.#string(parent, text, start) : text)
    }
  }

  open(kind: JsonKind, start: number): void {
    if (this.#open.length > depthMax) throw invalid(start, `a document can have at most ${depthMax} levels`)
    const parent = this.#open.at(-1) as OpenBranch
    parent.hasOnlyNumbers = false
    this.#depth = Math.max(this.#depth, this.#open.length)
    this.#open.push(openBranch(kind === 'object'))
  }

  close(): void {
    const { names, items } = this.#open.pop() as OpenBranch
    this.#count(items.length === 0 ? 2 : 1)
    this.#add(this.#open.at(-1) as OpenBranch, joinInline(names, items) ?? { names, items }, 0)
  }

  *finishLongString(): Steps<void> {
    if (this.#long === undefined) return
    const { items, index, start } = this.#long
    const canonical = yield* canonicalStringInSteps(items[index] as string)
    if (canonical === undefined) throw invalidString(start)
    items[index] = canonical
    this.#long = undefined
  }

  #number(parent: OpenBranch, text: string, start: number): string {
    const precision = parent.hasOnlyNumbers ? this.#precision : undefined
    const number = precision === undefined ? canonicalNumber(text) : roundedText(Number(text), precision)
    if (number === undefined)
      throw invalid(start, `the number is out of range${precision ? ` for ${precision}` : ''}`)
    return number
  }

  #string({ items, next }: OpenBranch, text: string, start: number): string {
    if (text.length > stringBytesMax) throw invalid(start, 'a string can have at most 16 MiB')
    if (text.length > bytesPerStep) this.#long = { items, index: next as number, start }
    const canonical = text.length > bytesPerStep ? text : canonicalString(text)
    if (canonical === undefined) throw invalidString(start)
    return canonical
  }

  /** Sets where the value of this name goes. As in Redis, a repeated name keeps its first place and gets its last value. */
  #name(parent: OpenBranch, text: string, start: number): void {
    if (text.length > nameBytesMax) throw invalid(start, 'a name can have at most 64 KiB')
    const name = canonicalString(text)
    if (name === undefined) throw invalidString(start)
    const names = parent.names as string[]
    if (parent.indexes === undefined && names.length > searchedCountMax) {
      parent.indexes = new StringMap()
      for (const [index, earlier] of names.entries()) parent.indexes.set(earlier, index)
    }
    parent.next = parent.indexes === undefined ? names.indexOf(name) : (parent.indexes.get(name) ?? -1)
    if (parent.next >= 0) return
    parent.next = names.push(name) - 1
    parent.indexes?.set(name, parent.next)
    this.#count(name.length + 1)
  }

  #add(parent: OpenBranch, item: Tree, bytes: number = (item as string).length): void {
    parent.items[parent.next as number] = item
    parent.next = parent.names === undefined ? parent.items.length : undefined
    this.#valueCount++
    // Each child is followed by a comma or a closing bracket.
    this.#count(this.#open.length > 1 ? bytes + 1 : bytes)
  }

  #count(bytes: number): void {
    this.#canonicalBytes += bytes
    if (this.#canonicalBytes > documentBytesMax) throw tooLarge()
  }
}

function openBranch(isObject: boolean): OpenBranch {
  return {
    names: isObject ? [] : undefined,
    items: [],
    next: isObject ? undefined : 0,
    indexes: undefined,
    hasOnlyNumbers: !isObject,
  }
}
