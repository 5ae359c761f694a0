import { bytesFromLatin1, crc32c } from '../../base/util/index.ts'
import type { Seen } from '../clocks/index.ts'
import { pack, unpack } from '../commands/index.ts'
import { sumOfText } from './sums.ts'

const pageSize = 4_096
const zeroPage = '\0'.repeat(pageSize)

/** A long string that is changed in place: a write copies only the pages that it touches. */
export class PagedString {
  length = 0
  /** All but the last are full. */
  #pages: string[] = []
  /** The whole string, until the next change. The pages are slices of it, and so share its memory. */
  #whole: string | undefined

  constructor(text: string) {
    this.#split(text)
  }

  get text(): string {
    return this.#whole ?? this.#split(this.#pages.join(''))
  }

  charCodeAt(index: number): number {
    return (this.#pages[Math.floor(index / pageSize)] as string).charCodeAt(index % pageSize)
  }

  slice(first: number, end: number): string {
    if (this.#whole !== undefined) return this.#whole.slice(first, end)
    const page = Math.floor(first / pageSize)
    const text = this.#pages.slice(page, Math.ceil(end / pageSize)).join('')
    return text.slice(first - page * pageSize, end - page * pageSize)
  }

  /** Grows as needed, with zero bytes. */
  write(offset: number, part: string): void {
    if (offset + part.length > this.length) this.resize(offset + part.length)
    this.#whole = undefined
    for (let done = 0; done < part.length; ) {
      const [index, first] = [Math.floor((offset + done) / pageSize), (offset + done) % pageSize]
      const page = this.#pages[index] as string
      const piece = part.slice(done, done + pageSize - first)
      // Unlike `+`, `join` copies, so the new page does not keep the old one alive.
      this.#pages[index] = [page.slice(0, first), piece, page.slice(first + piece.length)].join('')
      done += piece.length
    }
  }

  resize(length: number): void {
    const pages = this.#pages
    const count = Math.ceil(length / pageSize)
    pages.length = Math.min(pages.length, count)
    for (let index = Math.max(0, pages.length - 1); index < count; index++) {
      const size = Math.min(pageSize, length - index * pageSize)
      const page = pages[index] ?? zeroPage
      pages[index] = page.length < size ? page + zeroPage.slice(0, size - page.length) : page.slice(0, size)
    }
    this.length = length
    this.#whole = undefined
  }

  #split(text: string): string {
    this.#pages = []
    for (let at = 0; at < text.length; at += pageSize) this.#pages.push(text.slice(at, at + pageSize))
    this.length = text.length
    this.#whole = text
    return text
  }
}

export type Version = readonly [value: string, writtenAtMs: number]

/** A string that VSET has written: the values that no later write has seen, from the earliest to the latest. */
export class Siblings {
  readonly packed: string
  /** The latest value, which other commands see. */
  readonly text: string

  constructor(packed: string) {
    this.packed = packed
    this.text = unpack(packed).at(-1) ?? ''
  }

  get versions(): Version[] {
    const parts = unpack(this.packed)
    return parts.flatMap((value, at) => (at % 2 === 1 ? [[value, Number(parts[at - 1])] as const] : []))
  }
}

export function packVersions(versions: readonly Version[]): string {
  return pack(versions.flatMap(([value, writtenAtMs]) => [`${writtenAtMs}`, value]))
}

/** A context names a version by its time and by 53 bits of its content, so plain strings need no version number. */
export function markOf([value, writtenAtMs]: Version): Seen {
  return { actor: (sumOfText(value) >>> 11) * 2 ** 32 + crc32c(bytesFromLatin1(value)), through: writtenAtMs }
}
