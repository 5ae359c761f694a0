import { assert, ByteReader, ByteWriter, latin1FromBytes } from '../../base/util/index.ts'
import { readList, writeList } from '../../redis/codec/index.ts'
import type { CallResult, Notice } from '../log/index.ts'

/** What a log entry tells a node besides its effects. */
export type LogEvent = { readonly index: number } & (
  | { readonly notice: Notice }
  | { readonly result: CallResult }
  /** A call has had effects, and its node did not ask for the replies. */
  | { readonly sequence: number }
)

export interface TailRequest {
  /** The node has the events up to this index. Undefined: it begins now. */
  readonly after: number | undefined
  /** The id of the process that asks. `open` has the sequences of its calls without an outcome. */
  readonly run: number
  readonly open: ReadonlySet<number>
  /** The latest term that the node has heard of. */
  readonly term: number
}

export interface TailResponse {
  /** True if events after the requested index are lost. */
  readonly hasGap: boolean
  readonly events: readonly LogEvent[]
  /** The response covers all events up to this index. */
  readonly index: number
  /**
   * A term such that all entries of earlier terms that will ever be committed are at or before `index`. 0 if the response was cut
   * short, and more events follow.
   */
  readonly term: number
  /** True if the data exceeds `maxmemory`, and the leader can evict nothing. */
  readonly isFull?: boolean
}

/** This size holds several seconds of forwarded writes. A node that falls further behind has a gap. */
const keptBytesMax = 16 * 1024 * 1024
const responseBytesMax = 1024 * 1024
const eventBytes = 96

/** The last events that a replica has applied, for the nodes that have none. */
export class RecentEvents {
  #events: LogEvent[] = []
  /** The position of the oldest event in `#events`. */
  #first = 0
  #bytes = 0
  /** No event after this index is missing. Undefined: none are kept. */
  #since: number | undefined

  get isKeeping(): boolean {
    return this.#since !== undefined
  }

  /** Forgets all events, and keeps those after `index`. Undefined: none. */
  restart(index: number | undefined): void {
    this.#events = []
    this.#first = 0
    this.#bytes = 0
    this.#since = index
  }

  add(event: LogEvent): void {
    assert(event.index >= (this.#events.at(-1)?.index ?? 0), 'events come in the order of the log')
    this.#events.push(event)
    this.#bytes += sizeOf(event)
    // The newest entry stays, however large it is.
    for (let oldest = this.#events[this.#first]; oldest !== undefined; oldest = this.#events[this.#first]) {
      if (this.#bytes <= keptBytesMax || oldest.index === event.index) break
      this.#bytes -= sizeOf(oldest)
      this.#since = Math.max(this.#since ?? 0, oldest.index)
      this.#events[this.#first++] = { index: oldest.index, sequence: 0 }
    }
    if (2 * this.#first <= this.#events.length) return
    this.#events = this.#events.slice(this.#first)
    this.#first = 0
  }

  /** Returns the response to a tail request. `applied` is the last entry whose events were all added. */
  read({ after, run, open }: TailRequest, applied: { index: number; term: number }): TailResponse {
    const hasGap = after !== undefined && after < (this.#since ?? applied.index)
    if (after === undefined || hasGap) return { hasGap, events: [], ...applied }
    const events: LogEvent[] = []
    let bytes = 0
    const start = 1 + this.#events.findLastIndex(({ index }) => index <= after)
    for (let at = Math.max(this.#first, start); at < this.#events.length; at++) {
      const event = this.#events[at] as LogEvent
      const { index } = event
      if (index > applied.index) break
      if (bytes > responseBytesMax && index !== events.at(-1)?.index)
        return { hasGap, events, index: index - 1, term: 0 }
      if ('result' in event && event.result.run !== run) continue
      const isKnown = 'result' in event && !open.has(event.result.sequence)
      const sent = isKnown ? { index, sequence: event.result.sequence } : event
      events.push(sent)
      bytes += sizeOf(sent)
    }
    return { hasGap, events, index: Math.max(after, applied.index), term: applied.term }
  }
}

/** Shape: `u53 index | u53 term | u8 hasGap | list of (varint index | u8 kind | event) | u8 isFull?`; kinds as in `LogEvent`. */
export function writeTailResponse({ index, term, hasGap, events, isFull }: TailResponse): Uint8Array {
  const writer = new ByteWriter(64)
  writer.u53(index)
  writer.u53(term)
  writer.u8(Number(hasGap))
  writeList(writer, events, (event) => {
    writer.varint(event.index)
    writer.u8('notice' in event ? 0 : 'result' in event ? 1 : 2)
    if ('notice' in event) {
      writer.varint(event.notice.kind)
      writeList(writer, event.notice.strings, (text) => writer.sizedLatin1(text))
    } else if ('result' in event) {
      writer.varint(event.result.sequence)
      writer.sized(event.result.replies)
    } else writer.varint(event.sequence)
  })
  if (isFull === true) writer.u8(1)
  return writer.view()
}

/** Errors: `frame-malformed`. */
export function readTailResponse(bytes: Uint8Array, run: number): TailResponse {
  const reader = new ByteReader(bytes)
  const [index, term, hasGap] = [reader.u53(), reader.u53(), reader.u8() === 1]
  const events = readList(reader, (): LogEvent => {
    const [index, kind, number] = [reader.varint(), reader.u8(), reader.varint()]
    if (kind === 1) return { index, result: { run, sequence: number, replies: reader.sized() } }
    if (kind !== 0) return { index, sequence: number }
    return {
      index,
      notice: { kind: number, strings: readList(reader, () => latin1FromBytes(reader.sized())) },
    }
  })
  return { index, term, hasGap, events, isFull: reader.remaining > 0 && reader.u8() === 1 }
}

function sizeOf(event: LogEvent): number {
  if ('notice' in event) return event.notice.strings.reduce((sum, text) => sum + text.length, eventBytes)
  return eventBytes + ('result' in event ? event.result.replies.length : 0)
}
