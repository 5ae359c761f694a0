import { compareBytes } from '../../base/util/index.ts'
import type { KeyInterval } from './contract.ts'
import type { KeySpace } from './key-space.ts'
import {
  boundAfter,
  decodeRow,
  encodeBounds,
  encodeKey,
  type KeyBounds,
  revisionKey,
  revisionOfKey,
  sliceWork,
  subOfKey,
  workOfBytes,
} from './rows.ts'
import { scanAt, scanNewest, type Visit } from './scan.ts'

/** The keys as of one revision. A read through a view sees the same state even when it pauses. */
export interface View {
  readonly keys: KeySpace
  readonly revision: number
  /** Must be called after each pause. Throws when a snapshot has replaced the state. */
  resumed(): void
}

/** Called for each key, as `Visit` is. Returns the work that it did, or `noMore` to stop. */
export type Visitor = (
  encodedKey: Uint8Array,
  modRevision: number,
  sub: number,
  row: Uint8Array | undefined,
) => number
export const noMore = -1

/** Visits the keys of an interval and pauses between slices. */
export function* visitInterval(
  view: View,
  interval: KeyInterval,
  visit: Visitor,
): Generator<void, void, void> {
  const bounds = encodeBounds(interval.key, interval.rangeEnd)
  if (bounds !== undefined) yield* visitBounds(view, bounds, visit)
}

export function* visitBounds(view: View, bounds: KeyBounds, visit: Visitor): Generator<void, void, void> {
  const { end } = bounds
  for (let { first } = bounds; ; ) {
    let work = sliceWork
    let last: Uint8Array | undefined
    scan(view, { first, end }, (encodedKey, modRevision, sub, row) => {
      const done = visit(encodedKey, modRevision, sub, row)
      if (done === noMore) return false
      work -= done
      if (work > 0) return true
      last = encodedKey
      return false
    })
    if (last === undefined) return
    first = boundAfter(last)
    yield
    view.resumed()
  }
}

/** Visits the keys within the bounds without a pause. */
export function scan(view: View, bounds: KeyBounds, visit: Visit): void {
  if (bounds.end !== undefined && compareBytes(bounds.first, bounds.end) >= 0) return
  const { keys, revision } = view
  if (revision >= keys.newest) scanNewest(keys.index, bounds, visit)
  else scanAt(keys, revision, bounds, visit)
}

/**
 * Counts the keys within the bounds. For an older revision, it takes the current count and reverses the creations and
 * deletions since then. If there were more changes than keys, it counts the keys instead.
 */
export function* countWithin(view: View, bounds: KeyBounds): Generator<void, number, void> {
  const { keys, revision } = view
  const count = keys.index.count(bounds)
  const changes = keys.newest - revision
  if (changes <= 0) return count
  if (changes <= count) return count - (yield* createdSince(view, bounds))
  let visited = 0
  yield* visitBounds(view, bounds, () => {
    visited++
    return 1
  })
  return visited
}

/** Number of keys created minus keys deleted within the bounds since the view's revision. */
function* createdSince(view: View, bounds: KeyBounds): Generator<void, number, void> {
  const { keys, revision } = view
  // A paused command may add changes to its revision while this count is paused. The index did not have them either.
  const end = revisionKey(keys.revision + 1, keys.changes)
  let created = 0
  for (let first = revisionKey(revision + 1, 0); ; ) {
    let work = sliceWork
    let last: Uint8Array | undefined
    for (const { key, value } of keys.tables.range('revisions', { first, end })) {
      const record = decodeRow(value)
      const isDeleted = !record.isPut
      if ((isDeleted || record.version === 1) && isWithin(bounds, encodeKey(record.key))) {
        created += isDeleted ? -1 : 1
      }
      work -= 1 + workOfBytes(value.length)
      if (work > 0) continue
      last = key
      break
    }
    if (last === undefined) return created
    first = revisionKey(revisionOfKey(last), subOfKey(last) + 1)
    yield
    view.resumed()
  }
}

function isWithin({ first, end }: KeyBounds, encodedKey: Uint8Array): boolean {
  return compareBytes(encodedKey, first) >= 0 && (end === undefined || compareBytes(encodedKey, end) < 0)
}
