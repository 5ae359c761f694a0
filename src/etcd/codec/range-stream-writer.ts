import { emptyBytes } from '../../base/util/index.ts'
import { encodeRangeResponse, type KeyValue, type RangeResponse } from './kv.ts'
import { RangeResponseWriter } from './range-response-writer.ts'

/** A message ends with the pair that reaches this size. */
const messageBytes = 256 * 1024
const rangeResponseTag = 0xa

/**
 * Encodes the responses of RangeStream while the state machine reads the pairs. Each message has consecutive pairs. Only the last
 * one has the header, `more` and `count`.
 *
 * RangeStreamResponse { rangeResponse RangeResponse=1 }
 */
export class RangeStreamWriter {
  #part = new RangeResponseWriter(undefined)
  /** Where messages end in the current part. */
  #ends: number[] = []

  /** Encoded bytes since the last call of `messages`. */
  get size(): number {
    return this.#part.size
  }

  add(pair: KeyValue): void {
    this.#part.add(pair)
    this.#endMessage()
  }

  copy(start: number, end: number): Uint8Array {
    return this.#part.copy(start, end)
  }

  addBytes(bytes: Uint8Array): void {
    this.#part.addBytes(bytes)
    this.#endMessage()
  }

  /**
   * Yields the messages with the pairs since the last call, each in pieces. `last` ends the stream: it has the header, `more` and
   * `count` for the final message, and no pairs.
   */
  *messages(last?: RangeResponse): Generator<Uint8Array[], void, void> {
    const part = this.#part
    const ends = this.#ends
    this.#part = new RangeResponseWriter(undefined)
    this.#ends = []
    if (part.size > (ends.at(-1) ?? 0) || last !== undefined) ends.push(part.size)
    let start = 0
    for (const [index, end] of ends.entries()) {
      const isLast = last !== undefined && index === ends.length - 1
      yield messageOf(part.parts(start, end), end - start, isLast ? encodeRangeResponse(last) : emptyBytes)
      start = end
    }
  }

  #endMessage(): void {
    const { size } = this.#part
    if (size - (this.#ends.at(-1) ?? 0) >= messageBytes) this.#ends.push(size)
  }
}

/** Returns the pieces of one RangeStreamResponse. `pairsBytes` is the total size of `pairs`. */
function messageOf(pairs: readonly Uint8Array[], pairsBytes: number, last: Uint8Array): Uint8Array[] {
  const head = [rangeResponseTag]
  let rest = pairsBytes + last.length
  for (; rest >= 0x80; rest >>>= 7) head.push((rest & 0x7f) | 0x80)
  head.push(rest)
  return [Uint8Array.from(head), ...pairs, last]
}
