import { isUint8Array } from 'node:util/types'
import { copyBytes, parseExactJson, QuorateError, utf8Decode } from '../../base/util/index.ts'
import { describe, invalid, jsonText } from '../arguments/index.ts'
import type { Codec } from './contract.ts'
import { wellFormed } from './new-records.ts'

const text: Codec<unknown> = {
  encode(value) {
    if (typeof value === 'string') return wellFormed(value, 'the value')
    throw invalid(`a value in the format "text" must be a string, not ${describe(value)}`)
  },
  decode: textOf,
}

const bytes: Codec<unknown> = {
  encode(value) {
    if (isUint8Array(value)) return value
    throw invalid(`a value in the format "bytes" must be a Uint8Array, not ${describe(value)}`)
  },
  // A view would keep the whole response in memory.
  decode: copyBytes,
}

const json: Codec<unknown> = {
  encode(value) {
    // JSON would turn them into an object with a field for each byte.
    if (isUint8Array(value)) throw invalid('bytes need a topic with the format "bytes"')
    return jsonText(value, 'the value')
  },
  decode(encoded) {
    const decoded = textOf(encoded)
    try {
      return parseExactJson(decoded.charCodeAt(0) === 0xfeff ? decoded.slice(1) : decoded)
    } catch (cause) {
      throw new QuorateError('invalid-argument', 'the value is not JSON', { cause })
    }
  },
}

/** Reads the option `format`. Built-in codecs throw `invalid-argument`; the errors of the user's own stay as they are. */
export function readFormat(given: unknown, name: string): Codec<unknown> {
  if (given === undefined || given === 'json') return json
  if (given === 'text') return text
  if (given === 'bytes') return bytes
  const own = given as Partial<Codec<unknown>> | null
  if (typeof own?.encode === 'function' && typeof own.decode === 'function')
    return checked(own as Codec<unknown>)
  throw invalid(
    `${name} must be "json", "text", "bytes", or an object with encode and decode, not ${describe(given)}`,
  )
}

function checked(own: Codec<unknown>): Codec<unknown> {
  return {
    encode(value) {
      const encoded: unknown = own.encode(value)
      if (typeof encoded === 'string') return wellFormed(encoded, 'the result of encode')
      if (isUint8Array(encoded)) return encoded
      throw invalid(`encode must return a string or a Uint8Array, not ${describe(encoded)}`)
    },
    decode: (encoded) => own.decode(encoded),
  }
}

function textOf(encoded: Uint8Array): string {
  const decoded = utf8Decode(encoded)
  if (decoded === undefined) throw invalid('the value is not text in UTF-8')
  return decoded
}
