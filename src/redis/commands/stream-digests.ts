// The idempotent id that IDMPAUTO derives from an entry. The order of the fields does not count.
import { mapInSteps, type Steps, sortInSteps } from '../../base/util/index.ts'
import { pack } from './stream.ts'
import { xxh3, xxh3Wide } from './xxh3.ts'

/** Returns the digest that Quorate stores: 32 hexadecimal digits. */
export function* ownDigestOf(fields: readonly string[]): Steps<string> {
  const places = new Array(fields.length / 2).keys()
  const pairs = yield* mapInSteps(places, (at) => pack(fields.slice(2 * at, 2 * at + 2)))
  const content = (yield* sortInSteps(pairs, (one, other) => (one < other ? -1 : 1))).join('')
  // Two 64-bit hashes are joined, because a collision would drop an entry.
  return (yield* xxh3(content)) + (yield* xxh3(` ${content}`))
}

/** Returns the digest that Redis 8.8 has in its files and payloads: 16 bytes. */
export function* redisDigestOf(fields: readonly string[]): Steps<string> {
  let [lowSum, highSum, lowBits, highBits] = [0n, 0n, 0n, 0n]
  for (let at = 0; at < fields.length; at += 2) {
    const [name = '', value = ''] = fields.slice(at, at + 2)
    const [low, high] = yield* xxh3Wide(name + littleEndian(BigInt(name.length)) + value)
    lowSum += low
    highSum += high
    lowBits ^= low
    highBits ^= high
    yield
  }
  const rotated = (word: bigint): bigint => (word << 1n) | (word >> 63n)
  return littleEndian(lowSum ^ rotated(highBits)) + littleEndian(highSum ^ rotated(lowBits))
}

/** Returns the low 64 bits of a number as eight bytes. */
function littleEndian(number: bigint): string {
  return String.fromCharCode(...new Uint8Array(BigUint64Array.of(number).buffer))
}
