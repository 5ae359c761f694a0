/**
 * clocks: hybrid logical clocks and dotted version vectors, which order the writes of several nodes and detect concurrent ones.
 * Pure: the wall clock is an input.
 *
 * The counters of the version vectors are HLC timestamps. So a dot, (actor, timestamp), both identifies a write and gives
 * siblings a last-writer-wins order. An actor id is never reused: a node that has lost any of its data becomes a new actor.
 *
 * Invariants
 * 1. The timestamps of an actor only grow, even across restarts and when its wall clock is set back.
 * 2. A timestamp is higher than every timestamp that its clock knew before.
 * 3. A timestamp that is too far ahead is rejected and moves no other clock.
 * 4. A write replaces exactly the values that its context covers. The others stay as siblings.
 * 5. Merging is commutative, associative and idempotent, so replicas with the same writes are equal. This needs whole registers:
 *    the state that an actor sends includes all its earlier writes to that register.
 *
 * Files in reading order: `hybrid-clock`, `time-bounds`, `dotted-values`.
 *
 * Sources: Kulkarni et al., Logical Physical Clocks (2014); Almeida et al., Scalable and Accurate Causality Tracking for
 * Eventually Consistent Stores (DAIS 2014), dotted version vector sets.
 */
export {
  type Actor,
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
} from './dotted-values.ts'
export { HybridClock, type Timestamp, timestampAt, wallTimeOf } from './hybrid-clock.ts'
export { boundsOf, hasExpired, type TimeBounds } from './time-bounds.ts'
