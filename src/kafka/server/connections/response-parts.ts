import { concatBytes } from '../../../base/util/index.ts'

/** Small parts of a response are joined up to this size, so that they leave in one packet. */
const joinedBytesMax = 64 * 1024
/** Only buffers of at least this size are freed explicitly. Smaller ones cost the garbage collector little. */
export const freedBytesMin: number = 8 * 1024

export function sizeOf(parts: readonly Uint8Array[]): number {
  let size = 0
  for (const part of parts) size += part.length
  return size
}

/**
 * Joins neighbouring small parts. Large ones are sent without a copy, and so are batches that were read in one piece. Copies that
 * are worth freeing are added to `unused`.
 */
export function joinSmall(separate: readonly Uint8Array[], unused: Uint8Array[]): readonly Uint8Array[] {
  if (separate.length <= 1) return separate
  const parts = joinAdjacent(separate)
  const joined: Uint8Array[] = []
  let small: Uint8Array[] = []
  let smallBytes = 0
  const flush = (): void => {
    if (small.length > 1) {
      const copy = concatBytes(small)
      joined.push(copy)
      if (copy.length >= freedBytesMin) unused.push(copy)
    } else joined.push(...small)
    small = []
    smallBytes = 0
  }
  for (const part of parts) {
    if (smallBytes + part.length > joinedBytesMax) flush()
    small.push(part)
    smallBytes += part.length
  }
  flush()
  return joined
}

/** Parts that follow each other in the same buffer become one. */
function joinAdjacent(parts: readonly Uint8Array[]): readonly Uint8Array[] {
  const joined: Uint8Array[] = []
  let last: Uint8Array | undefined
  for (const part of parts) {
    if (
      last !== undefined &&
      last.buffer === part.buffer &&
      last.byteOffset + last.length === part.byteOffset
    ) {
      last = new Uint8Array(last.buffer, last.byteOffset, last.length + part.length)
      joined[joined.length - 1] = last
    } else {
      last = part
      joined.push(part)
    }
  }
  return joined
}
