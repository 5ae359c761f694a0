// The properties of rows at one point of a pipeline, and the stages that load them.
import { isSteps, type Steps } from '../../base/util/index.ts'
import type { Reader, Refusal, Source, Value } from './contract.ts'
import { type Budget, bytesPerUnit, Refused, refused } from './limits.ts'
import type { Load } from './step-parser.ts'
import { isSelection, type Values } from './values.ts'

export interface Row<Doc> {
  /** A group has no document. */
  readonly doc: Doc | undefined
  readonly values: Values
}

/** Works on one row. Returns false if it drops the row, or the steps of longer work. Throws `Refused`. */
export type Stage<Doc> = (row: Row<Doc>) => boolean | Steps<void> | undefined

/** The work of reading a property, in the units of `Budget`. */
const readUnits = 8

/** A scope lasts from the matches or from a GROUPBY to the next GROUPBY. Its methods throw `Refused`. */
export class Scope<Doc> {
  /** The slots of the properties, in the order of the reply. */
  readonly slots: Map<string, number> = new Map()
  /** The source, as long as the rows are documents. */
  readonly source: Source<Doc> | undefined
  slotCount = 0
  loadsAll = false
  readonly #budget: Budget
  readonly #addStage: (stage: Stage<Doc>) => void
  /** The readers of the slots that no step has used yet. */
  readonly #unread = new Map<number, Reader<Doc>>()
  #termsSlot: number | undefined

  constructor(source: Source<Doc> | undefined, budget: Budget, addStage: (stage: Stage<Doc>) => void) {
    this.source = source
    this.#budget = budget
    this.#addStage = addStage
    for (const [name, read] of source?.computed ?? []) this.#unread.set(this.define(name), read)
  }

  /** Returns the slot of a property that a step writes. */
  define(name: string): number {
    const slot = this.slots.getOrInsertComputed(name, () => this.slotCount++)
    this.#unread.delete(slot)
    return slot
  }

  /** Adds the properties of a LOAD. One that the rows have already keeps its value. */
  load(loads: readonly Load[] | 'all'): void {
    if (this.source === undefined) throw refused('LOAD cannot be applied after projectors or reducers')
    if (loads === 'all') this.loadsAll = true
    else
      for (const { identifier, name } of loads)
        if (!this.slots.has(name))
          this.#unread.set(this.define(name), this.#readerOf(identifier, this.source))
  }

  /** Returns the slot of a property that the next stage reads, or undefined if there is no such property. */
  use(name: string): number | undefined {
    const { source } = this
    if (source !== undefined && !this.slots.has(name)) {
      const isLoadable = this.loadsAll || name === '__key'
      const read = source.attribute(name) ?? (isLoadable ? this.#readerOf(name, source) : undefined)
      if (read !== undefined) this.#unread.set(this.define(name), read)
    }
    const slot = this.slots.get(name)
    if (slot !== undefined) this.#read(slot)
    return slot
  }

  /** Returns the names and slots of all properties, for a stage that reads them all. */
  useAll(): (readonly [name: string, slot: number])[] {
    for (const slot of this.slots.values()) this.#read(slot)
    return [...this.slots]
  }

  /** Returns the slot of the matched terms, which has no name, or undefined if the rows are groups. */
  useTerms(): number | undefined {
    const { source } = this
    if (source !== undefined && this.#termsSlot === undefined) {
      this.#termsSlot = this.slotCount++
      this.#unread.set(this.#termsSlot, (doc) => source.matchedTerms(doc))
      this.#read(this.#termsSlot)
    }
    return this.#termsSlot
  }

  #readerOf(identifier: string, source: Source<Doc>): Reader<Doc> {
    if (identifier === '__key') return (doc) => source.key(doc)
    return unlessRefusal(source.field(identifier))
  }

  /** Adds the stage that reads a slot, unless an earlier stage fills it. */
  #read(slot: number): void {
    const read = this.#unread.get(slot)
    if (read === undefined) return
    this.#unread.delete(slot)
    const budget = this.#budget
    const store = (row: Row<Doc>, value: Value | undefined): boolean => {
      row.values[slot] = value
      const text = isSelection(value) ? value.text : value
      budget.pace(typeof text === 'string' ? readUnits + text.length / bytesPerUnit : readUnits)
      return true
    }
    function* storeLater(row: Row<Doc>, steps: Steps<Value | undefined | Refusal>): Steps<void> {
      store(row, unlessRefusal(yield* steps))
    }
    this.#addStage((row) => {
      const value = read(row.doc as Doc)
      return isSteps<Value | undefined | Refusal>(value) ? storeLater(row, value) : store(row, value)
    })
  }
}

/** Returns what the source has returned, or throws its refusal. */
export function unlessRefusal<Result>(result: Result | Refusal): Result {
  if (typeof result === 'object' && result !== null && 'error' in result) throw new Refused(result.error)
  return result
}
