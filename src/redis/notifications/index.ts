/**
 * notifications: what clients are told about changed keys. Pure: requests and changed keys in, events and invalidations out.
 *
 * The events of a command follow from its request, its reply, and a few reads before and after it. The rule is the `events` field
 * of the command's record. So a command's `run` knows nothing of events, both keyspaces have the same ones, and they cost nothing
 * while they are switched off.
 *
 * Invariants
 * 1. Events have the names and the order of Redis 7.4. A command that fails has none.
 * 2. A key leaves the tracking table only with an invalidation for its readers. An invalidation too many is harmless.
 *
 * Files in reading order: `event-classes`, `command-events`, `tracking-table`.
 *
 * Sources: `notify.c` and `tracking.c` of Redis 7.0.15, and the callers of `notifyKeyspaceEvent` in 7.4.1.
 */
export type { KeyEvent } from '../commands/index.ts'
export { runWithEvents } from './command-events.ts'
export { EventClasses, normalEventClasses } from './event-classes.ts'
export { type Reader, TrackingTable } from './tracking-table.ts'
