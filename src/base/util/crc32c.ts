import { createFold, foldedBytes } from './crc32c-fold.ts'
import { createLongChecksum } from './crc32c-module.ts'

/**
 * CRC-32C (Castagnoli), the checksum of all formats. Source: RFC 3720 appendix B.4; reflected polynomial 0x82f63b78. Short input
 * uses slice-by-8 in JavaScript, longer input slice-by-16 in WebAssembly, and input of several KiB is folded first. From 16 KiB
 * on, this takes a fifth of the CPU time of @platformatic/wasm-utils, which also cannot continue a checksum.
 */
const slices = 16
/** 16 slices of 256 values. Slice n holds the checksum of each byte followed by n zero bytes. */
const table: Int32Array = buildTable()
const long = createLongChecksum(table)
/** From this size on, the faster loop saves more time than the copy to its memory costs. */
const longBytesMin = 256
const fold = createFold()
/** From this size on, folding saves more time than it costs. */
const foldedBytesMin = 2 * foldedBytes

function buildTable(): Int32Array {
  const built = new Int32Array(slices * 256)
  for (let byte = 0; byte < 256; byte++) {
    let value = byte
    for (let bit = 0; bit < 8; bit++) value = value & 1 ? (value >>> 1) ^ 0x82f63b78 : value >>> 1
    built[byte] = value
  }
  for (let at = 256; at < built.length; at++) {
    const value = built[at - 256] as number
    built[at] = (value >>> 8) ^ (built[value & 0xff] as number)
  }
  return built
}

/**
 * Checksum of bytes [start, end), an unsigned 32-bit number. To continue, pass the result of the previous part as
 * `seed`.
 */
export function crc32c(bytes: Uint8Array, seed = 0, start = 0, end: number = bytes.length): number {
  let crc = ~seed
  if (end - start >= foldedBytesMin && fold !== undefined) {
    long.input.set(fold(bytes, crc, start, end))
    return ~long.run(0, long.inputStart, long.inputStart + foldedBytes) >>> 0
  }
  let i = start
  while (end - i >= longBytesMin) {
    const size = Math.min(end - i, long.input.length) & ~(slices - 1)
    long.input.set(bytes.subarray(i, i + size))
    crc = long.run(crc, long.inputStart, long.inputStart + size)
    i += size
  }
  for (const last = end - 8; i <= last; i += 8) {
    crc ^=
      (bytes[i] as number) |
      ((bytes[i + 1] as number) << 8) |
      ((bytes[i + 2] as number) << 16) |
      ((bytes[i + 3] as number) << 24)
    crc =
      (table[0x700 | (crc & 0xff)] as number) ^
      (table[0x600 | ((crc >>> 8) & 0xff)] as number) ^
      (table[0x500 | ((crc >>> 16) & 0xff)] as number) ^
      (table[0x400 | (crc >>> 24)] as number) ^
      (table[0x300 | (bytes[i + 4] as number)] as number) ^
      (table[0x200 | (bytes[i + 5] as number)] as number) ^
      (table[0x100 | (bytes[i + 6] as number)] as number) ^
      (table[bytes[i + 7] as number] as number)
  }
  for (; i < end; i++) crc = (crc >>> 8) ^ (table[(crc ^ (bytes[i] as number)) & 0xff] as number)
  return ~crc >>> 0
}
