/**
 * redis-leaderless/clock-bound: makes the last writer the last one in real time, if clocks differ by at most `--clock-error`.
 *
 * Invariants
 * 1. A reply leaves when the timestamps of all earlier writes of its node have passed on every clock. So a write that begins
 *    afterwards, on any node, gets a later timestamp.
 * 2. Of two nodes that measure a larger offset between them, at least one refuses writes.
 * 3. Waiting uses the monotonic clock.
 *
 * Files in reading order: `commit-wait`, `clock-fence`.
 *
 * Source: Corbett et al., Spanner (OSDI 2012), commit wait.
 */
export { ClockFence, isClockRequest, leadMsMax } from './clock-fence.ts'
export { CommitWait } from './commit-wait.ts'
