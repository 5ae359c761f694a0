/**
 * swim: gossip membership and failure detection, by SWIM with the Lifeguard extensions. There is no leader and no log, so it
 * works with far more nodes than voters, and on each side of a network partition. The module is pure: messages and times are its
 * inputs, and every input returns the messages to send, the events, and the time of the next `tick`.
 *
 * Terms
 * - generation: one run of a member. Its id lasts as long as its data.
 * - standing: generation, incarnation and status. It orders the records of a member.
 * - ended: failed (declared dead), left or removed. The record of such a member is a tombstone.
 * - entry: a small value that a member publishes about itself, such as its zone.
 * - comparison: one anti-entropy exchange of digests.
 *
 * Invariants
 *  1. Only a member itself raises its generation, its incarnation and the versions of its entries. Records have a total order,
 *     so members that receive the same updates agree, in whatever order they receive them.
 *  2. A member is declared dead here only when its suspicion timeout has passed here. Confirmations shorten the timeout and
 *     never replace it. So the sides of a healed network partition do not declare each other dead.
 *  3. A member that is suspected or has ended learns that from the next message to it.
 *  4. A member that was paused suspects no one in that period, and extends all suspicion timeouts by the pause.
 *  5. A removed id does not return for `forgetMs`. A member that was itself paused for half of that drops its view and joins
 *     again, so it cannot resurrect members whose tombstones the others have dropped.
 *  6. In each period, a member starts one ping and at most one comparison, whatever the size of the cluster. Every message fits
 *     into `messageBytesMax`. The responses to comparisons are limited too.
 *  7. All state is bounded: members by `membersMax`, entries by number and bytes, queued updates by both, indirect probes by a
 *     constant. The oldest tombstones go first.
 *  8. Both sides of a network partition may have a coordinator. A split rule stops one side only once that has noticed the
 *     partition. So nothing that must be unique may depend on this module; the log of group 0 is for that.
 *
 * Files in reading order: `contract` defines messages, outputs and the interface, and `records` the order of updates. `gossip`
 * dispatches every input. `core` holds the state, and fills messages from `piggyback`. `view` merges updates, `probing` detects
 * failures, and `anti-entropy` repairs what was missed. `entries` and `gaps` (phi accrual) belong to one member each.
 * `coordinator` has the split rules, and `codec` the bytes of messages.
 * Tests: test/support/gossip runs clusters of up to a hundred members in simulated time, through the cases in `testdata/` and
 * through random schedules.
 *
 * Sources: Das, Gupta and Motivala, "SWIM" (2002). Dadgar, Phillips and Currey, "Lifeguard" (2018). Hayashibara et al., "The phi
 * accrual failure detector" (2004).
 *
 * Not implemented: signed messages, because connections between members have TLS; and pings that follow the distance in the
 * network.
 */

export { decodeMessage, encodeMessage, messageBytesMax } from './codec.ts'
export {
  defaultTimings,
  type Gossip,
  type GossipEvent,
  type GossipOutput,
  type MemberStatus,
  type Message,
  type OutgoingMessage,
  type SplitRule,
} from './contract.ts'
export { createGossip } from './gossip.ts'
