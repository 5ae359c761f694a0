import { ByteReader, ByteWriter } from '../../base/util/index.ts'
import { decodeMessage, encodeMessage, type Message, messageBytesMax } from '../swim/index.ts'

/**
 * The messages that go straight back to the sender, such as the ack of a ping. So a round trip needs one RPC.
 *
 * Shape: `(varint length | gossip message)*`, at most `repliesMax`.
 */
const repliesMax = 4

export function encodeReplies(messages: readonly Message[]): Uint8Array {
  const writer = new ByteWriter(messageBytesMax)
  for (const message of messages.slice(0, repliesMax)) writer.sized(encodeMessage(message))
  return writer.copy()
}

/** Errors: `frame-malformed`, and those of `decodeMessage`. */
export function decodeReplies(bytes: Uint8Array): Message[] {
  const reader = new ByteReader(bytes)
  const messages: Message[] = []
  while (reader.remaining > 0 && messages.length < repliesMax) messages.push(decodeMessage(reader.sized()))
  return messages
}
