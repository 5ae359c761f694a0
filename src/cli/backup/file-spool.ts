import { appendFileSync, closeSync, openSync, readSync, rmSync } from 'node:fs'
import { QuorateError } from '../../base/util/index.ts'
import type { Spool } from '../../server/increments/index.ts'

const sizeBytes = 4

/** A file of the shape `(u32 size | chunk)*` for each name. There can be many, so none stays open. */
export class FileSpool implements Spool {
  readonly #directory: string
  /** The names come from a store, so they are no part of a path. */
  readonly #files = new Map<string, { readonly path: string; count: number }>()
  #fileCount = 0

  constructor(directory: string) {
    this.#directory = directory
  }

  append(name: string, chunk: Uint8Array): void {
    const file = this.#files.get(name) ?? { path: `${this.#directory}/${++this.#fileCount}`, count: 0 }
    this.#files.set(name, file)
    const size = Buffer.alloc(sizeBytes)
    size.writeUInt32LE(chunk.length)
    appendFileSync(file.path, Buffer.concat([size, chunk]))
    file.count++
  }

  clear(name: string): void {
    const file = this.#files.get(name)
    this.#files.delete(name)
    if (file !== undefined) rmSync(file.path)
  }

  *read(name: string): Iterable<Uint8Array> {
    const file = this.#files.get(name)
    if (file === undefined) return
    const descriptor = openSync(file.path, 'r')
    const next = (size: number): Buffer => {
      const bytes = Buffer.allocUnsafe(size)
      if (readSync(descriptor, bytes) === size) return bytes
      throw new QuorateError('data-damaged', `${file.path} became shorter while it was read`)
    }
    try {
      for (let i = 0; i < file.count; i++) yield next(next(sizeBytes).readUInt32LE())
    } finally {
      closeSync(descriptor)
    }
  }
}
