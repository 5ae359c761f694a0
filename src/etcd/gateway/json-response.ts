/**
 * Turns a protobuf message into JSON, piece by piece, so that a large response does not block the event loop.
 *
 * As in etcd: names as in the .proto files, 64-bit numbers as strings, bytes in base64, enumerations by name, and no fields with
 * their default value.
 */
import { assert } from '../../base/util/index.ts'
import { type FieldDescriptor, type MessageDescriptor, MessageReader } from '../codec/index.ts'

/** A piece of JSON ends after the field that takes it beyond this length. */
const pieceCharacters = 64 * 1024

/** Returns the JSON of a message that one of the encoders wrote. `before` and `after` are added to it. */
export function* jsonPieces(
  message: Uint8Array,
  type: MessageDescriptor,
  { before = '', after = '' }: { readonly before?: string; readonly after?: string } = {},
): Generator<string> {
  const writer = new ResponseWriter(new MessageReader(message))
  writer.text = before
  yield* writer.message(type)
  yield writer.text + after
}

class ResponseWriter {
  text = ''
  readonly #reader: MessageReader

  constructor(reader: MessageReader) {
    this.#reader = reader
  }

  /** The encoders write fields in ascending order and omit defaults. So the elements of a list are adjacent. */
  *message(type: MessageDescriptor): Generator<string> {
    const reader = this.#reader
    let last: FieldDescriptor | undefined
    this.text += '{'
    while (reader.position < reader.end) {
      const number = reader.tag() >>> 3
      const field = last?.number === number ? last : type.fields.find((one) => one.number === number)
      assert(field !== undefined, 'the response has only fields of its message')
      if (field === last) this.text += ','
      else {
        if (last !== undefined) this.text += last.rule === 'repeated' ? '],' : ','
        this.text += `"${field.name}":${field.rule === 'repeated' ? '[' : ''}`
        last = field
      }
      if (field.message === undefined) this.text += scalarText(reader, field)
      else {
        const outer = reader.open()
        yield* this.message(field.message)
        reader.close(outer)
      }
      if (this.text.length > pieceCharacters) {
        yield this.text
        this.text = ''
      }
    }
    this.text += last?.rule === 'repeated' ? ']}' : '}'
  }
}

function scalarText(reader: MessageReader, { kind, enumeration }: FieldDescriptor): string {
  switch (kind) {
    case 'bytes': {
      const { buffer, byteOffset, length } = reader.byteString()
      return `"${Buffer.from(buffer, byteOffset, length).toString('base64')}"`
    }
    case 'string':
      return JSON.stringify(reader.text())
    case 'bool':
      return String(reader.bool())
    case 'int64':
      return `"${reader.id()}"`
    case 'uint64':
      return `"${reader.uid()}"`
    case 'uint32':
      return String(reader.u32())
    default: {
      const value = reader.enumeration()
      const name = enumeration?.values[value]
      return name === undefined ? String(value) : `"${name}"`
    }
  }
}
