import { bytesFromLatin1, type Steps } from '../../base/util/index.ts'

/** The Jones polynomial, reflected. */
const polynomial = 0x95ac9329ac4bc9b5n
const stepBytes = 64 * 1024

/** The low and the high half of the remainder of each byte. */
const table = new Int32Array(512)
for (let byte = 0; byte < 256; byte++) {
  let rest = BigInt(byte)
  for (let bit = 0; bit < 8; bit++) rest = (rest >> 1n) ^ ((rest & 1n) * polynomial)
  table[2 * byte] = Number(rest & 0xffff_ffffn)
  table[2 * byte + 1] = Number(rest >> 32n)
}

/** Redis' CRC-64: it starts at 0 and is not inverted. */
export class Crc64 {
  #low = 0
  #high = 0

  add(bytes: Uint8Array): void {
    let [low, high] = [this.#low, this.#high]
    for (let i = 0; i < bytes.length; i++) {
      const at = ((low ^ (bytes[i] as number)) & 255) << 1
      low = ((low >>> 8) | (high << 24)) ^ (table[at] as number)
      high = (high >>> 8) ^ (table[at + 1] as number)
    }
    this.#low = low
    this.#high = high
  }

  *addInSteps(text: string): Steps<void> {
    for (let at = 0; at < text.length; at += stepBytes) {
      this.add(bytesFromLatin1(text.slice(at, at + stepBytes)))
      yield
    }
  }

  /** The checksum as eight bytes, little-endian. */
  get text(): string {
    const bytesOf = (half: number): number[] => [0, 8, 16, 24].map((shift) => (half >>> shift) & 255)
    return String.fromCharCode(...bytesOf(this.#low), ...bytesOf(this.#high))
  }
}
