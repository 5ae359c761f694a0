/**
 * liveness: failure detection for routing, placement and readiness. Raft has its own, by election timeouts.
 *
 * `Liveness` is the one view. Its evidence is the peer connections, gossip, and probes for what neither can know. The reason for
 * each probe: docs/internals/design/membership.md.
 * `GossipMember` drives the pure rules of `swim` with a clock, RPCs and a stored generation.
 *
 * Invariants of gossip
 * 1. A message is sent once. The rules see a missing or late response as a lost message.
 * 2. The generation is durable before the first message leaves, so no later start of this node has a smaller one.
 * 3. A cluster of one stores nothing, sends nothing and has no timer.
 *
 * Files in reading order: `liveness` with `voters`, `direct-report` and `repeat`; `gossip-member`, `replies`, `generation-file`.
 */
export { type DirectReport, directReportPath, type HttpGet } from './direct-report.ts'
export {
  GossipMember,
  type KnownMember,
} from './gossip-member.ts'
export { Liveness, listContacts } from './liveness.ts'
export type { VoterLiveness } from './voters.ts'
