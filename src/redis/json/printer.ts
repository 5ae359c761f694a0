// Writes values as JSON text.
import type { Steps } from '../../base/util/index.ts'
import { runsOf } from './children.ts'
import { Refused, replyBytesMax } from './limits.ts'
import { LongText } from './long-text.ts'
import type { Draft } from './parts.ts'
import { isContainer, isNode, kindOf, type Run, type Slot } from './slots.ts'

/** The white space of the options of JSON.GET. */
export interface Style {
  readonly indent: string
  readonly newline: string
  readonly space: string
}

export const compact: Style = { indent: '', newline: '', space: '' }

export function replyTooLarge(): Refused {
  return new Refused('ERR The reply would be too large. Ask for less at a time.')
}

/** Returns the compact text of a value. */
export function* textOf(draft: Draft, slot: Slot): Steps<string> {
  if (!isNode(slot)) return slot
  const printer = new Printer(draft, compact)
  yield* printer.value(slot, 0)
  return printer.text()
}

/** Collects one text. `level` is the number of brackets around a value. Each method throws `Refused` if the text is too long. */
export class Printer {
  readonly #draft: Draft
  readonly #style: Style
  readonly #isCompact: boolean
  readonly #text: LongText

  constructor(draft: Draft, style: Style) {
    this.#draft = draft
    this.#style = style
    this.#text = new LongText(draft.work, replyBytesMax, replyTooLarge)
    this.#isCompact = style.indent === '' && style.newline === '' && style.space === ''
  }

  text(): string {
    return this.#text.whole()
  }

  *value(slot: Slot, level: number): Steps<void> {
    if (this.#isWhole(slot)) this.#text.add(slot)
    else yield* this.container(kindOf(slot) === 'object', runsOf(this.#draft, slot), level)
  }

  /** Writes an array or object with these children. `show` writes a child instead of `value`. */
  *container(
    isObject: boolean,
    runs: Iterable<Run>,
    level: number,
    show?: (at: number) => Steps<void>,
  ): Steps<void> {
    const { work } = this.#draft
    let count = 0
    this.#text.add(isObject ? '{' : '[')
    for (const { names, slots } of runs) {
      for (let at = 0; at < slots.length; at++) {
        const slot = slots[at] as Slot
        if (count++ > 0) this.#text.add(',')
        if (!this.#isCompact) this.#beginLine(level + 1)
        if (names !== undefined) this.#text.add(`${names[at]}:${this.#style.space}`)
        if (show !== undefined) yield* show(at)
        else if (this.#isWhole(slot)) this.#text.add(slot)
        else yield* this.value(slot, level + 1)
        if (work.takePause()) yield
      }
    }
    if (count > 0 && !this.#isCompact) this.#beginLine(level)
    this.#text.add(isObject ? '}' : ']')
  }

  /** Whether the slot is already the text that is wanted. */
  #isWhole(slot: Slot): boolean {
    return this.#isCompact ? !isNode(slot) : !isContainer(slot)
  }

  #beginLine(level: number): void {
    const { newline, indent } = this.#style
    if (level * indent.length > replyBytesMax) throw replyTooLarge()
    this.#text.add(newline + indent.repeat(level))
  }
}
