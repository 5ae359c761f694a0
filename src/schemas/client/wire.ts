/**
 * Confluent's wire format.
 *
 * record := 0x00 id:u32be payload    For Protobuf, the payload begins with the indexes of the message.
 */
import { explained } from '../formats/index.ts'
import { invalid } from '../values/index.ts'
import type { Decoder, Encoder } from './contract.ts'

const headSize = 5

/** Undefined if the bytes are not in this format. */
export function schemaIdOf(bytes: Uint8Array): number | undefined {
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

export function framedDecoder(id: number, decode: Decoder): Decoder {
  return (bytes) => {
    try {
      return decode(bytes.subarray(headSize))
    } catch (error) {
      throw explained(`it cannot be read with its schema ${id}`, error)
    }
  }
}

export function refusing(cause: string): Decoder {
  return () => {
    throw invalid(cause)
  }
}
