import {
  ByteReader,
  ByteWriter,
  bytesFromLatin1,
  latin1FromBytes,
  type NodeId,
  QuorateError,
} from '../../base/util/index.ts'
import type { Timestamp } from '../../redis/clocks/index.ts'
import { readUpdate, type Update, writeUpdate } from '../../redis/crdt/index.ts'
import type { SlotRanges } from './digests.ts'
import type { Progress } from './watermark.ts'

/** Every question and every answer begins with this. */
export interface Head extends Progress {
  readonly from: NodeId
  /** Of the process. */
  readonly run: number
  /** The clock of the sender. */
  readonly clock: Timestamp
  readonly watermark: Timestamp
}

/** A message that a client has published. */
export interface Published {
  readonly channel: string
  readonly text: string
}

export type Question =
  /** `receiver` is the run that the sender means. `number` grows with each such question of a run. */
  | {
      readonly kind: 'changes'
      readonly receiver: number
      readonly number: number
      readonly published: readonly Published[]
      readonly updates: readonly Update[]
    }
  | ({ readonly kind: 'digests' } & SlotRanges)
  /** Asks for the digests of all places in these slots. */
  | { readonly kind: 'places'; readonly slots: readonly number[] }
  /** Asks for the places of the keys whose digests differ. */
  | { readonly kind: 'keys'; readonly keys: readonly KeyDigest[] }

export interface KeyDigest {
  readonly key: string
  readonly digest: number
}

export const refusals = ['none', 'horizon', 'clock', 'run', 'stranger', 'epoch'] as const
/**
 * Why a question was not answered: the sender must first learn the horizon or the run from the head, its clock is too far ahead,
 * it does not belong to the cluster, or the two know other keepers.
 */
export type Refusal = (typeof refusals)[number]

const version = 1
const questionKind = 5
const kinds = ['changes', 'digests', 'places', 'keys'] as const

/**
 * Shape: `u8 version | u8 5 | u8 kind | head | body`.
 * - head: `u64 from | u53 run | u53 epoch | u53 settled | u53 clock | u53 horizon`
 * - changes (1): `u53 receiver | varint number | varint count | (sized channel | sized text)* | update*`
 * - digests (2): `varint first slot | varint count of ranges | varint slots in each`
 * - places (3): `varint count | varint slot*`
 * - keys (4): `varint count | (sized key | u53 digest)*`
 */
export class QuestionWriter {
  readonly #writer = new ByteWriter(4_096)

  constructor(head: Head, question: Question) {
    const writer = this.#writer
    writer.u8(version)
    writer.u8(questionKind)
    writer.u8(kinds.indexOf(question.kind) + 1)
    writeHead(writer, head)
    if (question.kind === 'digests') {
      writer.varint(question.firstSlot)
      writer.varint(question.count)
      writer.varint(question.size)
    } else if (question.kind === 'places') {
      writer.varint(question.slots.length)
      for (const slot of question.slots) writer.varint(slot)
    } else if (question.kind === 'keys') {
      writer.varint(question.keys.length)
      for (const { key, digest } of question.keys) {
        writer.sized(bytesFromLatin1(key))
        writer.u53(digest)
      }
    } else {
      writer.u53(question.receiver)
      writer.varint(question.number)
      writer.varint(question.published.length)
      for (const { channel, text } of question.published) {
        writer.sized(bytesFromLatin1(channel))
        writer.sized(bytesFromLatin1(text))
      }
      for (const update of question.updates) this.add(update)
    }
  }

  get size(): number {
    return this.#writer.size
  }

  /** Only for a question with changes. */
  add(update: Update): void {
    writeUpdate(this.#writer, update)
  }

  bytes(): Uint8Array {
    return this.#writer.copy()
  }
}

/** Errors: `frame-malformed`, `format-unsupported`. */
export function readQuestion(bytes: Uint8Array): { readonly head: Head; readonly question: Question } {
  const reader = new ByteReader(bytes)
  if (reader.u8() !== version || reader.u8() !== questionKind) {
    throw new QuorateError('format-unsupported', 'this is no question about shared data of version 1')
  }
  const kind = kinds[reader.u8() - 1]
  if (kind === undefined) throw new QuorateError('format-unsupported', 'a later build knows this question')
  return { head: readHead(reader), question: readBody(reader, kind) }
}

function readBody(reader: ByteReader, kind: Question['kind']): Question {
  if (kind === 'digests') {
    return { kind, firstSlot: reader.varint(), count: reader.varint(), size: reader.varint() }
  }
  if (kind === 'places') {
    const slots: number[] = []
    for (let left = reader.varint(); left > 0; left--) slots.push(reader.varint())
    return { kind, slots }
  }
  if (kind === 'keys') {
    const keys: KeyDigest[] = []
    for (let left = reader.varint(); left > 0; left--) {
      keys.push({ key: latin1FromBytes(reader.sized()), digest: reader.u53() })
    }
    return { kind, keys }
  }
  const [receiver, number] = [reader.u53(), reader.varint()]
  const published: Published[] = []
  for (let left = reader.varint(); left > 0; left--) {
    published.push({ channel: latin1FromBytes(reader.sized()), text: latin1FromBytes(reader.sized()) })
  }
  const updates: Update[] = []
  while (reader.remaining > 0) updates.push(readUpdate(reader))
  return { kind, receiver, number, published, updates }
}

export interface Answer {
  readonly head: Head
  readonly refusal: Refusal
  readonly numbers: readonly number[]
  readonly updates: readonly Update[]
}

/** Shape: `u8 refusal | head | varint count | u53 number* | update*`. */
export function writeAnswer(
  head: Head,
  { refusal = 'none', numbers = [], updates = [] }: Partial<Omit<Answer, 'head'>> = {},
): Uint8Array {
  const writer = new ByteWriter(64 + 8 * numbers.length)
  writer.u8(refusals.indexOf(refusal))
  writeHead(writer, head)
  writer.varint(numbers.length)
  for (const number of numbers) writer.u53(number)
  for (const update of updates) writeUpdate(writer, update)
  return writer.view()
}

/** Errors: `frame-malformed`, `format-unsupported`. */
export function readAnswer(bytes: Uint8Array): Answer {
  const reader = new ByteReader(bytes)
  const refusal = refusals[reader.u8()]
  if (refusal === undefined) throw new QuorateError('format-unsupported', 'a later build knows this refusal')
  const head = readHead(reader)
  const numbers: number[] = []
  for (let left = reader.varint(); left > 0; left--) numbers.push(reader.u53())
  const updates: Update[] = []
  while (reader.remaining > 0) updates.push(readUpdate(reader))
  return { head, refusal, numbers, updates }
}

function writeHead(writer: ByteWriter, { from, run, epoch, settled, clock, watermark }: Head): void {
  writer.u64(from)
  for (const number of [run, epoch, settled, clock, watermark]) writer.u53(number)
}

function readHead(reader: ByteReader): Head {
  return {
    from: reader.u64(),
    run: reader.u53(),
    epoch: reader.u53(),
    settled: reader.u53(),
    clock: reader.u53(),
    watermark: reader.u53(),
  }
}
