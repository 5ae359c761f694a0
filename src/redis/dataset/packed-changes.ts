// Changes that wait for their commit are kept as bytes. An object for each would take ten times the memory, and would have to be
// encoded later, when its strings have left the CPU cache.
import {
  allocateView,
  concatBytes,
  copyBetween,
  isSameText,
  type MemoryView,
  putLatin1,
  Slab,
  type Text,
} from '../../base/util/index.ts'
import { ItemReader, noCell, putNumber, putSize, sizeOfNumber, sizeOfSize } from '../cells/index.ts'
import type { PieceItems, TextSink } from '../pieces/index.ts'
import { EffectDecoder } from './effect-decoder.ts'
import { type Effect, type Encoded, formatVersion, putEffect } from './effects.ts'
import { type Before, isWholeKey, overwrittenSizeMax } from './state.ts'

/** An effect with what it has replaced. */
export interface Change extends Effect<Text> {
  value: Effect<Text>['value']
  readonly before: Before
}

/** The sizes of the effects and undo records so far. They name a position between two changes. */
export interface Position {
  readonly effectsSize: number
  readonly undoSize: number
}

/** The largest effect that is packed. A larger one stays an object, which costs little compared with its strings. */
export const packedEffectSizeMax: number = 8 * 1024

const pageSize = 32 * 1024
/** What one change takes besides `sizeOfEffect`: the sizes of its texts, and its undo. */
const extraSizeMax = 32 + overwrittenSizeMax
/**
 * Changes of up to this size are copied out of their page, so that a commit unit with many seals does not hold a page for each.
 */
const copiedSizeMax = 2 * 1024
/** The most pages that are kept for reuse. That many hold the changes of a busy leader. */
const sparePageCountMax = 64
/** The first byte of an undo record tells what the change has replaced. A text or a number follows it. */
const tags = { nothing: 0, noCell: 1, number: 2, text: 3, kept: 4 } as const

const sparePages: MemoryView[] = []
const noPage = allocateView(0)
const slab = new Slab()

/** A run of consecutive changes, as bytes. */
export class PackedChanges {
  effects: Encoded
  /** What the changes have replaced, if it is no short text or number: cells, databases and long strings. */
  readonly kept: Before[]
  /** One record for each effect, the last first. */
  #undo: Uint8Array
  #page: MemoryView | undefined

  constructor(effects: Encoded, undo: Uint8Array, kept: Before[], page: MemoryView | undefined) {
    this.effects = effects
    this.kept = kept
    this.#undo = undo
    this.#page = page
  }

