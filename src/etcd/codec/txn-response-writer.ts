import { ByteWriter, concatBytes } from '../../base/util/index.ts'
import type { KeyValue, ResponseHeader } from './kv.ts'
import { RangeResponseWriter } from './range-response-writer.ts'
import { encodeTxnResponse } from './txn.ts'

/** A smaller response is joined into one piece. */
const joinedBytesMax = 16 * 1024

/**
 * Encodes the TxnResponse of a transaction that has only ranges, while the state machine reads them. The methods for pairs are
 * those of `RangeResponseWriter`, for the current range.
 *
 * TxnResponse { header ResponseHeader=1, succeeded bool=2, responses repeated ResponseOp=3 }
 * ResponseOp { responseRange RangeResponse=1 }
 */
export class TxnResponseWriter {
  readonly #rangeHeader: ResponseHeader
  readonly #checkSize: (bytes: number) => void
  readonly #pieces: Uint8Array[] = []
  #range: RangeResponseWriter | undefined
  #endedBytes = 0

  /** `checkSize` gets the size of the response after each range, and may throw. */
  constructor(rangeHeader: ResponseHeader, checkSize: (bytes: number) => void) {
    this.#rangeHeader = rangeHeader
    this.#checkSize = checkSize
  }

  get size(): number {
    return this.#current().size
  }

  add(pair: KeyValue): void {
    this.#current().add(pair)
  }

  copy(start: number, end: number): Uint8Array {
    return this.#current().copy(start, end)
  }

  addBytes(bytes: Uint8Array): void {
    this.#current().addBytes(bytes)
  }

  /** Ends the current range. Later pairs belong to the next one. */
  endRange({ more, count }: { readonly more: boolean; readonly count: number }): void {
    const pieces = [this.#current().finish(more, count)].flat()
    this.#range = undefined
    const size = pieces.reduce((sum, { length }) => sum + length, 0)
    const inner = fieldHead(0x0a, size)
    this.#pieces.push(fieldHead(0x1a, inner.length + size), inner)
    for (const piece of pieces) this.#pieces.push(piece)
    this.#endedBytes += size
    this.#checkSize(this.#endedBytes)
  }

  /** Returns the whole message. Call nothing else afterwards. */
  finish(header: ResponseHeader, succeeded: boolean): Uint8Array | readonly Uint8Array[] {
    const pieces = [encodeTxnResponse({ header, succeeded, responses: [] }), ...this.#pieces]
    return this.#endedBytes <= joinedBytesMax ? concatBytes(pieces) : pieces
  }

  #current(): RangeResponseWriter {
    this.#range ??= new RangeResponseWriter(this.#rangeHeader)
    return this.#range
  }
}

/** Tag and length of an embedded message. */
function fieldHead(tag: number, size: number): Uint8Array {
  const writer = new ByteWriter(16)
  writer.u8(tag)
  writer.varint(size)
  return writer.view()
}
