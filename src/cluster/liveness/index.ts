/**
 * gossip-member: one member of a large cluster at work. The rules of `gossip` say what to send and when; this module has the
 * clock, the messages and the stored generation for them.
 *
 * Invariants
 * 1. A message is sent once. When it is lost, or the member does not answer in time, the rules see a lost message.
 * 2. The generation is durable before the first message leaves, so no later start of this member has a smaller one.
 * 3. A cluster of one has nobody to tell: it stores nothing, sends nothing and has no timer.
 *
 * Files in reading order: `gossip-member`, `replies`, `generation-file`.
 */
export {
  GossipMember,
  type GossipMemberOptions,
  type GossipReport,
  type KnownMember,
} from './gossip-member.ts'
