import { compareBytes } from '../../base/util/index.ts'
import type { KeyInterval } from './key-operation.ts'

/** The keys from `start` up to, but not including, `end`. Undefined: there is no end. */
interface Span {
  readonly start: Uint8Array
  readonly end: Uint8Array | undefined
}

/**
 * The keys of several intervals. Intervals that touch or overlap count as one: with [a, c) and [c, e), the range [b, d) is
 * covered.
 */
export class KeyRanges {
  /** Sorted. Between any two spans is at least one key that is in none. */
  readonly #spans: readonly Span[]

  constructor(intervals: readonly KeyInterval[]) {
    this.#spans = merge(intervals.map(spanOf))
  }

  /** Whether all keys are in these ranges. */
  get hasEverything(): boolean {
    return this.covers(everything)
  }

  /** Whether all keys of the interval are in these ranges. An empty interval still needs its first key to be. */
  covers({ key, rangeEnd }: KeyInterval): boolean {
    const span = this.#lastSpanFrom(key)
    if (span === undefined) return false
    if (span.end === undefined) return true
    if (compareBytes(key, span.end) >= 0) return false
    if (rangeEnd.length === 0) return true
    return !isOpen(rangeEnd) && compareBytes(rangeEnd, span.end) <= 0
  }

  /** The first key after a covered one that is not covered. Undefined: there is none. */
  endAfter(covered: Uint8Array): Uint8Array | undefined {
    return this.#lastSpanFrom(covered)?.end
  }

  /** The last span that starts at or before the key. */
  #lastSpanFrom(key: Uint8Array): Span | undefined {
    let low = 0
    let high = this.#spans.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (compareBytes((this.#spans[middle] as Span).start, key) <= 0) low = middle + 1
      else high = middle
    }
    return this.#spans[low - 1]
  }
}

/** No key is empty, so the smallest one is a single zero byte. */
const everything: KeyInterval = { key: new Uint8Array(1), rangeEnd: new Uint8Array(1) }

function isOpen(rangeEnd: Uint8Array): boolean {
  return rangeEnd.length === 1 && rangeEnd[0] === 0
}

function spanOf({ key, rangeEnd }: KeyInterval): Span {
  if (isOpen(rangeEnd)) return { start: key, end: undefined }
  if (rangeEnd.length > 0) return { start: key, end: rangeEnd }
  const next = new Uint8Array(key.length + 1)
  next.set(key)
  return { start: key, end: next }
}

function merge(spans: readonly Span[]): Span[] {
  const merged: Span[] = []
  for (const span of spans.toSorted((left, right) => compareBytes(left.start, right.start))) {
    if (span.end !== undefined && compareBytes(span.start, span.end) >= 0) continue
    const last = merged.at(-1)
    if (last === undefined || (last.end !== undefined && compareBytes(last.end, span.start) < 0)) {
      merged.push(span)
    } else if (last.end !== undefined && (span.end === undefined || compareBytes(last.end, span.end) < 0)) {
      merged[merged.length - 1] = { start: last.start, end: span.end }
    }
  }
  return merged
}
