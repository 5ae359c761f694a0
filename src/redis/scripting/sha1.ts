import { bytesFromLatin1 } from '../../base/util/index.ts'
import type { Meter } from '../lua/index.ts'

/** The SHA-1 of a byte string, in lowercase hexadecimal. */
export type Sha1 = (bytes: string) => string

const stepsPerBlock = 500
const words = new Int32Array(80)

/**
 * The SHA-1 hash of a string in hexadecimal digits: the name of a script.
 *
 * Source: FIPS 180-4, section 6.1.
 */
export function sha1(text: string, meter: Meter): string {
  meter.spend(4 * stepsPerBlock + text.length)
  const blockCount = Math.ceil((text.length + 9) / 64)
  const bytes = new Uint8Array(blockCount * 64)
  bytes.set(bytesFromLatin1(text))
  bytes[text.length] = 0x80
  const view = new DataView(bytes.buffer)
  view.setBigUint64(bytes.length - 8, BigInt(text.length) * 8n)
  const hash = [0x67452301, 0xefcdab89 | 0, 0x98badcfe | 0, 0x10325476, 0xc3d2e1f0 | 0]
  const word = (at: number): number => words[at] as number
  for (let block = 0; block < blockCount; block++) {
    meter.spend(stepsPerBlock)
    for (let i = 0; i < 16; i++) words[i] = view.getInt32(block * 64 + i * 4)
    for (let i = 16; i < 80; i++)
      words[i] = rotate(word(i - 3) ^ word(i - 8) ^ word(i - 14) ^ word(i - 16), 1)
    addBlock(hash)
  }
  return hash.map((part) => (part >>> 0).toString(16).padStart(8, '0')).join('')
}

function addBlock(hash: number[]): void {
  let [a, b, c, d, e] = hash as [number, number, number, number, number]
  for (let i = 0; i < 80; i++) {
    const mixed = i < 20 ? (b & c) | (~b & d) : i >= 40 && i < 60 ? (b & c) | (b & d) | (c & d) : b ^ c ^ d
    const constant = i < 20 ? 0x5a827999 : i < 40 ? 0x6ed9eba1 : i < 60 ? 0x8f1bbcdc : 0xca62c1d6
    const next = (rotate(a, 5) + mixed + e + constant + (words[i] as number)) | 0
    e = d
    d = c
    c = rotate(b, 30)
    b = a
    a = next
  }
  for (const [i, part] of [a, b, c, d, e].entries()) hash[i] = ((hash[i] as number) + part) | 0
}

function rotate(word: number, count: number): number {
  return (word << count) | (word >>> (32 - count))
}
