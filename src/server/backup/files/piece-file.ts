// A file of the shape `(u32 size | piece)*`.
import { closeSync, openSync, readSync } from 'node:fs'

interface ReadOptions {
  /** The size of the file. */
  readonly bytes: number
  readonly pieceBytesMax?: number
  /** Thrown if a piece is too large, or the file ends within one. */
  readonly damaged: Error
}

const headBytes = 4

/** Returns what precedes `piece` in the file. */
export function headOf(piece: Uint8Array): Uint8Array {
  const head = Buffer.allocUnsafe(headBytes)
  head.writeUInt32LE(piece.length)
  return head
}

/** Returns `piece` as it stands in the file. */
export function frameOf(piece: Uint8Array): Uint8Array {
  return Buffer.concat([headOf(piece), piece])
}

/** Errors: `damaged`, and those of the disk. */
export function* readPieces(path: string, options: ReadOptions): Generator<Uint8Array, void, void> {
  const { bytes, pieceBytesMax = bytes, damaged } = options
  const descriptor = openSync(path, 'r')
  let position = 0
  const read = (count: number): Buffer => {
    if (count > pieceBytesMax) throw damaged
    const target = Buffer.alloc(count)
    for (let at = 0; at < count;) {
      const size = readSync(descriptor, target, at, count - at, position + at)
      if (size === 0) throw damaged
      at += size
    }
    position += count
    return target
  }
  try {
    while (position < bytes) yield read(read(headBytes).readUInt32LE())
  } finally {
    closeSync(descriptor)
  }
}
