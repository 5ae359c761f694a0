// Counts the keys of a range at a revision. Each page of a paginated list reports that count.
import { compareBytes, equalBytes } from '../../base/util/index.ts'
import { spanSize } from './key-layers.ts'
import type { KnownCount } from './key-space.ts'
import {
  decodeRow,
  encodeKey,
  type KeyBounds,
  revisionKey,
  revisionOfKey,
  sliceWork,
  subOfKey,
  workOfBytes,
} from './rows.ts'
import { type View, visitBounds } from './view.ts'

/** Number of cached counts. So many lists at older revisions can be paged through at once without counting anew. */
const knownCountsMax = 256

/**
 * Counts the keys within the bounds. For an older revision, it starts from the count of the list's previous page. Without such a
 * count, it takes the newest count and undoes the creations and deletions since then, or visits the keys if there were more
 * changes than keys.
 */
export function* countWithin(view: View, bounds: KeyBounds): Generator<void, number, void> {
  const { keys, revision } = view
  if (revision >= keys.newest) return keys.index.count(bounds)
  const known = takeNearest(view, bounds)
  const count =
    known === undefined
      ? ((yield* countByChanges(view, bounds)) ?? (yield* countByVisit(view, bounds)))
      : known.count - (yield* countByVisit(view, { first: known.first, end: bounds.first }))
  if (bounds.first.length <= spanSize && (bounds.end?.length ?? 0) <= spanSize) {
    keys.knownCounts.push({ ...bounds, revision, count })
    if (keys.knownCounts.length > knownCountsMax) keys.knownCounts.shift()
  }
  return count
}

/**
 * Removes and returns the cached count with the same revision and end that begins closest before `first`. Returns undefined if
 * there is none, or if counting anew is less work.
 */
function takeNearest({ keys, revision }: View, { first, end }: KeyBounds): KnownCount | undefined {
  if (end !== undefined && compareBytes(first, end) >= 0) return undefined
  const { knownCounts, index } = keys
  let nearest: KnownCount | undefined
  for (const known of knownCounts) {
    if (known.revision !== revision || compareBytes(known.first, first) > 0) continue
    const hasSameEnd =
      known.end === undefined || end === undefined ? known.end === end : equalBytes(known.end, end)
    if (hasSameEnd && (nearest === undefined || compareBytes(known.first, nearest.first) > 0)) nearest = known
  }
  if (nearest === undefined) return undefined
  if (index.count({ first: nearest.first, end: first }) > index.count({ first, end })) return undefined
  knownCounts.splice(knownCounts.indexOf(nearest), 1)
  return nearest
}

function* countByVisit(view: View, bounds: KeyBounds): Generator<void, number, void> {
  let visited = 0
  yield* visitBounds(view, bounds, () => {
    visited++
    return 1
  })
  return visited
}

/**
 * Counts the live keys, and undoes the creations and deletions since the view's revision. Returns undefined if there are more
 * such changes than keys within the bounds.
 */
function* countByChanges(view: View, bounds: KeyBounds): Generator<void, number | undefined, void> {
  const { keys, revision } = view
  let count = keys.index.count(bounds)
  let changesLeft = count
  if (keys.newest - revision > changesLeft) return undefined
  // The end is fixed here. A paused command may add changes later, but the count of the index above lacks them too.
  const end = revisionKey(keys.revision + 1, keys.changes)
  for (let first = revisionKey(revision + 1, 0); ;) {
    let work = sliceWork
    let last: Uint8Array | undefined
    for (const { key, value } of keys.tables.range('revisions', { first, end })) {
      if (changesLeft-- === 0) return undefined
      const record = decodeRow(value)
      const isDeleted = !record.isPut
      if ((isDeleted || record.version === 1) && isWithin(bounds, encodeKey(record.key))) {
        count += isDeleted ? 1 : -1
      }
      work -= 1 + workOfBytes(value.length)
      if (work > 0) continue
      last = key
      break
    }
    if (last === undefined) return count
    first = revisionKey(revisionOfKey(last), subOfKey(last) + 1)
    yield
    view.resumed()
  }
}

function isWithin({ first, end }: KeyBounds, encodedKey: Uint8Array): boolean {
  return compareBytes(encodedKey, first) >= 0 && (end === undefined || compareBytes(encodedKey, end) < 0)
}
