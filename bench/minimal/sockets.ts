// Reads from sockets without an allocation or a stream for each read, and writes replies together as Quorate does.
import { type OnReadOpts, Socket } from 'node:net'
import { holdingWrites } from '../../src/base/platform/index.ts'

const sharedBuffer = Buffer.allocUnsafeSlow(64 * 1024)

/** Returns the socket to write to. Node offers `onread` only for a new socket, which takes over the paused, accepted one. */
export function readInto(accepted: Socket, onread: OnReadOpts): Socket {
  const options = { handle: Reflect.get(accepted, '_handle'), onread }
  return new Socket(options).on('error', () => undefined)
}

/** The same with one buffer for all sockets, so the bytes are valid only during the call. */
export function readBorrowed(accepted: Socket, onBytes: (bytes: Buffer) => void): Socket {
  const onData = holdingWrites(onBytes)
  const callback = (size: number): boolean => {
    onData(sharedBuffer.subarray(0, size))
    return true
  }
  return readInto(accepted, { buffer: sharedBuffer, callback })
}
