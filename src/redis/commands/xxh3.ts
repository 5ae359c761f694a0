/**
 * XXH3 with the seed 0 and the default secret. Clients compute it for IFDEQ, and Redis for IDMPAUTO, so no other hash will do.
 *
 * Source: doc/xxhash_spec.md of github.com/Cyan4973/xxHash, which has the constants and the offsets into the secret.
 */
import { assert, bytesFromLatin1, type Steps } from '../../base/util/index.ts'

const primes32 = [0x9e3779b1n, 0x85ebca77n, 0xc2b2ae3dn] as const
const primes64 = [
  0x9e3779b185ebca87n,
  0xc2b2ae3d27d4eb4fn,
  0x165667b19e3779f9n,
  0x85ebca77c2b2ae63n,
  0x27d4eb2f165667c5n,
] as const
const mixers = [0x165667919e3779f9n, 0x9fb21c651e98df25n] as const
const secretHex =
  'b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671f' +
  'cb79e64eccc0e578825ad07dccff7221b8084674f743248ee03590e6813a264c' +
  '3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8' +
  'a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364' +
  'eac5ac8334d3ebc3c581a0fffa1363eb170ddd51b7f0da49d316552629d4689e' +
  '2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e'
const secret = viewOf(secretHex.replace(/../g, (byte) => String.fromCharCode(Number.parseInt(byte, 16))))

const stripeSize = 64
const blockSize = 1_024
const laneCount = 8

type Halves = readonly [low: bigint, high: bigint]

/** The hash of the bytes, as 16 hexadecimal digits in lower case. */
export function* xxh3(bytes: string): Steps<string> {
  const hash = bytes.length > 240 ? lowHalfOf(yield* lanesOf(bytes), bytes.length) : hashShort(viewOf(bytes))
  return hash.toString(16).padStart(16, '0')
}

/** The hash with 128 bits, of at least 4 bytes. */
export function* xxh3Wide(bytes: string): Steps<Halves> {
  const size = bytes.length
  assert(size >= 4, 'shorter inputs have rules of their own')
  if (size <= 8) return wideUpTo8(viewOf(bytes), size)
  if (size <= 16) return wideUpTo16(viewOf(bytes), size)
  if (size <= 240) return wideUpTo240(viewOf(bytes), size)
  const lanes = yield* lanesOf(bytes)
  return [lowHalfOf(lanes, size), mergeLanes(lanes, ~(BigInt(size) * primes64[1]), 117)]
}

function hashShort(input: DataView): bigint {
  const size = input.byteLength
  if (size === 0) return avalancheOfXxh64(secretPair(56))
  if (size <= 3) return hashUpTo3(input, size)
  if (size <= 8) return hashUpTo8(input, size)
  if (size <= 16) return hashUpTo16(input, size)
  return size <= 128 ? hashUpTo128(input, size) : hashUpTo240(input, size)
}

function hashUpTo3(input: DataView, size: number): bigint {
  const packed =
    (input.getUint8(size >> 1) << 24) | (input.getUint8(0) << 16) | (size << 8) | input.getUint8(size - 1)
  return avalancheOfXxh64(BigInt((packed ^ secret.getUint32(0, true) ^ secret.getUint32(4, true)) >>> 0))
}

function hashUpTo8(input: DataView, size: number): bigint {
  const ends = (BigInt(input.getUint32(0, true)) << 32n) | BigInt(input.getUint32(size - 4, true))
  const keyed = ends ^ secretPair(8)
  const mixed = u64((keyed ^ rotateLeft(keyed, 49n) ^ rotateLeft(keyed, 24n)) * mixers[1])
  return xorShift((mixed ^ ((mixed >> 35n) + BigInt(size))) * mixers[1], 28n)
}

function hashUpTo16(input: DataView, size: number): bigint {
  const first = wordAt(input, 0) ^ secretPair(24)
  const last = wordAt(input, size - 8) ^ secretPair(40)
  const firstSwapped = input.getBigUint64(0) ^ secret.getBigUint64(24) ^ secret.getBigUint64(32)
  return avalanche(BigInt(size) + firstSwapped + last + fold(first * last))
}

function hashUpTo128(input: DataView, size: number): bigint {
  let sum = BigInt(size) * primes64[0]
  for (let at = 0; 2 * at < size; at += 16) {
    sum += mixChunk(input, at, 2 * at) + mixChunk(input, size - at - 16, 2 * at + 16)
  }
  return avalanche(sum)
}

function hashUpTo240(input: DataView, size: number): bigint {
  let sum = BigInt(size) * primes64[0]
  for (let at = 0; at < 128; at += 16) sum += mixChunk(input, at, at)
  sum = avalanche(sum)
  for (let at = 128; at + 16 <= size; at += 16) sum += mixChunk(input, at, at - 125)
  return avalanche(sum + mixChunk(input, size - 16, 119))
}

function wideUpTo8(input: DataView, size: number): Halves {
  const ends = BigInt(input.getUint32(0, true)) | (BigInt(input.getUint32(size - 4, true)) << 32n)
  const product = (ends ^ secretPair(16)) * (primes64[0] + BigInt(4 * size))
  const high = u64((product >> 64n) + (product << 1n))
  return [xorShift(xorShift(product ^ (high >> 3n), 35n) * mixers[1], 28n), avalanche(high)]
}

