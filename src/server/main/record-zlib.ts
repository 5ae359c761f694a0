import type { Transform } from 'node:stream'
import { setImmediate } from 'node:timers/promises'

/** Up to these sizes, records are decompressed synchronously, which costs the event loop less than the thread pool does. */
const directBytesMax = { input: 32 * 1024, output: 512 * 1024 } as const
/** Output of one task in the thread pool, which the log shares. */
const chunkSize = 256 * 1024
/** Other work runs after this many bytes were copied. */
const joinedBytesMax = 2 * 1024 * 1024

/** The two forms of a decompressor of node:zlib. */
interface ZlibCodec {
  direct(bytes: Uint8Array, options: { readonly maxOutputLength: number }): Uint8Array
  createStream(options: { readonly chunkSize: number }): Transform
}

/** Undefined: the output would have more than `bytesMax` bytes. Errors: those of node:zlib. */
export async function expandWithZlib(
  { direct, createStream }: ZlibCodec,
  bytes: Uint8Array,
  bytesMax: number,
): Promise<Uint8Array | undefined> {
  if (bytes.length <= directBytesMax.input && bytesMax > 0) {
    try {
      return direct(bytes, { maxOutputLength: Math.min(bytesMax, directBytesMax.output) })
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ERR_BUFFER_TOO_LARGE') throw error
    }
  }
  const chunks: Uint8Array[] = []
  let size = 0
  for await (const chunk of createStream({ chunkSize }).end(bytes) as AsyncIterable<Uint8Array>) {
    size += chunk.length
    if (size > bytesMax) return undefined
    chunks.push(chunk)
  }
  return await joinInTurns(chunks)
}

/** Like `concatBytes`, but it yields the event loop. For the largest batch, one copy would block it for 100 ms. */
export async function joinInTurns(parts: readonly Uint8Array[]): Promise<Uint8Array> {
  const [first] = parts
  if (first !== undefined && parts.length === 1) return first
  const joined = new Uint8Array(parts.reduce((size, { length }) => size + length, 0))
  let end = 0
  let pauseAt = joinedBytesMax
  for (const part of parts) {
    for (let at = 0; at < part.length; at += joinedBytesMax) {
      if (end + at >= pauseAt) {
        pauseAt = end + at + joinedBytesMax
        await setImmediate()
      }
      joined.set(part.subarray(at, at + joinedBytesMax), end + at)
    }
    end += part.length
  }
  return joined
}
