/**
 * Checks the messages of watches against the log of revisions. The first nine names are those of etcd's API guarantees and of
 * the validators of its robustness tests:
 * - filter: only events in the span and of the requested kinds
 * - ordered: revisions never decrease, and no event is newer than the header of its response
 * - unique: no event is sent twice
 * - atomic: all events of a revision are in one response, or in fragments if the client allows them
 * - reliable: no event is missing between the first and the last one
 * - resumable: no event is missing between the start revision and the first event
 * - bookmarkable: a progress message at revision R means that all events up to R were sent, and none of them follows
 * - previous value: the earlier pair is included if it was requested and existed
 * - created or modified: create revision, version and mod revision distinguish a new key from a changed one
 * Three more are our own:
 * - true: every event is in the log
 * - compacted: only the compaction of events that were still to be sent ends a watch early, and no message follows
 * - future: a watch with a start revision in the future gets nothing older, not even progress
 *
 * Cost: linear in the log, and for each watch linear in the records that it covers.
 */
import { present } from '../../../base/util/index.ts'
import type { Violation } from './history.ts'
import {
  describeEvent,
  describePair,
  isInSpan,
  type KeySpan,
  KvModel,
  type ModelEvent,
  type ModelPair,
  type RevisionRecord,
} from './kv-model.ts'

export interface WatchRequest extends KeySpan {
  /** 0: the revision after the current one. */
  readonly startRevision: number
  readonly previous: boolean
  readonly noPut: boolean
  readonly noDelete: boolean
  readonly fragment: boolean
}

export interface ToldEvent {
  readonly event: ModelEvent
  readonly revision: number
  readonly previous: ModelPair | undefined
}

export type WatchMessage =
  /** `revision` is the one in the header. */
  | {
      readonly kind: 'events'
      readonly revision: number
      readonly events: readonly ToldEvent[]
      readonly fragment: boolean
    }
  | { readonly kind: 'progress'; readonly revision: number }
  | { readonly kind: 'compacted'; readonly compactRevision: number }

/** One watch from its creation to its end, as its client saw it. */
export interface RecordedWatch {
  readonly name: string
  readonly request: WatchRequest
  /** Revision in the header of the `created` response. */
  readonly createdRevision: number
  readonly messages: readonly WatchMessage[]
  /** By the end, the watch must have received all events up to this revision; 0: no guarantee. */
  readonly completeThrough: number
}

export function checkWatches(log: readonly RevisionRecord[], watches: readonly RecordedWatch[]): Violation[] {
  const events = new EventLog(log)
  return watches.flatMap((watch) => new WatchChecker(events, watch).check())
}

/** All events of the log, each with the earlier pair of its key. */
class EventLog {
  readonly #events: ToldEvent[] = []

  constructor(log: readonly RevisionRecord[]) {
    const model = new KvModel()
    for (const { revision, events } of log) {
      for (const event of events) this.#events.push({ event, revision, previous: model.get(keyOf(event)) })
      model.apply({ revision, events })
    }
  }

