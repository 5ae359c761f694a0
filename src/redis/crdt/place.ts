import {
  type Actor,
  type DottedValue,
  type DottedValues,
  LoneValue,
  mergeSeen,
  mergeValues,
  nothing,
  removeSeen,
  replaceValues,
  type Seen,
  type Stamp,
  stampAt,
} from '../clocks/index.ts'
import { agreedActor } from './agreed.ts'

/** The name of a write: who made it, and when. */
export type Write = Omit<DottedValue<unknown>, 'value'>

/** What one actor has added to a number since its first addition that still counts. */
export interface Sum<N extends Amount = Amount> {
  readonly actor: Actor
  /** The first addition. A later one begins a new sum when nothing of this one counts any more. */
  readonly since: Stamp
  /** The last addition. */
  readonly stamp: Stamp
  readonly total: N
  /** The additions up to here no longer count, because a write or a removal has seen them. */
  readonly replacedThrough: Stamp
  /** Their part of `total`. */
  readonly replaced: N
}

/** More than an agreement can take, with questions that arrive late. */
const agreedDelay = stampAt(60_000)

export type Amount = bigint | number

/**
 * The values at one place, and the sums that count on top of them, in the order of their actors. Only its actor begins a sum
 * anew: it may be adding at this moment.
 */
export interface Place<C, N extends Amount = Amount> extends DottedValues<C> {
  readonly sums?: readonly Sum<N>[]
}

export const emptyPlace: Place<never, never> = nothing
const noValues: readonly never[] = []

/**
 * The usual counter: one actor has added, and nothing else has happened here. As lists, it would be ten objects, which each
 * addition makes anew.
 */
export class LoneSum<N extends Amount> implements Place<never, N> {
  readonly actor: Actor
  readonly since: Stamp
  readonly stamp: Stamp
  readonly total: N

  constructor({ actor, stamp }: Write, since: Stamp, total: N) {
    this.actor = actor
    this.since = since
    this.stamp = stamp
    this.total = total
  }

  get seen(): readonly Seen[] {
    return [{ actor: this.actor, through: this.stamp }]
  }

  get values(): readonly never[] {
    return noValues
  }

  get sums(): readonly Sum<N>[] {
    const { actor, since, stamp, total } = this
    return [{ actor, since, stamp, total, replacedThrough: 0, replaced: zeroLike(total) }]
  }
}

/** The place with these values and sums, in its smallest form. */
export function withSums<C, N extends Amount>(
  place: DottedValues<C>,
  sums: readonly Sum<N>[] | undefined,
): Place<C, N> {
  if (sums === undefined) return place
  const { seen, values } = place
  const sum = sums.length === 1 && seen.length === 1 && values.length === 0 ? sums[0] : undefined
  const isLone =
    sum !== undefined && isUnreplaced(sum) && seen[0]?.actor === sum.actor && seen[0].through === sum.stamp
  return isLone ? new LoneSum(sum, sum.since, sum.total) : { seen, values, sums }
}

/** Whether clients see something here. */
export function hasValue(place: Place<unknown>): boolean {
  if (place instanceof LoneValue || place instanceof LoneSum) return true
  return place.values.length > 0 || (place.sums?.some(counts) ?? false)
}

/** The sums that count. */
export function countingSums<N extends Amount>({ sums }: Place<unknown, N>): readonly Sum<N>[] {
  return sums?.filter(counts) ?? []
}

/** Replaces everything that is here. */
export function write<C, N extends Amount>(
  place: Place<C, N>,
  { actor, stamp }: Write,
  value: C,
): Place<C, N> {
  return withSums(replaceValues(place, { actor, stamp, value }), place.sums?.map(replace))
}

/** Removes everything that is here. The removal has a name, so that members can tell who has it. */
export function remove<C, N extends Amount>(place: Place<C, N>, { actor, stamp }: Write): Place<C, N> {
  const seen = mergeSeen(place.seen, [{ actor, through: stamp }])
  return withSums(removeSeen(place, seen), place.sums?.map(replace))
}

/** The last write or addition that clients see here, or 0. */
export function lastWrite(place: Place<unknown>): Stamp {
  if (place instanceof LoneValue || place instanceof LoneSum) return place.stamp
  const { values, sums } = place
  const last = values.at(-1)?.stamp ?? 0
  return sums === undefined
    ? last
    : sums.reduce((max, sum) => (counts(sum) ? Math.max(max, sum.stamp) : max), last)
}

/**
 * The last write or removal, or 0. What a majority has agreed on counts some time after its stamp, because that is from before
 * the agreement.
 */
export function lastChange({ seen }: Place<unknown>): Stamp {
  return seen.reduce(
    (last, { actor, through }) => Math.max(last, actor === agreedActor ? through + agreedDelay : through),
    0,
  )
}

/** Adds to the sum of an actor. */
export function add<C, N extends Amount>(
  place: Place<C, N>,
  { actor, stamp }: Write,
  amount: N,
): Place<C, N> {
  if (place instanceof LoneSum && place.actor === actor && place.stamp < stamp) {
    return new LoneSum({ actor, stamp }, place.since, plus(place.total, amount))
  }
  const sums = place.sums ?? []
  const own = sums.find((one) => one.actor === actor)
  const after =
    own !== undefined && counts(own)
      ? { ...own, stamp, total: plus(own.total, amount) }
      : { actor, since: stamp, stamp, total: amount, replacedThrough: 0, replaced: zeroLike(amount) }
  const values = { seen: mergeSeen(place.seen, [{ actor, through: stamp }]), values: place.values }
  return withSums(values, inOrder([...sums.filter((one) => one !== own), after]))
}

/** Everything that both copies know. */
export function mergePlaces<C, N extends Amount>(left: Place<C, N>, right: Place<C, N>): Place<C, N> {
  const values = mergeValues(left, right)
  if (left.sums === undefined || right.sums === undefined) return withSums(values, left.sums ?? right.sums)
  const merged = new Map(left.sums.map((sum) => [sum.actor, sum]))
  for (const sum of right.sums) {
    const known = merged.get(sum.actor)
    merged.set(sum.actor, known === undefined ? sum : mergeSums(known, sum))
  }
  return withSums(values, inOrder([...merged.values()]))
}

/** The later sum, or of the same one the later total and the later replaced part. */
function mergeSums<N extends Amount>(one: Sum<N>, other: Sum<N>): Sum<N> {
  if (one.since !== other.since) return one.since > other.since ? one : other
  const { actor, stamp, total } = one.stamp >= other.stamp ? one : other
  const { replacedThrough, replaced } = one.replacedThrough >= other.replacedThrough ? one : other
  return { actor, since: one.since, stamp, total, replacedThrough, replaced }
}

function isUnreplaced(sum: Sum): boolean {
  return counts(sum) && sum.replacedThrough === 0 && Object.is(sum.replaced, zeroLike(sum.total))
}

function zeroLike<N extends Amount>(amount: N): N {
  return (typeof amount === 'bigint' ? 0n : 0) as N
}

function replace<N extends Amount>(sum: Sum<N>): Sum<N> {
  return { ...sum, replacedThrough: sum.stamp, replaced: sum.total }
}

function counts({ stamp, replacedThrough }: Sum): boolean {
  return replacedThrough < stamp
}

function inOrder<N extends Amount>(sums: Sum<N>[]): Sum<N>[] {
  return sums.sort((one, other) => one.actor - other.actor)
}

/** Both are of the same type. */
function plus<N extends Amount>(one: N, other: N): N {
  return ((one as number) + (other as number)) as N
}
