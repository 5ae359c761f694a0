/**
 * pubsub: channels of the whole cluster, for the consistent databases.
 *
 * A message is a notice in the log, and each replica delivers it when it applies the entry. Each node also registers its
 * subscriptions with the leader. That is soft state, which a new leader gets again. The leader needs it to count receivers, and
 * to leave a message that nobody can hear out of the log.
 *
 * Invariants
 * 1. All subscribers on replicas get messages in one order, and only committed ones.
 * 2. A subscriber in a consistent database gets no message that was acknowledged before its SUBSCRIBE. It gets all that are
 *    published after the reply, or loses its connection.
 * 3. A message stays out of the log only if every node has completed its registration in this term, and none has a subscriber.
 *
 * A data member has no replica. The leader passes messages on to it, at most once.
 *
 * Files in reading order: `cluster-channels`, `registrar`, `registry`, `registration`, `relay`.
 */
export { ClusterChannels } from './cluster-channels.ts'
