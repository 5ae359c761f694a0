// Reads JSON into values that know their place in the text. `JSON.parse` does not tell it, and hides duplicate names.
import { present } from '../util/index.ts'
import { JsonError, type JsonKind, type JsonVisitor, scanJson } from './json-scanner.ts'

/** Limits of one text. A request of etcd needs three levels for each nested transaction, and a few values for each operation. */
const depthMax = 1_000
const valueCountMax = 200_000

export interface JsonValue {
  readonly kind: JsonKind
  /** Where its text begins and ends. */
  readonly start: number
  readonly end: number
  /** The contents of a string. The digits of a number. "true" or "false". */
  readonly text: string
  /** The elements of an array. The names and values of an object, in turn. */
  readonly items: readonly JsonValue[]
}

const noItems: readonly JsonValue[] = []

/** Returns the first value in `text`, or undefined if there is none. The rest is not read. Throws a JsonError. */
export function readJson(text: string): JsonValue | undefined {
  const builder = new ValueBuilder(text)
  scanJson(text, builder)
  return builder.result
}

class ValueBuilder implements JsonVisitor {
  result: JsonValue | undefined
  readonly #text: string
  /** The arrays and objects that have not ended, the outermost first. */
  readonly #open: { readonly kind: JsonKind; readonly start: number; readonly items: JsonValue[] }[] = []
  #valueCount = 0

  constructor(text: string) {
    this.#text = text
  }

  scalar(kind: JsonKind, start: number, end: number): void {
    this.#checkLimits()
    const text = kind === 'string' ? this.#contents(start, end) : this.#text.slice(start, end)
    this.#add({ kind, start, end, text, items: noItems })
  }

  open(kind: JsonKind, start: number): void {
    this.#checkLimits()
    this.#open.push({ kind, start, items: [] })
  }

  close(end: number): void {
    const { kind, start, items } = present(this.#open.pop(), 'an array or object is open')
    this.#add({ kind, start, end, text: '', items })
  }

  #add(value: JsonValue): void {
    const parent = this.#open.at(-1)
    if (parent === undefined) this.result = value
    else parent.items.push(value)
  }

  /** Counts the value that begins here. The name of a field is no value. */
  #checkLimits(): void {
    const parent = this.#open.at(-1)
    if (parent?.kind === 'object' && parent.items.length % 2 === 0) return
    if (this.#open.length > depthMax) throw new JsonError('exceeded max depth')
    if (++this.#valueCount > valueCountMax) throw new JsonError(`more than ${valueCountMax} values`)
  }

  #contents(start: number, end: number): string {
    const contents = this.#text.slice(start + 1, end - 1)
    return contents.includes('\\') ? (JSON.parse(this.#text.slice(start, end)) as string) : contents
  }
}
