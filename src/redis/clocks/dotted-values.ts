import { assert } from '../../base/util/index.ts'
import type { Timestamp } from './hybrid-clock.ts'

/** The id of a writer, below 2^31. It belongs to one data directory. */
export type Actor = number

/** An entry of a version vector: it covers all writes of `actor` up to `through`. */
export interface Seen {
  readonly actor: Actor
  readonly through: Timestamp
}

/** A value with its dot: the actor and timestamp of its write. */
export interface DottedValue<T> {
  readonly actor: Actor
  readonly timestamp: Timestamp
  readonly value: T
}

/**
 * A multi-value register: one value, or the siblings of concurrent writes. A tombstone has only the version vector `seen`, which
 * tells a stale value from a new write.
 *
 * `seen` is sorted by actor and covers all values. `values` are sorted by timestamp, then by actor.
 */
export interface DottedValues<T> {
  readonly seen: readonly Seen[]
  readonly values: readonly DottedValue<T>[]
}

/** A register that was never written. */
export const nothing: DottedValues<never> = { seen: [], values: [] }

/**
 * The compact form of the common register: one value, and only one actor has ever written. It needs a third of the memory of the
 * lists.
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

/** The register in its smallest form. `seen` covers all values and is sorted by actor. */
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
 * Adds a value that replaces those covered by `context`: the version vector that the writer has read, or `register.seen` to
 * replace all. The timestamp must be new for its actor.
 */
export function writeValue<T>(
  register: DottedValues<T>,
  context: readonly Seen[],
  write: DottedValue<T>,
): DottedValues<T> {
  return addValue(removeSeen(register, context), write)
}

/** Replaces all values. */
export function replaceValues<T>(register: DottedValues<T>, write: DottedValue<T>): DottedValues<T> {
  // Most registers have one writer.
  const isLone =
    register === nothing ||
    (register instanceof LoneValue && register.actor === write.actor && register.timestamp < write.timestamp)
  if (isLone) return new LoneValue(write.actor, write.timestamp, write.value)
  return writeValue(register, register.seen, write)
}

/** Adds a value as a sibling of the register's values. If `replaced` is given, that one value is removed. */
export function addValue<T>(
  register: DottedValues<T>,
  write: DottedValue<T>,
  replaced?: DottedValue<T>,
): DottedValues<T> {
  assert(!isSeen(register.seen, write), 'a dot identifies one write')
  const others = register.values.filter((value) => value !== replaced)
  return dottedValuesOf(mergeSeen(register.seen, [{ actor: write.actor, through: write.timestamp }]), [
    ...others,
    write,
  ])
}

/** Removes the values that `context` covers, and keeps the concurrent ones. */
export function removeSeen<T>(register: DottedValues<T>, context: readonly Seen[]): DottedValues<T> {
  const left = register.values.filter((value) => !isSeen(context, value))
  return dottedValuesOf(mergeSeen(register.seen, context), left)
}

/** Merges two states of a register. A value survives if both sides have it, or if the side without it has never seen it. */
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

/** The pointwise maximum of two version vectors. */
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
