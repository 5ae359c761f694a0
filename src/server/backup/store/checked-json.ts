// Two lines: a JSON value, and the SHA-256 of that line in hex.
import { createHash } from 'node:crypto'
import { type JsonShape, messageOf, parseShaped, QuorateError, utf8Encode } from '../../../base/util/index.ts'

export function encodeChecked(value: object): Uint8Array {
  const json = JSON.stringify(value)
  return utf8Encode(`${json}\n${sha256Of(json)}\n`)
}

/** Error `data-damaged`, which names `path`. */
export function decodeChecked<Value>(text: string, shape: JsonShape, path: string): Value {
  const [json = '', checksum] = text.split('\n', 2)
  if (checksum !== sha256Of(json))
    throw new QuorateError('data-damaged', `${path} does not match its checksum`)
  try {
    return parseShaped(json, shape, path.slice(path.lastIndexOf('/') + 1))
  } catch (error) {
    throw new QuorateError('data-damaged', `${path}: ${messageOf(error)}`)
  }
}

function sha256Of(text: string): string {
  return createHash('sha256').update(text).digest('hex')
}
