import { concatBytes, utf8Decode, utf8Encode } from '../../src/base/util/index.ts'
import type { KeyValue, RangeSink } from '../../src/etcd/mvcc/index.ts'

/** Encodes the pairs of a range as lines of text. Counts how many came one by one and how many chunks from the cache. */
export class LineSink implements RangeSink {
  readonly #show: (pair: KeyValue) => string
  #bytes: Uint8Array = new Uint8Array(0)
  addedCount = 0
  chunkCount = 0

  constructor(show: (pair: KeyValue) => string) {
    this.#show = show
  }

  get size(): number {
    return this.#bytes.length
  }

  get lines(): string[] {
    return (utf8Decode(this.#bytes) ?? '').split('\n').slice(0, -1)
  }

  add(pair: KeyValue): void {
    this.addedCount++
    this.#bytes = concatBytes([this.#bytes, utf8Encode(`${this.#show(pair)}\n`)])
  }

  copy(start: number, end: number): Uint8Array {
    return this.#bytes.slice(start, end)
  }

  addBytes(bytes: Uint8Array): void {
    this.chunkCount++
    this.#bytes = concatBytes([this.#bytes, bytes])
  }
}
