/**
 * Passes keys and values between lmdb and the store as bytes.
 *
 * lmdb reads every value into one buffer, and the next read overwrites it. `borrow` returns a view of that buffer, `copyOf` a
 * copy to keep. A copy is a plain Uint8Array on the heap of the engine. The Buffer that lmdb would return has memory outside of
 * it, which costs several times as much for a small value.
 */

/** The options of a table. `decode` gets the buffer of lmdb and the size of the value in it. */
interface TableEncoding {
  readonly encoding: 'binary'
  readonly encoder: {
    encode(value: Uint8Array): Uint8Array
    decode(buffer: Uint8Array, size: number): Uint8Array
  }
  readonly keyEncoder: {
    writeKey(key: Uint8Array, target: Uint8Array, start: number): number
    readKey(buffer: Uint8Array, start: number, end: number): Uint8Array
  }
}

const encode = (value: Uint8Array): Uint8Array => value
const keyEncoder: TableEncoding['keyEncoder'] = {
  writeKey(key, target, start) {
    target.set(key, start)
    return start + key.length
  },
  readKey: copyOf,
}

/** Ranges return copies of keys and borrowed values. */
export const borrowedValues: TableEncoding = {
  encoding: 'binary',
  encoder: { encode, decode: borrow },
  keyEncoder,
}

/** `borrow` caches its views only for values up to this size. */
const keptViewBytesMax = 4096
/** Below this size a loop is faster than Uint8Array.set. */
const copyByLoopBytesMax = 64

/** The views of the buffer that were returned so far, by size. Most values have one of a few sizes. */
let views: (Uint8Array | undefined)[] = []
let viewedBuffer: ArrayBufferLike = new ArrayBuffer(0)
let viewedOffset = 0

/** Returns a view of the first `size` bytes of the buffer that lmdb reads into. Valid until the next read. */
export function borrow(buffer: Uint8Array, size: number): Uint8Array {
  const { buffer: memory, byteOffset } = buffer
  if (size > keptViewBytesMax) return new Uint8Array(memory, byteOffset, size)
  if (memory !== viewedBuffer || byteOffset !== viewedOffset) {
    viewedBuffer = memory
    viewedOffset = byteOffset
    views = []
  }
  const kept = views[size]
  if (kept !== undefined) return kept
  const view = new Uint8Array(memory, byteOffset, size)
  views[size] = view
  return view
}

export function copyOf(bytes: Uint8Array, start: number, end: number): Uint8Array {
  const size = end - start
  const copy = new Uint8Array(size)
  // Not `subarray`: lmdb overrides the length of its buffer.
  if (size > copyByLoopBytesMax) copy.set(new Uint8Array(bytes.buffer, bytes.byteOffset + start, size))
  else for (let i = 0; i < size; i++) copy[i] = bytes[start + i] as number
  return copy
}
