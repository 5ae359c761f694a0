/** One buffer with two views: for single bytes and native calls, and for numbers. */
export interface MemoryView {
  readonly buffer: ArrayBuffer
  readonly bytes: Uint8Array
  readonly numbers: DataView
}

const wordSize = 4
/** Up to this size, a loop over words is faster than the view that a native copy needs. */
const wordsSizeMax = 256

export function allocateView(size: number): MemoryView {
  const buffer = new ArrayBuffer(size)
  return { buffer, bytes: new Uint8Array(buffer), numbers: new DataView(buffer) }
}

/** Copies `size` bytes from offset `first` to offset `at`. The two ranges must not overlap. */
export function copyBetween(from: MemoryView, first: number, to: MemoryView, at: number, size: number): void {
  if (size > wordsSizeMax) {
    if (from === to) to.bytes.copyWithin(at, first, first + size)
    else to.bytes.set(new Uint8Array(from.buffer, first, size), at)
    return
  }
  const source = from.numbers
  const target = to.numbers
  if (size < wordSize) {
    for (let i = 0; i < size; i++) target.setUint8(at + i, source.getUint8(first + i))
    return
  }
  if (size >= 2 * wordSize) {
    // Optimized code makes no bigint for these. The last word may overlap the one before.
    const last = size - 2 * wordSize
    for (let i = 0; i < last; i += 2 * wordSize)
      target.setBigInt64(at + i, source.getBigInt64(first + i, true), true)
    target.setBigInt64(at + last, source.getBigInt64(first + last, true), true)
    return
  }
  const last = size - wordSize
  target.setInt32(at, source.getInt32(first, true), true)
  target.setInt32(at + last, source.getInt32(first + last, true), true)
}
