import { TwoHashes } from '../structures/index.ts'

/** Hashes keys, and remembers the last one and those that are announced: a command needs the same hashes several times. */
export class KeyHasher {
  /** Of the last key: `hashOfString`, which is the same on all nodes. */
  hash = 0
  /** Of the last key: a hash that clients cannot predict. */
  secret = 0
  readonly #hashes: TwoHashes
  #key: string | undefined
  /** The announced keys, with two hashes for each. The lookups of those from `#nextAt` on have not come yet. */
  #next: readonly string[] = []
  #nextHashes: readonly number[] = []
  #nextAt = 0

  constructor(seed: number) {
    this.#hashes = new TwoHashes(seed)
  }

  of(key: string): this {
    if (key === this.#key) return this
    this.#key = key
    if (this.#nextAt < this.#next.length && key === this.#next[this.#nextAt]) {
      this.hash = this.#nextHashes[2 * this.#nextAt] as number
      this.secret = this.#nextHashes[2 * this.#nextAt++ + 1] as number
    } else {
      const { plain, seeded } = this.#hashes.of(key)
      this.hash = plain
      this.secret = seeded
    }
    return this
  }

  /** These keys come next, and each differs from the one before. Returns the two hashes of each. */
  announce(keys: readonly string[]): readonly number[] {
    const hashes: number[] = []
    for (const key of keys) {
      const { plain, seeded } = this.#hashes.of(key)
      hashes.push(plain, seeded)
    }
    this.#key = undefined
    this.#next = keys
    this.#nextHashes = hashes
    this.#nextAt = 0
    return hashes
  }
}
