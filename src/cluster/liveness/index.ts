/**
 * liveness: failure detection for routing, placement and readiness. Raft has its own, by election timeouts.
 *
 * `Liveness` is the one interface. Its evidence is the peer connections of this node and of a witness, direct probes, and gossip.
 * `GossipMember` drives the pure rules of `swim` with a clock, RPCs and a stored generation.
 *
 * Invariants of gossip
 * 1. A message is sent once. The rules see a missing or late response as a lost message.
 * 2. The generation is durable before the first message leaves, so no later start of this node has a smaller one.
 * 3. A cluster of one stores nothing, sends nothing and has no timer.
 *
 * Files in reading order: `liveness`, `gossip-member`, `replies`, `generation-file`.
 */
export {
  GossipMember,
  type KnownMember,
} from './gossip-member.ts'
export { Liveness, listContacts } from './liveness.ts'
