/**
 * Frees the buffer of these bytes at once. Every view of it is empty afterwards, so a mistake shows as missing bytes, and
 * never as those of another owner. The caller must hold the only reference, and no read or write may use it.
 *
 * V8 collects its whole heap after every few megabytes of new arrays. So large arrays that are used once are not left to it.
 */
export function freeMemory({ buffer }: ArrayBufferView): void {
  if (buffer instanceof ArrayBuffer && !buffer.detached) buffer.transfer(0)
}
