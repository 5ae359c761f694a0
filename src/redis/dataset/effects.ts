// The format of effects. docs/internals/formats/redis-effects.md has its grammar.
import { allocateView, ByteWriter, type MemoryView, QuorateError, type Text } from '../../base/util/index.ts'
import { putSize, putText } from '../cells/index.ts'
import type { FieldsName } from '../commands/index.ts'

/** A kind that is named after a type writes one item of a collection with that type. */
export type EffectKind =
  | 'reset'
  | 'mapping'
  | 'flush'
  | 'delete'
  | 'string'
  | 'versions'
  | 'create'
  | 'range'
  | 'expiry'
  | 'fieldExpiry'
  | 'rename'
  | FieldsName

/** A field, a score or a value. The position of a list's element and the offset in a string count as fields. */
export type Scalar = string | number
/** A scalar as a command passes it. */
export type Input = Text | number

/** Except for a rename, a blind write: what it writes does not depend on what is there. That of a command may have spans. */
export interface Effect<Form extends Text = string> {
  readonly kind: EffectKind
  /** A physical database. */
  readonly database: number
  readonly key: Form
  readonly field: Form | number
  /** The value to write. Undefined removes an item or an expiry. */
  readonly value: Form | number | undefined
}

/** Whole effects, encoded as in a chunk. The first one spells out its key, so it does not depend on an earlier effect. */
export type Encoded = Uint8Array

export interface Layout {
  readonly kind: EffectKind
  readonly field?: 'text' | 'number'
  readonly value?: 'text' | 'number'
  readonly isValueOptional?: true
}

/** The layout of each kind of effect. Its index is the kind's code in a chunk. */
export const layouts: readonly Layout[] = [
  { kind: 'reset' },
  { kind: 'mapping', value: 'text' },
  { kind: 'flush' },
  { kind: 'delete' },
  { kind: 'string', value: 'text' },
  { kind: 'versions', value: 'text' },
  { kind: 'create', value: 'text' },
  { kind: 'range', field: 'number', value: 'text' },
  { kind: 'expiry', value: 'number', isValueOptional: true },
  { kind: 'fieldExpiry', field: 'text', value: 'number', isValueOptional: true },
  { kind: 'hash', field: 'text', value: 'text', isValueOptional: true },
  { kind: 'set', field: 'text', value: 'text', isValueOptional: true },
  { kind: 'sortedSet', field: 'text', value: 'number', isValueOptional: true },
  { kind: 'list', field: 'number', value: 'text', isValueOptional: true },
  { kind: 'stream', field: 'text', value: 'text', isValueOptional: true },
  { kind: 'rename', field: 'number', value: 'text' },
  { kind: 'json', field: 'text', value: 'text', isValueOptional: true },
]
const codes: ReadonlyMap<EffectKind, number> = new Map(layouts.map(({ kind }, code) => [kind, code]))

export const formatVersion = 1
export const codeMask = 0x3f
export const pieceCode = 0x3f
export const sameKeyFlag = 0x40
export const valueFlag = 0x80
/** A longer string travels in pieces in front of its effect. */
export const inlineSizeMax: number = 20 * 1024
const pieceSize = 64 * 1024
/** A chunk ends when it reaches this size. With the effect or piece that crosses it, a chunk still has at most 256 KiB. */
const fullChunkSize = 191 * 1024

const hasFields: readonly boolean[] = layouts.map(({ field }) => field !== undefined)

/** The chunk that is being written, and its size. All encoders share it: it is empty whenever one of them pauses. */
const chunk = allocateView(256 * 1024)
let chunkEnd = 0
/** Most effects have the kind of the one before, and a comparison is faster than a lookup. */
let lastKind: EffectKind = 'reset'
let lastCode = 0

/** About the size of the effect in a chunk. */
export function sizeOfEffect({ key, field, value }: Effect<Text>): number {
  return 4 + key.length + sizeOf(field) + sizeOf(value ?? '')
}

function sizeOf(scalar: Input): number {
  return typeof scalar === 'number' ? 8 : scalar.length
}

/** `shared`: a chunk is valid only until an encoder runs again. That saves fresh memory for a caller that copies it at once. */
export type ChunkMemory = 'own' | 'shared'

