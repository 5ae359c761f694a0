/**
 * anti-entropy: leaderless replication of the Redis CRDTs. Every node accepts writes, and nodes that can reach each other
 * converge.
 * - Push: a node sends the registers that its clients change to the other replicas, in batches. They carry state, not operations,
 *   so they may be repeated or reordered.
 * - Anti-entropy: after a start, a change of the members or a queue overflow, and about every 30 s, a node compares digests with
 *   each peer (of 64 slot ranges, then slots, then registers) and sends what the peer lacks.
 * - Hinted handoff: a node that holds writes for a slot of which it is no replica sends them on, and then drops them.
 * - Tombstone GC: each node reports its stable timestamp, and their minimum is the GC watermark.
 * - Quorum writes, and quorum reads with read repair, where the operator asks for them.
 *
 * Terms
 * - link: the replication from this node to one peer.
 * - mark: a timestamp that separates a node's earlier writes from its later ones.
 * - stable timestamp: all writes of a node up to it are durable on all their replicas.
 * - epoch: a hash of the members, the removed members and the placement version.
 * - run: a random id of a process.
 *
 * Invariants
 * 1. A write is durable locally before it is sent, and counts as replicated once it is durable on the peer.
 * 2. A request carries the current state of its registers, and a node rejects changes from peers with an older GC watermark. So a
 *    delayed request never resurrects deleted data.
 * 3. The GC watermark only grows. Every member holds it back, even while it is down.
 * 4. A request with a timestamp that is too far ahead is rejected before any of it is merged.
 * 5. Pub/Sub messages arrive at most once, and after the changes that preceded them.
 * 6. A node deletes its hints for a slot once every replica has them. Until then the GC watermark waits, because the node gets no
 *    tombstones for that slot.
 * 7. A node whose memory is exhausted merges only tombstones. Its peers keep the rest until it has room.
 *
 * Files in reading order: `contract`, `quorum`, `watermark`, `digests`, `messages`, `memory-rules`, `pending-registers`, `link`,
 * `problems`, `anti-entropy`.
 */

export { AntiEntropy } from './anti-entropy.ts'
export { actorOf, type LocalReplica, type Members } from './contract.ts'
export { countOf, type Quorum } from './quorum.ts'
