/**
 * degradation: notices that this node serves worse than others could, and tells them by gossip. Its groups then move their
 * leaderships to nodes that are healthy.
 *
 * Invariants:
 * 1. Each node judges only itself, and by absolute limits. When all are alike, all are degraded, and no leadership moves.
 * 2. A leadership moves only to a less degraded node, and only after the others have had time to announce the same cause.
 * 3. The processes of a member share its machine, so the others avoid all of them.
 *
 * Files in reading order: `degradation-rules`, `degradation`, and the two causes that it finds itself: `slow-disk` and
 * `isolation`. `budget` reports the other two. Logs, metrics, /status and gossip call a degraded node `sick`.
 */
export { Degradation } from './degradation.ts'
export { type DegradationCause, degradationCauses } from './degradation-rules.ts'
