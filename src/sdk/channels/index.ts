/**
 * sdk/channels: direct channels, whose messages go from publishers to subscribers as datagrams. The cluster only introduces them:
 * each registers its address and a random secret below NAME/publishers/ or NAME/subscribers/, and follows the other prefix. It
 * is a lazy module, which is loaded with the first channel.
 *
 * Invariants
 * 1. Each datagram is encrypted with a key from both secrets. So the permissions of the two prefixes decide who publishes and who
 *    subscribes, and no secret outlives its program.
 * 2. Datagrams go only to registered addresses. A datagram gets no answer if its sender is unknown, or has sent a newer one or
 * the same.
 * 3. Each side registers before it lists the other, so at least one finds the other at once. A subscriber waits for the
 *    publishers that it finds, and so gets what is published from then on.
 * 4. Two programs that hear each other stay connected while the cluster is away or their leases end. Only if the cluster
 *    refuses an entry or a watch for good does that side close, with the error.
 *
 * Files in reading order: `contract` (the types that programs use), `channel`, `endpoint` (discovery), `cipher`,
 * `publisher`, `subscription`. The rules for loss and order are in sdk/replay.
 */
export { openChannel } from './channel.ts'
export type {
  Channel,
  ChannelEvent,
  ChannelOptions,
  ChannelPublisher,
  ChannelSubscription,
  Channels,
} from './contract.ts'
