import { compareBytes } from '../../base/util/index.ts'
import type { KeyInterval } from './contract.ts'
import type { KeySpace } from './key-space.ts'
import { boundAfter, encodeBounds, fetchWork, type KeyBounds, sliceWork } from './rows.ts'
import { scanAt, scanNewest, type Visit, type VisitAbsent } from './scan.ts'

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
  for (let { first } = bounds; ;) {
    let work = sliceWork
    let last: Uint8Array | undefined
    const spend = (encodedKey: Uint8Array, done: number): boolean => {
      work -= done
      if (work <= 0) last = encodedKey
      return work > 0
    }
    const visitKey: Visit = (encodedKey, modRevision, sub, row) => {
      const done = visit(encodedKey, modRevision, sub, row)
      return done !== noMore && spend(encodedKey, done)
    }
    scan(view, { first, end }, visitKey, (encodedKey) => spend(encodedKey, fetchWork))
    if (last === undefined) return
    first = boundAfter(last)
    yield
    view.resumed()
  }
}

/** Visits the keys within the bounds without a pause. */
export function scan(view: View, bounds: KeyBounds, visit: Visit, visitAbsent: VisitAbsent): void {
  if (bounds.end !== undefined && compareBytes(bounds.first, bounds.end) >= 0) return
  const { keys, revision } = view
  if (revision >= keys.newest) scanNewest(keys.index, bounds, visit)
  else scanAt(keys, revision, bounds, visit, visitAbsent)
}
