/**
 * sdk/replay: the rules by which a subscriber of a direct channel gets a publisher's messages in order over datagrams.
 *
 * The publisher numbers its messages and keeps the latest in a *replay buffer*. It *polls* each subscriber, which answers with a
 * *status*: the numbers that it lacks. So the loss of the last message is noticed too, and a subscriber needs no timer.
 *
 * Invariants
 * 1. From its start on, a subscriber gets each number once and in order: as a message, or in a gap.
 * 2. While the publisher is heard, a gap has only messages that have left the replay buffer.
 * 3. Memory does not depend on the other side: a publisher never waits for a subscriber.
 * 4. Retransmissions are paced by acknowledgements. First transmissions are not paced.
 *
 * Files in reading order: `datagram` (docs/internals/formats/channels.md), `sender`, `receiver`, `inbox`.
 */
export {
  type Body,
  datagramVersion,
  headerBytes,
  messageBytesMax,
  readDatagram,
  senderOf,
  writeDatagram,
} from './datagram.ts'
export { Inbox, type Received } from './inbox.ts'
export { Receiver } from './receiver.ts'
export { ReplayBuffer, Sender } from './sender.ts'
