import assert from 'node:assert/strict'
import test from 'node:test'
import { crc32c, SeededRandom } from './index.ts'

/** The reference: one bit at a time. */
function plainCrc32c(bytes: Uint8Array): number {
  let crc = 0xffff_ffff
  for (const byte of bytes) {
    crc ^= byte
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1
  }
  return ~crc >>> 0
}

test('the checksums equal the examples of RFC 3720 appendix B.4', () => {
  const count = (value: (i: number) => number): Uint8Array =>
    Uint8Array.from({ length: 32 }, (_, i) => value(i))
  assert.equal(crc32c(count(() => 0)), 0x8a91_36aa)
  assert.equal(crc32c(count(() => 0xff)), 0x62a8_ab43)
  assert.equal(crc32c(count((i) => i)), 0x46dd_794e)
  assert.equal(crc32c(count((i) => 31 - i)), 0x113f_db5c)
})

test('any range, whole or in parts, has the checksum of the bit-by-bit calculation', () => {
  const random = new SeededRandom(20_251_122)
  const all = Uint8Array.from({ length: 2_000 }, () => random.between(0, 256))
  for (let length = 0; length < 1_100; length++) {
    const start = random.between(0, all.length - length + 1)
    const end = start + length
    const expected = plainCrc32c(all.subarray(start, end))
    assert.equal(crc32c(all, 0, start, end), expected, `${length} from ${start}`)
    const middle = random.between(start, end + 1)
    assert.equal(crc32c(all, crc32c(all, 0, start, middle), middle, end), expected, `in parts, at ${middle}`)
    assert.equal(crc32c(all.subarray(start, end)), expected, 'as a view')
  }
})

test('long input, up to more than the memory of the fast loops, has the same checksum', () => {
  const random = new SeededRandom(7)
  const all = Uint8Array.from({ length: 140_001 }, () => random.between(0, 256))
  for (const length of [1_695, 1_696, 1_697, 5_071, 17_231, 17_232, 17_233, 17_250, 33_617, 140_001]) {
    const expected = plainCrc32c(all.subarray(0, length))
    assert.equal(crc32c(all, 0, 0, length), expected, `${length} bytes`)
    const middle = random.between(0, length + 1)
    assert.equal(crc32c(all, crc32c(all, 0, 0, middle), middle, length), expected, `in parts, at ${middle}`)
  }
})