function wideUpTo16(input: DataView, size: number): Halves {
  const last = wordAt(input, size - 8)
  const first = (wordAt(input, 0) ^ last ^ secretPair(32)) * primes64[0]
  const keyed = last ^ secretPair(48)
  const high = u64((first >> 64n) + keyed + BigInt.asUintN(32, keyed) * (primes32[1] - 1n))
  const product = (u64(first + (BigInt(size - 1) << 54n)) ^ swapBytes(high)) * primes64[1]
  return [avalanche(product), avalanche((product >> 64n) + high * primes64[1])]
}

function wideUpTo240(input: DataView, size: number): Halves {
  let [one, other] = [BigInt(size) * primes64[0], 0n]
  const sumAt = (at: number): bigint => wordAt(input, at) + wordAt(input, at + 8)
  const mix = (oneAt: number, otherAt: number, secretAt: number): void => {
    one = (one + mixChunk(input, oneAt, secretAt)) ^ sumAt(otherAt)
    other = (other + mixChunk(input, otherAt, secretAt + 16)) ^ sumAt(oneAt)
  }
  if (size <= 128) {
    for (let at = 16 * ((size - 1) >> 5); at >= 0; at -= 16) mix(at, size - at - 16, 2 * at)
  } else {
    for (let at = 0; at < 128; at += 32) mix(at, at + 16, at)
    one = avalanche(one)
    other = avalanche(other)
    for (let at = 128; at + 32 <= size; at += 32) mix(at, at + 16, at - 125)
    mix(size - 16, size - 32, 103)
  }
  const high = one * primes64[0] + other * primes64[3] + BigInt(size) * primes64[1]
  return [avalanche(one + other), u64(-avalanche(high))]
}

function* lanesOf(bytes: string): Steps<DataView> {
  const lanes = new DataView(new ArrayBuffer(stripeSize))
  const initial = [primes32[2], ...primes64.slice(0, 4), primes32[1], primes64[4], primes32[0]]
  for (const [lane, prime] of initial.entries()) lanes.setBigUint64(8 * lane, prime, true)
  // The stripe with the last byte has its own part of the secret.
  const body = bytes.slice(0, -1)
  for (let first = 0; first < body.length; first += blockSize) {
    const block = viewOf(body.slice(first, first + blockSize))
    for (let at = 0; at + stripeSize <= block.byteLength; at += stripeSize) {
      addStripe(lanes, block, at, at / laneCount)
    }
    if (block.byteLength === blockSize) scramble(lanes)
    yield
  }
  addStripe(lanes, viewOf(bytes.slice(-stripeSize)), 0, 121)
  return lanes
}

function lowHalfOf(lanes: DataView, size: number): bigint {
  return mergeLanes(lanes, BigInt(size) * primes64[0], 11)
}

function mergeLanes(lanes: DataView, initial: bigint, secretAt: number): bigint {
  let sum = initial
  for (let at = 0; at < stripeSize; at += 16) sum += mixChunk(lanes, at, secretAt + at)
  return avalanche(sum)
}

function addStripe(lanes: DataView, input: DataView, inputAt: number, secretAt: number): void {
  for (let at = 0; at < stripeSize; at += 8) {
    const keyed = wordAt(input, inputAt + at) ^ wordAt(secret, secretAt + at)
    const product = BigInt.asUintN(32, keyed) * (keyed >> 32n)
    const neighbour = wordAt(input, inputAt + (at ^ 8))
    lanes.setBigUint64(at, u64(wordAt(lanes, at) + product + neighbour), true)
  }
}

function scramble(lanes: DataView): void {
  for (let at = 0; at < stripeSize; at += 8) {
    const keyed = xorShift(wordAt(lanes, at), 47n) ^ wordAt(secret, 128 + at)
    lanes.setBigUint64(at, u64(keyed * primes32[0]), true)
  }
}

/** Mixes 16 bytes of the input with 16 of the secret. */
function mixChunk(input: DataView, inputAt: number, secretAt: number): bigint {
  const keyed = (at: number): bigint => wordAt(input, inputAt + at) ^ wordAt(secret, secretAt + at)
  return fold(keyed(0) * keyed(8))
}

function avalanche(number: bigint): bigint {
  return xorShift(xorShift(number, 37n) * mixers[0], 32n)
}

function avalancheOfXxh64(number: bigint): bigint {
  return xorShift(xorShift(xorShift(number, 33n) * primes64[1], 29n) * primes64[2], 32n)
}

function xorShift(number: bigint, bitCount: bigint): bigint {
  return u64(number) ^ (u64(number) >> bitCount)
}

function rotateLeft(word: bigint, bitCount: bigint): bigint {
  return fold(word << bitCount)
}

function swapBytes(word: bigint): bigint {
  const view = new DataView(new ArrayBuffer(8))
  view.setBigUint64(0, word)
  return wordAt(view, 0)
}

/** Folds 128 bits into 64. */
function fold(number: bigint): bigint {
  return u64(number) ^ (number >> 64n)
}

function u64(number: bigint): bigint {
  return BigInt.asUintN(64, number)
}

function secretPair(at: number): bigint {
  return wordAt(secret, at) ^ wordAt(secret, at + 8)
}

function wordAt(view: DataView, at: number): bigint {
  return view.getBigUint64(at, true)
}

function viewOf(bytes: string): DataView {
  return new DataView(bytesFromLatin1(bytes).buffer)
}
