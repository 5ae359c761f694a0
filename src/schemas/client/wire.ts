/**
 * Confluent's wire format.
 *
 * value  := 0x00 id:u32be indexes payload    Only Protobuf has indexes, which name the message.
 * header := (0x00 id:u32be | 0x01 guid:16) indexes
 *
 * With the header `__value_schema_id`, the value is only the payload. So is a key with `__key_schema_id`.
 */
import { concatBytes, hexFromBytes } from '../../base/util/index.ts'
import { explained } from '../formats/index.ts'
import { invalid } from '../values/index.ts'
import type { Decoder, Encoder, SchemaId } from './contract.ts'

const headSize = 5
const guidHeadSize = 17

/** Returns the schema id in the header if there is one, and otherwise in the bytes. Undefined if they are not in this format. */
export function schemaIdOf(bytes: Uint8Array, header?: Uint8Array): SchemaId | undefined {
  if (header !== undefined) {
    if (header[0] !== 1 || header.length < guidHeadSize) return schemaIdOf(header)
    return hexFromBytes(header.subarray(1, guidHeadSize)).replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
  }
  if (bytes.length < headSize || bytes[0] !== 0 || (bytes[1] as number) > 0x7f) return undefined
  return bytes.subarray(1, headSize).reduce((id, byte) => id * 0x100 + byte, 0)
}

export function framedEncoder(id: number, name: string, encode: Encoder): Encoder {
  const head = Uint8Array.of(0, id >>> 24, id >>> 16, id >>> 8, id)
  return (value) => {
    try {
      const payload = encode(value)
      const bytes = new Uint8Array(headSize + payload.length)
      bytes.set(head)
      bytes.set(payload, headSize)
      return bytes
    } catch (error) {
      throw explained(`the value does not fit the schema of ${name}`, error)
    }
  }
}

export function framedDecoder(id: SchemaId, decode: Decoder): Decoder {
  const start = typeof id === 'number' ? headSize : guidHeadSize
  return (bytes) => {
    try {
      return decode(bytes.subarray(start))
    } catch (error) {
      throw explained(`it cannot be read with its schema ${id}`, error)
    }
  }
}

/** Returns the decoder for a payload whose schema id is in a header of the record. */
export function headedDecoder(header: Uint8Array, framed: Decoder): Decoder {
  return (payload) => framed(concatBytes([header, payload]))
}

export function refusing(cause: string): Decoder {
  return () => {
    throw invalid(cause)
  }
}
