/**
 * pubsub: channels of the whole cluster, for the consistent databases.
 *
 * A message is a notice in the log, and each node delivers it when it hears of the entry. Each node also registers its
 * subscriptions with the leader. That is soft state, which a new leader gets again. The leader needs it to count receivers, and
 * to leave a message that nobody can hear out of the log.
 *
 * Invariants
 * 1. All subscribers get messages in one order, and only committed ones.
 * 2. A subscriber in a consistent database gets no message that was acknowledged before its SUBSCRIBE. It gets all that are
 *    published after the reply, or loses its connection.
 * 3. A message stays out of the log only if every node has completed its registration in this term, and none has a subscriber.
 * 4. A request of the same node that arrives after a SUBSCRIBE publishes after it, unless that takes half a second.
 * 5. A subscriber gets each message for which it was counted before the end of its subscription, unless that takes three seconds.
 *
 * Files in reading order: `cluster-channels`, `pending-subscriptions`, `registrar`, `registry`, `registration`.
 */
export { ClusterChannels } from './cluster-channels.ts'
