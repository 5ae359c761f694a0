// For each read, Node allocates 64 KiB, shrinks them, and passes a new ArrayBuffer through a stream. That costs more than a small
// request. Its option `onread` reads into one buffer instead, but a server cannot give it to the sockets that it accepts. So this
// file sets what the option sets, if it finds that in this version of Node.
import type { Socket } from 'node:net'
import type { Logger } from '../io/index.ts'
import { warnOfMissingInternal } from './missing-internals.ts'

interface Internals {
  readonly encrypted?: boolean
  readonly _handle?: { readonly reading?: boolean; useUserBuffer?(buffer: Uint8Array): void } | null
}

const bufferBytes = 64 * 1024
let shared: Uint8Array | undefined

/**
 * Makes a socket that has not begun to read call `onData` instead of emitting 'data'. The bytes are valid during the call.
 * Returns false if it has changed nothing.
 */
export function shareReads(socket: Socket, onData: (bytes: Uint8Array) => void, logger: Logger): boolean {
  const { encrypted, _handle: handle } = socket as Internals
  // A destroyed socket has no handle in any version of Node.
  if (encrypted === true || socket.destroyed) return false
  const [bufferField, callbackField] = ['kBuffer', 'kBufferCb'].map((name) =>
    Object.getOwnPropertySymbols(socket).find(({ description }) => description === name),
  )
  if (bufferField === undefined || callbackField === undefined || handle?.useUserBuffer === undefined) {
    warnOfMissingInternal(logger, 'each read from a socket allocates a buffer, which is slower')
    return false
  }
  if (handle.reading === true || socket.readableLength > 0) return false
  shared ??= new Uint8Array(bufferBytes)
  const { buffer } = shared
  Reflect.set(socket, bufferField, shared)
  Reflect.set(socket, callbackField, (size: number): void => onData(new Uint8Array(buffer, 0, size)))
  handle.useUserBuffer(shared)
  return true
}
