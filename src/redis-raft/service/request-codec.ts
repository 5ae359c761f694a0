// The requests of a forwarded call. Each is a count and its arguments with their sizes.
import {
  type ByteReader,
  type ByteWriter,
  latin1FromRange,
  Span,
  SpanSource,
  spanSizeMax,
  type Text,
} from '../../base/util/index.ts'
import { lookUpCommand, Request } from '../../redis/server/index.ts'

/** A request with more arguments is read in steps, by the caller. */
export const argumentsAtOnceMax = 256

export function writeRequest(writer: ByteWriter, { texts }: Request): void {
  writer.varint(texts.length)
  for (const text of texts) {
    if (typeof text === 'string') writer.sizedLatin1(text)
    else writer.sized(text.load().bytes.subarray(text.first, text.first + text.length))
  }
}

/** Reads the requests of one message, with spans for the commands that take them. */
export class RequestDecoder {
  readonly #reader: ByteReader
  #source: SpanSource | undefined

  constructor(reader: ByteReader) {
    this.#reader = reader
  }

  /** Reads a request after its count, which must be from 1 to `argumentsAtOnceMax`. Errors: frame-malformed. */
  read(count: number): Request {
    const reader = this.#reader
    const name = reader.sizedLatin1()
    const command = lookUpCommand(name)
    const source = command.takesSpans ? this.#sourceFromHere() : undefined
    const texts = new Array<Text>(count)
    texts[0] = name
    for (let index = 1; index < count; index++) {
      const size = reader.varint()
      const first = reader.position
      reader.skip(size)
      const isSpan = source !== undefined && size <= spanSizeMax && first + size <= source.end
      texts[index] = isSpan
        ? new Span(source, first, size)
        : latin1FromRange(reader.input, first, first + size)
    }
    return new Request(texts, command)
  }

  /** Returns a source that has at least the next `spanSizeMax` bytes, or the rest of the message. */
  #sourceFromHere(): SpanSource {
    const { input, position, remaining } = this.#reader
    if (this.#source === undefined || this.#source.end < position + Math.min(remaining, spanSizeMax))
      this.#source = new SpanSource(input, position, position + remaining)
    return this.#source
  }
}