/** Encodes effects into chunks. It reads `effects` only as far as the next chunk needs. */
export function* encodeEffects(
  effects: Iterable<Effect<Text> | Encoded>,
  chunkSize: number = fullChunkSize,
  memory: ChunkMemory = 'own',
): Iterable<Uint8Array> {
  let last: Effect<Text> | undefined
  chunkEnd = 0
  for (const effect of effects) {
    if (effect instanceof Uint8Array) {
      chunk.bytes.set(effect, nextOffset())
      chunkEnd += effect.length
      last = undefined
    } else {
      const { key, field, value } = effect
      const isSameKey =
        last?.key === key && last.database === effect.database && !isLong(field) && !isLong(value)
      if (!isSameKey && (isLong(key) || isLong(field) || isLong(value)))
        yield* writePieces([key, field, value], memory)
      chunkEnd = putEffect(chunk, nextOffset(), effect, isSameKey)
      last = effect
    }
    // A chunk with a long key ends only when it is full, because the next chunk has to repeat the key.
    if (chunkEnd < (isLong(last?.key) ? fullChunkSize : Math.min(chunkSize, fullChunkSize))) continue
    last = undefined
    yield takeChunk(memory)
  }
  if (chunkEnd > 0) yield takeChunk(memory)
}

/**
 * Writes an effect, and returns the offset after it. Of a long text it writes only the size, because pieces carry its content.
 */
export function putEffect(
  memory: MemoryView,
  first: number,
  effect: Effect<Text>,
  isSameKey: boolean,
): number {
  const { kind, value } = effect
  if (kind !== lastKind) {
    lastKind = kind
    lastCode = codes.get(kind) as number
  }
  let at = first
  memory.bytes[at++] = lastCode | (isSameKey ? sameKeyFlag : 0) | (value === undefined ? 0 : valueFlag)
  if (!isSameKey) {
    memory.bytes[at++] = effect.database
    at = putScalar(memory, at, effect.key)
  }
  if (hasFields[lastCode]) at = putScalar(memory, at, effect.field)
  return value === undefined ? at : putScalar(memory, at, value)
}

/** The same effects in fewer chunks. No chunk begins with a reference to the key before, so they can be joined. */
export function* joinChunks(chunks: Iterable<Uint8Array>): Iterable<Uint8Array> {
  const joined = new ByteWriter()
  for (const part of chunks) {
    if (part[0] !== formatVersion) throw unsupported('version')
    if (joined.size > 0 && joined.size + part.length > fullChunkSize) {
      yield joined.copy()
      joined.reset()
    }
    joined.raw(joined.size === 0 ? part : part.subarray(1))
  }
  if (joined.size > 0) yield joined.view()
}

function isLong(scalar: Input | undefined): scalar is string {
  return typeof scalar === 'string' && scalar.length > inlineSizeMax
}

function* writePieces(scalars: readonly (Input | undefined)[], memory: ChunkMemory): Iterable<Uint8Array> {
  for (const [place, text] of scalars.entries()) {
    if (!isLong(text)) continue
    for (let offset = 0; offset < text.length; offset += pieceSize) {
      const first = nextOffset()
      chunk.bytes.set([pieceCode, place], first)
      chunkEnd = putText(
        chunk,
        putSize(chunk.bytes, first + 2, offset),
        text.slice(offset, offset + pieceSize),
      )
      if (chunkEnd >= fullChunkSize) yield takeChunk(memory)
    }
  }
}

function putScalar(memory: MemoryView, at: number, scalar: Input): number {
  if (typeof scalar !== 'number')
    return scalar.length > inlineSizeMax
      ? putSize(memory.bytes, at, scalar.length)
      : putText(memory, at, scalar)
  memory.numbers.setFloat64(at, scalar, true)
  return at + 8
}

/** Returns the offset for the next effect. For an empty chunk, it first writes the version byte. */
function nextOffset(): number {
  if (chunkEnd === 0) chunk.bytes[chunkEnd++] = formatVersion
  return chunkEnd
}

function takeChunk(memory: ChunkMemory): Uint8Array {
  const size = chunkEnd
  chunkEnd = 0
  return memory === 'own' ? chunk.bytes.slice(0, size) : chunk.bytes.subarray(0, size)
}

export function malformed(what: string): QuorateError {
  return new QuorateError('frame-malformed', `a chunk of Redis effects has ${what}`)
}

export function unsupported(what: string): QuorateError {
  return new QuorateError('format-unsupported', `a chunk of Redis effects has an unknown ${what}`)
}
