import assert from 'node:assert/strict'
import test from 'node:test'
import { zstdCompressSync } from 'node:zlib'
import {
  bytesFromHex,
  bytesFromLatin1,
  concatBytes,
  latin1FromBytes,
  SeededRandom,
} from '../../base/util/index.ts'
import { compressionCodec } from '../../kafka/codec/index.ts'
import {
  compressLz4,
  compressSnappy,
  decompressLz4,
  decompressSnappy,
} from '../../kafka/compression/index.ts'
import { recordCompression } from './record-compression.ts'
import { unzstd } from './record-zstd.ts'

const { decompress, expand, compress } = recordCompression

test('every codec reads what it has written, and makes repetitive records smaller', async () => {
  const random = new SeededRandom(7)
  const inputs: Uint8Array[] = [0, 1, 11, 12, 13, 70, 5_000, 300_000].map((size) => {
    const bytes = new Uint8Array(size)
    for (let at = 0; at < size;) {
      const distance = random.between(1, 70_000)
      // Half of it repeats earlier bytes, from near and far.
      if (at > distance && random.chance(0.5)) {
        const length = Math.min(random.between(1, 400), size - at)
        for (let i = 0; i < length; i++) bytes[at + i] = bytes[at + i - distance] as number
        at += length
      } else bytes[at++] = random.between(0, 256)
    }
    return bytes
  })
  inputs.push(bytesFromLatin1('{"key":"value"} '.repeat(300_000)))
  const { gzip, snappy, lz4, zstd } = compressionCodec
  for (const codec of [gzip, snappy, lz4, zstd]) {
    for (const bytes of inputs) {
      const { codec: used, bytes: packed } = await compress(codec, bytes)
      assert.deepEqual(
        new Uint8Array(await decompress(used, packed)),
        bytes,
        `codec ${codec}, ${bytes.length} bytes`,
      )
      if (bytes.length > 1_000_000)
        assert.ok(packed.length < bytes.length / 10, `codec ${codec}: ${packed.length}`)
    }
  }
})

test('damaged records and unknown codecs are errors with a code', async () => {
  const damaged = new Uint8Array(100).fill(3)
  const { gzip, snappy, lz4, zstd } = compressionCodec
  const random = new SeededRandom(7)
  const large = Uint8Array.from({ length: 50_000 }, () => random.between(0, 256))
  for (const codec of [gzip, snappy, lz4, zstd]) {
    await assert.rejects(decompress(codec, damaged), { code: 'frame-malformed' })
    const { bytes } = await compress(codec, large)
    await assert.rejects(decompress(codec, bytes.subarray(0, -1)), { code: 'frame-malformed' })
  }
  await assert.rejects(decompress(7, damaged), { code: 'unimplemented' })
})

test('every codec has the same limit, to the byte', async () => {
  const { gzip, snappy, lz4, zstd } = compressionCodec
  for (const codec of [gzip, snappy, lz4, zstd]) {
    for (const size of [100, 700_000]) {
      const { bytes } = await compress(codec, new Uint8Array(size))
      assert.equal((await expand(codec, bytes, size))?.records.length, size)
      assert.equal(await expand(codec, bytes, size - 1), undefined, `codec ${codec}`)
    }
  }
})

test('LZ4 and Snappy pause while they expand much', () => {
  const size = 4 * 1024 * 1024
  assert.ok([...decompressSnappy(compressSnappy(new Uint8Array(size)), size)].length >= 15)
  const frame = compressLz4(new Uint8Array(size / 16))
  const block = frame.subarray(7, -4)
  const blocks = concatBytes([
    frame.subarray(0, 7),
    ...new Array<Uint8Array>(16).fill(block),
    frame.subarray(-4),
  ])
  assert.ok([...decompressLz4(blocks, size)].length >= 15)
})

test('LZ4 reads a frame of the reference encoder, and checks its checksums', async () => {
  // lz4 -BX -B4 --content-size
  const frame = bytesFromHex(
    '04224d187c407e00000000000000ca2a000000fc0674686520717569636b2062726f776e20666f782c2015004d646f673b15000f2a002c5064' +
      '6f673b2056220fff000000008652ab44',
  )
  const text = latin1FromBytes(await decompress(compressionCodec.lz4, frame))
  assert.equal(text, 'the quick brown fox, the quick brown dog; '.repeat(3))
  const isPortable = async (bytes: Uint8Array) => (await expand(compressionCodec.lz4, bytes, 200))?.isPortable
  assert.equal(await isPortable(frame), true)
  assert.equal(await isPortable(frame.with(14, 0)), false, 'the checksum of the header')
  await assert.rejects(decompress(compressionCodec.lz4, frame.with(25, 0)), /checksum/)
})

test('LZ4 reads frames that are not portable', async () => {
  const [linked, independent] = ['\x04\x22\x4d\x18\x40\x40\xc0', '\x04\x22\x4d\x18\x60\x40\x82']
  // Four literals, and a block that copies them.
  const twoBlocks = '\x04\0\0\x80abcd\x09\0\0\0\0\x04\0\x50vwxyz'
  for (const [frame, text] of [
    [linked + twoBlocks, 'abcdabcdvwxyz'],
    [independent + twoBlocks, 'abcdabcdvwxyz'],
    [`${independent}\x09\0\0\0\x35abc\x03\0\x20xy`, 'abcabcabcabcxy'],
  ] as const) {
    const expanded = await expand(compressionCodec.lz4, bytesFromLatin1(`${frame}\0\0\0\0`), 100)
    assert.deepEqual(expanded, { records: bytesFromLatin1(text), isPortable: false })
  }
})

test('Snappy is read plain and in the blocks of Java, and must have the size that it says', async () => {
  const read = async (text: string): Promise<string> =>
    latin1FromBytes(await decompress(compressionCodec.snappy, bytesFromLatin1(text)))
  // Three literals, a copy of 9 bytes from a distance of 3, and two literals.
  const block = '\x0e\x08abc\x15\x03\x04xy'
  assert.equal(await read(block), 'abcabcabcabcxy')
  const java = `\x82SNAPPY\0\0\0\0\x01\0\0\0\x01${`\0\0\0\x0a${block}`.repeat(2)}`
  assert.equal(await read(java), 'abcabcabcabcxy'.repeat(2))
  for (const wrong of ['\x09\x15\x03', `\x0f${block.slice(1)}`, `\x0d${block.slice(1)}`])
    await assert.rejects(read(wrong), { code: 'frame-malformed' })
})

test('zstd reads all frames within one limit, and refuses damaged ones', async () => {
  const [first, second] = ['one '.repeat(50_000), 'two'.repeat(100)]
  const skippable = bytesFromHex('522a4d18020000000102')
  const frames = concatBytes([zstdCompressSync(first), skippable, zstdCompressSync(second)])
  const size = first.length + second.length
  assert.equal(latin1FromBytes((await unzstd(frames, size)) ?? assert.fail()), first + second)
  for (const bytesMax of [size - 1, first.length, 10]) assert.equal(await unzstd(frames, bytesMax), undefined)
  await assert.rejects(unzstd(frames.subarray(0, -1), 1e6))
  await assert.rejects(unzstd(frames.with(-1, 0), 1e6))
})
