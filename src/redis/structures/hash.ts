/** A well-mixed hash below 2^31. Replicas compare checksums that depend on it. */
export function hashOfString(text: string): number {
  return finish(mixString(0, text)) >>> 1
}

/** A 32-bit hash for in-memory tables. Each character changes high and low bits, so collisions depend on the seed. */
export function seededHashOf(seed: number, text: string): number {
  let hash = seed
  for (let i = 0; i < text.length; i++) {
    hash = Math.imul(hash ^ text.charCodeAt(i), 0x9e3779b1)
    hash ^= hash >>> 15
  }
  return finish(hash ^ text.length)
}

/** Computes `hashOfString` (`plain`) and `seededHashOf` (`seeded`) in one pass, which takes little longer than either. */
export class TwoHashes {
  plain = 0
  seeded = 0
  readonly #seed: number

  constructor(seed: number) {
    this.#seed = seed | 0
  }

  of(text: string): this {
    let plain = mixNumber(0, text.length)
    let seeded = this.#seed
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i)
      plain = Math.imul(plain ^ code, 0x01000193)
      seeded = Math.imul(seeded ^ code, 0x9e3779b1)
      seeded ^= seeded >>> 15
    }
    this.plain = finish(plain) >>> 1
    this.seeded = finish(seeded ^ text.length)
    return this
  }
}

export function mixString(seed: number, text: string): number {
  let hash = mixNumber(seed, text.length)
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193)
  return hash
}

export function mixNumber(seed: number, number: number): number {
  const low = Math.imul(seed ^ (number >>> 0), 0x85ebca6b)
  const high = (low ^ (low >>> 13) ^ Math.floor(number / 0x1_0000_0000)) >>> 0
  return Math.imul(high, 0xc2b2ae35)
}

/** The avalanche step. */
export function finish(hash: number): number {
  let mixed = Math.imul(hash ^ (hash >>> 16), 0x21f0aaad)
  mixed = Math.imul(mixed ^ (mixed >>> 15), 0x735a2d97)
  return mixed ^ (mixed >>> 15)
}