  /** Removes the changes after a position. Returns them, the last first. */
  takeAfter({ effectsSize, undoSize }: Position): Change[] {
    const chunk = concatBytes([Uint8Array.of(formatVersion), this.effects.subarray(effectsSize)])
    const reader = new ItemReader().moveTo(this.#undo, 0)
    const effects = new EffectDecoder().decode(chunk).reverse()
    const changes = effects.map((effect) => ({ ...effect, before: this.#readBefore(reader) }))
    this.effects = this.effects.subarray(0, effectsSize)
    this.#undo = this.#undo.subarray(this.#undo.length - undoSize)
    return changes
  }

  /** Lets later changes use the memory. Only `kept` stays valid. */
  recycle(): void {
    if (this.#page !== undefined) recycle(this.#page)
    this.#page = undefined
    this.effects = noPage.bytes
    this.#undo = noPage.bytes
  }

  #readBefore(reader: ItemReader): Before {
    const tag = reader.size()
    if (tag === tags.kept) return this.kept.pop()
    if (tag === tags.text) return reader.text()
    if (tag === tags.number) return reader.number()
    return tag === tags.noCell ? noCell : undefined
  }
}

/** Packs changes into a page: their effects from its front, and their undo records from its end. */
export class ChangePacker implements TextSink {
  #page = noPage
  #kept: Before[] = []
  #effectsEnd = 0
  #undoFirst = 0
  /** Whether `bytes` has already written the undo record of the next effect. */
  #hasUndo = false
  /** The effect whose key the next one can share. */
  #last: Effect<Text> | undefined
  /** Where the last effect begins, and whether it shares a key. */
  #lastFirst = 0
  #isLastShared = false

  get isEmpty(): boolean {
    return this.#effectsEnd === 0
  }

  /** Returns the present position, from which on the changes can be read without the earlier ones. */
  mark(): Position {
    this.#last = undefined
    const undoSize = this.#page.bytes.length - this.#undoFirst
    return { effectsSize: this.#effectsEnd, undoSize }
  }

  /** Returns false if the page is too full for a change whose effect has this size. */
  makeRoom(effectSize: number): boolean {
    if (this.#page === noPage) {
      this.#page = sparePages.pop() ?? allocateView(pageSize)
      this.#undoFirst = pageSize
    }
    return this.#effectsEnd + effectSize + extraSizeMax <= this.#undoFirst
  }

  /** Writes the undo record for the string that the next effect overwrites in place. */
  bytes(memory: MemoryView, first: number, size: number): void {
    copyBetween(memory, first, this.#page, this.#beginText(size), size)
    this.#hasUndo = true
  }

  add(effect: Effect<Text>, before: Before): void {
    if (!this.#hasUndo) this.#putUndo(effect, before)
    this.#hasUndo = false
    this.#lastFirst = this.#effectsEnd
    this.#isLastShared = this.#last?.database === effect.database && isSameText(effect.key, this.#last.key)
    this.replaceLast(effect)
  }

  /**
   * Adds the removal of a stream's entry, straight from its bytes. `effect` is that removal with an empty field, into which the
   * entry's id is copied. Returns the size of the id.
   */
  addRemoval(effect: Effect<Text>, entry: PieceItems): number {
    entry.showValue(this)
    this.add(effect, undefined)
    entry.showName(this.#fieldSink)
    return this.#fieldSink.size
  }

  /** Replaces the empty field with which the last effect ends. */
  readonly #fieldSink = {
    size: 0,
    bytes: (memory: MemoryView, first: number, size: number): void => {
      const at = putSize(this.#page.bytes, this.#effectsEnd - sizeOfSize(0), size)
      copyBetween(memory, first, this.#page, at, size)
      this.#effectsEnd = at + size
      this.#fieldSink.size = size
    },
  }

  /** Replaces the last effect with one that writes to the same key and field. The undo record stays. */
  replaceLast(effect: Effect<Text>): void {
    this.#effectsEnd = putEffect(this.#page, this.#lastFirst, effect, this.#isLastShared)
    this.#last = effect
  }

  /** Returns the changes so far, and begins again. */
  take(): PackedChanges {
    const page = this.#page
    const effects = page.bytes.subarray(0, this.#effectsEnd)
    const undo = page.bytes.subarray(this.#undoFirst)
    const kept = this.#kept
    this.#page = noPage
    this.#kept = []
    this.#effectsEnd = 0
    this.#undoFirst = 0
    this.#last = undefined
    if (effects.length + undo.length > copiedSizeMax) return new PackedChanges(effects, undo, kept, page)
    const packed = new PackedChanges(copyOf(effects), copyOf(undo), kept, undefined)
    recycle(page)
    return packed
  }

  #putUndo({ kind }: Effect<Text>, before: Before): void {
    const { bytes } = this.#page
    if (before === undefined) this.#begin(tags.nothing, 0)
    else if (typeof before === 'string' && before.length <= overwrittenSizeMax)
      putLatin1(bytes, this.#beginText(before.length), before)
    else if (typeof before === 'number' && !isWholeKey(kind))
      putNumber(bytes, this.#begin(tags.number, sizeOfNumber(before)), before)
    else if (before === noCell) this.#begin(tags.noCell, 0)
    else {
      this.#begin(tags.kept, 0)
      this.#kept.push(before)
    }
  }

  /** This and `#begin` return the offset at which the caller writes the rest of the record. */
  #beginText(size: number): number {
    return putSize(this.#page.bytes, this.#begin(tags.text, sizeOfSize(size) + size), size)
  }

  #begin(tag: number, size: number): number {
    this.#undoFirst -= 1 + size
    this.#page.bytes[this.#undoFirst] = tag
    return this.#undoFirst + 1
  }
}

function recycle(page: MemoryView): void {
  if (sparePages.length < sparePageCountMax) sparePages.push(page)
}

function copyOf(bytes: Uint8Array): Uint8Array {
  const copy = slab.take(bytes.length)
  copy.set(bytes)
  return copy
}
