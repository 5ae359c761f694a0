import type { Timer } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import { bytes, readFields } from '../arguments/index.ts'
import { messageBytesMax, ReplayBuffer, Sender } from '../replay/index.ts'
import type { Codec } from '../topics/index.ts'
import type { ChannelPublisher } from './contract.ts'
import { Endpoint, type Place } from './endpoint.ts'

const lingerMsMax = 1_000

export async function openPublisher<Value>(
  place: Place,
  codec: Codec<Value>,
): Promise<ChannelPublisher<Value>> {
  const { time } = place.owner
  const buffer = new ReplayBuffer()
  let next: { readonly dueMs: number; readonly timer: Timer } | undefined
  let closed: Promise<void> | undefined

  const pollAt = (dueMs: number): void => {
    if (next !== undefined && next.dueMs <= dueMs) return
    next?.timer.cancel()
    next = { dueMs, timer: time.startTimer(Math.max(0, dueMs - time.monotonicMs()), poll) }
  }
  const poll = (): void => {
    next?.timer.cancel()
    next = undefined
    const nowMs = time.monotonicMs()
    for (const peer of endpoint.peers.values()) {
      if (peer.state.dueMs <= nowMs) endpoint.send(peer, peer.state.poll(nowMs))
      pollAt(peer.state.dueMs)
    }
  }
  const endpoint: Endpoint<Sender> = new Endpoint(place, {
    role: 'publishers',
    meet: () => new Sender(buffer),
    changed: poll,
    receive(peer, body, isNewest) {
      if (body.kind !== 'status' || !isNewest) return
      for (const message of peer.state.onStatus(body, time.monotonicMs())) endpoint.send(peer, message)
      pollAt(peer.state.dueMs)
    },
  })
  endpoint.signal.addEventListener('abort', () => next?.timer.cancel())
  await endpoint.open()

  const publish = (value: Value, none?: unknown): number => {
    endpoint.signal.throwIfAborted()
    if (closed !== undefined) throw new QuorateError('stopped', `channel ${place.name} is closed`)
    if (none !== undefined) readFields('publish', none, {})
    const payload = bytes(codec.encode(value), 'publish: the value')
    if (payload.length > messageBytesMax) {
      const text = `a message has ${payload.length} bytes, and ${messageBytesMax} is the limit of a channel`
      throw new QuorateError('request-too-large', text)
    }
    const sequence = buffer.add(payload)
    const nowMs = time.monotonicMs()
    for (const peer of endpoint.peers.values()) {
      const message = peer.state.onAdded(nowMs)
      if (message !== undefined) endpoint.send(peer, message)
      pollAt(peer.state.dueMs)
    }
    return sequence
  }
  const close = (): Promise<void> => {
    closed ??= endpoint.until(({ state }) => state.isSettled, lingerMsMax).then(() => endpoint.close())
    return closed
  }
  return { id: endpoint.id, publish, close, [Symbol.asyncDispose]: close }
}
