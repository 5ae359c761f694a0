// Only detaching a buffer frees it at once. But after the first detach in a thread, V8 checks the buffer at every access to any
// typed array, for good, and a Redis command takes up to a tenth longer. So a process may postpone the first detach.

let isDetaching = true
let leftBytes = 0

/**
 * Frees the buffer of these bytes. The caller must hold the only reference, and no read or write may use it. A detached buffer
 * has empty views, so a mistake shows as missing bytes, and never as those of another owner.
 *
 * V8 collects its whole heap after every few megabytes of new arrays. So large arrays that are used once are not left to it,
 * except after `postponeDetaching`.
 */
export function freeMemory({ buffer }: ArrayBufferView): void {
  if (!isDetaching) leftBytes += buffer.byteLength
  else if (buffer instanceof ArrayBuffer && !buffer.detached) buffer.transfer(0)
}

/** Makes `freeMemory` leave buffers to the garbage collector, until `beginDetaching`. */
export function postponeDetaching(): void {
  isDetaching = false
}

export function beginDetaching(): void {
  isDetaching = true
}

/** Returns the size of all buffers that `freeMemory` has ever left to the garbage collector. */
export function bytesLeftToCollector(): number {
  return leftBytes
}
