/**
 * versions: clocks for data that several members write at the same time, and values that remember which writes they have seen.
 * Pure: the time of the machine is an input.
 *
 * Terms
 * - actor: a writer, by a number that is never used again. A member that lost its data, or a part of it, is another actor.
 * - stamp: a time of a hybrid clock. It names a write: no actor uses a stamp twice.
 * - seen: for each actor, the highest stamp that a value knows. It covers all earlier stamps of that actor.
 * - time bounds: between which times the present lies, for clocks that differ.
 * - siblings: values that were written without knowledge of each other.
 *
 * Invariants
 * 1. The stamps of an actor only grow, also across restarts and when its wall clock is set back.
 * 2. A stamp that was made after another one was known is higher than it.
 * 3. A clock that runs ahead by more than the limit is refused and moves no other clock.
 * 4. A write replaces exactly what its context has seen. Other values stay beside it as siblings.
 * 5. Merging is commutative, associative and idempotent. So members that have merged the same writes, in any order, any number of
 *    times, have equal values.
 *
 * Invariant 5 needs whole values: a copy that an actor sends contains everything that this actor has written to it before.
 *
 * Files in reading order: `hybrid-clock`, `time-bounds`, `dotted-values`.
 *
 * Sources: Kulkarni et al., Logical Physical Clocks (2014); Almeida et al., Scalable and Accurate Causality Tracking for
 * Eventually Consistent Stores (DAIS 2014), dotted version vector sets.
 */
export {
  type Actor,
  addValue,
  type DottedValue,
  type DottedValues,
  dottedValuesOf,
  isSeen,
  LoneValue,
  mergeSeen,
  mergeValues,
  nothing,
  removeSeen,
  replaceValues,
  type Seen,
  writeValue,
} from './dotted-values.ts'
export { HybridClock, type Timestamp, timestampAt, wallTimeOf } from './hybrid-clock.ts'
export { boundsOf, hasExpired, type TimeBounds } from './time-bounds.ts'
