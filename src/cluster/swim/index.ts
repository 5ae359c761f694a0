/**
 * gossip: who belongs to a large cluster, and who has failed. Members find each other by contacting any member; there is no
 * leader and no log, so also a cluster with far more members than voters, or one side of a split, always has an answer. The
 * module is pure: messages and times are its inputs, and every input returns the messages to send, the events, and the time of
 * the next `tick`.
 *
 * Terms
 * - identity: the id of a member, as long as it keeps its data. generation: one start of it. incarnation: counts how often it
 *   has refuted a suspicion.
 * - period: the time for one ping. round: the pings to all members, in random order.
 * - suspected: nobody got an answer, and the member may still refute. ended: failed, left or removed.
 * - rumour: a piece of news that rides on other messages. comparison: two members find out what the other one lacks.
 * - entry: a small value that a member tells about itself, such as its zone or its load.
 *
 * Invariants
 *  1. Only a member itself raises its generation, its incarnation and the versions of its entries. Records have a total order,
 *     so all members that hear the same news agree, in whatever order they hear them.
 *  2. A member has failed here only when its time to refute has passed here. What others say shortens this time and never
 *     replaces it. So members that were cut off from each other do not give each other up when they meet again.
 *  3. Who is suspected or has ended is told so in the next message to it.
 *  4. A member that was paused judges nobody in that period, and gives everyone the lost time.
 *  5. A removed identity does not return for `forgetMs`. A member that was itself paused for half of that forgets its view and
 *     joins again, so it cannot bring back what others have forgotten.
 *  6. In each period, a member starts one ping and at most one comparison, whatever the size of the cluster. Every message fits
 *     into `messageBytesMax`. The answers to comparisons are limited too.
 *  7. All state is bounded: members by `membersMax`, entries by number and bytes, rumours by both, pings for others by a
 *     constant. Of the members that ended, the last ones are kept when room is short.
 *  8. Members on two sides of a split may both have a coordinator. A split rule makes one side stop when it has noticed the
 *     split, not before. So nothing that must be unique may depend on this module; the log of group 0 is for that.
 *
 * Files, in reading order: `contract` defines messages, outputs and the interface, and `records` the order of news. `gossip`
 * dispatches every input. `core` holds the state, and fills messages with `rumours`. `view` decides what news change; `probing`
 * finds out who does not answer, and `comparing` what was missed. `entries` and `gaps` belong to one member each. `coordinator`
 * has the split rules, and `codec` the bytes of messages.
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
  type Gossip,
  type GossipEvent,
  type GossipOptions,
  type GossipOutput,
  type GossipTimings,
  type MemberStatus,
  type MemberView,
  type Message,
  type OutgoingMessage,
  type SplitRule,
  usualTimings,
} from './contract.ts'
export { createGossip } from './gossip.ts'
