import type { Steps } from '../../base/util/index.ts'
import { damaged } from './format.ts'

/** The highest ratio of LZF: a reference of three bytes expands to at most 264. */
const ratioMax = 88
const stepBytes = 64 * 1024

/**
 * Decompresses LZF.
 *
 *     literal   = 000LLLLL, then L + 1 bytes
 *     reference = LLLDDDDD [u8 more L, if L is 7] DDDDDDDD: repeats L + 2 bytes from D + 1 bytes back
 */
export function* decompress(packed: Uint8Array, size: number): Steps<Uint8Array> {
  if (size > packed.length * ratioMax) throw wrong()
  const bytes = new Uint8Array(size)
  let [at, end, stepEnd] = [0, 0, stepBytes]
  while (at < packed.length) {
    const first = packed[at++] as number
    let count = first >> 5
    if (count === 0) {
      if (at + first >= packed.length || end + first >= size) throw wrong()
      for (let i = 0; i <= first; i++) bytes[end++] = packed[at++] as number
    } else {
      if (count === 7) count += packed[at++] ?? 0
      let from = end - (((first & 31) << 8) | (packed[at++] ?? 0)) - 1
      if (at > packed.length || from < 0 || end + count + 2 > size) throw wrong()
      for (let i = 0; i < count + 2; i++) bytes[end++] = bytes[from++] as number
    }
    if (end < stepEnd) continue
    stepEnd = end + stepBytes
    yield
  }
  if (end !== size) throw wrong()
  return bytes
}

function wrong(): Error {
  return damaged('a compressed string is malformed')
}
