import type { IncomingMessage } from 'node:http'
import { JsonError } from '../../base/text/index.ts'
import { concatBytes, utf8Decode } from '../../base/util/index.ts'
import { GrpcError, grpcStatus } from '../../net/grpc/index.ts'

function tooLarge(bytesMax: number): GrpcError {
  return new GrpcError(
    grpcStatus.resourceExhausted,
    `the JSON of a request is larger than max (${bytesMax} bytes)`,
  )
}

/** Bytes that all calls of the gateway hold together. */
export interface HeldBytes {
  bytes: number
  /** Throws if the other calls hold too much. The caller's `ownBytes` do not count, so one request of any valid size fits. */
  admit(ownBytes: number): void
}

/**
 * Resolves to the whole body, whose bytes count as held until then. After an error, the rest of the body is read and dropped, so
 * that the client sees the response.
 */
export async function readBody(request: IncomingMessage, bytesMax: number, held: HeldBytes): Promise<string> {
  const chunks: Buffer[] = []
  let size = 0
  try {
    await new Promise<void>((resolve, reject) => {
      let isOpen = true
      request.on('data', (chunk: Buffer) => {
        if (!isOpen) return
        size += chunk.length
        held.bytes += chunk.length
        chunks.push(chunk)
        try {
          if (size > bytesMax) throw tooLarge(bytesMax)
          // Many requests can begin while nothing is held, and grow afterwards.
          held.admit(size)
        } catch (error) {
          isOpen = false
          chunks.length = 0
          reject(error)
        }
      })
      request.on('end', resolve)
      request.on('close', () => reject(new GrpcError(grpcStatus.cancelled, 'the client has disconnected')))
    })
  } finally {
    held.bytes -= size
  }
  return textOf(chunks)
}

function textOf(pieces: readonly Uint8Array[]): string {
  const text = utf8Decode(concatBytes(pieces))
  if (text === undefined) throw new JsonError('invalid UTF-8')
  return text
}

/** Smaller objects are always admitted: a keep-alive in two parts must not end its stream because others hold too much. */
const smallObjectBytesMax = 1_024
const [quote, backslash] = [0x22, 0x5c]
const [openBrace, closeBrace, openBracket, closeBracket] = [0x7b, 0x7d, 0x5b, 0x5d]

/** Splits a body that stays open into its JSON objects. */
export class JsonSplitter {
  readonly #bytesMax: number
  readonly #held: HeldBytes
  /** The beginning of an object that has not ended. */
  #pieces: Uint8Array[] = []
  #size = 0
  #depth = 0
  #isInString = false
  #isEscaped = false
  #isClosed = false

  /** `bytesMax` limits each object. Its bytes count towards `held` until it is complete. */
  constructor(bytesMax: number, held: HeldBytes) {
    this.#bytesMax = bytesMax
    this.#held = held
  }

  /** Returns the objects that end in `chunk`. Throws a JsonError or GrpcError. */
  push(chunk: Uint8Array): string[] {
    const objects: string[] = []
    if (this.#isClosed) return objects
    let start = 0
    for (let i = 0; i < chunk.length; i++) {
      if (!this.#endsWith(chunk[i] as number)) continue
      this.#keep(chunk.subarray(start, i + 1))
      start = i + 1
      objects.push(textOf(this.#pieces))
      this.#release()
    }
    // Between objects there is only space.
    if (this.#depth > 0) {
      this.#keep(chunk.subarray(start))
      if (this.#size > smallObjectBytesMax) this.#held.admit(this.#size)
    }
    return objects
  }

  /** Releases the held bytes, because the call has ended. */
  close(): void {
    this.#isClosed = true
    this.#release()
  }

  /** The body ends here. Throws a JsonError if an object has not ended. */
  end(): void {
    if (this.#depth > 0) throw new JsonError('unexpected EOF')
  }

  #release(): void {
    this.#held.bytes -= this.#size
    this.#pieces = []
    this.#size = 0
  }

  #keep(bytes: Uint8Array): void {
    this.#size += bytes.length
    this.#held.bytes += bytes.length
    if (this.#size > this.#bytesMax) throw tooLarge(this.#bytesMax)
    this.#pieces.push(bytes)
  }

  /** Consumes a byte, and returns true if it ends an object or is invalid between objects. The parser then reports the latter. */
  #endsWith(byte: number): boolean {
    if (this.#isInString) {
      if (this.#isEscaped) this.#isEscaped = false
      else if (byte === backslash) this.#isEscaped = true
      else if (byte === quote) this.#isInString = false
      return false
    }
    if (byte === quote) this.#isInString = true
    else if (byte === openBrace || byte === openBracket) this.#depth++
    else if (byte === closeBrace || byte === closeBracket) this.#depth--
    else return this.#depth === 0 && byte > 0x20
    return this.#depth <= 0
  }
}
