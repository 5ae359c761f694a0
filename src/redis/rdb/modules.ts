/**
 * The data of Redis' modules, of which Quorate knows JSON documents.
 *
 *     data = length id, item*, length 0
 *     item = length 1 or 2, length | length 3, f32 | length 4, f64 | length 5, string
 *
 * The id has a name of nine characters with six bits each, then a version of ten bits. A document is its first item: JSON text in
 * the versions 2 and 3, and CBOR in version 4, which Redis 8.8 writes.
 */
import { latin1FromBytes, type Steps } from '../../base/util/index.ts'
import { codes, damaged, type Emit, unsupported } from './format.ts'
import type { Input } from './input.ts'
import { loadJson } from './lazy.cjs'
import { writeLength, writeString } from './output.ts'

interface ModuleType {
  readonly name: string
  readonly version: number
}

const nameCharacters = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_'
const documentName = 'ReJSON-RL'
const documentVersions = { first: 2, text: 3, cbor: 4 } as const
const kinds = { end: 0, unsigned: 2, float: 3, double: 4, string: 5 } as const

export function* readModuleType(input: Input): Steps<ModuleType> {
  const id = yield* input.bigLength()
  const characters = Array.from(
    { length: 9 },
    (_, i) => nameCharacters[Number((id >> BigInt(58 - 6 * i)) & 63n)],
  )
  return { name: characters.join(''), version: Number(id & 1023n) }
}

/** Returns the reader of a module's value. Error: `format-unsupported` unless it is a document of a known version. */
export function documentReaderFor(
  code: number,
  { name, version }: ModuleType,
): (input: Input, emit: Emit) => Steps<void> {
  if (name !== documentName) throw unsupported(`its value belongs to the module type ${name}`)
  if (code !== codes.module || version < documentVersions.first || version > documentVersions.cbor)
    throw unsupported(`its value has the version ${version} of the module type ${name}`)
  return function* (input, emit) {
    if ((yield* input.length()) !== kinds.string) throw damaged('a document is no string')
    const bytes = yield* input.blob()
    const value =
      version === documentVersions.cbor ? yield* loadJson().jsonFromCbor(bytes) : latin1FromBytes(bytes)
    if (typeof value !== 'string')
      throw unsupported(value.error.replace(/^ERR ./, (start) => start.slice(4).toLowerCase()))
    yield* skipModuleData(input)
    emit({ kind: 'document', value })
  }
}

/** Returns the data of a document as text, which every Redis with JSON loads. */
export function writeDocument(text: string): string {
  const name = [...documentName].reduce(
    (bits, character) => (bits << 6n) | BigInt(nameCharacters.indexOf(character)),
    0n,
  )
  const id = (name << 10n) | BigInt(documentVersions.text)
  return writeLength(id) + writeLength(kinds.string) + writeString(text) + writeLength(kinds.end)
}

export function* skipModuleData(input: Input): Steps<void> {
  for (let kind = yield* input.length(); kind !== kinds.end; kind = yield* input.length()) {
    if (kind <= kinds.unsigned) yield* input.length()
    else if (kind <= kinds.double) yield* input.raw(kind === kinds.float ? 4 : 8)
    else if (kind === kinds.string) yield* input.blob()
    else throw damaged('the data of a module is malformed')
    yield
  }
}
