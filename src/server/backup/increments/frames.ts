// An increment is `(u8 kind | sized name | sized bytes)*`.
import {
  ByteReader,
  type ByteWriter,
  emptyBytes,
  QuorateError,
  utf8Decode,
  utf8Encode,
} from '../../../base/util/index.ts'

/**
 * - `append`: adds a chunk to a series.
 * - `restart`: empties a series, with what the base has of it.
 * - `put`, `delete`: change a row.
 * - `note`: like `put`, but no reason to save an increment. Such rows also change in an idle cluster.
 * - `reset`: deletes all rows.
 * - `offline`: begins each increment that leaves out groups, with their numbers.
 * - `jobs`: like `append`. A release without job queues refuses this kind, and so cannot lose them silently.
 */
const kinds = ['append', 'restart', 'put', 'delete', 'note', 'reset', 'offline', 'jobs'] as const

export interface Frame {
  readonly kind: (typeof kinds)[number]
  readonly name: string
  readonly bytes: Uint8Array
}

/** A stream of frames. An undefined item lets the consumer yield the event loop during long work. */
export type Frames<Result> = AsyncGenerator<Frame | undefined, Result, void>

export function frameOf(kind: Frame['kind'], name: string, bytes: Uint8Array = emptyBytes): Frame {
  return { kind, name, bytes }
}

export function encodeJson(value: unknown): Uint8Array {
  return utf8Encode(JSON.stringify(value))
}

export function decodeJson<Value>(bytes: Uint8Array): Value {
  return JSON.parse(utf8Decode(bytes) ?? '')
}

export function writeFrame(writer: ByteWriter, { kind, name, bytes }: Frame): void {
  writer.u8(kinds.indexOf(kind) + 1)
  writer.sized(utf8Encode(name))
  writer.sized(bytes)
}

/** Errors: `frame-malformed`, `format-unsupported`. */
export function* framesIn(bytes: Uint8Array): Iterable<Frame> {
  for (const reader = new ByteReader(bytes); reader.remaining > 0;) {
    const kind = kinds[reader.u8() - 1]
    if (kind === undefined)
      throw new QuorateError('format-unsupported', 'an increment was saved by a later version of Quorate')
    yield { kind, name: utf8Decode(reader.sized()) ?? '', bytes: reader.sized() }
  }
}
