import type { Refused, Work } from './limits.ts'

/** Short pieces are joined when they have this size, so that no single join takes long. */
const chunkBytes = 32 * 1024

/** Collects a text from many pieces, up to a limit. */
export class LongText {
  readonly #work: Work
  readonly #sizeMax: number
  readonly #tooLong: () => Refused
  #chunks = ''
  #pieces: string[] = []
  #size = 0

  constructor(work: Work, sizeMax: number, tooLong: () => Refused) {
    this.#work = work
    this.#sizeMax = sizeMax
    this.#tooLong = tooLong
  }

  /** Throws the result of `tooLong` at the limit. */
  add(piece: string): void {
    this.#size += piece.length
    if (this.#size > this.#sizeMax) throw this.#tooLong()
    this.#pieces.push(piece)
    this.#work.pace(piece.length)
    if (this.#size - this.#chunks.length < chunkBytes) return
    this.#chunks = this.whole()
    this.#pieces = []
  }

  whole(): string {
    return this.#chunks + this.#pieces.join('')
  }
}