  /** Returns the position of the first event at this revision or a later one. */
  positionOf(revision: number): number {
    let first = 0
    for (let end = this.#events.length; first < end;) {
      const middle = (first + end) >> 1
      if (present(this.#events[middle], 'inside').revision < revision) first = middle + 1
      else end = middle
    }
    return first
  }

  at(place: number): ToldEvent | undefined {
    return this.#events[place]
  }

  /** Returns the position of the event that made the same change to the same key in the same revision. */
  find({ revision, event }: ToldEvent): number | undefined {
    for (let i = this.positionOf(revision); this.#events[i]?.revision === revision; i++) {
      const one = present(this.#events[i], 'inside').event
      if (keyOf(one) === keyOf(event) && isSameChange(one, event)) return i
    }
    return undefined
  }
}

type Fault = readonly [promise: string, facts: string]

/** Checks one watch. It stops at the first violation, because most later ones would only be its consequences. */
class WatchChecker {
  readonly #log: EventLog
  readonly #watch: RecordedWatch
  readonly #start: number
  /** Position of the next event that must be sent. `#expected` first skips events that do not match the request. */
  #position: number
  #latest = 0
  #progress = 0
  /** Revision whose remaining fragments must follow; 0: none. */
  #openFragment = 0
  #isEnded = false

  constructor(log: EventLog, watch: RecordedWatch) {
    const { startRevision } = watch.request
    this.#log = log
    this.#watch = watch
    this.#start = startRevision === 0 ? watch.createdRevision + 1 : startRevision
    this.#position = log.positionOf(this.#start)
  }

  check(): Violation[] {
    const { name, messages, completeThrough } = this.#watch
    const fault = this.#checkAll(messages) ?? this.#missing(completeThrough)
    if (fault === undefined) return []
    const [promise, facts] = fault
    return [{ promise: `watch: ${promise}`, facts: `${name}: ${facts}` }]
  }

  #checkAll(messages: readonly WatchMessage[]): Fault | undefined {
    for (const message of messages) {
      const fault = this.#check(message)
      if (fault !== undefined) return fault
    }
    return undefined
  }

  #missing(completeThrough: number): Fault | undefined {
    const left = this.#expected()
    if (this.#isEnded || left === undefined || left.revision > completeThrough) return undefined
    const facts = `${describeWatched(left)} was never sent, although the watch reached ${completeThrough}`
    return [this.#latest === 0 ? 'resumable' : 'reliable', facts]
  }

  /** Returns the next event that must be sent. */
  #expected(): ToldEvent | undefined {
    for (let one = this.#log.at(this.#position); one !== undefined; one = this.#log.at(++this.#position)) {
      if (matches(one.event, this.#watch.request)) return one
    }
    return undefined
  }

  #check(message: WatchMessage): Fault | undefined {
    if (this.#isEnded) return ['compacted', `${message.kind} came after the end`]
    switch (message.kind) {
      case 'compacted': {
        this.#isEnded = true
        const next = Math.max(this.#start, this.#latest + 1, this.#progress + 1)
        if (message.compactRevision >= next) return undefined
        return ['compacted', `ended at ${message.compactRevision}, but ${next} was still there`]
      }
      case 'progress':
        return this.#checkProgress(message.revision)
      default:
        return this.#checkEvents(message)
    }
  }

  #checkProgress(revision: number): Fault | undefined {
    const { startRevision } = this.#watch.request
    if (revision < startRevision)
      return ['future', `progress ${revision} of a watch from ${startRevision} on`]
    const missed = this.#expected()
    if (missed !== undefined && missed.revision <= revision) {
      return ['bookmarkable', `progress ${revision} came before ${describeWatched(missed)}`]
    }
    this.#progress = Math.max(this.#progress, revision)
    return undefined
  }

  #checkEvents({
    revision,
    events,
    fragment,
  }: WatchMessage & { readonly kind: 'events' }): Fault | undefined {
    const [first] = events
    if (first === undefined) return ['reliable', `an answer at ${revision} without events`]
    if (this.#openFragment !== 0 && first.revision !== this.#openFragment) {
      return ['atomic', `revision ${this.#openFragment} was not completed`]
    }
    for (const one of events) {
      if (one.revision > revision)
        return ['ordered', `${describeWatched(one)} is ahead of the answer's revision ${revision}`]
      const fault = this.#checkEvent(one)
      if (fault !== undefined) return fault
    }
    const next = this.#expected()
    const isCut = next !== undefined && next.revision === this.#latest
    if (isCut && !(this.#watch.request.fragment && fragment)) {
      return ['atomic', `revision ${this.#latest} was sent without ${describeWatched(next)}`]
    }
    this.#openFragment = isCut ? this.#latest : 0
    return undefined
  }

  #checkEvent(one: ToldEvent): Fault | undefined {
    const { request } = this.#watch
    const wanted = this.#expected()
    const instead = (): string => (wanted === undefined ? '' : `, expected ${describeWatched(wanted)}`)
    if (!matches(one.event, request)) return ['filter', `${describeWatched(one)} was not requested`]
    if (one.revision < this.#start) return ['future', `${describeWatched(one)} is before ${this.#start}`]
    if (one.revision < this.#latest) return ['ordered', `${describeWatched(one)} came after ${this.#latest}`]
    if (one.revision <= this.#progress)
      return ['bookmarkable', `${describeWatched(one)} came after progress ${this.#progress}`]
    const place = this.#log.find(one)
    if (place === undefined) return ['true', `${describeWatched(one)} is not in the log${instead()}`]
    if (wanted === undefined || place < this.#position)
      return ['unique', `${describeWatched(one)} came twice`]
    if (place > this.#position)
      return [this.#latest === 0 ? 'resumable' : 'reliable', `${describeWatched(one)}${instead()}`]
    if (describeEvent(one.event) !== describeEvent(wanted.event)) {
      return ['created or modified', `${describeWatched(one)}${instead()}`]
    }
    const previous = request.previous ? wanted.previous : undefined
    const text = (pair: ModelPair | undefined): string => (pair === undefined ? 'none' : describePair(pair))
    if (text(one.previous) !== text(previous)) {
      return [
        'previous value',
        `${describeWatched(one)} after ${text(one.previous)} instead of ${text(previous)}`,
      ]
    }
    this.#position++
    this.#latest = one.revision
    return undefined
  }
}

function keyOf(event: ModelEvent): string {
  return event.kind === 'put' ? event.pair.key : event.key
}

/** Compares changes without their revisions and versions, which have a check of their own. */
function isSameChange(left: ModelEvent, right: ModelEvent): boolean {
  if (left.kind === 'delete' || right.kind === 'delete') return left.kind === right.kind
  return left.pair.value === right.pair.value && left.pair.lease === right.pair.lease
}

function matches(event: ModelEvent, request: WatchRequest): boolean {
  if (event.kind === 'put') return !request.noPut && isInSpan(event.pair.key, request)
  return !request.noDelete && isInSpan(event.key, request)
}

function describeWatched({ revision, event }: ToldEvent): string {
  return `${revision}: ${describeEvent(event)}`
}
