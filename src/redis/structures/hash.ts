import type { Text } from '../../base/util/index.ts'

/** A well-mixed hash below 2^31. Replicas compare checksums that depend on it. */
export function hashOfString(text: Text): number {
  return finish(mixString(0, text)) >>> 1
}

/** A 32-bit hash for in-memory tables. Each character changes high and low bits, so collisions depend on the seed. */
export function seededHashOf(seed: number, text: string): number {
  let hash = seed
  for (let i = 0; i < text.length; i++) hash = mixSeeded(hash, text.charCodeAt(i))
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

  of(text: Text): this {
    let plain = mixLength(0, text.length)
    let seeded = this.#seed
    if (typeof text === 'string') {
      for (let i = 0; i < text.length; i++) {
        const code = text.charCodeAt(i)
        plain = mixPlain(plain, code)
        seeded = mixSeeded(seeded, code)
      }
    } else {
      const { bytes } = text.load()
      for (let at = text.first, end = at + text.length; at < end; at++) {
        const code = bytes[at] as number
        plain = mixPlain(plain, code)
        seeded = mixSeeded(seeded, code)
      }
    }
    this.plain = finish(plain) >>> 1
    this.seeded = finish(seeded ^ text.length)
    return this
  }
}

export function mixString(seed: number, text: Text): number {
  let hash = mixLength(seed, text.length)
  if (typeof text === 'string')
    for (let i = 0; i < text.length; i++) hash = mixPlain(hash, text.charCodeAt(i))
  else {
    const { bytes } = text.load()
    for (let at = text.first, end = at + text.length; at < end; at++)
      hash = mixPlain(hash, bytes[at] as number)
  }
  return hash
}

function mixPlain(hash: number, code: number): number {
  return Math.imul(hash ^ code, 0x01000193)
}

function mixSeeded(hash: number, code: number): number {
  const mixed = Math.imul(hash ^ code, 0x9e3779b1)
  return mixed ^ (mixed >>> 15)
}

export function mixNumber(seed: number, number: number): number {
  const low = Math.imul(seed ^ (number >>> 0), 0x85ebca6b)
  const high = (low ^ (low >>> 13) ^ Math.floor(number / 0x1_0000_0000)) >>> 0
  return Math.imul(high, 0xc2b2ae35)
}

/** `mixNumber` for a number below 2^32, which needs no division. */
function mixLength(seed: number, length: number): number {
  const low = Math.imul(seed ^ length, 0x85ebca6b)
  return Math.imul(low ^ (low >>> 13), 0xc2b2ae35)
}

/** The avalanche step. */
export function finish(hash: number): number {
  let mixed = Math.imul(hash ^ (hash >>> 16), 0x21f0aaad)
  mixed = Math.imul(mixed ^ (mixed >>> 15), 0x735a2d97)
  return mixed ^ (mixed >>> 15)
}
