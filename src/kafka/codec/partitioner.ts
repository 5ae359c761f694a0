/**
 * The partition of a key, as Java's producer chooses it, so that all producers put the same key into the same partition.
 * Source: MurmurHash2 by Austin Appleby, 32 bits, with the seed of Kafka's `Utils.murmur2`.
 */
export function partitionOfKey(key: Uint8Array, partitionCount: number): number {
  return (murmur2(key) & 0x7fff_ffff) % partitionCount
}

const seed = 0x9747b28c
const factor = 0x5bd1e995

function murmur2(bytes: Uint8Array): number {
  let hash = seed ^ bytes.length
  const blocksEnd = bytes.length & ~3
  for (let i = 0; i < blocksEnd; i += 4) {
    let block = byteAt(bytes, i) | (byteAt(bytes, i + 1) << 8) | (byteAt(bytes, i + 2) << 16)
    block |= byteAt(bytes, i + 3) << 24
    block = Math.imul(block, factor)
    block ^= block >>> 24
    hash = Math.imul(hash, factor) ^ Math.imul(block, factor)
  }
  const rest = bytes.length & 3
  if (rest >= 3) hash ^= byteAt(bytes, blocksEnd + 2) << 16
  if (rest >= 2) hash ^= byteAt(bytes, blocksEnd + 1) << 8
  if (rest >= 1) hash = Math.imul(hash ^ byteAt(bytes, blocksEnd), factor)
  hash = Math.imul(hash ^ (hash >>> 13), factor)
  return hash ^ (hash >>> 15)
}

function byteAt(bytes: Uint8Array, i: number): number {
  return bytes[i] as number
}
