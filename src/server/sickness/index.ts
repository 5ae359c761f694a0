/**
 * sickness: notices that this node serves worse than others could, and tells them by gossip. Its groups then move their
 * leaderships to nodes that are healthy.
 *
 * Invariants:
 * 1. Each node judges only itself, and by absolute limits. So when all are alike, all are sick, and no leadership moves.
 * 2. A leadership moves only to a node that is less sick, and only after the others have had time to announce the same cause.
 * 3. The processes of a member share its machine, so the others avoid all of them.
 *
 * Files in reading order: `sickness-rules`, `sickness`, and the two causes that it finds itself: `slow-disk` and `isolation`.
 * `budget` reports the other two.
 */
export { Sickness } from './sickness.ts'
export { type SickCause, sickCauses } from './sickness-rules.ts'
