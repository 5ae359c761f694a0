import assert from 'node:assert/strict'
import test from 'node:test'
import {
  ByteReader,
  ByteWriter,
  bytesFromLatin1,
  latin1FromBytes,
  latin1FromRange,
  SeededRandom,
  utf8Encode,
} from './index.ts'

/** Lengths around the limits at which the conversion changes its method. */
const lengths = [0, 1, 2, 12, 13, 24, 25, 64, 65, 4_097]

/** The reference: one character at a time. */
function plainLatin1(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => String.fromCharCode(byte)).join('')
}

function requireSame(bytes: Uint8Array, detail: string): void {
  const text = latin1FromBytes(bytes)
  // `equal` would print a mebibyte of text on failure.
  assert.ok(text === plainLatin1(bytes), detail)
  assert.deepEqual(bytesFromLatin1(text), bytes, detail)
}

test('every byte value becomes one character', () => {
  const all = Uint8Array.from({ length: 256 }, (_, i) => i)
  requireSame(all, 'all')
  for (const byte of all) {
    for (const length of [1, 64, 65]) requireSame(new Uint8Array(length).fill(byte), `${length} of ${byte}`)
  }
})

test('a text of any length equals the byte-by-byte conversion', () => {
  const random = new SeededRandom(20_261_122)
  for (const length of lengths) {
    for (const [bytesAre, end] of Object.entries({ ASCII: 0x80, any: 0x100 })) {
      const bytes = Uint8Array.from({ length: length + 3 }, () => random.between(0, end))
      requireSame(bytes.slice(3), `${length} bytes, ${bytesAre}`)
      requireSame(bytes.subarray(2, 2 + length), `${length} bytes, ${bytesAre}, as a view`)
      assert.ok(latin1FromRange(bytes, 2, 2 + length) === plainLatin1(bytes.subarray(2, 2 + length)))
    }
  }
})

test('a single byte outside ASCII is kept at any position', () => {
  for (const length of lengths) {
    for (const at of new Set([0, 1, 64, 4_095, 4_096, length - 2, length - 1])) {
      if (at < 0 || at >= length) continue
      for (const byte of [0x80, 0xff]) {
        const bytes = new Uint8Array(length).fill(0x61)
        bytes[at] = byte
        requireSame(bytes, `${byte} at ${at} of ${length} bytes`)
      }
    }
  }
})

test('bytes that form valid UTF-8, with or without a byte order mark, are not decoded as UTF-8', () => {
  for (const text of ['\u00e9', '\u20ac', '\u{1f600}', '\ufeff']) {
    for (const count of [1, 8, 20, 1_400, 5_000]) {
      requireSame(utf8Encode(text.repeat(count)), `${count} times ${text}`)
    }
  }
  requireSame(utf8Encode(`\ufeff${'a'.repeat(5_000)}`), 'a mark before ASCII')
})

test('a mebibyte is converted without exceeding the limit of call arguments', () => {
  const bytes = new Uint8Array(1024 * 1024 + 1).fill(0xe9)
  requireSame(bytes, 'not ASCII')
  requireSame(bytes.fill(0x7f), 'ASCII')
})

test('a varint has seven bits in each byte, and no byte more than it needs', () => {
  for (let bits = 1; bits <= 53; bits++) {
    for (const value of [2 ** (bits - 1), 2 ** bits - 1, Math.floor(2 ** bits * 0.7)]) {
      const writer = new ByteWriter(1)
      writer.varint(value)
      assert.equal(writer.size, Math.ceil(bits / 7), `${value}`)
      assert.equal(new ByteReader(writer.view()).varint(), value)
    }
  }
  for (const value of [-1, 0.5, 2 ** 53, Number.NaN]) assert.throws(() => new ByteWriter().varint(value))
})
