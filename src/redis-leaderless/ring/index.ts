/**
 * ring: which members keep a copy of which slot. Pure.
 *
 * Each member has many points on a ring of 2^32 positions, and each slot has one. The copies of a slot are with the next members
 * clockwise. So a member that joins takes over a small part from each of the others, and nothing else moves.
 *
 * Terms
 * - keeper: a member that has a copy of a slot, or gets one now.
 * - layout: the members on the ring, and how many of them keep each slot.
 * - placement: the layout that serves clients, and the one to which data moves. The members agree on it.
 *
 * Invariants
 * 1. All members that know the same placement find the same keepers: the points follow from the ids.
 * 2. The copies of a slot are with different members, and in different zones as far as there are enough.
 * 3. While copies move, those who had them before answer clients, until the new keepers have everything.
 * 4. While copies move, a decision needs a majority of the old keepers and one of the new. So any two decisions about a slot
 *    share a member, however many members come or go at once.
 *
 * Files in reading order: `ring` says where copies belong, `placement` how they get there, and `replicas` what follows for a
 * slot. `placement-codec` has the format.
 *
 * Sources: DeCandia et al., Dynamo: Amazon's Highly Available Key-value Store (SOSP 2007), section 4.2; joint consensus is from
 * Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm (2014), section 6.
 */

export {
  everywhere,
  type MemberReport,
  nextPlacement,
  type Placement,
  type ReplicationFactor,
  replicationFactorOf,
} from './placement.ts'
export { decodePlacement, encodePlacement } from './placement-codec.ts'
export { isSharded, type MemberIds, Replicas, type SlotReplicas } from './replicas.ts'
