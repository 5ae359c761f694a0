import { appendFileSync, rmSync } from 'node:fs'
import { QuorateError } from '../../../base/util/index.ts'
import { frameOf, readPieces } from '../files/index.ts'
import type { Spool } from '../increments/index.ts'

/** A spool with one file of pieces for each name. There can be many files, so none stays open. */
export class FileSpool implements Spool {
  readonly #directory: string
  /** The files by name. They are numbered, because names come from a store and are not trusted as paths. */
  readonly #files = new Map<string, { readonly path: string; bytes: number }>()
  #fileCount = 0

  constructor(directory: string) {
    this.#directory = directory
  }

  append(name: string, chunk: Uint8Array): void {
    const file = this.#files.get(name) ?? { path: `${this.#directory}/${++this.#fileCount}`, bytes: 0 }
    this.#files.set(name, file)
    const frame = frameOf(chunk)
    appendFileSync(file.path, frame)
    file.bytes += frame.length
  }

  clear(name: string): void {
    const file = this.#files.get(name)
    this.#files.delete(name)
    if (file !== undefined) rmSync(file.path)
  }

  *read(name: string): Iterable<Uint8Array> {
    const file = this.#files.get(name)
    if (file === undefined) return
    const damaged = new QuorateError('data-damaged', `${file.path} became shorter while it was read`)
    yield* readPieces(file.path, { bytes: file.bytes, damaged })
  }
}
