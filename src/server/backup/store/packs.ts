// A pack is small objects in a row. It is written in few requests, and each of them is read by its range.
import type { ByteRange, ObjectStore, ObjectUpload } from '../../../base/io/index.ts'
import type { Objects } from './encryption.ts'

export interface PackedRange extends ByteRange {
  /** The key of the pack. */
  readonly pack: string
}

/** A larger object stays on its own, so that later backups can share it. */
export const packedBytesMax: number = 4 * 1024 * 1024
/** Far below the size limit of an upload. */
const packBytesMax = 1024 ** 3

/** Objects that may be in packs. Uploads must follow each other, and can be read only after `finish`. */
export class Packs implements Objects {
  readonly url: string
  /** By the key of the packed object. */
  readonly ranges: Map<string, PackedRange> = new Map()
  readonly #store: ObjectStore
  /** The pack that is being written. It has the key of its first object. */
  #open: { readonly key: string; readonly upload: ObjectUpload; bytes: number } | undefined

  constructor(store: ObjectStore) {
    this.url = store.url
    this.#store = store
  }

  download(key: string): AsyncGenerator<Uint8Array, void, void> {
    const range = this.ranges.get(key)
    return this.#store.download(range?.pack ?? key, range)
  }

  upload(key: string): ObjectUpload {
    const waiting: Uint8Array[] = []
    let bytes = 0
    let own: ObjectUpload | undefined
    return {
      write: async (chunk) => {
        waiting.push(chunk)
        bytes += chunk.length
        if (bytes < packedBytesMax) return
        own ??= this.#store.upload(key)
        for (const each of waiting.splice(0)) await own.write(each)
      },
      finish: () => own?.finish() ?? this.#append(key, waiting, bytes),
      abort: async () => await own?.abort(),
    }
  }

  async finish(): Promise<void> {
    await this.#open?.upload.finish()
    this.#open = undefined
  }

  async abort(): Promise<void> {
    await this.#open?.upload.abort()
  }

  async #append(key: string, chunks: readonly Uint8Array[], bytes: number): Promise<void> {
    this.#open ??= { key, upload: this.#store.upload(key), bytes: 0 }
    const pack = this.#open
    this.ranges.set(key, { pack: pack.key, start: pack.bytes, end: pack.bytes + bytes })
    pack.bytes += bytes
    // The copy lets go of the large buffers that the chunks may be parts of.
    await pack.upload.write(Buffer.concat(chunks))
    if (pack.bytes >= packBytesMax) await this.finish()
  }
}
