import { assert, ByteWriter, crc32c, utf8Encode } from '../../base/util/index.ts'
import type { KeyValue, RangeSink } from '../mvcc/index.ts'

/** Start value, so that the hash of an empty state is not 0. */
const seed = crc32c(utf8Encode('quorate keys'))

/** The hash that clients get for the content hash of the state machine. */
export function hashOfState(hash: number): number {
  const writer = new ByteWriter(4)
  writer.u32(hash)
  return crc32c(writer.view(), seed)
}

/**
 * Hashes all pairs of a range: key, value, revisions, version and lease. Older versions are not included, so a compaction
 * does not change the hash of a revision that is still readable.
 */
export class KeyHash implements RangeSink {
  readonly size = 0
  readonly #head = new ByteWriter(48)
  #hash = seed

  get value(): number {
    return this.#hash
  }

  add({ key, value, createRevision, modRevision, version, lease }: KeyValue): void {
    const head = this.#head
    head.reset()
    for (const count of [key.length, createRevision, modRevision, version, value.length]) head.u53(count)
    head.u64(lease)
    this.#hash = crc32c(value, crc32c(key, crc32c(head.view(), this.#hash)))
  }

  copy(): Uint8Array {
    assert(false, 'a hash has no bytes to copy')
  }

  addBytes(): void {
    assert(false, 'the range of a hash does not use cached chunks')
  }
}
