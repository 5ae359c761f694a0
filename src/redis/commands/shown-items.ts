// Writes the items of a collection into a reply. The `...Texts` functions are for a keyspace that holds strings, not bytes.
import { afterSteps, type Steps, someInSteps, type Text } from '../../base/util/index.ts'
import type { Reply, ReplySink } from '../codec/index.ts'
import type { ScoreOrder } from '../structures/index.ts'
import {
  type FieldParts,
  type Keyspace,
  type ListView,
  type Ranks,
  type ScoredView,
  shownBytesMax,
} from './keyspace.ts'
import { heldBytesMax, replyTooLarge } from './reply-list.ts'

/** The most items that a `...Texts` function reads in one step. */
const pageSize = 32
/** The most items that `showEach` looks up or copies in one step. */
const shownPerStep = 128

export function isTooLarge(out: ReplySink): boolean {
  return out.size > heldBytesMax
}

/** Returns the reply that was written, or an error if it has become too large. */
export function endWithin(out: ReplySink): Reply {
  return isTooLarge(out) ? replyTooLarge : out.end()
}

/** Writes `count` items in steps, and returns the reply. `show` writes some from the given index on, and returns how many. */
export function showAll(
  out: ReplySink,
  count: number,
  show: (shownCount: number) => number,
): Reply | Steps<Reply> {
  const shownCount = count === 0 ? 0 : show(0)
  return shownCount === count ? endWithin(out) : showRest(out, shownCount, count, show)
}

function* showRest(
  out: ReplySink,
  first: number,
  count: number,
  show: (shownCount: number) => number,
): Steps<Reply> {
  for (let at = first; at < count && !isTooLarge(out); at += show(at)) yield
  return endWithin(out)
}

/** Returns a list or set with one item for each argument from `first` on. `show` writes that item. */
export function showEach<Argument extends Text>(
  args: readonly Argument[],
  first: number,
  out: ReplySink,
  show: (arg: Argument) => unknown,
  type: 'list' | 'set' = 'list',
): Reply | Steps<Reply> {
  const count = args.length - first
  out.begin(type, count)
  return showAll(out, count, (shownCount) => {
    const end = Math.min(count, shownCount + shownPerStep)
    const sizeMax = out.size + shownBytesMax
    let at = shownCount
    while (at < end && out.size < sizeMax) show(args[first + at++] as Argument)
    return at - shownCount
  })
}

/** The reply with the fields of a hash or the members of a set. */
export function showAllFields(
  keyspace: Keyspace,
  key: Text,
  parts: FieldParts,
  out: ReplySink,
): Reply | Steps<Reply> {
  const count = keyspace.count(key, parts === 'members' ? 'set' : 'hash')
  if (parts === 'both') out.begin('map', 2 * count)
  else out.begin(parts === 'members' ? 'set' : 'list', count)
  const steps = keyspace.showFields(key, parts, out)
  return steps === undefined ? endWithin(out) : afterSteps(steps, () => endWithin(out))
}

export function showTextOrNothing(text: string | undefined, out: ReplySink): void {
  if (text === undefined) out.nothing()
  else out.text(text)
}

/** As `Keyspace.showElements`. */
export function showElementTexts(list: ListView, { first, end }: Ranks, out: ReplySink): number {
  const elements = list.slice(first, Math.min(end, first + pageSize))
  for (const element of elements) out.text(element)
  return Math.max(1, elements.length)
}

/** As `Keyspace.showScored`. */
export function showScoredTexts(
  order: ScoreOrder,
  { first, end }: Ranks,
  view: ScoredView,
  out: ReplySink,
): number {
  const members = view.isReverse
    ? order.slice(Math.max(first, end - pageSize), end).toReversed()
    : order.slice(first, Math.min(end, first + pageSize))
  for (const { member, score } of members) {
    if (view.withScores) out.beginPair()
    out.text(member)
    if (view.withScores) out.double(score)
  }
  return Math.max(1, members.length)
}

/** As `Keyspace.showFields`. */
export function* showFieldTexts(
  pairs: Iterable<readonly [field: string, value: string]>,
  parts: FieldParts,
  out: ReplySink,
): Steps<void> {
  yield* someInSteps(pairs, ([field, value]) => {
    if (parts !== 'values') out.text(field)
    if (parts === 'values' || parts === 'both') out.text(value)
    return isTooLarge(out)
  })
}
