import { latin1FromBytes } from '../../base/util/index.ts'
import type { ReceivedRecord } from '../client/index.ts'
import { copyRecord } from '../codec/index.ts'
import type { Progress } from '../webhook-rules/index.ts'
import { type EventParts, PendingEvent } from './pending-event.ts'

/** Above this size of queued records, the lane wants no more until half of them have begun. */
const queuedBytesMax = 256 * 1024
/** Above this size of pending events, the lane wants no more records until some are settled. */
const pendingBytesMax = 16 * 1024 * 1024
/** The memory of a record or a header besides its bytes. */
const overheadBytes = 200
/**
 * Only this many bytes of a key are compared. Keys that differ later count as one, which only keeps more events in their order.
 */
const comparedKeyBytesMax = 1_024
/** This many events can be settled before an earlier one that fails. After a crash, these are sent again. */
const aheadMax = 1_000

interface Queued {
  readonly record: ReceivedRecord
  /** The key of the record; events with the same one keep their order. Undefined if it has none. */
  readonly key: string | undefined
}

interface Begun {
  readonly key: string | undefined
  readonly bytes: number
  readonly event: PendingEvent
  readonly settled: Promise<void>
}

const noProgress: Progress = { attempts: 0, problem: '' }

/**
 * The events of one partition. They begin in their order. `requests` of the webhook is how many can be pending at a time, and an
 * event never begins before an earlier one with the same key is settled. With one request, all events keep their order.
 */
export class Lane {
  readonly partition: number
  /** Offsets that were deleted before their delivery. Each commit carries the number on. */
  readonly lostCount: number
  /** Records from this offset on are not for this lane. */
  readonly #end: number
  readonly #parts: EventParts
  /** The records that have not begun, in the order of their offsets. */
  #queue: Queued[] = []
  #queuedBytes = 0
  /** Events that have begun and are not settled, by offset. */
  readonly #pending = new Map<number, Begun>()
  #pendingBytes = 0
  /** Offsets of settled events after `position`. */
  readonly #ahead = new Set<number>()
  /** The next offset to read: after everything in the queue. */
  #next: number
  /** The progress of the first event, from the node that had it before. */
  #inherited: Progress | undefined
  /**
   * While it is true, the caller passes everything from `next` on to `add` and `skipTo`, without a gap. The lane clears it when
   * it has no room, and the caller sets it again.
   */
  isReading = false
  #blocked: string | undefined
  #isStopped = false

  constructor(
    parts: EventParts,
    start: {
      readonly partition: number
      readonly offset: number
      readonly end: number
      readonly progress: Progress
      readonly lostCount: number
    },
  ) {
    this.#parts = parts
    this.partition = start.partition
    this.lostCount = start.lostCount
    this.#next = start.offset
    this.#end = start.end
    this.#inherited = start.progress
  }

  /** The offset of the first record that is not settled. */
  get position(): number {
    return Math.min(this.#queue[0]?.record.offset ?? this.#next, ...this.#pending.keys())
  }

  get next(): number {
    return this.#next
  }

  /** The progress of the event at `position`. */
  get progress(): Progress {
    const first = this.#pending.get(this.position)
    if (first !== undefined) return first.event.progress
    if (this.#blocked !== undefined && this.position === this.#next)
      return { attempts: 0, problem: this.#blocked }
    return this.#inherited ?? noProgress
  }

  /** Whether the lane has room, but nobody reads for it. */
  get needsReader(): boolean {
    return !this.isReading && this.wantsRecords
  }

  get wantsRecords(): boolean {
    if (this.#isStopped || this.#blocked !== undefined || this.#next >= this.#end) return false
    if (this.#isResting || this.#ahead.size > aheadMax || this.#pendingBytes > pendingBytesMax) return false
    return this.#queuedBytes <= (this.isReading ? queuedBytesMax : queuedBytesMax / 2)
  }

  /** Whether no event can begin for a while, because all allowed requests wait long for their next attempt. */
  get #isResting(): boolean {
    const pending = [...this.#pending.values()]
    return pending.length >= this.#parts.webhook.requests && pending.every(({ event }) => event.isResting)
  }

  /** Queues copies of the records, because these are views of a whole response or of a borrowed batch. */
  add(records: readonly ReceivedRecord[]): void {
    if (!this.wantsRecords) this.isReading = false
    if (!this.isReading) return
    for (const record of records) {
      const { offset, key } = record
      if (offset >= this.#end) break
      this.#next = offset + 1
      // These events were read before, and have begun already.
      if (this.#pending.has(offset) || this.#ahead.has(offset)) continue
      this.#queue.push({
        record: copyRecord(record),
        key: key && latin1FromBytes(key.subarray(0, comparedKeyBytesMax)),
      })
      this.#queuedBytes += sizeOf(record)
    }
    this.#begin()
  }

  /** Notes that there are no records for consumers before this offset, except for those that were added. */
  skipTo(offset: number): void {
    if (!this.isReading || offset <= this.#next) return
    this.#next = Math.min(offset, this.#end)
    this.#parts.changed()
  }

  /**
   * Stops reading, because the records after the queue cannot be delivered. Users see `problem`, and can move the group's offset.
   */
  block(problem: string): void {
    this.#blocked = problem
    this.isReading = false
    this.#parts.changed()
  }

  /** Resolves when the requests in flight have ended. */
  async stop(): Promise<void> {
    this.#isStopped = true
    const pending = [...this.#pending.values()]
    for (const { event } of pending) event.stop()
    await Promise.all(pending.map(({ settled }) => settled))
  }

  /** Begins as many events as possible. */
  #begin(): void {
    const busy = new Set([...this.#pending.values()].map(({ key }) => key))
    busy.delete(undefined)
    for (let i = 0; i < this.#queue.length && !this.#isStopped;) {
      if (this.#pending.size >= this.#parts.webhook.requests) return
      const { record, key } = this.#queue[i] as Queued
      if (busy.has(key)) {
        i++
        continue
      }
      if (key !== undefined) busy.add(key)
      this.#queue.splice(i, 1)
      const bytes = sizeOf(record)
      this.#queuedBytes -= bytes
      this.#pendingBytes += bytes
      const parts = { ...this.#parts, changed: () => this.#eventChanged() }
      const event = new PendingEvent(parts, record, this.#inherited ?? noProgress)
      this.#inherited = undefined
      const settled = event.settle().then((isSettled) => this.#ended(record.offset, isSettled))
      this.#pending.set(record.offset, { key, bytes, event, settled })
    }
  }

  /** A resting lane drops its queue and reads it again later: webhooks whose endpoints are down should need little memory. */
  #eventChanged(): void {
    if (this.#isResting) {
      this.#next = this.#queue[0]?.record.offset ?? this.#next
      this.#queue = []
      this.#queuedBytes = 0
      this.isReading = false
    }
    this.#parts.changed()
  }

  /** Called when an event has ended. One that is not settled stays pending, so that nobody commits an offset after it. */
  #ended(offset: number, isSettled: boolean): void {
    if (!isSettled) return
    this.#pendingBytes -= this.#pending.get(offset)?.bytes ?? 0
    this.#pending.delete(offset)
    this.#ahead.add(offset)
    const { position } = this
    for (const each of this.#ahead) if (each < position) this.#ahead.delete(each)
    this.#begin()
    this.#parts.changed()
  }
}

function sizeOf({ key, value, headers }: ReceivedRecord): number {
  const own = overheadBytes + (key?.length ?? 0) + (value?.length ?? 0)
  return headers.reduce((sum, each) => sum + overheadBytes + each.key.length + (each.value?.length ?? 0), own)
}
