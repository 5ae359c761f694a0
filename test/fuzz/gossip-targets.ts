// What members tell each other about who is there.
import * as fc from 'fast-check'
import { decodeReplies, encodeReplies } from '../../src/cluster/liveness/replies.ts'
import { decodeMessage, encodeMessage, messageBytesMax, sizeOfMessage } from '../../src/cluster/swim/codec.ts'
import type { Message } from '../../src/cluster/swim/index.ts'
import { anyMessage } from '../support/gossip/messages.ts'
import type { FuzzTarget } from './target.ts'

const refusals = ['frame-malformed', 'format-unsupported', 'frame-too-large'] as const

export async function gossipTargets(): Promise<FuzzTarget[]> {
  const id = fc.bigInt({ min: 1n, max: 9n })
  const drawn = await fc.sample(anyMessage({ id, cluster: id }), { seed: 1, numRuns: 60 })
  const fitting = drawn.filter((message) => sizeOfMessage(message) <= messageBytesMax)
  const messages: Message[] = [...new Map(fitting.map((message) => [message.kind, message])).values()]
  return [
    {
      name: 'gossip.message',
      seeds: messages.map(encodeMessage),
      read: decodeMessage,
      write: encodeMessage,
      refusals,
    },
    {
      name: 'gossip.replies',
      seeds: [encodeReplies(messages)],
      read: decodeReplies,
      write: encodeReplies,
      refusals,
    },
  ]
}
