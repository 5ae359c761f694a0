// A write through Node's stream makes a request object and takes a tick, which costs more than a small request. A socket does not
// block, so a plain write to its file descriptor takes what fits into the kernel's buffer, and the stream gets only the rest.
import { writeSync } from 'node:fs'
import type { Socket } from 'node:net'
import { copyBytes } from '../util/index.ts'

interface Internals {
  readonly encrypted?: boolean
  readonly _handle?: { readonly fd?: number } | null
}

/** The descriptor of a socket that must be written through its stream. */
export const noDescriptor = -1

/** Returns `noDescriptor` for a TLS socket, and on Windows, whose sockets are no files. */
export function descriptorOf(socket: Socket): number {
  const { encrypted, _handle: handle } = socket as Internals
  return encrypted === true ? noDescriptor : Math.max(noDescriptor, handle?.fd ?? noDescriptor)
}

/**
 * Writes a Latin-1 text, and returns what `socket.write` would. The socket must be writable: once it is destroyed, its descriptor
 * may belong to another file.
 */
export function writeText(socket: Socket, descriptor: number, text: string): boolean {
  const writtenSize = writeAtOnce(socket, descriptor, text)
  return writtenSize === text.length || socket.write(text.slice(writtenSize), 'latin1')
}

/** Like `writeText`, for bytes. It copies those that the kernel does not take at once. */
export function writeBorrowed(socket: Socket, descriptor: number, bytes: Uint8Array): boolean {
  const writtenSize = writeAtOnce(socket, descriptor, bytes)
  return writtenSize === bytes.length || socket.write(copyBytes(bytes.subarray(writtenSize)))
}

/** Returns how many bytes the kernel has taken. */
function writeAtOnce(socket: Socket, descriptor: number, data: string | Uint8Array): number {
  if (descriptor === noDescriptor || socket.writableLength > 0) return 0
  try {
    return typeof data === 'string'
      ? writeSync(descriptor, data, null, 'latin1')
      : writeSync(descriptor, data)
  } catch {
    // The stream tries again: it waits if the buffer is full, and reports any other error.
    return 0
  }
}
