import { createNodeDatagrams, createNodeEntropy, createNodeTime } from '../../base/platform/index.ts'
import { describe, invalid, optional, readFields } from '../arguments/index.ts'
import { type Codec, readFormat } from '../topics/index.ts'
import type { Channel, ChannelOptions } from './contract.ts'
import type { ChannelOwner } from './endpoint.ts'
import { openPublisher } from './publisher.ts'
import { subscribe } from './subscription.ts'

/** Returns the channel without any I/O. Error `invalid-argument`. */
export function openChannel<Value>(
  given: ChannelOwner,
  name: string,
  options?: ChannelOptions<Value>,
): Channel<Value> {
  text(name, 'channel: the name')
  const { format, host } = readFields('channel', options, { format: readFormat, host: optional(text) })
  const warn = (message: string): void => process.emitWarning(message, 'QuorateWarning')
  const owner = {
    time: createNodeTime(),
    entropy: createNodeEntropy(),
    datagrams: createNodeDatagrams(),
    warn,
    ...given,
  }
  const codec = format as Codec<Value>
  return {
    name,
    async publisher(none?: unknown) {
      readFields('publisher', none, {})
      return await openPublisher({ owner, name, host }, codec)
    },
    async subscribe(none?: unknown) {
      readFields('subscribe', none, {})
      return await subscribe({ owner, name, host }, codec)
    },
  }
}

function text(given: unknown, name: string): string {
  if (typeof given === 'string' && given !== '' && given.isWellFormed()) return given
  throw invalid(`${name} must be text, not ${describe(given)}`)
}
