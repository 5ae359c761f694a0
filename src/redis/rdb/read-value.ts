import { eachInSteps, latin1FromBytes, type Steps } from '../../base/util/index.ts'
import { codes, damaged, type Emit, type Part, unsupported, type ValueType, versions } from './format.ts'
import type { Input } from './input.ts'
import { documentReaderFor, readModuleType } from './modules.ts'
import {
  type Items,
  intsetItems,
  listpackItems,
  nextInteger,
  nextOf,
  ziplistItems,
  zipmapItems,
} from './packed.ts'
import { readStream } from './read-stream.ts'

type Read = (input: Input, emit: Emit) => Steps<void>
/** Makes a part from its first item and those that follow. */
type ToPart = (first: string, rest: Items) => Part

interface Encoding {
  readonly type: ValueType
  readonly read: Read
}

const never = Number.POSITIVE_INFINITY
const [plainNode, packedNode] = [1, 2]

const element: ToPart = (value) => ({ kind: 'element', value })
const member: ToPart = (value) => ({ kind: 'member', value })
const scored: ToPart = (name, rest) => scoredPart(name, parseScore(nextOf(rest)))
const field: ToPart = (name, rest) => fieldPart(name, nextOf(rest), never)
const fieldWithTtl: ToPart = (name, rest) => fieldPart(name, nextOf(rest), Number(nextInteger(rest)) || never)

const encodings: Readonly<Record<number, Encoding>> = {
  [codes.string]: { type: 'string', read: plain('string') },
  [codes.list]: { type: 'list', read: repeated(plain('element')) },
  [codes.listZiplist]: { type: 'list', read: packed(ziplistItems, element) },
  [codes.quicklist]: { type: 'list', read: repeated(packed(ziplistItems, element)) },
  [codes.quicklist2]: { type: 'list', read: repeated(readListNode) },
  [codes.set]: { type: 'set', read: repeated(plain('member')) },
  [codes.intset]: { type: 'set', read: packed(intsetItems, member) },
  [codes.setListpack]: { type: 'set', read: packed(listpackItems, member) },
  [codes.textScores]: { type: 'sortedSet', read: repeated(readTextScore) },
  [codes.sortedSet]: { type: 'sortedSet', read: repeated(readScore) },
  [codes.sortedSetZiplist]: { type: 'sortedSet', read: packed(ziplistItems, scored) },
  [codes.sortedSetListpack]: { type: 'sortedSet', read: packed(listpackItems, scored) },
  [codes.hash]: { type: 'hash', read: repeated((input, emit) => readField(input, emit, never)) },
  [codes.hashZipmap]: { type: 'hash', read: packed(zipmapItems, field) },
  [codes.hashZiplist]: { type: 'hash', read: packed(ziplistItems, field) },
  [codes.hashListpack]: { type: 'hash', read: packed(listpackItems, field) },
  [codes.earlyHashWithTtls]: { type: 'hash', read: repeated(readEarlyField) },
  [codes.earlyHashListpackWithTtls]: { type: 'hash', read: packed(listpackItems, fieldWithTtl) },
  [codes.hashWithTtls]: { type: 'hash', read: readHashWithTtls },
  [codes.hashListpackWithTtls]: { type: 'hash', read: readListpackWithTtls },
  [codes.stream1]: stream(1),
  [codes.stream2]: stream(2),
  [codes.stream3]: stream(3),
  [codes.stream4]: stream(4),
  [codes.stream5]: stream(5),
}

/** Redis and Valkey number the types after `stream3` independently. */
const valkeyEncodings: Readonly<Record<number, Encoding>> = {
  22: { type: 'hash', read: repeated(readValkeyField) },
}

/** How to read the value that follows in `input`. `version` is that of its file or payload. */
export function* encodingOf(input: Input, code: number, version: number): Steps<Encoding> {
  if (code === codes.module || code === codes.earlyModule)
    return { type: 'json', read: documentReaderFor(code, yield* readModuleType(input)) }
  const encoding = (version === versions.valkey9 && code > codes.stream3 ? valkeyEncodings : encodings)[code]
  if (encoding === undefined) throw unsupported(`its value has the unknown type ${code}`)
  return encoding
}

function plain(kind: 'string' | 'element' | 'member'): Read {
  return function* (input, emit) {
    emit({ kind, value: yield* input.string() })
  }
}

function repeated(read: Read): Read {
  return function* (input, emit) {
    for (let left = yield* input.length(); left > 0; left--) {
      yield* read(input, emit)
      if (left % 8 === 0) yield
    }
  }
}

function packed(itemsOf: (bytes: Uint8Array) => Items, toPart: ToPart): Read {
  return function* (input, emit) {
    const items = itemsOf(yield* input.blob())
    yield* eachInSteps(items, (first) => emit(toPart(first, items)))
  }
}

function stream(version: number): Encoding {
  return { type: 'stream', read: (input, emit) => readStream(input, emit, version) }
}

function* readListNode(input: Input, emit: Emit): Steps<void> {
  const kind = yield* input.length()
  if (kind !== plainNode && kind !== packedNode) throw damaged('a list has an unknown kind of node')
  yield* (kind === plainNode ? plain('element') : packed(listpackItems, element))(input, emit)
}

function* readScore(input: Input, emit: Emit): Steps<void> {
  emit(scoredPart(yield* input.string(), (yield* input.view(8)).getFloat64(0, true)))
}

function* readTextScore(input: Input, emit: Emit): Steps<void> {
  const [name, size] = [yield* input.string(), yield* input.byte()]
  const text = ['nan', 'inf', '-inf'][size - 253] ?? latin1FromBytes(yield* input.raw(size))
  emit(scoredPart(name, parseScore(text)))
}

function* readField(input: Input, emit: Emit, expiresAt: number): Steps<void> {
  emit(fieldPart(yield* input.string(), yield* input.string(), expiresAt))
}

function* readValkeyField(input: Input, emit: Emit): Steps<void> {
  const [name, value, expiresAt] = [yield* input.string(), yield* input.string(), yield* input.time()]
  emit(fieldPart(name, value, expiresAt === -1 ? never : expiresAt))
}

/** A field begins with its expiry, or with 0 for none. */
function* readEarlyField(input: Input, emit: Emit): Steps<void> {
  yield* readField(input, emit, (yield* input.length()) || never)
}

/** Each field begins with 0 for no TTL, or with 1 more than its distance from the first expiry. */
function* readHashWithTtls(input: Input, emit: Emit): Steps<void> {
  const firstExpiry = yield* input.time()
  yield* repeated(function* () {
    const distance = yield* input.length()
    yield* readField(input, emit, distance === 0 ? never : firstExpiry + distance - 1)
  })(input, emit)
}

function* readListpackWithTtls(input: Input, emit: Emit): Steps<void> {
  yield* input.time()
  yield* packed(listpackItems, fieldWithTtl)(input, emit)
}

function parseScore(text: string): number {
  if (/^[+-]?inf$/.test(text)) return text.startsWith('-') ? -never : never
  return /^[-+.0-9e]{1,400}$/i.test(text) ? Number(text) : Number.NaN
}

function scoredPart(name: string, score: number): Part {
  if (Number.isNaN(score)) throw damaged('a score is not a number')
  return { kind: 'scored', member: name, score }
}

function fieldPart(name: string, value: string, expiresAt: number): Part {
  if (expiresAt !== never && (expiresAt < 0 || expiresAt > Number.MAX_SAFE_INTEGER))
    throw damaged('the TTL of a field is out of range')
  return { kind: 'field', field: name, value, expiresAt }
}
