import { isQuorateError } from '../../base/util/index.ts'
import { Inbox, type Received, Receiver } from '../replay/index.ts'
import type { Codec } from '../topics/index.ts'
import type { ChannelEvent, ChannelSubscription } from './contract.ts'
import { Endpoint, type Place } from './endpoint.ts'

/** The longest wait of `subscribe` for the publishers. A dead publisher stays registered until its lease expires. */
const greetingMsMax = 1_000

export async function subscribe<Value>(
  place: Place,
  codec: Codec<Value>,
): Promise<ChannelSubscription<Value>> {
  const inbox = new Inbox()
  let arrival: PromiseWithResolvers<void> | undefined
  const wake = (): void => {
    arrival?.resolve()
    arrival = undefined
  }
  const endpoint: Endpoint<Receiver> = new Endpoint(place, {
    role: 'subscribers',
    meet: (publisher) => new Receiver(publisher, inbox),
    changed: wake,
    silent: ({ state }) => state.giveUp(),
    receive(peer, body, isNewest) {
      const status = body.kind === 'status' ? undefined : peer.state.receive(body)
      if (status !== undefined && isNewest) endpoint.send(peer, status)
      wake()
    },
  })
  const { signal } = endpoint
  signal.addEventListener('abort', wake)
  await endpoint.open()
  await endpoint.until(({ counter }) => counter > 0, greetingMsMax)

  const close = (): Promise<void> => endpoint.close()
  async function* events(): AsyncGenerator<ChannelEvent<Value>, void, undefined> {
    try {
      while (!signal.aborted) {
        const received = inbox.take()
        if (received !== undefined) yield eventOf(received, codec)
        else {
          arrival ??= Promise.withResolvers()
          await arrival.promise
        }
      }
      if (!isQuorateError(signal.reason, 'stopped') || signal.reason.cause !== undefined) throw signal.reason
    } finally {
      await close()
    }
  }
  return { close, [Symbol.asyncIterator]: events, [Symbol.asyncDispose]: close }
}

function eventOf<Value>(received: Received, codec: Codec<Value>): ChannelEvent<Value> {
  if (received.kind === 'gap') return received
  const { publisher, sequence, payload } = received
  try {
    return { kind: 'message', publisher, sequence, value: codec.decode(payload) }
  } catch (error) {
    return { kind: 'gap', publisher, from: sequence, to: sequence + 1, error }
  }
}
