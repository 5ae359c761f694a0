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
  type Timestamp,
  timestampAt,
} from '../clocks/index.ts'

/** A dot: the actor and timestamp that identify a write. */
export type Write = Omit<DottedValue<unknown>, 'value'>

/** One actor's share of a counter. */
export interface Sum<N extends Amount = Amount> {
  readonly actor: Actor
  /** The timestamp of the first increment. Once the whole sum is reset, the next increment begins a new sum. */
  readonly since: Timestamp
  /** The timestamp of the last increment. */
  readonly timestamp: Timestamp
  readonly total: N
  /** The increments up to here are reset, because a write or a delete has seen them. */
  readonly replacedThrough: Timestamp
  /** The part of `total` that comes from the increments that are reset. */
  readonly replaced: N
}

/** The actor of all writes that Paxos has chosen. Those of one key are totally ordered, so they can share an actor. */
export const casActor: Actor = 0
/** The actor of the writes that Paxos has chosen, but that do not make their key linearizable. */
export const ordinaryCasActor: Actor = 2 ** 31 - 1

/** A span of time that is longer than a Paxos round can take, including delayed requests. */
const paxosDelay = timestampAt(60_000)

export type Amount = bigint | number

/**
 * A multi-value register with a counter on top: one sum for each actor, sorted by actor. Only its own actor restarts a sum,
 * because it may be incrementing concurrently.
 */
export interface Register<C, N extends Amount = Amount> extends DottedValues<C> {
  readonly sums?: readonly Sum<N>[]
}

export const emptyRegister: Register<never, never> = nothing
const noValues: readonly never[] = []

/**
 * The compact form of the common counter: one actor has incremented, and nothing else has happened. The general form, with its
 * lists, would be ten objects, allocated anew by each increment.
 */
export class LoneSum<N extends Amount> implements Register<never, N> {
  readonly actor: Actor
  readonly since: Timestamp
  readonly timestamp: Timestamp
  readonly total: N

  constructor({ actor, timestamp }: Write, since: Timestamp, total: N) {
    this.actor = actor
    this.since = since
    this.timestamp = timestamp
    this.total = total
  }

  get seen(): readonly Seen[] {
    return [{ actor: this.actor, through: this.timestamp }]
  }

  get values(): readonly never[] {
    return noValues
  }

  get sums(): readonly Sum<N>[] {
    const { actor, since, timestamp, total } = this
    return [{ actor, since, timestamp, total, replacedThrough: 0, replaced: zeroLike(total) }]
  }
}

/** The register with these values and sums, in its smallest form. */
export function withSums<C, N extends Amount>(
  register: DottedValues<C>,
  sums: readonly Sum<N>[] | undefined,
): Register<C, N> {
  if (sums === undefined) return register
  const { seen, values } = register
  const sum = sums.length === 1 && seen.length === 1 && values.length === 0 ? sums[0] : undefined
  const isLone =
    sum !== undefined &&
    isUnreplaced(sum) &&
    seen[0]?.actor === sum.actor &&
    seen[0].through === sum.timestamp
  return isLone ? new LoneSum(sum, sum.since, sum.total) : { seen, values, sums }
}

/** False for a tombstone or an empty register. */
export function hasValue(register: Register<unknown>): boolean {
  if (register instanceof LoneValue || register instanceof LoneSum) return true
  return register.values.length > 0 || (register.sums?.some(counts) ?? false)
}

/** The sums that are not fully reset. */
export function countingSums<N extends Amount>({ sums }: Register<unknown, N>): readonly Sum<N>[] {
  return sums?.filter(counts) ?? []
}

/** Replaces all values and resets the counter. */
export function write<C, N extends Amount>(
  register: Register<C, N>,
  { actor, timestamp }: Write,
  value: C,
): Register<C, N> {
  return withSums(replaceValues(register, { actor, timestamp, value }), register.sums?.map(replace))
}

