/** Up to this size, a loop is faster than the view that a native copy needs. */
const loopSizeMax = 48

/** Copies [first, end) of `from` to offset `at`. The two must not overlap. */
export function copyRange(from: Uint8Array, first: number, end: number, to: Uint8Array, at: number): void {
  if (end - first <= loopSizeMax) for (let i = first; i < end; i++) to[at + i - first] = from[i] as number
  else if (from === to) to.copyWithin(at, first, end)
  else to.set(from.subarray(first, end), at)
}
