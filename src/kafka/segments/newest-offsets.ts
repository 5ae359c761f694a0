import { type Entropy, randomU32 } from '../../base/io/index.ts'
import { assert } from '../../base/util/index.ts'

/** The highest load factor of the table. More would make the search for a free slot slow. */
const loadMax = 0.75
const hashWords = 4

/**
 * The newest offset of each key, in memory of a fixed size: 24 bytes for a slot.
 *
 * It keeps a hash of 128 bits instead of the key. If two keys had the same one, a record would be lost. For a billion keys, the
 * chance of that is below 10^-20. No client can choose such keys, because the hash has a random key of its own. It is the inner
 * state of HalfSipHash-2-4 (Aumasson and Bernstein, 2012).
 */
export class NewestOffsets {
  readonly keysMax: number
  count = 0
  readonly #mask: number
  readonly #hashes: Int32Array
  /** The offset of each slot, plus 1. 0 marks a free slot. */
  readonly #offsets: Float64Array
  readonly #seed: Int32Array
  /** Hash of the key that was searched last. */
  readonly #hash = new Int32Array(hashWords)

  constructor(keysMax: number, entropy: Entropy) {
    const slots = 2 ** Math.ceil(Math.log2(Math.max(keysMax, 1) / loadMax + 1))
    this.keysMax = keysMax
    this.#mask = slots - 1
    this.#hashes = new Int32Array(hashWords * slots)
    this.#offsets = new Float64Array(slots)
    this.#seed = Int32Array.from({ length: hashWords }, () => randomU32(entropy) | 0)
  }

  /**
   * Sets the newest offset of a key; offsets must grow from call to call. Returns false if the key is new and the table is full.
   */
  put(bytes: Uint8Array, start: number, length: number, offset: number): boolean {
    const slot = this.#find(bytes, start, length)
    if (this.#offsets[slot] === 0) {
      if (this.count === this.keysMax) return false
      this.count++
      this.#hashes.set(this.#hash, hashWords * slot)
    }
    assert(offset >= (this.#offsets[slot] as number), 'offsets grow')
    this.#offsets[slot] = offset + 1
    return true
  }

  /** Returns the newest offset of a key, or -1 if the key is unknown. */
  get(bytes: Uint8Array, start: number, length: number): number {
    return (this.#offsets[this.#find(bytes, start, length)] as number) - 1
  }

  /** The slot of the key, or the one that it would get. */
  #find(bytes: Uint8Array, start: number, length: number): number {
    this.#digest(bytes, start, length)
    const hash = this.#hash
    const hashes = this.#hashes
    for (let slot = (hash[0] as number) & this.#mask; ; slot = (slot + 1) & this.#mask) {
      if (this.#offsets[slot] === 0) return slot
      const at = hashWords * slot
      let same = 0
      while (same < hashWords && hashes[at + same] === hash[same]) same++
      if (same === hashWords) return slot
    }
  }

  #digest(bytes: Uint8Array, start: number, length: number): void {
    const seed = this.#seed
    let v0 = seed[0] as number
    let v1 = seed[1] as number
    let v2 = seed[2] as number
    let v3 = seed[3] as number
    // The loop hashes the whole words of the key, then a word with the remaining bytes and the length, then does four final
    // rounds.
    const last = start + (length & ~3)
    for (let at = start, left = 0; left < 3; at += 4) {
      let word = 0
      if (at < last) {
        word =
          (bytes[at] as number) |
          ((bytes[at + 1] as number) << 8) |
          ((bytes[at + 2] as number) << 16) |
          ((bytes[at + 3] as number) << 24)
      } else if (left++ === 0) {
        word = length << 24
        for (let i = (length & 3) - 1; i >= 0; i--) word |= (bytes[at + i] as number) << (8 * i)
      } else if (left === 2) v2 ^= 0xff
      v3 ^= word
      for (let round = 0; round < 2; round++) {
        v0 = (v0 + v1) | 0
        v1 = ((v1 << 5) | (v1 >>> 27)) ^ v0
        v0 = (v0 << 16) | (v0 >>> 16)
        v2 = (v2 + v3) | 0
        v3 = ((v3 << 8) | (v3 >>> 24)) ^ v2
        v0 = (v0 + v3) | 0
        v3 = ((v3 << 7) | (v3 >>> 25)) ^ v0
        v2 = (v2 + v1) | 0
        v1 = ((v1 << 13) | (v1 >>> 19)) ^ v2
        v2 = (v2 << 16) | (v2 >>> 16)
      }
      v0 ^= word
    }
    this.#hash[0] = v0
    this.#hash[1] = v1
    this.#hash[2] = v2
    this.#hash[3] = v3
  }
}