/** The register's tombstone. The delete has its own dot, so the GC watermark can tell when all replicas have it. */
export function remove<C, N extends Amount>(
  register: Register<C, N>,
  { actor, timestamp }: Write,
): Register<C, N> {
  const seen = mergeSeen(register.seen, [{ actor, through: timestamp }])
  return withSums(removeSeen(register, seen), register.sums?.map(replace))
}

/** The timestamp of the last visible write or increment, or 0. */
export function lastWrite(register: Register<unknown>): Timestamp {
  if (register instanceof LoneValue || register instanceof LoneSum) return register.timestamp
  const { values, sums } = register
  const last = values.at(-1)?.timestamp ?? 0
  return sums === undefined
    ? last
    : sums.reduce((max, sum) => (counts(sum) ? Math.max(max, sum.timestamp) : max), last)
}

/**
 * Returns the time of the last write or delete, or 0. A Paxos write counts as `paxosDelay` later than its timestamp, because that
 * was taken before the round.
 */
export function lastChange({ seen }: Register<unknown>): Timestamp {
  return seen.reduce(
    (last, { actor, through }) =>
      Math.max(last, actor === casActor || actor === ordinaryCasActor ? through + paxosDelay : through),
    0,
  )
}

/** Increments the actor's sum. */
export function add<C, N extends Amount>(
  register: Register<C, N>,
  { actor, timestamp }: Write,
  amount: N,
): Register<C, N> {
  if (register instanceof LoneSum && register.actor === actor && register.timestamp < timestamp) {
    return new LoneSum({ actor, timestamp }, register.since, plus(register.total, amount))
  }
  const sums = register.sums ?? []
  const own = sums.find((one) => one.actor === actor)
  const after =
    own !== undefined && counts(own)
      ? { ...own, timestamp, total: plus(own.total, amount) }
      : { actor, since: timestamp, timestamp, total: amount, replacedThrough: 0, replaced: zeroLike(amount) }
  const values = { seen: mergeSeen(register.seen, [{ actor, through: timestamp }]), values: register.values }
  return withSums(values, inOrder([...sums.filter((one) => one !== own), after]))
}

/** The join of two states. */
export function mergeRegisters<C, N extends Amount>(
  left: Register<C, N>,
  right: Register<C, N>,
): Register<C, N> {
  const values = mergeValues(left, right)
  if (left.sums === undefined || right.sums === undefined) return withSums(values, left.sums ?? right.sums)
  const merged = new Map(left.sums.map((sum) => [sum.actor, sum]))
  for (const sum of right.sums) {
    const crdtKey = merged.get(sum.actor)
    merged.set(sum.actor, crdtKey === undefined ? sum : mergeSums(crdtKey, sum))
  }
  return withSums(values, inOrder([...merged.values()]))
}

/** The newer sum wins. For the same sum, the later total and the later reset win. */
function mergeSums<N extends Amount>(one: Sum<N>, other: Sum<N>): Sum<N> {
  if (one.since !== other.since) return one.since > other.since ? one : other
  const { actor, timestamp, total } = one.timestamp >= other.timestamp ? one : other
  const { replacedThrough, replaced } = one.replacedThrough >= other.replacedThrough ? one : other
  return { actor, since: one.since, timestamp, total, replacedThrough, replaced }
}

function isUnreplaced(sum: Sum): boolean {
  return counts(sum) && sum.replacedThrough === 0 && Object.is(sum.replaced, zeroLike(sum.total))
}

function zeroLike<N extends Amount>(amount: N): N {
  return (typeof amount === 'bigint' ? 0n : 0) as N
}

function replace<N extends Amount>(sum: Sum<N>): Sum<N> {
  return { ...sum, replacedThrough: sum.timestamp, replaced: sum.total }
}

function counts({ timestamp, replacedThrough }: Sum): boolean {
  return replacedThrough < timestamp
}

function inOrder<N extends Amount>(sums: Sum<N>[]): Sum<N>[] {
  return sums.sort((one, other) => one.actor - other.actor)
}

/** Adds two amounts of the same type. The casts only satisfy the compiler. */
function plus<N extends Amount>(one: N, other: N): N {
  return ((one as number) + (other as number)) as N
}
