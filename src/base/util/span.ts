/**
 * Texts that have not become strings. For a short argument of a request, making a string costs more than the lookup of a key, and
 * so does each later walk over its characters. A span costs one small object, and its bytes are copied and compared as words.
 */
import { assert } from './assert.ts'
import { latin1FromRange, putLatin1 } from './bytes.ts'
import { allocateView, copyBetween, type MemoryView } from './memory-view.ts'

/** A Latin-1 text in either form. */
export type Text = string | Span

/** The longest span. Code for long texts, such as that of pages and pieces, need not know spans. */
export const spanSizeMax: number = 8 * 1024
const sourceSizeMax = 32 * 1024

/** Holds the bytes of the source that was read last. */
const scratch = allocateView(sourceSizeMax)
let loaded: SpanSource | undefined

/**
 * An immutable copy of the bytes that many spans share, so a span stays valid for as long as anything refers to it. The copy is a
 * string, because V8 allocates and frees that much faster than a buffer.
 */
export class SpanSource {
  /** The range that was copied. */
  readonly first: number
  readonly end: number
  readonly text: string

  /** Copies the bytes in [first, end), or the first 32 KiB of them. */
  constructor(bytes: Uint8Array, first: number, end: number) {
    this.first = first
    this.end = Math.min(end, first + sourceSizeMax)
    this.text = latin1FromRange(bytes, first, this.end)
  }
}

/** A part of a source. It keeps the whole source in memory, so whoever stores a text for long calls `stringOf`. */
export class Span {
  /** The offset of its bytes in `load()`. */
  readonly first: number
  readonly length: number
  readonly #source: SpanSource
  #string: string | undefined

  /** `first` is an offset in the bytes that the source has copied. */
  constructor(source: SpanSource, first: number, length: number) {
    assert(
      first >= source.first && first + length <= source.end && length <= spanSizeMax,
      'a span is short, and within its source',
    )
    this.first = first - source.first
    this.length = length
    this.#source = source
  }

  /** Returns memory that has the span's bytes until the next call of `load` on any span. */
  load(): MemoryView {
    if (this.#source !== loaded) load(this.#source)
    return scratch
  }

  toString(): string {
    this.#string ??= latin1FromRange(this.load().bytes, this.first, this.first + this.length)
    return this.#string
  }
}

function load(source: SpanSource): void {
  putLatin1(scratch.bytes, 0, source.text)
  loaded = source
}

export function stringOf(text: Text): string {
  return typeof text === 'string' ? text : text.toString()
}

/**
 * Whether both are equal strings, or the same span. It serves caches, for which equal texts may count as different. V8 inlines
 * a comparison only if it sees one type there.
 */
export function isSameText(text: Text, other: Text | undefined): boolean {
  if (typeof text === 'string') return typeof other === 'string' && text === other
  return typeof other !== 'string' && text === other
}

/** Writes the characters of a text at offset `at`. */
export function putCharacters(memory: MemoryView, at: number, text: Text): void {
  if (typeof text === 'string') putLatin1(memory.bytes, at, text)
  else copyBetween(text.load(), text.first, memory, at, text.length)
}
