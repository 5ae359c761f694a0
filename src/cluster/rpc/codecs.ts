import {
  ByteReader,
  ByteWriter,
  emptyBytes,
  type JsonShape,
  parseShaped,
  QuorateError,
  utf8Decode,
  utf8Encode,
} from '../../base/util/index.ts'

/** The body of a request or a response. `decode` throws a QuorateError for bytes that it cannot read. */
export interface Codec<Value> {
  encode(value: Value): Uint8Array
  decode(bytes: Uint8Array): Value
}

/** No bytes. Its reader ignores any that a later release sends. */
export const emptyCodec: Codec<void> = { encode: () => emptyBytes, decode: () => undefined }

export const bytesCodec: Codec<Uint8Array> = { encode: (bytes) => bytes, decode: (bytes) => bytes }

/** One byte, which is 1 for true. */
export const booleanCodec: Codec<boolean> = {
  encode: (value) => Uint8Array.of(Number(value)),
  decode: (bytes) => bytes[0] === 1,
}

/** UTF-8. Other bytes are read as the empty text. */
export const textCodec: Codec<string> = { encode: utf8Encode, decode: (bytes) => utf8Decode(bytes) ?? '' }

/** Returns a codec for binary fields. */
export function binaryCodec<Value>(
  write: (writer: ByteWriter, value: Value) => void,
  read: (reader: ByteReader) => Value,
): Codec<Value> {
  return {
    encode(value) {
      const writer = new ByteWriter()
      write(writer, value)
      return writer.view()
    },
    decode: (bytes) => read(new ByteReader(bytes)),
  }
}

/** Returns a codec for JSON, which checks the shape if one is given. `what` names the value in the error `frame-malformed`. */
export function jsonCodec<Value>(what: string, shape?: JsonShape): Codec<Value> {
  return {
    encode: encodeJson,
    decode(bytes) {
      if (shape !== undefined) return parseShaped(utf8Decode(bytes), shape, what)
      try {
        return JSON.parse(utf8Decode(bytes) ?? '')
      } catch {
        throw new QuorateError('frame-malformed', `${what} is no JSON`)
      }
    },
  }
}

export function encodeJson(value: unknown): Uint8Array {
  return utf8Encode(JSON.stringify(value))
}
