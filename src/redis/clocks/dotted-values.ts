import { assert } from '../../base/util/index.ts'
import type { Timestamp } from './hybrid-clock.ts'

/** A number below 2^31 that stands for one data directory. */
export type Actor = number

/** Everything that `actor` has written up to `through`. */
export interface Seen {
  readonly actor: Actor
  readonly through: Timestamp
}

/** A value with the write that made it. */
export interface DottedValue<T> {
  readonly actor: Actor
  readonly timestamp: Timestamp
  readonly value: T
}

/**
 * What one place in the data holds: its value, or several if they were written without knowledge of each other. After a removal
 * only `seen` is left: it tells an old copy from a new write.
 *
 * `seen` is in the order of the actors and covers all values. `values` are in the order of their stamps, then of the actors.
 */
export interface DottedValues<T> {
  readonly seen: readonly Seen[]
  readonly values: readonly DottedValue<T>[]
}

/** A place that was never written. */
export const nothing: DottedValues<never> = { seen: [], values: [] }

/**
 * The usual place: one write, and no other actor has ever written here. Millions of keys have nothing else, so it needs a third
 * of the memory of the lists.
 */
export class LoneValue<T> implements DottedValues<T>, DottedValue<T> {
  readonly actor: Actor
  readonly timestamp: Timestamp
  readonly value: T

  constructor(actor: Actor, timestamp: Timestamp, value: T) {
    this.actor = actor
    this.timestamp = timestamp
    this.value = value
  }

  get seen(): readonly Seen[] {
    return [{ actor: this.actor, through: this.timestamp }]
  }

  get values(): readonly DottedValue<T>[] {
    return [this]
  }
}

/** `seen` covers all values and is in the order of the actors. */
export function dottedValuesOf<T>(seen: readonly Seen[], values: readonly DottedValue<T>[]): DottedValues<T> {
  const [value] = values
  if (
    value !== undefined &&
    values.length === 1 &&
    seen.length === 1 &&
    value.timestamp === seen[0]?.through
  ) {
    return value instanceof LoneValue ? value : new LoneValue(value.actor, value.timestamp, value.value)
  }
  return { seen, values: values.length < 2 ? values : [...values].sort(compareWrites) }
}

/**
 * Adds a value that replaces those in `context`: what the writer had read, or `register.seen` if it wants to replace everything
 * that is here. The stamp is the next one of this actor's clock.
 */
export function writeValue<T>(
  register: DottedValues<T>,
  context: readonly Seen[],
  write: DottedValue<T>,
): DottedValues<T> {
  return addValue(removeSeen(register, context), write)
}

/** Replaces everything that is here. */
export function replaceValues<T>(register: DottedValues<T>, write: DottedValue<T>): DottedValues<T> {
  // Most places have one writer.
  const isLone =
    register === nothing ||
    (register instanceof LoneValue && register.actor === write.actor && register.timestamp < write.timestamp)
  if (isLone) return new LoneValue(write.actor, write.timestamp, write.value)
  return writeValue(register, register.seen, write)
}

/** Adds a value beside all others, except for `replaced`: one of the values that are here. */
export function addValue<T>(
  register: DottedValues<T>,
  write: DottedValue<T>,
  replaced?: DottedValue<T>,
): DottedValues<T> {
  assert(!isSeen(register.seen, write), 'a stamp names one write')
  const others = register.values.filter((value) => value !== replaced)
  return dottedValuesOf(mergeSeen(register.seen, [{ actor: write.actor, through: write.timestamp }]), [
    ...others,
    write,
  ])
}

/** Removes the values in `context`, and keeps those that were written without knowledge of them. */
export function removeSeen<T>(register: DottedValues<T>, context: readonly Seen[]): DottedValues<T> {
  const left = register.values.filter((value) => !isSeen(context, value))
  return dottedValuesOf(mergeSeen(register.seen, context), left)
}

/** A value is left if both copies have it, or if the copy without it has never seen it. */
export function mergeValues<T>(left: DottedValues<T>, right: DottedValues<T>): DottedValues<T> {
  if (left === nothing) return right
  if (left instanceof LoneValue && right instanceof LoneValue && left.actor === right.actor) {
    return left.timestamp < right.timestamp ? right : left
  }
  const isInRight = (value: DottedValue<T>): boolean =>
    right.values.some((other) => isSameWrite(value, other))
  const fromLeft = left.values.filter((value) => isInRight(value) || !isSeen(right.seen, value))
  const fromRight = right.values.filter((value) => !isSeen(left.seen, value))
  return dottedValuesOf(mergeSeen(left.seen, right.seen), [...fromLeft, ...fromRight])
}

export function isSeen(seen: readonly Seen[], { actor, timestamp }: DottedValue<unknown>): boolean {
  return seen.some((one) => one.actor === actor && timestamp <= one.through)
}

/** For each actor the higher stamp of the two. */
export function mergeSeen(left: readonly Seen[], right: readonly Seen[]): readonly Seen[] {
  if (right.every(({ actor, through }) => isSeen(left, { actor, timestamp: through, value: undefined })))
    return left
  if (left.length === 1 && right.length === 1 && left[0]?.actor === right[0]?.actor) return right
  const merged = new Map(left.map((one) => [one.actor, one]))
  for (const one of right) {
    const known = merged.get(one.actor)
    if (known === undefined || known.through < one.through) merged.set(one.actor, one)
  }
  return [...merged.values()].sort((one, other) => one.actor - other.actor)
}

function isSameWrite(one: DottedValue<unknown>, other: DottedValue<unknown>): boolean {
  return one.actor === other.actor && one.timestamp === other.timestamp
}

function compareWrites(one: DottedValue<unknown>, other: DottedValue<unknown>): number {
  return one.timestamp - other.timestamp || one.actor - other.actor
}
