import { bytesFromLatin1, isQuorateError, type Steps, someInSteps } from '../../base/util/index.ts'
import { Crc64 } from './crc64.ts'
import {
  damaged,
  type Emit,
  isKnownVersion,
  opcodes,
  type Value,
  type ValueType,
  versions,
} from './format.ts'
import { Input } from './input.ts'
import { writeByte, writeInteger } from './output.ts'
import { encodingOf } from './read-value.ts'
import { writeLibrary } from './write-file.ts'
import { codeOf, versionFor, writeValue } from './write-value.ts'

/** A payload with a known version and the right checksum. */
export interface Payload {
  readonly body: Uint8Array
  readonly version: number
}

const [versionSize, checksumSize] = [2, 8]
const chunkSize = 32 * 1024

/** The payload of DUMP, or undefined if its value takes more than `sizeMax` bytes. */
export function* dumpValue(value: Value, sizeMax: number): Steps<string | undefined> {
  const code = codeOf(value)
  const chunks: string[] = []
  let pieces = [writeByte(code)]
  let [size, chunkEnd] = [0, chunkSize]
  const isTooLarge = yield* someInSteps(writeValue(value), (piece) => {
    pieces.push(piece)
    size += piece.length
    if (size >= chunkEnd) {
      chunks.push(pieces.join(''))
      pieces = []
      chunkEnd = size + chunkSize
    }
    return size > sizeMax
  })
  return isTooLarge ? undefined : yield* seal([...chunks, pieces.join('')], versionFor(code))
}

/** The payload of FUNCTION DUMP, for the code of each library. */
export function dumpLibraries(libraries: readonly string[]): Steps<string> {
  return seal(libraries.map(writeLibrary), versions.redis70)
}

function* seal(body: readonly string[], version: number): Steps<string> {
  const chunks = [...body, writeInteger(version, versionSize)]
  const crc = new Crc64()
  for (const chunk of chunks) yield* crc.addInSteps(chunk)
  return [...chunks, crc.text].join('')
}

/** Checks a payload and returns its body. Undefined if the version or the checksum is wrong. */
export function* openPayload(text: string): Steps<Payload | undefined> {
  const end = text.length - versionSize - checksumSize
  const version = text.charCodeAt(end) | (text.charCodeAt(end + 1) << 8)
  if (end < 0 || !isKnownVersion(version)) return undefined
  const crc = new Crc64()
  yield* crc.addInSteps(text.slice(0, -checksumSize))
  return text.endsWith(crc.text) ? { body: bytesFromLatin1(text.slice(0, end)), version } : undefined
}

/** Emits the parts of the value, and returns its type. No string of the format may have more than `sizeMax` bytes. */
export function* readPayload({ body, version }: Payload, sizeMax: number, emit: Emit): Steps<ValueType> {
  const input = new Input(body, sizeMax)
  input.end()
  const { type, read } = yield* encodingOf(input, yield* input.byte(), version)
  yield* read(input, emit)
  if (input.position < body.length) throw damaged('bytes follow the value')
  return type
}

/** The code of each library in a payload of FUNCTION DUMP, or Redis' error. Together they have at most `sizeMax` bytes. */
export function* readLibraries(
  text: string,
  sizeMax: number,
): Steps<readonly string[] | { readonly error: string }> {
  const payload = yield* openPayload(text)
  if (payload === undefined) return { error: 'ERR DUMP payload version or checksum are wrong' }
  const input = new Input(payload.body, sizeMax)
  input.end()
  const libraries: string[] = []
  try {
    for (let size = 0; yield* input.has(1); yield) {
      if ((yield* input.byte()) !== opcodes.library) return { error: 'ERR given type is not a function' }
      const code = yield* input.string()
      size += code.length + 1
      if (size > sizeMax) return { error: 'ERR The libraries are too large' }
      libraries.push(code)
    }
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return { error: 'ERR failed loading the given functions payload' }
  }
  return libraries
}
